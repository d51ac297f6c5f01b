// Reads, creates and restarts an asynchronous replication channel. Its receiver does not keep
// reconnecting by itself, so the caller decides when to start it again.

import { ignoreErrno, type Login, type Row, type Session } from "../session.ts";
import { normaliseGtidSet } from "./gtid.ts";
import { withoutValues } from "../error-text.ts";

/** A standby's channel from `spec.replica.source`. */
export const SOURCE_CHANNEL = "mysql_operator_source";
export const HAS_SOURCE_CHANNEL_SQL =
  `EXISTS (SELECT 1 FROM mysql.slave_master_info WHERE Channel_name = '${SOURCE_CHANNEL}')`;
export const ER_REPLICA_CHANNEL_DOES_NOT_EXIST = 3074;

const forChannel = (name: string): string => `FOR CHANNEL '${name}'`;
export const STOP_TIMEOUT_MS = 120_000;
/** MySQL's minimum, because 0 means no limit. */
const CONNECTION_ATTEMPTS = 1;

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
  /** Stored data up to 0.3.0: true for such a channel, whose receiver keeps reconnecting. */
  readonly reconnects?: boolean;
};

/** Returns undefined if the channel does not exist. @throws SqlError */
export async function readChannel(
  session: Session,
  name: string,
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
        ? withoutValues(await readWorkerError(session, name) ?? String(row.Last_SQL_Error))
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
  name: string,
): Promise<void> {
  await session.query(
    `CHANGE REPLICATION SOURCE TO ${ADDRESS_OPTIONS}, SOURCE_SSL = 1, SOURCE_AUTO_POSITION = 1,
       SOURCE_CONNECT_RETRY = 1 ${forChannel(name)}`,
    addressValues(address),
  );
}

/** @throws SqlError */
export async function stopReceiver(session: Session, name: string): Promise<void> {
  await session.query(`STOP REPLICA IO_THREAD ${forChannel(name)}`, [], STOP_TIMEOUT_MS);
}

/** mysqld keeps the password only in memory, so no backup contains it. @throws SqlError */
export async function restartReceiver(
  session: Session,
  { password, user }: Login,
  newAddress: ChannelAddress | undefined,
  name: string,
): Promise<void> {
  await stopReceiver(session, name);
  if (newAddress !== undefined) {
    const sql = `CHANGE REPLICATION SOURCE TO ${ADDRESS_OPTIONS} ${forChannel(name)}`;
    await session.query(sql, addressValues(newAddress));
  }
  const start = `START REPLICA IO_THREAD USER = ? PASSWORD = ? ${forChannel(name)}`;
  await session.query(start, [user, password.reveal()]);
}

export async function ifChannelExists(statement: Promise<Row[]>): Promise<Row[]> {
  return await statement.catch(ignoreErrno(ER_REPLICA_CHANNEL_DOES_NOT_EXIST)) ?? [];
}
