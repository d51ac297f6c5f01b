// Reads which GTID each member gives to one probe transaction (see binlog/probe.ts).
// A member assigns the GTID when it writes the transaction to its relay log, so the answer does not
// wait for its applier.

import type { Clock } from "../../base/clock.ts";
import { ER_ERROR_WHEN_EXECUTING_COMMAND, FIRST_EVENT } from "../binlog/listing.ts";
import type { Gtid } from "../replication/gtid.ts";
import { type Session, sqlErrno } from "../session.ts";
import { readBinlogPosition, rotateRelayLog } from "../binlog/binary-logs.ts";
import {
  commitProbeTransaction,
  findProbeTransactionGtid,
  parseGtidEvent,
  probeStatement,
} from "../binlog/probe.ts";

export type ProbeGtids = {
  readonly onPrimary: Gtid | undefined;
  /** In the order of the sessions. Undefined for a member that did not answer in time. */
  readonly onOthers: readonly (Gtid | undefined)[];
};

const CHANNEL = "'group_replication_applier'";
const EVENTS_PER_PAGE = 1_000;
const SEARCH_TIMEOUT_MS = 10_000;
const POLL_INTERVAL_MS = 50;

/**
 * Commits a probe on `primary`, which must be an ONLINE primary, and looks up its GTID there and on
 * the other members. The sessions need RELOAD and REPLICATION SLAVE.
 * @throws SqlError if a statement fails on the primary
 */
export async function readProbeGtids(
  primary: Session,
  others: readonly Session[],
  clock: Clock,
): Promise<ProbeGtids> {
  const unanswered = (): undefined => undefined;
  const starts = await Promise.all(
    others.map((session) => startRelayLog(session).catch(unanswered)),
  );
  const start = await readBinlogPosition(primary);
  const id = Math.floor(clock.random() * Number.MAX_SAFE_INTEGER);
  await commitProbeTransaction(primary, id);
  const onOthers = await Promise.all(others.map((session, index) => {
    const from = starts[index];
    return from === undefined
      ? undefined
      : findProbeInRelayLog(session, { id, from }, clock).catch(unanswered);
  }));
  return { onPrimary: await findProbeTransactionGtid(primary, id, start), onOthers };
}

/**
 * Starts a new relay log, which keeps the search short, and returns its name. No table has that
 * name: performance_schema.log_status keeps showing a deleted log for this channel.
 */
async function startRelayLog(session: Session): Promise<string> {
  await rotateRelayLog(session);
  const [oldest] = await session.query(`SHOW RELAYLOG EVENTS LIMIT 1 FOR CHANNEL ${CHANNEL}`);
  for (let file = String(oldest?.Log_name);;) {
    const next = file.replace(/\d+$/, (digits) => String(Number(digits) + 1).padStart(6, "0"));
    try {
      await session.query(`SHOW RELAYLOG EVENTS IN ? LIMIT 1 FOR CHANNEL ${CHANNEL}`, [next]);
    } catch (error) {
      if (sqlErrno(error) === ER_ERROR_WHEN_EXECUTING_COMMAND) return file;
      throw error;
    }
    file = next;
  }
}

/** @throws SqlError, also if the applier has deleted the relay log meanwhile */
async function findProbeInRelayLog(
  session: Session,
  { from, id }: { readonly id: number; readonly from: string },
  clock: Clock,
): Promise<Gtid | undefined> {
  const deadline = clock.monotonic() + SEARCH_TIMEOUT_MS;
  let file = from;
  let position = FIRST_EVENT;
  let gtidEvent = "";
  while (clock.monotonic() < deadline) {
    // In a relay log, End_log_pos is not an offset in the file. So each page starts at the last
    // event of the previous page.
    const events = await session.query(
      `SHOW RELAYLOG EVENTS IN ? FROM ${position} LIMIT ${EVENTS_PER_PAGE} FOR CHANNEL ${CHANNEL}`,
      [file],
    );
    for (const event of events) {
      const [type, info] = [String(event.Event_type), String(event.Info)];
      position = Number(event.Pos);
      if (type.startsWith("Gtid")) gtidEvent = info;
      if (type === "Query" && info === probeStatement(id)) return parseGtidEvent(gtidEvent);
      if (type === "Rotate") {
        [file, position] = [info.replace(/;pos=\d+$/, ""), FIRST_EVENT];
      }
    }
    if (events.length < EVENTS_PER_PAGE) {
      await clock.sleep(POLL_INTERVAL_MS, new AbortController().signal);
    }
  }
  return undefined;
}
