// The agents' named locks. GET_LOCK needs no privilege, so any account could hold them.

import type { Session } from "../session.ts";
import { killConnection } from "./connections.ts";

const HOLDER_SQL = `
  SELECT PROCESSLIST_ID holder, PROCESSLIST_USER = SUBSTRING_INDEX(CURRENT_USER(), '@', 1) isOwn
  FROM performance_schema.threads WHERE PROCESSLIST_ID = IS_USED_LOCK(?)`;
const WAITERS_SQL = `
  SELECT PROCESSLIST_ID id FROM performance_schema.metadata_locks
    JOIN performance_schema.threads ON THREAD_ID = OWNER_THREAD_ID
  WHERE OBJECT_TYPE = 'USER LEVEL LOCK' AND OBJECT_NAME = ?
    AND PROCESSLIST_USER <> SUBSTRING_INDEX(CURRENT_USER(), '@', 1)`;
const MAX_EVICTIONS = 3;

/**
 * Returns false if another session of this account has the lock. Other accounts that keep it for a
 * second are disconnected, together with those that are waiting for it.
 * @throws SqlError, or an Error that names a holder that keeps coming back
 */
export async function tryNamedLock(
  session: Session,
  name: string,
  waitSeconds: number,
): Promise<boolean> {
  const take = async (seconds: number): Promise<boolean> => {
    const [row] = await session.query(
      "SELECT GET_LOCK(?, ?) locked",
      [name, seconds],
      (seconds + 3) * 1_000,
    );
    return Number(row?.locked) === 1;
  };
  if (await take(0)) return true;
  for (let attempt = 0;; attempt++) {
    const [{ holder, isOwn } = {}] = await session.query(HOLDER_SQL, [name]);
    if (Number(isOwn) === 1) return await take(waitSeconds);
    if (attempt > MAX_EVICTIONS) {
      throw new Error(`connection ${holder} keeps the agents' lock ${name}; lock its account`);
    }
    // The clients in a connection hold (hold.ts) take its lock for a moment, so first only wait.
    if (attempt > 0 && holder !== undefined) {
      const waiters = (await session.query(WAITERS_SQL, [name])).map(({ id }) => id).filter((id) =>
        id !== holder
      );
      for (const id of [...waiters, holder]) await killConnection(session, Number(id));
    }
    if (await take(1)) return true;
  }
}
