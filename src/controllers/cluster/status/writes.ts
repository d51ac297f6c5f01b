// Decides the condition Available for a Cluster that has a writable primary.

import { findWriteProblem } from "../../../api/agent/writes.ts";
import { findCondition } from "../../../api/conditions.ts";
import { parseTime } from "../../../base/clock.ts";
import type { Instance } from "../model/instances.ts";
import type { ClusterConditionInput } from "./member-health.ts";
import type { ConditionState } from "./progress.ts";

/** Both sides of a partition notice it at about the same time. */
const NOTICE_MS = 5_000;

export function deriveWriteAvailability(facts: ClusterConditionInput): ConditionState {
  const confirmed = facts.primaries.filter((one) => !isReportOutdated(one, facts));
  const working = confirmed.filter(({ report }) => findWriteProblem(report) === undefined);
  if (working.length > 0) {
    const message = `${namesOf(working)} ${working.length > 1 ? "accept" : "accepts"} writes`;
    return { status: "True", reason: "PrimaryOnline", message };
  }
  const reason = findWriteProblem(confirmed[0]?.report);
  if (reason !== undefined) {
    const message = `New clients cannot write to ${namesOf(confirmed)} in good time; see the ` +
      `warning ${reason}`;
    return { status: "False", reason, message };
  }
  const message = `The report of ${namesOf(facts.primaries)} is outdated, because it lists a ` +
    "member as ONLINE that has lost the group. Check the primary's node and its agent";
  return { status: "False", reason: "NoReport", message };
}

/**
 * If the primary's node is lost together with the majority, no Online peer contradicts its last
 * report, and Kubernetes needs most of a minute to mark its Pod as unready.
 */
function isReportOutdated(
  { report }: Instance,
  { instances, now, snapshot: { cluster: { status } } }: ClusterConditionInput,
): boolean {
  const wasOutdated = findCondition(status?.conditions, "Available")?.reason === "NoReport";
  const listed = (report?.members ?? []).filter(({ state }) => state === "ONLINE");
  return instances.some(({ name, report: own, state }) => {
    if (!listed.some(({ host }) => host.split(".")[0] === name)) return false;
    if (own === undefined || own.state === "Online" || own.state !== state) return false;
    if (wasOutdated) return true;
    const before = status?.instances?.find((one) => one.name === name);
    return state === "Unreachable" && before?.state === state &&
      now - (parseTime(before.since) ?? now) >= NOTICE_MS;
  });
}

function namesOf(instances: readonly Instance[]): string {
  return instances.map(({ name }) => name).join(", ");
}
