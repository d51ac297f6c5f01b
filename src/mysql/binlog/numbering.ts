// Reads which GTID each member gives to one probe transaction (see probe.ts). A member assigns the
// GTID when it writes the transaction to its relay log, so the answer does not wait for its applier.

import type { Clock } from "../../base/clock.ts";
import type { Gtid } from "../replication/gtid-set.ts";
import type { Session } from "../session.ts";
import { readBinlogPosition } from "./binary-logs.ts";
import {
  commitProbeTransaction,
  findProbeTransactionGtid,
  parseGtidEvent,
  probeStatement,
} from "./probe.ts";

export type ProbeGtids = {
  readonly onPrimary: Gtid | undefined;
  /** In the order of the sessions. Undefined for a member that did not answer in time. */
  readonly onOthers: readonly (Gtid | undefined)[];
};

type RelayLogPosition = { readonly file: string; readonly position: number };

const CHANNEL = "'group_replication_applier'";
const RELAY_LOG_POSITION_SQL = `
  SELECT SUBSTRING_INDEX(file, '/', -1) file, position FROM performance_schema.log_status,
    JSON_TABLE(REPLICATION, '$.channels[*]' COLUMNS (name TEXT PATH '$.channel_name',
      file TEXT PATH '$.relay_log_file', position BIGINT PATH '$.relay_log_position')) channels
   WHERE name = ${CHANNEL}`;
const EVENTS_PER_PAGE = 1_000;
const SEARCH_TIMEOUT_MS = 10_000;
const POLL_INTERVAL_MS = 50;

/**
 * Commits a probe on `primary`, which must be an ONLINE primary, and looks up its GTID there and on
 * the other members. The sessions need BACKUP_ADMIN and REPLICATION SLAVE.
 * @throws SqlError if a statement fails on the primary
 */
export async function readProbeGtids(
  primary: Session,
  others: readonly Session[],
  clock: Clock,
): Promise<ProbeGtids> {
  const unanswered = (): undefined => undefined;
  const starts = await Promise.all(
    others.map((session) => readRelayLogPosition(session).catch(unanswered)),
  );
  const start = await readBinlogPosition(primary);
  const id = Math.floor(clock.random() * Number.MAX_SAFE_INTEGER);
  await commitProbeTransaction(primary, id);
  const onOthers = await Promise.all(others.map((session, index) => {
    const from = starts[index];
    return from && findProbeInRelayLog(session, { id, from }, clock).catch(unanswered);
  }));
  return { onPrimary: await findProbeTransactionGtid(primary, id, start), onOthers };
}

async function readRelayLogPosition(session: Session): Promise<RelayLogPosition | undefined> {
  const [row] = await session.query(RELAY_LOG_POSITION_SQL);
  return row && { file: String(row.file), position: Number(row.position) };
}

/** @throws SqlError, also if the applier has deleted the relay log meanwhile */
async function findProbeInRelayLog(
  session: Session,
  { from, id }: { readonly id: number; readonly from: RelayLogPosition },
  clock: Clock,
): Promise<Gtid | undefined> {
  const deadline = clock.monotonic() + SEARCH_TIMEOUT_MS;
  let { file, position } = from;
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
      if (type === "Rotate") [file, position] = [info.replace(/;pos=\d+$/, ""), 4];
    }
    if (events.length < EVENTS_PER_PAGE) {
      await clock.sleep(POLL_INTERVAL_MS, new AbortController().signal);
    }
  }
  return undefined;
}
