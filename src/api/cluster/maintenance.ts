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

/**
 * Returns the open window, or else the next one. Undefined if the time zone is unknown. A local time
 * that occurs twice means the first. One that is skipped moves on with the clock.
 */
export function findWindow(window: MaintenanceWindow, now: number): Period | undefined {
  const { days = DAYS, duration, start: time, timeZone = "UTC" } = window;
  const today = findLocalDate(now, timeZone);
  if (today === undefined) return undefined;
  const plainTime = time.padStart("02:00".length, "0");
  for (let offset = -MAX_DAYS; offset <= DAYS.length; offset++) {
    const day = today.add({ days: offset });
    if (!days.some((one) => one === DAYS[day.dayOfWeek % DAYS.length])) continue;
    const start = day.toZonedDateTime({ timeZone, plainTime }).epochMilliseconds;
    const end = start + (parseDurationMs(duration) ?? 0);
    if (end > now) return { start, end };
  }
  return undefined;
}

function findLocalDate(at: number, timeZone: string): Temporal.PlainDate | undefined {
  const instant = Temporal.Instant.fromEpochMilliseconds(Math.floor(at));
  try {
    return instant.toZonedDateTimeISO(timeZone).toPlainDate();
  } catch {
    return undefined;
  }
}
