// Computes when a schedule is due. Pure. A schedule is a cron expression, or "@every DURATION" as
// in oracle/mysql-operator.

import { Cron } from "croner";
import { parseDurationMs } from "../../base/duration.ts";
import { shortHash } from "../../base/hash.ts";

/** The due times of a schedule, in Unix milliseconds. */
export type ScheduleDueTimes = {
  /** The latest due time at or before `now`; undefined if there has been none. */
  lastDue(now: number): number | undefined;
  nextAfter(now: number): number | undefined;
};

const MIN_INTERVAL_MS = 60_000;

/**
 * Parses a cron expression or "@every DURATION". Intervals are counted from the time `since`.
 * @throws if the text is invalid
 */
export function parseSchedule(
  text: string,
  { timeZone, since }: { readonly timeZone: string; readonly since: number },
): ScheduleDueTimes {
  const [, every] = /^@every\s+(\S+)$/.exec(text.trim()) ?? [];
  if (every !== undefined) return readEvery(every, since);
  const cron = readCron(text.trim(), timeZone);
  return {
    // previousRuns() returns only times before its argument, at a resolution of one second. Add a
    // second so that `now` itself can be returned.
    lastDue: (now) => cron.previousRuns(1, new Date(now + 1000))[0]?.getTime(),
    nextAfter: (now) => cron.nextRun(new Date(now))?.getTime(),
  };
}

/** The first time after `after` at which the object's period begins. Each has its own offset. */
export function nextSpreadTime(uid: string | undefined, periodMs: number, after: number): number {
  const offsetMs = 1000 * parseInt(shortHash(`${uid} ${periodMs}`).slice(0, 6), 16);
  return after - (after + offsetMs) % periodMs + periodMs;
}

function readEvery(text: string, since: number): ScheduleDueTimes {
  const ms = parseDurationMs(text) ?? 0;
  if (ms < MIN_INTERVAL_MS) {
    throw new Error(`"@every ${text}" needs a duration of a minute or more, such as 90m or 6h`);
  }
  const count = (now: number) => Math.floor((now - since) / ms);
  return {
    lastDue: (now) => count(now) < 1 ? undefined : since + count(now) * ms,
    nextAfter: (now) => since + Math.max(1, count(now) + 1) * ms,
  };
}

function readCron(text: string, timeZone: string): Cron {
  const fields = text.split(/\s+/).length;
  if (fields !== 5 && !text.startsWith("@")) {
    throw new Error(
      `"${text}" has ${fields} fields; minute, hour, day, month and weekday are needed`,
    );
  }
  try {
    const cron = new Cron(text, { timezone: timeZone });
    cron.nextRun(new Date(0)); // only this call detects an invalid time zone
    return cron;
  } catch (cause) {
    const [why = ""] = String(cause instanceof Error ? cause.message : cause).split(". ");
    throw new Error(`"${text}" in the time zone ${timeZone} is not a valid schedule: ${why}`, {
      cause,
    });
  }
}
