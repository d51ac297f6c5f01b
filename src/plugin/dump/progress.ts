// Shows the progress of an import or export, as lines that also suit a log file.

import type { Clock } from "../../base/clock.ts";

export type Progress = (activity: string, bytes?: number, total?: number) => void;

const INTERVAL_MS = 2_000;

const mebibytes = (bytes: number): string => (bytes / 2 ** 20).toFixed(1);

/** Writes a line when the activity changes, and otherwise at most every two seconds. */
export function createProgress(
  clock: Pick<Clock, "monotonic">,
  write: (line: string) => void,
): Progress {
  let last = { activity: "", at: 0 };
  return (activity, bytes, total) => {
    const at = clock.monotonic();
    if (activity === last.activity && at - last.at < INTERVAL_MS) return;
    last = { activity, at };
    if (bytes === undefined) return write(`${activity}\n`);
    const share = total ? ` of ${mebibytes(total)} MiB (${Math.floor(100 * bytes / total)}%)` : "";
    write(`${activity}: ${mebibytes(bytes)}${share || " MiB"}\n`);
  };
}
