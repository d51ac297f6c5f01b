// Finds the running agents that have stopped reporting, although their kubelet still does
// (api/agent/report-age.ts).

import type { InstanceReport } from "../../../api/agent/instance-report.ts";
import { findUnansweredChange } from "../../../api/agent/report-age.ts";
import type { InstanceStatus } from "../../../api/cluster/status.ts";
import type { Pod } from "../../../api/kinds.ts";
import { parseTime } from "../../../base/clock.ts";
import { isOlderAgent } from "../../older-release.ts";
import { containerStatusOf, isNodeSilent, podReadyCondition } from "../../pod-problem.ts";
import type { ClusterSnapshot } from "./snapshot.ts";

/** An agent reads its Pod every 15 s. The rest allows for the clocks of different nodes. */
const ANSWER_TIMEOUT_MS = 35_000;

/** Since when the Pod's agent has owed a report; undefined if it owes none. */
function findOwedSince(pod: Pod, report: InstanceReport | undefined): number | undefined {
  const { running } = containerStatusOf(pod, "agent")?.state ?? {};
  if (running === undefined || pod.metadata.deletionTimestamp !== undefined) return undefined;
  if (isNodeSilent(pod)) return undefined;
  if (report === undefined) return parseTime(running.startedAt);
  // The agents of a Cluster that is held as too old may not answer.
  return isOlderAgent(report) ? undefined : findUnansweredChange(pod, report);
}

export function isReportOverdue(
  pod: Pod,
  report: InstanceReport | undefined,
  now: number,
): boolean {
  return now - (findOwedSince(pod, report) ?? now) >= ANSWER_TIMEOUT_MS;
}

/**
 * True if the Pod became Ready again after its state was Unknown, and its agent has not reported
 * since. The member may have restarted and lost its role meanwhile.
 */
export function isReportFromBeforeGap(
  pod: Pod,
  report: InstanceReport,
  before: InstanceStatus | undefined,
): boolean {
  if (before?.state !== "Unknown" || podReadyCondition(pod)?.status !== "True") return false;
  if (findOwedSince(pod, report) === undefined) return false;
  return (parseTime(report.observedAt) ?? 0) < (parseTime(before.since) ?? 0);
}

/** True while a report can become overdue, which no watch event would announce. */
export function awaitsReport({ now, pods, reports }: ClusterSnapshot): boolean {
  return pods.some((pod) => {
    const report = reports.get(pod.metadata.name);
    // The primary must then report that it has lost this member (status/writes.ts).
    if (report?.state === "Unreachable") return true;
    return findOwedSince(pod, report) !== undefined && !isReportOverdue(pod, report, now);
  });
}
