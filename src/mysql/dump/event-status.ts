// Pure: keeps the scheduled events that a dump's server did not run from starting after the load.

import { replaceCode } from "./mask.ts";
import { INSERT } from "./statement-reader.ts";

/**
 * Replaces DISABLE ON REPLICA with DISABLE. A server gives that status to every event that it got by
 * replication, enabled or not, and the primary's agent would enable it (../scheduled-events.ts).
 */
export function disableReplicatedEvents(sql: string): string {
  if (INSERT.test(sql)) return sql;
  return replaceCode(sql, /\bDISABLE\s+ON\s+(REPLICA|SLAVE)\b/gi, () => "DISABLE");
}
