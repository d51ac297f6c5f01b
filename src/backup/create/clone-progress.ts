// Logs the progress of a running CLONE, as the recipient server reports it.

import type { Logger } from "../../base/log.ts";
import { createProgressLogger } from "../../base/progress.ts";
import { withMemberSession } from "../group.ts";
import type { ScratchServer } from "../scratch-server.ts";

const POLL_INTERVAL_MS = 5_000;
const PROGRESS_SQL =
  "SELECT SUM(ESTIMATE) total, SUM(DATA) done FROM performance_schema.clone_progress";

/** Logs the clone's progress periodically until `signal` is aborted. Never rejects. */
export async function logCloneProgress(
  options: ScratchServer & { readonly log: Logger },
  signal: AbortSignal,
): Promise<void> {
  const { clock, log, server } = options;
  let total = 0;
  let report: ((done: number) => void) | undefined;
  while (!signal.aborted) {
    try {
      await clock.sleep(POLL_INTERVAL_MS, signal);
      const [row] = await withMemberSession(
        { ...options, members: [] },
        server,
        (session) => session.query(PROGRESS_SQL),
      );
      if (total === 0) { // until the server has an estimate
        total = Number(row?.total ?? 0);
        report = createProgressLogger({
          clock,
          log,
          activity: "cloning the member",
          unit: "bytes",
          total,
        });
      }
      // Cap the progress at the first estimate. The clone also copies pages and redo log that
      // change meanwhile, so it can exceed that estimate.
      report?.(Math.min(Number(row?.done), total));
    } catch (error) {
      // Expected at the end of the clone, when the server restarts.
      log.debug("cannot read the clone's progress", { err: error });
    }
  }
}
