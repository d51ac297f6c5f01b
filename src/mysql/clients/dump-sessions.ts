// Finds the sessions of ../dump/session.ts, whose work a rejoin would interrupt.

import type { Session } from "../session.ts";

/** Callers up to 0.6.0: an import sets no variable, but holds a lock that is named by a hash. */
const DUMP_SESSION_SQL = `SELECT 1 FROM performance_schema.threads
  WHERE PROCESSLIST_USER = 'root' AND THREAD_ID IN (
    SELECT THREAD_ID FROM performance_schema.user_variables_by_thread
      WHERE VARIABLE_NAME = 'mysql_operator_dump'
    UNION SELECT OWNER_THREAD_ID FROM performance_schema.metadata_locks
      WHERE OBJECT_TYPE = 'USER LEVEL LOCK' AND OBJECT_NAME REGEXP '^[0-9a-f]{64}$')`;

/** Whether an import, an export or an undo is connected to the server. @throws SqlError */
export async function hasDumpSession(session: Session): Promise<boolean> {
  return (await session.query(DUMP_SESSION_SQL)).length > 0;
}
