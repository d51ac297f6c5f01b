// MySQL Shell turns super_read_only off while it adds, rejoins or reboots a server. An event that is still
// enabled there, on a former primary, would then commit an errant transaction.

import type { Session } from "./session.ts";
import { IS_SET_BY_SELF } from "./config/variables.ts";

/** Until resumeEventScheduler or the next start of mysqld. @throws SqlError */
export async function suspendEventScheduler(session: Session): Promise<void> {
  const [row] = await session.query("SELECT @@event_scheduler state");
  if (row?.state === "ON") await session.query("SET GLOBAL event_scheduler = OFF");
}

/** Leaves a scheduler alone that the user has turned off. @throws SqlError */
export async function resumeEventScheduler(session: Session): Promise<void> {
  const suspended = await session.query(
    `SELECT 1 FROM performance_schema.variables_info
      WHERE VARIABLE_NAME = 'event_scheduler' AND @@event_scheduler = 'OFF' AND ${IS_SET_BY_SELF}`,
  );
  if (suspended.length > 0) await session.query("SET GLOBAL event_scheduler = ON");
}
