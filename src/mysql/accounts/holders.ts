// Finds the accounts that can use a global privilege.

import type { Session } from "../session.ts";
import type { AccountName } from "./accounts.ts";

/**
 * A privilege counts through any chain of roles, whether or not a role is active by default. A
 * locked account counts while it has a session, or while stored programs run as it.
 */
const holdersSql = (condition: string): string => `WITH RECURSIVE holders (user, host) AS (
    SELECT User, Host FROM mysql.user WHERE ${condition}
    UNION SELECT TO_USER, TO_HOST FROM mysql.role_edges JOIN holders ON FROM_USER = user AND FROM_HOST = host),
  definers (name) AS (
    SELECT DEFINER FROM information_schema.ROUTINES WHERE SECURITY_TYPE = 'DEFINER'
    UNION SELECT DEFINER FROM information_schema.EVENTS)
  SELECT User user, Host host FROM mysql.user
   WHERE ((User, Host) IN (SELECT user, host FROM holders) OR EXISTS (
           SELECT 1 FROM holders h WHERE
             CONCAT(',', REGEXP_REPLACE(@@global.mandatory_roles, '[\`"'' ]', ''), ',') REGEXP
             CONCAT(',\\\\Q', CONVERT(h.user USING utf8mb4), '\\\\E[,@]')))
     AND (account_locked = 'N'
          OR CAST(CONCAT(User, '@', Host) AS BINARY) IN (SELECT CAST(name AS BINARY) FROM definers)
          OR CAST(User AS BINARY) IN (SELECT CAST(USER AS BINARY) FROM performance_schema.users
                                       WHERE CURRENT_CONNECTIONS > 0))
   ORDER BY 1, 2`;

/**
 * `condition` selects the rows of mysql.user that have the privilege themselves. The session needs
 * SELECT on all schemas.
 * @throws SqlError
 */
export async function readPrivilegeHolders(
  session: Session,
  condition: string,
): Promise<AccountName[]> {
  await session.query("SET SESSION cte_max_recursion_depth = 1000");
  return (await session.query(holdersSql(condition)))
    .map(({ host, user }) => ({ user: String(user), host: String(host) }));
}
