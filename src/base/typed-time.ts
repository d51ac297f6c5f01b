// Pure: times as people type them on a command line. It refuses whatever has two readings.

import { formatExactTime, parseTime } from "./clock.ts";
import { parseDurationMs } from "./duration.ts";

/** `at` is in milliseconds since 1970. `problem` quotes the text and gives the remedy. */
export type TypedTime = { readonly at: number } | { readonly problem: string };

const DATE = /^\d{4}-\d\d-\d\d$/;
const TIME_OF_DAY = { start: "00:00", end: "23:59:59.999" };

/**
 * Accepts "now", an age, and a date with a time and a zone. A date alone is accepted only as a
 * bound of a search, for which `dateAlone` selects the start or end of that day in UTC.
 */
export function parseTypedTime(typed: string, now: number, dateAlone?: "start" | "end"): TypedTime {
  const text = typed.trim();
  if (text === "now") return { at: now };
  // A bare 0 could also mean "no limit".
  const age = text === "0" ? undefined : parseDurationMs(text);
  if (age !== undefined) return { at: Math.max(0, now - age) };
  const time = dateAlone && DATE.test(text) ? `${text} ${TIME_OF_DAY[dateAlone]} UTC` : text;
  const at = parseTime(time.replace(/ UTC$/i, "Z").replace(/ (?=[+-])/, ""));
  if (at !== undefined) return { at };
  return {
    problem: `"${text}" is neither an age such as 1h30m nor a valid time with its time zone, ` +
      'such as "2026-01-02 14:30 UTC" or "2026-01-02 15:30 +01:00"',
  };
}

/** Reads the flags --since and --until. Without `until`, `to` is Infinity. */
export function parseTypedPeriod(
  since: string,
  until: string | undefined,
  now: number,
): { readonly from: number; readonly to: number } | { readonly problem: string } {
  const to = until ? parseTypedTime(until, now, "end") : { at: Infinity };
  if ("problem" in to) return { problem: `--until: ${to.problem}` };
  const from = parseTypedTime(since, now, "start");
  if ("problem" in from) return { problem: `--since: ${from.problem}` };
  if (from.at <= Math.min(now, to.at)) return { from: from.at, to: to.at };
  const limit = from.at > now
    ? `in the future: it is now ${formatExactTime(now)}. Check the time zone`
    : `after --until, ${formatExactTime(to.at)}. Give an earlier --since`;
  return { problem: `--since is ${formatExactTime(from.at)}, which is ${limit}` };
}
