// Reads when a clone last replaced a server's data.

import { ignoreErrno, type Session } from "../session.ts";

const ER_NO_SUCH_TABLE = 1146;
const LAST_CLONE_SQL = `
  SELECT MAX(UNIX_TIMESTAMP(END_TIME)) seconds FROM performance_schema.clone_status
   WHERE STATE = 'Completed'`;

/**
 * When the server's latest clone ended, in milliseconds since 1970. Zero if it was never cloned, or
 * if that clone failed. A clone ends with a restart of mysqld, so one session always gets the same
 * completed clone.
 * @throws SqlError
 */
export async function readLastCloneTime(session: Session): Promise<number> {
  // The table belongs to the clone plugin, without which the agent must still observe the server.
  const [row] = await session.query(LAST_CLONE_SQL).catch(ignoreErrno(ER_NO_SUCH_TABLE)) ?? [];
  return Math.round(Number(row?.seconds ?? 0) * 1000);
}

/** The address of the latest clone's donor, or "". @throws SqlError */
export async function readLastCloneDonor(session: Session): Promise<string> {
  const [row] = await session.query("SELECT SOURCE donor FROM performance_schema.clone_status");
  return String(row?.donor ?? "");
}
