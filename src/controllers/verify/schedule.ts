// Pure: decides which comparison starts without a request. `spec.verifySchedule` replaces the
// weekly one. Only the API server checks that text's form, because agents stop healing while the
// spec is invalid.

import { trustEvidenceOf } from "../../api/agent/fitness.ts";
import type { InstanceReport } from "../../api/agent/instance-report.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import { findWindow } from "../../api/cluster/maintenance.ts";
import {
  NO_SCHEDULE,
  noticesOf,
  type Scope,
  type Verification,
  type VerificationNotices,
} from "../../api/cluster/verification.ts";
import { formatTime, parseTime } from "../../base/clock.ts";
import { nextSpreadTime, parseSchedule } from "../jobs/times.ts";
import { isActive } from "./verdict.ts";

export type ScheduleInput = {
  readonly cluster: Cluster;
  /** One entry for each member. */
  readonly reports: readonly (InstanceReport | undefined)[];
};

export type Run = {
  readonly startAt: number;
  /** Undefined for `spec.verifySchedule`. */
  readonly scope?: Scope;
  /** From this time on, a warning says why the run cannot start. */
  readonly lateAt: number;
  /** What the status records once the run has started. */
  readonly started?: VerificationNotices;
};

const DAY_MS = 86_400_000;
const RETRY_DELAY_MS = 300_000;

/** Returns the due times for the status, and the earliest run or why the schedule is invalid. */
export function planSchedule(
  { cluster, reports }: ScheduleInput,
  last: Verification | undefined,
  now: number,
): { readonly dues: VerificationNotices; readonly run: Run | string | undefined } {
  const { metadata: { uid }, spec, status } = cluster;
  const stored = noticesOf(status);
  const text = spec?.verifySchedule;
  // A known difference already asks for a repair, whose approval a new result would void.
  const isOn = text !== NO_SCHEDULE && status?.bootstrap?.at !== undefined &&
    (status.members ?? 0) > 1 && !last?.differing.length && !last?.tie;
  const routines = [
    { name: "members", periodMs: 7 * DAY_MS, isWanted: !text },
    { name: "generated", periodMs: DAY_MS, isWanted: trustEvidenceOf(status).hasUnsafeColumns },
  ] as const;
  const serial = classifySerialMembers(reports, spec?.multiPrimary === true);
  const dues: VerificationNotices = serial === "some" ? { comparedCascades: undefined } : {};
  const runs: Run[] = [];
  if (isOn && serial !== "some" && serial !== undefined && serial !== stored.comparedCascades) {
    const started = { comparedCascades: serial };
    runs.push({ scope: "cascades", startAt: now, lateAt: Infinity, started });
  }
  for (const { isWanted, name, periodMs } of routines) {
    const field = `${name}DueAt` as const;
    dues[field] = undefined;
    if (!isOn || !isWanted) continue;
    // The first run is never immediate, whether the Cluster is new or the operator was upgraded.
    const regularAt = parseTime(stored[field]) ??
      nextSpreadTime(uid, periodMs, now + Math.round(periodMs / 7));
    const dueAt = name === "members" ? Math.min(regularAt, findRetryTime(last)) : regularAt;
    dues[field] = formatTime(dueAt);
    runs.push({
      // A source is not ours to load or lock unasked.
      scope: name === "members" && isActive(cluster) ? "all" : name,
      startAt: name === "members" ? fitIntoWindow(cluster, dueAt, now) : dueAt,
      lateAt: dueAt + periodMs,
      started: { [field]: formatTime(nextSpreadTime(uid, periodMs, now)) },
    });
  }
  if (text && text !== NO_SCHEDULE) {
    const startAt = findScheduledTime(cluster, last, now);
    if (typeof startAt === "string") return { dues, run: startAt };
    const run = { startAt, lateAt: startAt };
    if (startAt <= now) return { dues, run };
    runs.push(run);
  }
  return { dues, run: runs.toSorted((a, b) => a.startAt - b.startAt)[0] };
}

/**
 * Which members have the one applier worker that cascading keys need; undefined if none needs it.
 * The primary's data is right, so the secondaries are compared with it before the switchover.
 */
function classifySerialMembers(
  reports: ScheduleInput["reports"],
  multiPrimary: boolean,
): "some" | "secondaries" | "all" | undefined {
  const outdated = reports.filter((report) => report?.applier === "outdated");
  if (outdated.some((report) => multiPrimary || report?.role !== "primary")) return "some";
  const appliers = reports.map((report) => report?.applier);
  if (outdated.length === 0) return appliers.includes("single") ? "all" : undefined;
  return appliers.includes("single") || appliers.includes("user") ? "secondaries" : undefined;
}

/** The comparison of the cascades does not recur, so the weekly one makes up for a missing result. */
function findRetryTime(last: Verification | undefined): number {
  if (last?.state !== "Undecided" || last.scope !== "cascades") return Infinity;
  return (parseTime(last.completedAt) ?? 0) + RETRY_DELAY_MS;
}

/** Clusters that share a window start at different times in its first half. */
function fitIntoWindow({ metadata, spec }: Cluster, dueAt: number, now: number): number {
  if (spec?.maintenanceWindow === undefined) return dueAt;
  const window = findWindow(spec.maintenanceWindow, Math.max(dueAt, now));
  if (window === undefined) return Infinity;
  const halfMs = (window.end - window.start) / 2;
  return Math.max(dueAt, nextSpreadTime(metadata.uid, halfMs, window.start));
}

/**
 * A comparison serves for the due times up to its end, so runs never pile up. A limited one starts
 * only while this schedule is not due, and does not serve for the times that pass during it.
 */
function findScheduledTime(
  { spec, status }: Cluster,
  last: Verification | undefined,
  now: number,
): number | string {
  const since = parseTime(status?.bootstrap?.at) ?? now;
  const servedAt = last?.scope === undefined ? last?.completedAt : last.startedAt;
  try {
    const times = parseSchedule(spec?.verifySchedule ?? "", { timeZone: "UTC", since });
    return times.nextAfter(Math.max(since, parseTime(servedAt) ?? 0)) ??
      `"${spec?.verifySchedule}" is never due`;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}
