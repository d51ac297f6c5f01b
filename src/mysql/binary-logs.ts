// What a server says of its binary logs.

import { normaliseGtidSet, unionGtidSets } from "./gtid.ts";
import type { Session } from "./session.ts";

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
