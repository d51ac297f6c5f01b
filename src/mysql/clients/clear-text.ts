// Finds the clients that require_secure_transport would refuse. MySQL keeps no record of ended
// connections, so a short one can be missed.

import type { Session } from "../session.ts";

export const REQUIRE_TLS_VARIABLE = "require_secure_transport";

/** The sorted names of the accounts that are connected without TLS. @throws SqlError */
export async function readClearTextAccounts(session: Session): Promise<string[]> {
  const rows = await session.query(
    `SELECT DISTINCT PROCESSLIST_USER user FROM performance_schema.threads
      WHERE CONNECTION_TYPE = 'TCP/IP' AND PROCESSLIST_USER IS NOT NULL
        AND PROCESSLIST_COMMAND <> 'Connect' ORDER BY user`,
  );
  return rows.map(({ user }) => String(user));
}
