// Read-only queries about a server's replication applier: its lag, and why it stopped.

import { CATCH_UP_CHANNEL } from "./catch-up-channel.ts";
import { normaliseGtidSet } from "./gtid.ts";
import type { Session } from "../session.ts";
import { withoutValues } from "../error-text.ts";

const IS_GROUP_CHANNEL_SQL =
  `CHANNEL_NAME IN ('group_replication_applier', 'group_replication_recovery', '${CATCH_UP_CHANNEL}')`;

/** A worker keeps its error even after another channel has applied the transaction. */
const IS_UNRESOLVED_SQL =
  "NOT GTID_SUBSET(IF(APPLYING_TRANSACTION LIKE '%:%', APPLYING_TRANSACTION, ''), @@global.gtid_executed)";

/** Applier errors that come from the transaction or this server's data. */
const CONFLICT_ERRORS = [
  [1032, 1062, 1451, 1452, 3819], // missing or duplicate row; foreign key or check violation
  [1007, 1008, 1049], // database exists, or does not exist
  [1050, 1051, 1054, 1060, 1061, 1091, 1146, 1347, 1826], // a table, view, column or key is missing or already exists
  [1677, 13146], // column type mismatch: 1677 in MySQL 8.0, 13146 in later versions
  [1304, 1305, 1359, 1360, 1537, 1539], // a routine, trigger or event is missing or already exists
  [1147, 1396, 1410], // an account or privilege is missing or already exists
  [1064, 1067, 1291], // the logged statement is invalid: its syntax, a default, an ENUM or a SET
  [1048, 1138, 1264, 1265, 1292, 1366, 1406, 1526], // a value fits no column or partition
].flat();

/** Errors that say nothing about the transaction at which a worker has stopped. */
const INTERRUPTIONS = [
  [1053, 1317], // the server shuts down, or the worker was killed
  [1756, 3030], // another worker has failed
  [3100, 3101], // the member left the group during the commit
  [1594, 13121], // the relay log is damaged
].flat();

/** A transaction of the group that this server has failed to apply, and still lacks. */
export type ApplierError = {
  readonly errno: number;
  /** Its GTID. */
  readonly transaction: string;
  readonly message: string;
  /** In seconds since 1970. It tells two occurrences apart. */
  readonly at: number;
  /** When the originating server committed the transaction, in seconds since 1970. */
  readonly committedAt?: number | undefined;
};

/** Selects the latest error of the first failed transaction, for `parseApplierError`. */
export const APPLIER_ERROR_SQL = `
  SELECT CONCAT_WS(' ', LAST_ERROR_NUMBER, APPLYING_TRANSACTION, UNIX_TIMESTAMP(LAST_ERROR_TIMESTAMP),
                   IFNULL(UNIX_TIMESTAMP(APPLYING_TRANSACTION_ORIGINAL_COMMIT_TIMESTAMP), 0),
                   LAST_ERROR_MESSAGE)
    FROM performance_schema.replication_applier_status_by_worker
   WHERE ${IS_GROUP_CHANNEL_SQL} AND LAST_ERROR_NUMBER NOT IN (0, ${INTERRUPTIONS})
     AND ${IS_UNRESOLVED_SQL}
   ORDER BY LENGTH(APPLYING_TRANSACTION), APPLYING_TRANSACTION, LAST_ERROR_TIMESTAMP DESC LIMIT 1`;

export function parseApplierError(text: string): ApplierError {
  const [errno, transaction = "", at, committedAt, ...words] = text.split(" ");
  const message = withoutValues(`error ${errno}: ${words.join(" ")}`);
  return {
    errno: Number(errno),
    transaction,
    message,
    at: Number(at),
    committedAt: Number(committedAt),
  };
}

/**
 * Selects the oldest data conflict error of the applier. The server keeps the error
 * until the applier runs again.
 */
export const DATA_CONFLICT_ERROR_SQL = `
  SELECT CONCAT('error ', LAST_ERROR_NUMBER, ': ', LAST_ERROR_MESSAGE)
    FROM performance_schema.replication_applier_status_by_worker
   WHERE ${IS_GROUP_CHANNEL_SQL} AND LAST_ERROR_NUMBER IN (${CONFLICT_ERRORS}) AND ${IS_UNRESOLVED_SQL}
   ORDER BY LAST_ERROR_TIMESTAMP LIMIT 1`;

/** Selects the applier's error if it has stopped at a damaged relay log. */
export const RELAY_LOG_ERROR_SQL = `
  SELECT 'its relay log is damaged' FROM performance_schema.replication_applier_status_by_coordinator
  WHERE CHANNEL_NAME = 'group_replication_applier' AND LAST_ERROR_NUMBER IN (1594, 13121)`;

/**
 * The name of the lock with which an agent tells its peers that mysqld crashes on its relay log. The
 * lock ends with the agent's session, and the name changes once the server executes a transaction.
 */
export const APPLY_CRASH_LOCK_SQL =
  "CONCAT('mysql_operator_crash_', CRC32(@@global.gtid_executed))";

/** @throws SqlError */
export async function announceApplyCrash(session: Session): Promise<void> {
  await session.query(`DO GET_LOCK(${APPLY_CRASH_LOCK_SQL}, 0)`);
}

/**
 * The backlog of a server's applier. `gtids` are the transactions that the server has received from
 * the group but not yet applied. `isApplying` is true while the applier runs.
 */
export type ApplierBacklog = { readonly gtids: string; readonly isApplying: boolean };

/** @throws SqlError */
export async function readApplierBacklog(session: Session): Promise<ApplierBacklog> {
  const [row] = await session.query(
    `SELECT GTID_SUBTRACT(c.RECEIVED_TRANSACTION_SET, @@global.gtid_executed) backlog, a.SERVICE_STATE state
       FROM performance_schema.replication_connection_status c
       JOIN performance_schema.replication_applier_status a USING (CHANNEL_NAME)
      WHERE CHANNEL_NAME = 'group_replication_applier'`,
  );
  return { gtids: normaliseGtidSet(String(row?.backlog ?? "")), isApplying: row?.state === "ON" };
}

/** Waits until the server has executed `gtids`. Returns false after `seconds`. @throws SqlError */
export async function waitForExecutedGtids(
  session: Session,
  gtids: string,
  seconds: number,
): Promise<boolean> {
  const [row] = await session.query("SELECT WAIT_FOR_EXECUTED_GTID_SET(?, ?) late", [
    gtids,
    seconds,
  ]);
  return Number(row?.late) === 0;
}

/**
 * Returns the applier's lag: the seconds since its current transaction was committed on the
 * originating server. Returns undefined if the applier is idle.
 */
export async function readApplierLagSeconds(session: Session): Promise<number | undefined> {
  return await readChannelLag(session, "group_replication_applier");
}

async function readChannelLag(session: Session, channel: string): Promise<number | undefined> {
  const [row] = await session.query(
    `SELECT MAX(TIMESTAMPDIFF(MICROSECOND, APPLYING_TRANSACTION_ORIGINAL_COMMIT_TIMESTAMP, NOW(6))) / 1e6 behind
       FROM performance_schema.replication_applier_status_by_worker
      WHERE CHANNEL_NAME = ? AND APPLYING_TRANSACTION <> ''`,
    [channel],
  );
  return row?.behind === null || row?.behind === undefined ? undefined : Number(row.behind);
}

/**
 * Returns a short text that describes this server's progress in catching up with the group. Returns
 * undefined if the server is not catching up. There are three phases: a clone (with stage and
 * percentage), incremental recovery (with lag or error), and applying the relay log. The numbers
 * are rounded coarsely, because every change of the text causes a write to the Kubernetes API.
 * @throws SqlError
 */
export async function readJoinProgress(session: Session): Promise<string | undefined> {
  const [clone] = await session.query(
    `SELECT STAGE stage, 100 * DATA / GREATEST(ESTIMATE, 1) percent
       FROM performance_schema.clone_progress WHERE STATE = 'In Progress' LIMIT 1`,
  );
  if (clone !== undefined) {
    return `clone: ${clone.stage} ${Math.min(100, Math.floor(Number(clone.percent) / 10) * 10)} %`;
  }
  const seconds = await readChannelLag(session, "group_replication_recovery");
  if (seconds !== undefined) return `recovery: ${formatRoughDuration(seconds)} behind`;
  const errno = await readDonorError(session);
  if (errno !== undefined) {
    return `recovery: cannot read from a donor (error ${errno}). See mysqld's log`;
  }
  // A lag value alone does not prove progress, because a failed applier worker still reports the
  // transaction that it stopped at. So also check that the applier is running.
  const isApplying = await readApplierLagSeconds(session) !== undefined &&
    (await readApplierBacklog(session)).isApplying;
  return isApplying ? "relay log: applying received transactions" : undefined;
}

/** A member stays RECOVERING for many minutes while it retries a donor that refuses it. */
async function readDonorError(session: Session): Promise<number | undefined> {
  const [row] = await session.query(
    `SELECT LAST_ERROR_NUMBER errno
       FROM performance_schema.replication_connection_status c,
            performance_schema.replication_group_members
      WHERE c.CHANNEL_NAME = 'group_replication_recovery' AND SERVICE_STATE <> 'ON'
        AND LAST_ERROR_NUMBER <> 0 AND MEMBER_ID = @@server_uuid AND MEMBER_STATE = 'RECOVERING'`,
  );
  return row === undefined ? undefined : Number(row.errno);
}

function formatRoughDuration(seconds: number): string {
  const [size, unit] = seconds < 7200 ? [60, "min"] : [3600, "h"];
  return seconds < 120 ? "less than 2 min" : `${Math.floor(seconds / size)} ${unit}`;
}

/**
 * Returns the last applier error on the Group Replication channels, as text for a message. Returns
 * undefined if there is no error.
 * @throws SqlError
 */
export async function readApplierError(session: Session): Promise<string | undefined> {
  const [row] = await session.query(
    `SELECT CHANNEL_NAME channel, LAST_ERROR_NUMBER number, LAST_ERROR_MESSAGE message
       FROM performance_schema.replication_applier_status_by_worker
      WHERE ${IS_GROUP_CHANNEL_SQL} AND LAST_ERROR_NUMBER <> 0 LIMIT 1`,
  );
  return row && withoutValues(`${row.channel}: error ${row.number}: ${row.message}`);
}

/**
 * Returns the GTIDs in `gtids` that this server does not know. A GTID is known if the server has
 * committed it, is committing it, or has received it from the group.
 * @throws SqlError
 */
export async function readGtidsUnknownToServer(session: Session, gtids: string): Promise<string> {
  const [row] = await session.query(
    `SELECT GTID_SUBTRACT(?, CONCAT_WS(',', REGEXP_REPLACE(@@global.gtid_owned, '#[0-9]+', ''),
              @@global.gtid_executed, MAX(RECEIVED_TRANSACTION_SET))) unknown_gtids
       FROM performance_schema.replication_connection_status
      WHERE CHANNEL_NAME = 'group_replication_applier'`,
    [gtids],
  );
  return normaliseGtidSet(String(row?.unknown_gtids ?? ""));
}

/**
 * Whether a commit on this server has been waiting for at least `seconds`, as on a full or stalled
 * disk. The other members may already have applied that transaction.
 * @throws SqlError
 */
export async function hasStalledCommit(session: Session, seconds: number): Promise<boolean> {
  // Check only the threads of clients and scheduled events. An idle background thread still shows
  // the state of its last commit, so it would look stalled.
  const rows = await session.query(
    `SELECT 1 FROM performance_schema.threads
      WHERE NAME IN ('thread/sql/one_connection', 'thread/sql/event_worker')
        AND PROCESSLIST_STATE IN ('waiting for handler commit', 'Waiting for disk space')
        AND PROCESSLIST_TIME >= ? LIMIT 1`,
    [seconds],
  );
  return rows.length > 0;
}
