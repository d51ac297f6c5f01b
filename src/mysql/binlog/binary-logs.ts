// Queries about a server's binary logs, and the statements that purge them.

import { normaliseGtidSet, unionGtidSets } from "../replication/gtid.ts";
import { GtidSet } from "../replication/gtid-set.ts";
import type { Session } from "../session.ts";

export type LogPosition = {
  /** server_uuid. */
  readonly server: string;
  /** The numbers of all its binary logs, oldest first. */
  readonly numbers: readonly number[];
  /** The number of the active log. `position` is the offset written so far. */
  readonly number: number;
  readonly position: number;
};

const logNumberOf = (name: unknown): number => Number(String(name).split(".").at(-1));
export const fileOf = (number: number): string => `binlog.${String(number).padStart(6, "0")}`;

/** @throws SqlError */
export async function readLogPosition(session: Session): Promise<LogPosition> {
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
 * The GTID set that the server had executed when it opened this log. The log's Previous_gtids event
 * lacks transactions that came from a clone or a restore, so gtid_purged is added.
 * @throws SqlError
 */
export async function previousGtids(session: Session, number: number): Promise<string> {
  const events = await session.query(`SHOW BINLOG EVENTS IN '${fileOf(number)}' LIMIT 2`);
  const event = events.find(({ Event_type: type }) => type === "Previous_gtids");
  if (event === undefined) throw new Error(`${fileOf(number)} has no Previous_gtids event`);
  const [{ purged } = {}] = await session.query("SELECT @@GLOBAL.gtid_purged purged");
  return unionGtidSets(String(event.Info), String(purged));
}

/** Reads gtid_executed. @throws SqlError */
export async function executedGtids(session: Session): Promise<string> {
  const [row] = await session.query("SELECT @@GLOBAL.gtid_executed executed");
  return normaliseGtidSet(String(row?.executed));
}

const BACKLOG_WAIT_SECONDS = 1;
const BACKLOG_SQL = `
  SELECT WAIT_FOR_EXECUTED_GTID_SET(IFNULL(MAX(RECEIVED_TRANSACTION_SET), ''), ${BACKLOG_WAIT_SECONDS}) timedOut
    FROM performance_schema.replication_connection_status WHERE CHANNEL_NAME = 'group_replication_applier'`;

/**
 * Reads gtid_executed once it includes everything that the server has received from its group.
 * Returns undefined while the server has a backlog, because other members may already have
 * acknowledged those transactions.
 * @throws SqlError
 */
export async function readCaughtUpGtids(session: Session): Promise<string | undefined> {
  const [{ timedOut } = {}] = await session.query(BACKLOG_SQL);
  return Number(timedOut) === 0 ? await executedGtids(session) : undefined;
}

/**
 * The number of the oldest log with a transaction that is not in `executed`, or else of the active
 * log. Undefined if `executed` lacks transactions that are in none of these logs.
 * @throws SqlError
 */
export async function findOldestNeededLog(
  session: Session,
  numbers: readonly number[],
  executed: GtidSet,
): Promise<number | undefined> {
  // Previous_gtids grows from log to log, so a binary search finds the last set within `executed`.
  let found: number | undefined;
  let rest = numbers;
  for (let middle = rest.length >> 1; rest.length > 0; middle = rest.length >> 1) {
    const number = rest[middle] ?? 0;
    const isContained = executed.contains(new GtidSet(await previousGtids(session, number)));
    if (isContained) found = number;
    rest = isContained ? rest.slice(middle + 1) : rest.slice(0, middle);
  }
  return found;
}

const PURGE_TIMEOUT_MS = 60_000;

/**
 * Needs BINLOG_ADMIN. The server silently keeps a log that a replica is reading.
 * @throws SqlError
 */
export async function purgeLogsBefore(session: Session, number: number): Promise<void> {
  await session.query("PURGE BINARY LOGS TO ?", [fileOf(number)], PURGE_TIMEOUT_MS);
}

/**
 * Starts a new relay log, so that the applier can delete the previous one. LOCAL keeps the
 * statement from getting a GTID.
 * @throws SqlError
 */
export async function rotateRelayLog(session: Session): Promise<void> {
  await session.query("FLUSH LOCAL RELAY LOGS FOR CHANNEL 'group_replication_applier'");
}

/**
 * Returns once no commit holds the binary log's mutex. SET GLOBAL max_binlog_size would wait for
 * such a commit too, and block every login meanwhile.
 * @throws SqlError
 */
export async function awaitBinaryLog(session: Session): Promise<void> {
  await session.query("SHOW BINARY LOGS");
}

/**
 * Takes a named lock for the session. A statement that is blocked on a full disk outlives the
 * session's timeout and keeps the lock, so later runs of the task stop here instead of using up the
 * server's connections.
 * @throws if an unfinished call still holds the lock
 */
export async function acquireTaskLock(session: Session, task: string): Promise<void> {
  const [row] = await session.query("SELECT GET_LOCK(?, 1) locked", [`mysql-agent-${task}`]);
  if (Number(row?.locked) !== 1) {
    throw new Error("an earlier statement is still waiting for the disk");
  }
}
