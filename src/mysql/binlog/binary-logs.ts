// What a server says of its binary logs, and the statements that purge logs.

import { normaliseGtidSet, unionGtidSets } from "../replication/gtid.ts";
import { GtidSet } from "../replication/gtid-set.ts";
import type { Session } from "../session.ts";

export type LogPosition = {
  /** server_uuid. */
  readonly server: string;
  /** Of all logs that it has, the oldest first. */
  readonly numbers: readonly number[];
  /** Of the one that it writes, and how far. */
  readonly number: number;
  readonly position: number;
};

const numberOf = (name: unknown): number => Number(String(name).split(".").at(-1));
export const fileOf = (number: number): string => `binlog.${String(number).padStart(6, "0")}`;

/** @throws SqlError */
export async function readLogPosition(session: Session): Promise<LogPosition> {
  const [{ server, version } = {}] = await session.query(
    "SELECT @@server_uuid server, VERSION() version",
  );
  const isOld = /^8\.(0|1)\./.test(String(version));
  const [status] = await session.query(isOld ? "SHOW MASTER STATUS" : "SHOW BINARY LOG STATUS");
  const logs = await session.query("SHOW BINARY LOGS");
  return {
    server: String(server),
    numbers: logs.map(({ Log_name: name }) => numberOf(name)),
    number: numberOf(status?.File),
    position: Number(status?.Position),
  };
}

/**
 * All transactions that the server had when it began a log. The log's Previous_gtids event lacks those that came by clone or
 * by a restore; gtid_purged has them. @throws SqlError
 */
export async function previousGtids(session: Session, number: number): Promise<string> {
  const events = await session.query(`SHOW BINLOG EVENTS IN '${fileOf(number)}' LIMIT 2`);
  const event = events.find(({ Event_type: type }) => type === "Previous_gtids");
  if (event === undefined) throw new Error(`${fileOf(number)} does not say what was before it`);
  const [{ purged } = {}] = await session.query("SELECT @@GLOBAL.gtid_purged purged");
  return unionGtidSets(String(event.Info), String(purged));
}

/** All transactions that the server has. @throws SqlError */
export async function executedGtids(session: Session): Promise<string> {
  const [row] = await session.query("SELECT @@GLOBAL.gtid_executed executed");
  return normaliseGtidSet(String(row?.executed));
}

const BACKLOG_WAIT_SECONDS = 1;
const BACKLOG_SQL = `
  SELECT WAIT_FOR_EXECUTED_GTID_SET(IFNULL(MAX(RECEIVED_TRANSACTION_SET), ''), ${BACKLOG_WAIT_SECONDS}) timedOut
    FROM performance_schema.replication_connection_status WHERE CHANNEL_NAME = 'group_replication_applier'`;

/**
 * The executed set, once it includes everything that the server has received from its group. Undefined while the server has
 * a backlog: other members may have acknowledged those transactions already. @throws SqlError
 */
export async function settledGtids(session: Session): Promise<string | undefined> {
  const [{ timedOut } = {}] = await session.query(BACKLOG_SQL);
  return Number(timedOut) === 0 ? await executedGtids(session) : undefined;
}

/**
 * The number of the oldest log with a transaction that `has` lacks, or of the last log. Undefined if
 * `has` lacks transactions that are in none of these logs. @throws SqlError
 */
export async function firstLogBeyond(
  session: Session,
  numbers: readonly number[],
  has: GtidSet,
): Promise<number | undefined> {
  // The sets grow from log to log, so a binary search finds the last one that `has` contains.
  let found: number | undefined;
  let rest = numbers;
  for (let middle = rest.length >> 1; rest.length > 0; middle = rest.length >> 1) {
    const number = rest[middle] ?? 0;
    const isContained = has.contains(new GtidSet(await previousGtids(session, number)));
    if (isContained) found = number;
    rest = isContained ? rest.slice(middle + 1) : rest.slice(0, middle);
  }
  return found;
}

const PURGE_LIMIT_MS = 60_000;

/** Needs BINLOG_ADMIN. Without an error, the server keeps a log that a replica is reading. @throws SqlError */
export async function purgeLogsBefore(session: Session, number: number): Promise<void> {
  await session.query("PURGE BINARY LOGS TO ?", [fileOf(number)], PURGE_LIMIT_MS);
}

/** The applier deletes a relay log only after the next one has begun. LOCAL: without a GTID. @throws SqlError */
export async function rotateRelayLog(session: Session): Promise<void> {
  await session.query("FLUSH LOCAL RELAY LOGS FOR CHANNEL 'group_replication_applier'");
}

/**
 * Returns once no commit holds the binary log's mutex. SET GLOBAL max_binlog_size would wait for such
 * a commit too, and block every login meanwhile. @throws SqlError
 */
export async function awaitBinaryLog(session: Session): Promise<void> {
  await session.query("SHOW BINARY LOGS");
}

/**
 * A statement that waits for the disk outlives its session's timeout. This lock lasts as long, so
 * that later rounds do not use up the server's connections. @throws if an earlier round holds it
 */
export async function excludeOtherRounds(session: Session, task: string): Promise<void> {
  const [row] = await session.query("SELECT GET_LOCK(?, 1) locked", [`mysql-agent-${task}`]);
  if (Number(row?.locked) !== 1) throw new Error("an earlier statement still waits for the disk");
}
