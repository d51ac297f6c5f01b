// Queries about a server's binary logs, and the statements that purge them.

import { tryNamedLock } from "../clients/named-lock.ts";
import { GtidSet, normaliseGtidSet, unionGtidSets } from "../replication/gtid.ts";
import type { Session } from "../session.ts";

export type BinlogPosition = {
  /** The server's server_uuid. */
  readonly server: string;
  /** The sequence numbers of all binary logs on the server, oldest first. */
  readonly numbers: readonly number[];
  /** The sequence number of the active binary log. `position` is the current offset in that log. */
  readonly number: number;
  readonly position: number;
};

const logNumberOf = (name: unknown): number => Number(String(name).split(".").at(-1));
export const binlogFileName = (number: number): string =>
  `binlog.${String(number).padStart(6, "0")}`;

/** @throws SqlError */
export async function readBinlogPosition(session: Session): Promise<BinlogPosition> {
  const [{ server, version } = {}] = await session.query(
    "SELECT @@server_uuid server, VERSION() version",
  );
  const isBefore82 = /^8\.(0|1)\./.test(String(version));
  const [status] = await session.query(
    isBefore82 ? "SHOW MASTER STATUS" : "SHOW BINARY LOG STATUS",
  );
  const logs = await session.query("SHOW BINARY LOGS");
  return {
    server: String(server),
    numbers: logs.map(({ Log_name: name }) => logNumberOf(name)),
    number: logNumberOf(status?.File),
    position: Number(status?.Position),
  };
}

/**
 * Returns the GTID set that the server had executed when it opened binary log `number`. This is the
 * union of the log's Previous_gtids event and gtid_purged. The event alone would lack the
 * transactions that came from a clone or a restore.
 * @throws SqlError
 */
export async function readPreviousGtids(session: Session, number: number): Promise<string> {
  const events = await session.query(`SHOW BINLOG EVENTS IN '${binlogFileName(number)}' LIMIT 2`);
  const event = events.find(({ Event_type: type }) => type === "Previous_gtids");
  if (event === undefined) throw new Error(`${binlogFileName(number)} has no Previous_gtids event`);
  const [{ purged } = {}] = await session.query("SELECT @@GLOBAL.gtid_purged purged");
  return unionGtidSets(String(event.Info), String(purged));
}

/** Reads gtid_executed. @throws SqlError */
export async function readExecutedGtids(session: Session): Promise<string> {
  const [row] = await session.query("SELECT @@GLOBAL.gtid_executed executed");
  return normaliseGtidSet(String(row?.executed));
}

const BACKLOG_TIMEOUT_SECONDS = 1;
const WAIT_FOR_BACKLOG_SQL = `
  SELECT WAIT_FOR_EXECUTED_GTID_SET(IFNULL(MAX(RECEIVED_TRANSACTION_SET), ''), ${BACKLOG_TIMEOUT_SECONDS}) timedOut
    FROM performance_schema.replication_connection_status WHERE CHANNEL_NAME = 'group_replication_applier'`;

/**
 * Returns gtid_executed if the server has applied every transaction that it has received from its
 * group. Returns undefined if the server is still behind. Its gtid_executed could then lack
 * transactions that clients have already committed on another member.
 * @throws SqlError
 */
export async function readExecutedGtidsIfCaughtUp(session: Session): Promise<string | undefined> {
  const [{ timedOut } = {}] = await session.query(WAIT_FOR_BACKLOG_SQL);
  return Number(timedOut) === 0 ? await readExecutedGtids(session) : undefined;
}

/**
 * Finds the oldest binary log that a reader with the GTID set `executed` still needs, and returns
 * its number. Returns the active log's number if the reader has every transaction. Returns
 * undefined if the reader lacks transactions that are in none of these logs.
 * @throws SqlError
 */
export async function findOldestNeededBinlog(
  session: Session,
  numbers: readonly number[],
  executed: GtidSet,
): Promise<number | undefined> {
  // Binary search for the newest log whose Previous_gtids set is contained in `executed`. This
  // works because the set only grows from log to log.
  let found: number | undefined;
  let rest = numbers;
  for (let middle = rest.length >> 1; rest.length > 0; middle = rest.length >> 1) {
    const number = rest[middle] ?? 0;
    const isContained = executed.contains(new GtidSet(await readPreviousGtids(session, number)));
    if (isContained) found = number;
    rest = isContained ? rest.slice(middle + 1) : rest.slice(0, middle);
  }
  return found;
}

const PURGE_TIMEOUT_MS = 60_000;

/**
 * Purges the binary logs before log `number`. Needs BINLOG_ADMIN. The server silently keeps a log
 * that a replica is reading.
 * @throws SqlError
 */
export async function purgeBinlogsBefore(session: Session, number: number): Promise<void> {
  await session.query("PURGE BINARY LOGS TO ?", [binlogFileName(number)], PURGE_TIMEOUT_MS);
}

/** Starts a new binary log. LOCAL keeps the statement from getting a GTID. @throws SqlError */
export async function rotateBinaryLog(session: Session): Promise<void> {
  await session.query("FLUSH LOCAL BINARY LOGS");
}

/**
 * Starts a new relay log, so that the applier can delete the previous one. The keyword LOCAL keeps
 * the FLUSH statement out of the binary log, so it gets no GTID.
 * @throws SqlError
 */
export async function rotateRelayLog(session: Session): Promise<void> {
  await session.query("FLUSH LOCAL RELAY LOGS FOR CHANNEL 'group_replication_applier'");
}

/**
 * Waits until the binary log's mutex is free, by running a harmless statement that needs it. Call
 * this before SET GLOBAL max_binlog_size. If that SET had to wait for a commit to release the
 * mutex, it would block all logins in the meantime.
 * @throws SqlError
 */
export async function waitForBinaryLogMutex(session: Session): Promise<void> {
  await session.query("SHOW BINARY LOGS");
}

/**
 * Takes a user-level lock (GET_LOCK), so that only one session at a time runs the given agent task.
 *
 * This keeps blocked connections from piling up when the disk is full. A statement then hangs on
 * the server even after the agent has given up on it. Its session still holds the lock, so the next
 * run of the task fails here and does not hang too.
 * @throws if an earlier session still holds the lock
 */
export async function acquireAgentTaskLock(session: Session, task: string): Promise<void> {
  if (!await tryNamedLock(session, `mysql-agent-${task}`, 1)) {
    throw new Error(
      "a statement from this task's previous run is still blocked; the disk may be full",
    );
  }
}
