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
import { GtidSet, normaliseGtidSet, parseGtidSet } from "../replication/gtid.ts";
import { startWithWorkers } from "../replication/workers.ts";
import { type Login, type Row, type Session, sqlErrno } from "../session.ts";
import { restoreRelayLogs, type SavedRelayLogs, saveRelayLogs } from "./saved-relay-logs.ts";
import { readSiteRecord } from "./site-record.ts";

export const SOURCE_CHANNEL = "mysql_operator_source";
export const HAS_SOURCE_CHANNEL_SQL =
  `EXISTS (SELECT 1 FROM mysql.slave_master_info WHERE Channel_name = '${SOURCE_CHANNEL}')`;
export const ER_REPLICA_CHANNEL_DOES_NOT_EXIST = 3074;

const forChannel = (name: string): string => `FOR CHANNEL '${name}'`;
const FOR_CHANNEL = forChannel(SOURCE_CHANNEL);
const STOP_TIMEOUT_MS = 120_000;
/** MySQL's minimum, because 0 means no limit. */
const CONNECTION_ATTEMPTS = 1;
const DRAIN_SECONDS = 5;
const LOCK = "mysql-operator.source-channel";
/** mysqld releases the lock after this long without a statement, as when an agent's node dies. */
const LOCK_EXPIRY_SECONDS = 60;

/** Without these, the source's accounts and metadata would overwrite this Cluster's. */
const FILTERS = "REPLICATE_IGNORE_DB = (mysql_innodb_cluster_metadata), " +
  String.raw`REPLICATE_WILD_IGNORE_TABLE = ('mysql.%', 'mysql\_innodb\_cluster\_metadata%.%')`;

export type ChannelAddress = {
  readonly host: string;
  readonly port: number;
  /** Empty if the source's certificate is not verified. */
  readonly caFile: string;
  readonly verifyIdentity: boolean;
};

export type ChannelThread = { readonly isRunning: boolean; readonly error: string };

export type Channel = {
  readonly address: ChannelAddress;
  readonly delaySeconds: number;
  readonly receiver: ChannelThread;
  readonly applier: ChannelThread;
  /** The server that the receiver last connected to. */
  readonly sourceUuid: string;
  readonly received: string;
  readonly relayLogBytes?: number;
  readonly secondsBehind: number;
  /** True while the applier waits for `delaySeconds` to pass. */
  readonly isDelaying?: boolean;
  /** True if the channel has no source, and applies saved relay logs. */
  readonly isReplay?: boolean;
  /** True for a channel of an earlier release, whose receiver keeps reconnecting. */
  readonly reconnects?: boolean;
};

/** Returns undefined if the channel does not exist. @throws SqlError */
export async function readChannel(
  session: Session,
  name = SOURCE_CHANNEL,
): Promise<Channel | undefined> {
  const [row] = await ifChannelExists(session.query(`SHOW REPLICA STATUS ${forChannel(name)}`));
  if (row === undefined) return undefined;
  return {
    address: {
      host: String(row.Source_Host),
      port: Number(row.Source_Port),
      caFile: String(row.Source_SSL_CA_File),
      verifyIdentity: row.Source_SSL_Verify_Server_Cert === "Yes",
    },
    delaySeconds: Number(row.SQL_Delay),
    receiver: { isRunning: row.Replica_IO_Running === "Yes", error: String(row.Last_IO_Error) },
    applier: {
      isRunning: row.Replica_SQL_Running === "Yes",
      error: row.Last_SQL_Error
        ? await readWorkerError(session, name) ?? String(row.Last_SQL_Error)
        : "",
    },
    sourceUuid: String(row.Source_UUID),
    received: normaliseGtidSet(String(row.Retrieved_Gtid_Set)),
    relayLogBytes: Number(row.Relay_Log_Space),
    secondsBehind: Number(row.Seconds_Behind_Source ?? 0),
    isDelaying: row.SQL_Remaining_Delay !== null,
    isReplay: Number(row.Auto_Position) === 0,
    reconnects: Number(row.Source_Retry_Count) !== CONNECTION_ATTEMPTS,
  };
}

async function readWorkerError(session: Session, name: string): Promise<string | undefined> {
  const [row] = await session.query(
    `SELECT LAST_ERROR_MESSAGE message FROM performance_schema.replication_applier_status_by_worker
      WHERE CHANNEL_NAME = '${name}' AND LAST_ERROR_NUMBER <> 0
      ORDER BY LAST_ERROR_TIMESTAMP LIMIT 1`,
  );
  return row && String(row.message);
}

const ADDRESS_OPTIONS = "SOURCE_HOST = ?, SOURCE_PORT = ?, SOURCE_SSL_CA = ?, " +
  `SOURCE_SSL_VERIFY_SERVER_CERT = ?, SOURCE_RETRY_COUNT = ${CONNECTION_ATTEMPTS}`;

function addressValues(
  { caFile, host, port, verifyIdentity }: ChannelAddress,
): (string | number)[] {
  return [host, port, caFile, Number(verifyIdentity)];
}

/** Creates the channel with both threads stopped. @throws SqlError */
export async function createChannel(
  session: Session,
  address: ChannelAddress,
  name = SOURCE_CHANNEL,
): Promise<void> {
  await session.query(
    `CHANGE REPLICATION SOURCE TO ${ADDRESS_OPTIONS}, SOURCE_SSL = 1, SOURCE_AUTO_POSITION = 1,
       SOURCE_CONNECT_RETRY = 1 ${forChannel(name)}`,
    addressValues(address),
  );
}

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
export async function stopReceiver(session: Session, name = SOURCE_CHANNEL): Promise<void> {
  await session.query(`STOP REPLICA IO_THREAD ${forChannel(name)}`, [], STOP_TIMEOUT_MS);
}

/** mysqld keeps the password only in memory, so no backup contains it. @throws SqlError */
export async function restartReceiver(
  session: Session,
  { password, user }: Login,
  newAddress: ChannelAddress | undefined,
  name = SOURCE_CHANNEL,
): Promise<void> {
  await stopReceiver(session, name);
  if (newAddress !== undefined) {
    const sql = `CHANGE REPLICATION SOURCE TO ${ADDRESS_OPTIONS} ${forChannel(name)}`;
    await session.query(sql, addressValues(newAddress));
  }
  const start = `START REPLICA IO_THREAD USER = ? PASSWORD = ? ${forChannel(name)}`;
  await session.query(start, [user, password.reveal()]);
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
  if (isParallelSafe) return void await session.query(start);
  await startWithWorkers(session, () => 1, () => session.query(start));
}

/**
 * Stops the channel for a switchover, after a short wait for the received transactions. What
 * remains stays in the relay log, which the former primary's agent saves.
 * @throws SqlError
 */
export async function drainChannel(session: Session): Promise<void> {
  if (await readChannel(session) === undefined) return;
  await stopReceiver(session);
  const channel = await readChannel(session);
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

export async function ifChannelExists(statement: Promise<Row[]>): Promise<Row[]> {
  return await statement.catch((error: unknown) => {
    if (sqlErrno(error) === ER_REPLICA_CHANNEL_DOES_NOT_EXIST) return [];
    throw error;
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
