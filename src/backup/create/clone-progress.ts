// Logs how far a running CLONE is, as the copying server reports it.

import type { Logger } from "../../base/log.ts";
import { startProgress } from "../../base/progress.ts";
import { withMember } from "../group.ts";
import type { ScratchServer } from "../scratch-server.ts";

const POLL_MS = 5_000;
const PROGRESS_SQL =
  "SELECT SUM(ESTIMATE) total, SUM(DATA) done FROM performance_schema.clone_progress";

/** Resolves when aborted, and never rejects. */
export async function logCloneProgress(
  options: ScratchServer & { readonly log: Logger },
  signal: AbortSignal,
): Promise<void> {
  const { clock, log, server } = options;
  let total = 0;
  let report: ((done: number) => void) | undefined;
  while (!signal.aborted) {
    try {
      await clock.sleep(POLL_MS, signal);
      const [row] = await withMember(
        { ...options, members: [] },
        server,
        (session) => session.query(PROGRESS_SQL),
      );
      if (total === 0) { // until the server has an estimate
        total = Number(row?.total ?? 0);
        report = startProgress({
          clock,
          log,
          activity: "copying the member",
          unit: "bytes",
          total,
        });
      }
      // The estimate grows by the pages and the redo log that change during the copy.
      report?.(Math.min(Number(row?.done), total));
    } catch (error) {
      log.debug("progress of the copy not read", { err: error }); // the server restarts at the end
    }
  }
}
