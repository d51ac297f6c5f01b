// A prepared XA transaction already has a GTID, but its rows are invisible. A dump taken meanwhile
// would lack them, and replication would stop for good at the XA COMMIT.

import { type Session, sqlErrno } from "../mysql/session.ts";
import { ER_XAER_RMERR } from "../mysql/sql-error.ts";

export const XA_PRIVILEGE = "XA_RECOVER_ADMIN";

const STARTED_SQL = "SHOW GLOBAL STATUS WHERE Variable_name = 'Com_xa_start' AND Value > 0";
/** The main thread holds the locks of the transactions that were prepared before a restart. */
const RECOVERED_SQL = `SELECT 1 FROM performance_schema.metadata_locks
    JOIN performance_schema.threads ON THREAD_ID = OWNER_THREAD_ID
  WHERE NAME = 'thread/sql/main' AND OBJECT_TYPE = 'TABLE' LIMIT 1`;
/** If one of these returns a row, the server uses XA. They need only SELECT. */
export const USES_XA_SQL = [STARTED_SQL, RECOVERED_SQL];

/**
 * Lists the IDs of the prepared transactions. Without the privilege for that, the server must not
 * have used XA since the check, which asks for the privilege otherwise.
 */
export async function readPreparedXids(session: Session): Promise<string[]> {
  try {
    return (await session.query("XA RECOVER CONVERT XID")).map(({ data }) => String(data));
  } catch (cause) {
    if (sqlErrno(cause) !== ER_XAER_RMERR) throw cause;
    if ((await session.query(STARTED_SQL)).length === 0) return [];
    throw new Error(`the source uses XA transactions: grant ${XA_PRIVILEGE}`, { cause });
  }
}
