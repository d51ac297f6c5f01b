// `spec.maintenanceWindow`: its schema, its status, and the times at which it is open.

import { z } from "zod";
import { parseDurationMs } from "../../base/duration.ts";

const DAYS = [
  "Sunday",
  "Monday",
  "Tuesday",
  "Wednesday",
  "Thursday",
  "Friday",
  "Saturday",
] as const;
const DAY_MS = 86_400_000;
/** The longest window lasts less than this. */
const MAX_DAYS = 5;

export const maintenanceWindowSchema = z.object({
  days: z.array(z.enum(DAYS)).min(1).max(7)
    .describe("The weekdays on which the window opens. Default: every day.").optional(),
  start: z.string().max(5).regex(/^([01]?\d|2[0-3]):[0-5]\d$/, {
    error: 'must be a time of day such as "02:00"',
  }).describe('The local time at which the window opens, such as "02:00".'),
  duration: z.string().max(7).regex(/^([1-9]\d?h([0-5]?\dm)?|[1-9]\d{1,2}m)$/, {
    error: "must be a duration from 10m to 99h59m, such as 4h or 1h30m",
  }).describe("For how long work may begin: 10m or more, such as 1h30m. It may cross midnight."),
  timeZone: z.string().min(1).max(64)
    .describe("An IANA time zone, such as Europe/Berlin. Default: UTC.").optional(),
}).describe(
  "When a rolling restart, a MySQL upgrade or an agent upgrade may begin. Healing, live changes " +
    "and requested restarts never wait. Default: at any time.",
);

export const maintenanceStatusSchema = z.object({
  waiting: z.array(z.string()).meta({
    description: "The work that waits for the window.",
    "x-kubernetes-list-type": "atomic",
  }).optional(),
  until: z.string().describe("When the window opens for that work.").optional(),
  begunFor: z.string()
    .describe("The spec.version of a rollout that has begun, and so continues after the window.")
    .optional(),
}).describe("Set while work waits for spec.maintenanceWindow, or has begun in it.");

export type MaintenanceWindow = z.infer<typeof maintenanceWindowSchema>;
export type MaintenanceStatus = z.infer<typeof maintenanceStatusSchema>;
/** In milliseconds since 1970. */
export type Period = { readonly start: number; readonly end: number };

const formats = new Map<string, Intl.DateTimeFormat>();

/** Returns the open window, or else the next one. Undefined if the time zone is unknown. */
export function findWindow(window: MaintenanceWindow, now: number): Period | undefined {
  const { days = DAYS, duration, start: time, timeZone = "UTC" } = window;
  const format = findFormat(timeZone);
  if (format === undefined) return undefined;
  const [hours = 0, minutes = 0] = time.split(":").map(Number);
  const today = Math.floor((now + readOffset(format, now)) / DAY_MS);
  for (let day = today - MAX_DAYS; day <= today + DAYS.length; day++) {
    const weekday = DAYS[new Date(day * DAY_MS).getUTCDay()];
    if (!days.some((one) => one === weekday)) continue;
    const start = findInstant(format, day * DAY_MS + (hours * 60 + minutes) * 60_000);
    const end = start + (parseDurationMs(duration) ?? 0);
    if (end > now) return { start, end };
  }
  return undefined;
}

/** A local time that occurs twice means the first. One that is skipped moves on with the clock. */
function findInstant(format: Intl.DateTimeFormat, local: number): number {
  const earlier = local - readOffset(format, local - DAY_MS);
  const later = local - readOffset(format, local + DAY_MS);
  return [earlier, later].find((at) => at + readOffset(format, at) === local) ?? earlier;
}

function readOffset(format: Intl.DateTimeFormat, at: number): number {
  const [, sign, hours = 0, minutes = 0] = /GMT([+-])(\d+):(\d+)/.exec(format.format(at)) ?? [];
  return (sign === "-" ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * 60_000;
}

/** Creating a format takes longer than a whole reconcile. */
function findFormat(timeZone: string): Intl.DateTimeFormat | undefined {
  try {
    const format = formats.get(timeZone) ??
      new Intl.DateTimeFormat("en-US", { timeZone, timeZoneName: "longOffset" });
    formats.set(timeZone, format);
    return format;
  } catch (error) {
    if (error instanceof RangeError) return undefined;
    throw error;
  }
}
