// Suspends the event scheduler while MySQL Shell adds a server, rejoins it or reboots the group.
// MySQL Shell turns super_read_only off during those operations. A former primary still has enabled
// scheduled events, and one of them could then run and commit an errant transaction.

import type { Session } from "./session.ts";
import { IS_SET_BY_CURRENT_USER_SQL } from "./config/variables.ts";

/** The scheduler stays off until `resumeEventScheduler` or a restart of mysqld. @throws SqlError */
export async function suspendEventScheduler(session: Session): Promise<void> {
  const [row] = await session.query("SELECT @@event_scheduler state");
  if (row?.state === "ON") await session.query("SET GLOBAL event_scheduler = OFF");
}

/** Turns the event scheduler on again, unless a user has turned it off. @throws SqlError */
export async function resumeEventScheduler(session: Session): Promise<void> {
  const suspended = await session.query(
    `SELECT 1 FROM performance_schema.variables_info
      WHERE VARIABLE_NAME = 'event_scheduler' AND @@event_scheduler = 'OFF' AND ${IS_SET_BY_CURRENT_USER_SQL}`,
  );
  if (suspended.length > 0) await session.query("SET GLOBAL event_scheduler = ON");
}
