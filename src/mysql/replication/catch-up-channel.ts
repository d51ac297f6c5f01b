// The asynchronous channel over which a server outside the group catches up with a member. It has
// no filters, because accounts and metadata must arrive too. Its relay log holds only copies, so the
// channel can be removed at any time.

import { killConnection } from "../clients/connections.ts";
import { decideCatchUpWorkers } from "../config/sizing.ts";
import type { Login, Session } from "../session.ts";
import { type ChannelAddress, createChannel, ifChannelExists, restartReceiver } from "./channel.ts";
import { startWithWorkers } from "./workers.ts";

export const CATCH_UP_CHANNEL = "mysql_operator_catch_up";
export const HAS_CATCH_UP_CHANNEL_SQL =
  `EXISTS (SELECT 1 FROM mysql.slave_master_info WHERE Channel_name = '${CATCH_UP_CHANNEL}')`;

const FOR_CHANNEL = `FOR CHANNEL '${CATCH_UP_CHANNEL}'`;
const TIMEOUT_MS = 120_000;
/** STOP REPLICA waits for the running transactions, which can take hours. */
const STOP_TIMEOUT_MS = 10_000;
const BUSY_WORKERS_SQL = `SELECT PROCESSLIST_ID id
  FROM performance_schema.replication_applier_status_by_worker
  JOIN performance_schema.threads USING (THREAD_ID)
  WHERE CHANNEL_NAME = '${CATCH_UP_CHANNEL}' AND APPLYING_TRANSACTION <> ''`;

/** @throws SqlError */
export async function openCatchUpChannel(
  session: Session,
  source: ChannelAddress,
  login: Login,
  memoryLimit?: number,
): Promise<void> {
  await createChannel(session, source, CATCH_UP_CHANNEL);
  await startWithWorkers(
    session,
    (configured) => decideCatchUpWorkers(configured, memoryLimit),
    () => session.query(`START REPLICA SQL_THREAD ${FOR_CHANNEL}`, [], TIMEOUT_MS),
  );
  await restartReceiver(session, login, undefined, CATCH_UP_CHANNEL);
}

/** Creates the channel without a source. @throws SqlError */
export async function createIdleCatchUpChannel(session: Session): Promise<void> {
  await session.query(
    `CHANGE REPLICATION SOURCE TO SOURCE_HOST = '-' ${FOR_CHANNEL}`,
    [],
    TIMEOUT_MS,
  );
}

/** @throws SqlError */
export async function removeCatchUpChannel(session: Session): Promise<void> {
  await ifChannelExists(session.query(`STOP REPLICA ${FOR_CHANNEL}`, [], STOP_TIMEOUT_MS));
  await ifChannelExists(session.query(`RESET REPLICA ALL ${FOR_CHANNEL}`, [], TIMEOUT_MS));
}

/** Rolls back the transactions that the channel is applying. @throws SqlError */
export async function interruptCatchUp(session: Session): Promise<void> {
  for (const { id } of await session.query(BUSY_WORKERS_SQL)) {
    await killConnection(session, Number(id));
  }
}
