// Hands a report to the plugin. Its keys go to a file, because more users may read the Pod's log.

import { existsSync } from "node:fs";
import { rename, writeFile } from "node:fs/promises";
import { undoFilesOn, type UndoReport } from "../../api/backup/undo-report.ts";
import { type Clock, pollUntil } from "../../base/clock.ts";

export type PublishOptions = {
  readonly volumeDirectory: string;
  readonly undoMode: "DryRun" | "Ask" | "Apply";
  /** Gets the plan, and then the result, both without keys. */
  readonly print: (report: UndoReport) => Promise<void>;
  readonly clock: Clock;
};

const FETCH_POLL = { intervalMs: 250, timeoutMs: 600_000 };

/** After a result with keys, it waits for the plugin, which can exec only into a running Pod. */
export async function publishReport(
  { clock, print, undoMode, volumeDirectory }: PublishOptions,
  report: UndoReport,
  signal: AbortSignal,
): Promise<void> {
  const { conflicts, outcome, repaired, skipped } = report;
  if (conflicts.length === 0 && !skipped && !repaired) return await print(report);
  const files = undoFilesOn(volumeDirectory);
  await writeFile(`${files.report}.new`, JSON.stringify({ undo: report }));
  await rename(`${files.report}.new`, files.report);
  await print({
    ...report,
    conflicts: [],
    skipped: skipped && [],
    repaired: undefined,
    withholdsKeys: true,
  });
  if (undoMode !== "Ask" || outcome === "Planned" || signal.aborted) return;
  await pollUntil(async () => existsSync(files.fetched), { ...FETCH_POLL, clock, signal });
}
