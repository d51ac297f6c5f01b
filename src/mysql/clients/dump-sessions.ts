// Finds the sessions of imports, exports and undos, which a rejoin or a disconnection would fail.

import type { Session } from "../session.ts";

/** ../dump/session.ts sets this user variable. */
export const DUMP_VARIABLE = "mysql_operator_dump";

const DUMP_SESSIONS_SQL = `
  SELECT PROCESSLIST_ID id FROM performance_schema.user_variables_by_thread
    JOIN performance_schema.threads USING (THREAD_ID)
   WHERE VARIABLE_NAME = '${DUMP_VARIABLE}' AND PROCESSLIST_USER = 'root'`;

/** Returns their connection IDs. @throws SqlError */
export async function readDumpSessions(session: Session): Promise<number[]> {
  return (await session.query(DUMP_SESSIONS_SQL)).map(({ id }) => Number(id));
}
