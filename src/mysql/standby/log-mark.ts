// Recognises a plain source's binary log. A restored server uses its GTIDs and log names again, so
// the standby keeps a hash of the latest events that it has seen, the "mark", and reads them again.

import { shortHash } from "../../base/hash.ts";
import { ER_ERROR_WHEN_EXECUTING_COMMAND, FIRST_EVENT } from "../binlog/listing.ts";
import { normaliseGtidSet } from "../replication/gtid.ts";
import { ignoreErrno, type Row, type Session } from "../session.ts";
import type { LogMark } from "./site-record.ts";

export type MarkCheck =
  | { readonly state: "changed" | "missing" }
  /** `kept` has the GTIDs that the mark vouches for. It is empty while the marked log still grows. */
  | { readonly state: "intact"; readonly kept: string };

const MAX_EVENTS = 30;
/** A log starts with its format, the previous GTIDs and the first GTID. */
const HEAD = { from: FIRST_EVENT, events: 3 };

const isGtidEvent = ({ Event_type: type }: Row): boolean => String(type).startsWith("Gtid");

/** Returns undefined if no event starts at `from`, or if one exceeds max_allowed_packet. */
async function readEvents(
  session: Session,
  { events, from, log }: Omit<LogMark, "hash">,
): Promise<Row[] | undefined> {
  return await session.query(`SHOW BINLOG EVENTS IN ? FROM ${from} LIMIT ${events}`, [log])
    .catch(ignoreErrno(ER_ERROR_WHEN_EXECUTING_COMMAND));
}

/**
 * An XID counts the server's statements, so it tells transactions of the same size and GTID apart.
 * The hash omits other text, which an upgraded server may print differently.
 */
function hashEvents(events: readonly Row[]): string {
  return shortHash(JSON.stringify(events.map(({ End_log_pos: end, Event_type: type, Info }) => [
    Number(end),
    /gtid/i.test(String(type)) ? Info : /xid=\d+/.exec(String(Info))?.[0],
  ])));
}

/** `logs` must reach from the marked log, if that exists, to the active one. @throws SqlError */
export async function checkLogMark(
  session: Session,
  logs: readonly string[],
  mark: LogMark | undefined,
): Promise<MarkCheck> {
  if (mark === undefined || !logs.includes(mark.log)) return { state: "missing" };
  const events = await readEvents(session, mark) ?? [];
  if (hashEvents(events) !== mark.hash) return { state: "changed" };
  // A server never appends to a log after a restart, so a marked transaction vouches for its whole
  // log. A log that had none vouches only for what precedes it.
  const next = logs[logs.indexOf(mark.log) + Number(events.some(isGtidEvent))];
  const head = next === undefined ? [] : await readEvents(session, { log: next, ...HEAD });
  const before = head?.find(({ Event_type: type }) => type === "Previous_gtids");
  return { state: "intact", kept: normaliseGtidSet(String(before?.Info ?? "")) };
}

/**
 * Marks the newest log that has a transaction, or else the active one. `from` is an offset in the
 * active log. Returns undefined if no event starts there.
 * @throws SqlError
 */
export async function readLogMark(
  session: Session,
  logs: readonly string[],
  from = FIRST_EVENT,
): Promise<LogMark | undefined> {
  let active: LogMark | undefined;
  for (const log of logs.toReversed()) {
    const start = active === undefined ? from : FIRST_EVENT;
    const events = await readEvents(session, { log, from: start, events: MAX_EVENTS }) ??
      await readEvents(session, { log, ...start === FIRST_EVENT ? HEAD : { from, events: 1 } }) ??
      [];
    if (events.length === 0) break;
    const mark = { log, from: start, events: events.length, hash: hashEvents(events) };
    if (events.some(isGtidEvent)) return mark;
    active ??= mark;
  }
  return active;
}
