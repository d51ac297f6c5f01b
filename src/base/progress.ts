// Logs the progress of a long operation, at most every ten seconds, and reads such lines back.

import { z } from "zod";

import type { Clock } from "./clock.ts";
import { parseJson } from "./json.ts";
import type { Logger } from "./log.ts";

const LOG_INTERVAL_MS = 10_000;

export type ProgressLoggerOptions = {
  readonly clock: Clock;
  readonly log: Logger;
  /** The log message, such as "downloading the backup". */
  readonly activity: string;
  readonly unit: "bytes" | "rows" | "transactions";
  /** Undefined if the size of the work is not known. */
  readonly total?: number | undefined;
};

/**
 * Returns a function to call with the amount of work done so far. It logs that amount. If the amount
 * grows only in large steps, `effort` is any number that grows in between.
 */
export function createProgressLogger(
  options: ProgressLoggerOptions,
): (done: number, effort?: number) => void {
  const { activity, clock, log, total, unit } = options;
  const startedAt = clock.monotonic();
  let last = { at: startedAt, effort: -1 };
  return (done, effort = done) => {
    const at = clock.monotonic();
    // Each line extends a Job's deadline, so a stalled step must log none.
    if (at - last.at < LOG_INTERVAL_MS || effort === last.effort) return;
    last = { at, effort };
    const share = total ? { total, percent: Math.floor(100 * done / total) } : {};
    const estimate = total && done > 0 && done < total
      ? { secondsLeft: Math.round((total / done - 1) * (at - startedAt) / 1000) }
      : {};
    log.info(activity, { [unit]: done, ...share, ...estimate });
  };
}

const lineSchema = z.object({
  time: z.iso.datetime(),
  level: z.literal("info"),
  msg: z.string().max(200),
  percent: z.number().optional(),
  secondsLeft: z.number().optional(),
});

/** Describes the last step in the end of a JSON log. Warnings, such as retries, are no progress. */
export function parseProgress(
  log: string,
): { readonly at: number; readonly text: string } | undefined {
  const line = log.split("\n").map((one) => lineSchema.safeParse(parseJson(one)).data).findLast(
    Boolean,
  );
  if (line === undefined) return undefined;
  const { msg, percent, secondsLeft, time } = line;
  const share = percent === undefined ? "" : `: ${Math.min(percent, 100)} %`;
  const estimate = secondsLeft === undefined
    ? ""
    : `, about ${Math.ceil(secondsLeft / 60)} min left`;
  return { at: Date.parse(time), text: msg + share + estimate };
}
