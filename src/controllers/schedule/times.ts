// When a schedule is due. Pure. The notation is cron's, with the original operator's @every.

import { Cron } from "croner";
import { parseDurationMs } from "../../base/duration.ts";

/** All in milliseconds since 1970. */
export type Times = {
  /** The last one that is not later; undefined if there was none yet. */
  lastUntil(now: number): number | undefined;
  nextAfter(now: number): number | undefined;
};

const SHORTEST_MS = 60_000;

/** `since` is where @every begins to count. @throws with what is wrong with the text */
export function readTimes(
  text: string,
  { timeZone, since }: { readonly timeZone: string; readonly since: number },
): Times {
  const [, every] = /^@every\s+(\S+)$/.exec(text.trim()) ?? [];
  if (every !== undefined) return readEvery(every, since);
  const cron = readCron(text.trim(), timeZone);
  return {
    // It looks for what is earlier, in whole seconds.
    lastUntil: (now) => cron.previousRuns(1, new Date(now + 1000))[0]?.getTime(),
    nextAfter: (now) => cron.nextRun(new Date(now))?.getTime(),
  };
}

function readEvery(text: string, since: number): Times {
  const ms = parseDurationMs(text) ?? 0;
  if (ms < SHORTEST_MS) {
    throw new Error(`"@every ${text}" needs a duration of a minute or more, such as 90m or 6h`);
  }
  const count = (now: number) => Math.floor((now - since) / ms);
  return {
    lastUntil: (now) => count(now) < 1 ? undefined : since + count(now) * ms,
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
    cron.nextRun(new Date(0)); // a wrong time zone is noticed only here
    return cron;
  } catch (cause) {
    const [why = ""] = String(cause instanceof Error ? cause.message : cause).split(". ");
    throw new Error(`"${text}" in the time zone ${timeZone} is no schedule: ${why}`, { cause });
  }
}
