// Reads the login of a server's recovery channel.

import { Secret } from "../../base/secret.ts";
import type { Login, Session } from "../session.ts";

/**
 * Reads the credentials that this server uses for distributed recovery. Returns undefined if it has
 * none.
 *
 * The agent tests these credentials, because they can be outdated. MySQL Shell changes all members'
 * recovery passwords whenever it adds or rejoins an instance, and an offline member misses that
 * change. With an outdated password, START GROUP_REPLICATION retries the login for a minute and
 * then fails.
 * @throws SqlError
 */
export async function readRecoveryChannelCredentials(session: Session): Promise<Login | undefined> {
  const [row] = await session.query(
    `SELECT User_name user, User_password password FROM mysql.slave_master_info
      WHERE Channel_name = 'group_replication_recovery'`,
  );
  const user = String(row?.user ?? "");
  return user === "" ? undefined : { user, password: new Secret(String(row?.password ?? "")) };
}
