// Pure: decides whether `spec.verifySchedule` calls for a comparison. Only the API server checks
// the text's form, because agents stop healing while the spec is invalid.

import type { Cluster } from "../../api/cluster/cluster.ts";
import type { Verification } from "../../api/cluster/verification.ts";
import { parseTime } from "../../base/clock.ts";
import { parseSchedule } from "../jobs/times.ts";

/** A timer cannot wait for a month. */
const MAX_WAIT_MS = 3_600_000;

/**
 * The time until the schedule must be checked again, 0 if a comparison is due, or why the schedule
 * is invalid. Any comparison serves for the due times up to its end, so runs never pile up.
 */
export function decideScheduleWait(
  { spec, status }: Cluster,
  last: Verification | undefined,
  now: number,
): number | string {
  const since = parseTime(status?.bootstrap?.at) ?? now;
  try {
    const times = parseSchedule(spec?.verifySchedule ?? "", { timeZone: "UTC", since });
    const dueAt = times.nextAfter(Math.max(since, parseTime(last?.completedAt) ?? 0));
    if (dueAt === undefined) return `"${spec?.verifySchedule}" is never due`;
    return Math.min(MAX_WAIT_MS, Math.max(0, dueAt - now));
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}
