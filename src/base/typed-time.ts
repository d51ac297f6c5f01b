// Pure: times as people type them on a command line. It refuses whatever has two readings.

import { formatExactTime, parseTime } from "./clock.ts";
import { parseDurationMs } from "./duration.ts";

/** `at` is in milliseconds since 1970. `problem` quotes the text and gives the remedy. */
export type TypedTime = { readonly at: number } | { readonly problem: string };

const DATE = /^(\d{4})[-/](\d\d?)[-/](\d\d?)(?:[T ]|(?=Z?$))/i;
const TIME_OF_DAY = /^(\d\d?):(\d\d)(?::(\d\d)(?:[.,](\d+))?)?(?: ?([ap])m)? ?/i;
/** Go's programs print the zone's name after its offset. */
const ZONE = /^(?:Z|UTC|GMT|(?:UTC|GMT)?([+-])(\d\d?)(?::?(\d\d))?(?: [a-z]{3,5})?)$/i;

/**
 * Accepts "now", an age, and a date with a time and a zone. A date alone is accepted only as a
 * bound of a search, for which `dateAlone` selects the start or end of that day, by default in UTC.
 */
export function parseTypedTime(typed: string, now: number, dateAlone?: "start" | "end"): TypedTime {
  const text = typed.trim().replace(/\s+/g, " ");
  const age = parseAge(text);
  const at = age === undefined ? parseTime(text) : Math.max(0, now - age);
  if (at !== undefined) return { at };
  const parsed = parseDateAndTime(text, now, dateAlone);
  return typeof parsed === "number" ? { at: parsed } : { problem: `"${text}" ${parsed}` };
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

function parseAge(text: string): number | undefined {
  if (/^now$/i.test(text)) return 0;
  const duration = text.replace(/^-| ago$/i, "");
  // A bare 0 could also mean "no limit".
  return duration === "0" ? undefined : parseDurationMs(duration);
}

const pad = (digits: string | number = 0): string => String(digits).padStart(2, "0");

/** Returns the time, or what is wrong with the text. */
function parseDateAndTime(text: string, now: number, dateAlone?: "start" | "end"): number | string {
  const [date = "", year, month, day] = DATE.exec(text) ?? [];
  const [time = "", hour, minute, second, fraction = "0", half] =
    TIME_OF_DAY.exec(text.slice(date.length)) ?? [];
  const zone = text.slice(date.length + time.length);
  if (!date) {
    return time
      ? `has no date: write it like "${new Date(now).toISOString().slice(0, 10)} ${text}${
        zone ? "" : " UTC"
      }"`
      : 'is not a time such as "2026-01-02 03:04:05 UTC" or an age such as 1h30m';
  }
  const isoDate = `${year}-${pad(month)}-${pad(day)}`;
  if (!time && !dateAlone) return `has no time of day: write it like "${isoDate} 14:30 UTC"`;
  const [known, sign = "+", zoneHours, zoneMinutes] = ZONE.exec(time ? zone : zone || "Z") ?? [];
  if (!known) {
    const local = `${date}${time}`.trim();
    return `has ${
      zone ? "an unknown or ambiguous" : "no"
    } time zone: write "${local} UTC", or give your offset, as in "${local} +01:00"`;
  }
  const hours = half ? Number(hour) % 12 + (/p/i.test(half) ? 12 : 0) : hour;
  const isoTime = !time && dateAlone === "end"
    ? "23:59:59.999"
    : `${pad(hours)}:${pad(minute)}:${pad(second)}.${fraction}`;
  const at = parseTime(`${isoDate}T${isoTime}${sign}${pad(zoneHours)}:${pad(zoneMinutes)}`);
  return at === undefined || half && Number(hour) > 12 ? "is not a valid date and time" : at;
}
