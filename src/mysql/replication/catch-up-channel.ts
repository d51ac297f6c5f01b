// The asynchronous channel over which a server outside the group catches up with a member. It has
// no filters, because accounts and metadata must arrive too. Its relay log holds only copies, so the
// channel can be removed at any time.

import type { Login, Session } from "../session.ts";
import {
  type ChannelAddress,
  createChannel,
  ifChannelExists,
  restartReceiver,
} from "../source/channel.ts";

export const CATCH_UP_CHANNEL = "mysql_operator_catch_up";
export const HAS_CATCH_UP_CHANNEL_SQL =
  `EXISTS (SELECT 1 FROM mysql.slave_master_info WHERE Channel_name = '${CATCH_UP_CHANNEL}')`;

const FOR_CHANNEL = `FOR CHANNEL '${CATCH_UP_CHANNEL}'`;
const TIMEOUT_MS = 120_000;

/** @throws SqlError */
export async function openCatchUpChannel(
  session: Session,
  source: ChannelAddress,
  login: Login,
): Promise<void> {
  await createChannel(session, source, CATCH_UP_CHANNEL);
  await session.query(`START REPLICA SQL_THREAD ${FOR_CHANNEL}`, [], TIMEOUT_MS);
  await restartReceiver(session, login, undefined, CATCH_UP_CHANNEL);
}

/** @throws SqlError */
export async function removeCatchUpChannel(session: Session): Promise<void> {
  await ifChannelExists(session.query(`STOP REPLICA ${FOR_CHANNEL}`, [], TIMEOUT_MS));
  await ifChannelExists(session.query(`RESET REPLICA ALL ${FOR_CHANNEL}`, [], TIMEOUT_MS));
}
