// Pure: finds out whether a Cluster's status still holds. An operator that has stopped, or whose
// writes are refused, leaves its last status behind.

import { readInstanceReport } from "../api/agent/instance-report.ts";
import type { Cluster } from "../api/cluster/cluster.ts";
import { isReadyIgnoringSidecars } from "../api/cluster/sidecars.ts";
import { isConditionTrue } from "../api/conditions.ts";
import type { Pod } from "../api/kinds.ts";
import { parseTime } from "../base/clock.ts";
import type { Lease } from "../kube/object.ts";

/** The operator renews its Lease every few seconds. The rest allows for a restart and clock skew. */
const MAX_LEASE_AGE_MS = 120_000;

/** An operator without leader election has no Lease, so a missing one proves nothing. */
export function isOperatorDown(leases: readonly Lease[], now: number): boolean {
  return leases.length > 0 &&
    leases.every(({ spec }) => now - (parseTime(spec?.renewTime) ?? 0) > MAX_LEASE_AGE_MS);
}

/** The members that are Online in the status, while their Pods or agents say something else. */
export function listContradictedMembers(
  { status }: Cluster,
  pods: readonly Pod[],
  now: number,
): string[] {
  return (status?.instances ?? []).filter(({ name, role, state, waiting }) => {
    if (state !== "Online") return false;
    const pod = pods.find(({ metadata }) => metadata.name === name);
    if (pod === undefined || !isReadyIgnoringSidecars(pod, now)) return true;
    const report = readInstanceReport(pod);
    if (report === undefined || status?.refusedReports?.[name] !== undefined) return false;
    if (report.state !== "Online" || !report.quorum || report.role !== role) return true;
    if (report.waiting !== undefined && report.waiting.reason !== waiting) return true;
    const takesWrites = status?.primary === name && isConditionTrue(status.conditions, "Available");
    return takesWrites && (report.readOnly || report.isUnrouted);
  }).map(({ name }) => name);
}
