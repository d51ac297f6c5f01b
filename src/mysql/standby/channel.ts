// The replication channel from `spec.replica.source`. It exists only on the primary, because MySQL
// Shell refuses to add, rejoin or reboot a server that has it. Auto-positioning lets the next
// primary continue without a gap.
//
// MySQL discards the relay log if a channel is changed while both of its threads are stopped. So
// each thread is reconfigured separately.
//
// The receiver does not keep reconnecting by itself. The agent starts it again, after it has checked
// that the source has neither lost a transaction nor logged one that the receiver would skip.

import { tryNamedLock } from "../clients/named-lock.ts";
import {
  ifChannelExists,
  readChannel,
  SOURCE_CHANNEL,
  STOP_TIMEOUT_MS,
  stopReceiver,
} from "../replication/channel.ts";
import { GtidSet, parseGtidSet } from "../replication/gtid.ts";
import { startWithWorkers } from "../replication/workers.ts";
import type { Session } from "../session.ts";
import { restoreRelayLogs, type SavedRelayLogs, saveRelayLogs } from "./saved-relay-logs.ts";
import { readSiteRecord } from "./site-record.ts";

const FOR_CHANNEL = `FOR CHANNEL '${SOURCE_CHANNEL}'`;
const DRAIN_SECONDS = 5;
const LOCK = "mysql-operator.source-channel";
/** mysqld releases the lock after this long without a statement, as when an agent's node dies. */
const LOCK_EXPIRY_SECONDS = 60;

/** Without these, the source's accounts and metadata would overwrite this Cluster's. */
const FILTERS = "REPLICATE_IGNORE_DB = (mysql_innodb_cluster_metadata), " +
  String.raw`REPLICATE_WILD_IGNORE_TABLE = ('mysql.%', 'mysql\_innodb\_cluster\_metadata%.%')`;

/** Creates a channel without a source, and starts to apply the saved logs. */
export async function replayRelayLogs(
  session: Session,
  saved: SavedRelayLogs,
  { dataDirectory, delaySeconds }: { dataDirectory: string; delaySeconds: number },
): Promise<void> {
  await session.query(
    `CHANGE REPLICATION SOURCE TO SOURCE_HOST = '-', RELAY_LOG_FILE = ?, RELAY_LOG_POS = ?,
       SOURCE_DELAY = ? ${FOR_CHANNEL}`,
    [await restoreRelayLogs(dataDirectory, saved), saved.position, delaySeconds],
    STOP_TIMEOUT_MS,
  );
  await restartApplier(session, undefined);
}

/** @throws SqlError */
export async function restartApplier(
  session: Session,
  newDelaySeconds: number | undefined,
): Promise<void> {
  await session.query(`STOP REPLICA SQL_THREAD ${FOR_CHANNEL}`, [], STOP_TIMEOUT_MS);
  if (newDelaySeconds !== undefined) {
    const sql = `CHANGE REPLICATION SOURCE TO SOURCE_DELAY = ? ${FOR_CHANNEL}`;
    await session.query(sql, [newDelaySeconds]);
  }
  await session.query(`CHANGE REPLICATION FILTER ${FILTERS} ${FOR_CHANNEL}`);
  await startApplier(session);
}

/**
 * Parallel workers can deadlock for good when a member joins. The group may order a later
 * transaction before the view change and an earlier one after it, and then each waits for the other
 * to commit. Servers that resolve this, such as 9.7 but not 8.4.2, define a log message for it.
 * A small member keeps no statistics of errors (config/sizing.ts), so the version counts too.
 */
const RESOLVES_JOIN_DEADLOCK_SQL =
  `SELECT 1 FROM DUAL WHERE VERSION() REGEXP '^(9[.][7-9]|[1-9][0-9])'
    UNION SELECT 1 FROM performance_schema.events_errors_summary_global_by_error
    WHERE ERROR_NAME = 'ER_RPL_MTA_ALLOW_COMMIT_OUT_OF_ORDER'`;

async function startApplier(session: Session): Promise<void> {
  const start = `START REPLICA SQL_THREAD ${FOR_CHANNEL}`;
  const isParallelSafe = (await session.query(RESOLVES_JOIN_DEADLOCK_SQL)).length > 0;
  const choose = (configured: number): number => isParallelSafe ? configured : 1;
  await startWithWorkers(session, choose, () => session.query(start));
}

/**
 * Stops the channel for a switchover, after a short wait for the received transactions. What
 * remains stays in the relay log, which the former primary's agent saves.
 * @throws SqlError
 */
export async function drainChannel(session: Session): Promise<void> {
  if (await readChannel(session, SOURCE_CHANNEL) === undefined) return;
  await stopReceiver(session, SOURCE_CHANNEL);
  const channel = await readChannel(session, SOURCE_CHANNEL);
  if (channel?.applier.isRunning && channel.delaySeconds === 0) {
    const wait = `DO WAIT_FOR_EXECUTED_GTID_SET(?, ${DRAIN_SECONDS})`;
    await session.query(wait, [channel.received], STOP_TIMEOUT_MS);
  }
  await session.query(`STOP REPLICA ${FOR_CHANNEL}`, [], STOP_TIMEOUT_MS);
}

/**
 * Removes the channel, if it exists, and saves the transactions that it has not applied. A failure
 * to save them is returned, because it must not keep the server out of its group.
 * @throws SqlError
 */
export async function removeChannel(session: Session): Promise<{ unsaved?: unknown }> {
  await ifChannelExists(session.query(`STOP REPLICA ${FOR_CHANNEL}`, [], STOP_TIMEOUT_MS));
  const result = await saveUnapplied(session).then(() => ({}), (unsaved: unknown) => ({ unsaved }));
  await ifChannelExists(session.query(`RESET REPLICA ALL ${FOR_CHANNEL}`, [], STOP_TIMEOUT_MS));
  return result;
}

async function saveUnapplied(session: Session): Promise<void> {
  const [row] = await ifChannelExists(session.query(`SHOW REPLICA STATUS ${FOR_CHANNEL}`));
  if (row === undefined || Number(row.Auto_Position) === 0) return;
  const [{ directory, executed, site } = {}] = await session.query(
    "SELECT @@datadir directory, @@global.gtid_executed executed, @@group_replication_group_name site",
  );
  const gtids = new GtidSet(String(row.Retrieved_Gtid_Set)).minus(new GtidSet(String(executed)));
  if (gtids.size === 0) return;
  await saveRelayLogs(String(directory), String(row.Relay_Log_File), {
    site: String(site),
    losses: (await readSiteRecord(session))?.sourceSeen?.losses ?? 0,
    gtids: gtids.toString(),
    position: Number(row.Relay_Log_Pos),
  });
}

/**
 * Takes the named lock that an agent needs to change the channel or the write lock. A switchover
 * holds it, so that the primary's agent does not recreate the channel meanwhile.
 * @throws SqlError
 */
export async function tryLockChannel(session: Session, waitSeconds: number): Promise<boolean> {
  await session.query(`SET SESSION wait_timeout = ${LOCK_EXPIRY_SECONDS}`);
  return await tryNamedLock(session, LOCK, waitSeconds);
}

/** @throws SqlError */
export async function unlockChannel(session: Session): Promise<void> {
  await session.query(`DO RELEASE_LOCK('${LOCK}')`);
}

/**
 * Commits an empty transaction for each GTID, so that the channel does not ask for it. After an
 * error, the caller must close the session.
 * @throws SqlError
 */
export async function skipTransactions(session: Session, gtids: string): Promise<void> {
  for (const { first, last, source, tag } of parseGtidSet(gtids) ?? []) {
    for (let number = first; number <= last; number++) {
      await session.query("SET gtid_next = ?", [`${source}${tag && `:${tag}`}:${number}`]);
      await session.query("BEGIN");
      await session.query("COMMIT");
    }
  }
  await session.query("SET gtid_next = 'AUTOMATIC'");
}
