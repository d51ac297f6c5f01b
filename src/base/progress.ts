// Logs the progress of a long operation, at most every ten seconds.

import type { Clock } from "./clock.ts";
import type { Logger } from "./log.ts";

const LOG_INTERVAL_MS = 10_000;

export type ProgressLoggerOptions = {
  readonly clock: Clock;
  readonly log: Logger;
  /** The log message, such as "downloading the backup". */
  readonly activity: string;
  readonly unit: "bytes" | "transactions";
  /** Undefined if the size of the work is not known. */
  readonly total?: number | undefined;
};

/** Returns a function to call with the amount of work done so far. It logs that amount. */
export function createProgressLogger(options: ProgressLoggerOptions): (done: number) => void {
  const { activity, clock, log, total, unit } = options;
  let loggedAt = clock.monotonic();
  return (done) => {
    if (clock.monotonic() - loggedAt < LOG_INTERVAL_MS) return;
    loggedAt = clock.monotonic();
    const share = total ? { total, percent: Math.floor(100 * done / total) } : {};
    log.info(activity, { [unit]: done, ...share });
  };
}
