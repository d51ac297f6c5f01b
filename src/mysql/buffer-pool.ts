// Reads whether InnoDB is resizing its buffer pool, or is reloading it after a restart.

import { WARM_UP_MINUTES } from "./config/sizing.ts";
import type { Session } from "./session.ts";

export type BufferPoolActivity = {
  readonly isResizing: boolean;
  /** True while the pages of the last shutdown are reloaded, for at most WARM_UP_MINUTES. */
  readonly isWarmingUp: boolean;
};

const ACTIVITY_SQL = `
  SELECT VARIABLE_NAME status, VARIABLE_VALUE value FROM performance_schema.global_status
   WHERE VARIABLE_NAME IN
     ('Innodb_buffer_pool_load_status', 'Innodb_buffer_pool_resize_status_code', 'Uptime')`;

/** @throws SqlError */
export async function readBufferPoolActivity(session: Session): Promise<BufferPoolActivity> {
  const rows = await session.query(ACTIVITY_SQL);
  return parseBufferPoolActivity(new Map(rows.map((row) => [`${row.status}`, `${row.value}`])));
}

/** Interprets the server's status variables, given by name. */
export function parseBufferPoolActivity(status: ReadonlyMap<string, string>): BufferPoolActivity {
  // The codes 1 to 6 are the stages of a resize. 0 means finished, and 7 means failed.
  const stage = Number(status.get("Innodb_buffer_pool_resize_status_code"));
  const isLoading = /^(Loading|Loaded \d)/.test(status.get("Innodb_buffer_pool_load_status") ?? "");
  return {
    isResizing: stage >= 1 && stage <= 6,
    isWarmingUp: isLoading && Number(status.get("Uptime")) < WARM_UP_MINUTES * 60,
  };
}

/** During a resize, innodb_buffer_pool_size already shows the target. @throws SqlError */
export async function readBufferPoolBytes(session: Session): Promise<number> {
  const [row] = await session.query(
    `SELECT ROUND(VARIABLE_VALUE * @@innodb_page_size / @@innodb_buffer_pool_chunk_size)
       * @@innodb_buffer_pool_chunk_size bytes
     FROM performance_schema.global_status WHERE VARIABLE_NAME = 'Innodb_buffer_pool_pages_total'`,
  );
  return Number(row?.bytes);
}
