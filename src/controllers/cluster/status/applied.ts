// Derives the condition Applied. Its reason is that of the most urgent change that members lack.

import type { ConditionReason } from "../../../api/conditions.ts";
import { describeIgnoredMysqldSettings, isAppliedByRestart } from "../model/server-settings.ts";
import { describeMaintenance } from "../operations/maintenance.ts";
import { describeBlockedSwitchover } from "../operations/switchover.ts";
import type { ClusterConditionInput } from "./member-health.ts";
import { describePendingChanges, findPendingChanges } from "./pending-changes.ts";
import { filterByConditionImpact, referToWarnings } from "./problems.ts";
import {
  type ConditionState,
  describeLoweredMemory,
  describeOutdatedPods,
  describePendingGroupSettings,
  describeResizingBufferPools,
  describeSupersededSettings,
  isRestartDeferred,
  join,
  no,
  yes,
} from "./progress.ts";

export function deriveApplied(
  { snapshot, plan, failure, instances, problems, replica }: ClusterConditionInput,
): ConditionState {
  const { rollout, effective, verdict } = plan;
  if (verdict.state !== "free") return no(verdict.reason, verdict.message);
  if (failure !== undefined) return no("ReconcileFailed", failure);
  const refusals = effective?.refusals ?? [];
  const maintenance = describeMaintenance(snapshot, plan.maintenance);
  const isDeferred = isRestartDeferred(plan) &&
    findPendingChanges(snapshot).changes.every(isAppliedByRestart);
  const pending = isDeferred ? undefined : describePendingChanges(snapshot, rollout);
  const unapplied = filterByConditionImpact(problems, "unapplied");
  // A line that mysqld never sees holds up no other work, and must not hide it. A malformed one does.
  const isMalformed = describeIgnoredMysqldSettings(snapshot, true).length > 0;
  const ignored = unapplied.filter(({ reason }) => reason === "SettingIgnored");
  const switchover = describeBlockedSwitchover(snapshot, instances);
  const withReason = (
    reason: ConditionReason,
    messages: readonly string[],
  ): Omit<ConditionState, "status">[] => messages.map((message) => ({ reason, message }));
  const reasonsOf = (found: typeof problems): Omit<ConditionState, "status">[] =>
    found.map(({ reason }) => ({ reason, message: "" }));
  const all = [
    ...withReason("ChangeRefused", refusals),
    ...withReason(rollout?.isLive ? "Updating" : "RestartNeeded", pending ? [pending] : []),
    ...reasonsOf(isMalformed ? ignored : []),
    ...reasonsOf(unapplied.filter((problem) => !ignored.includes(problem))),
    ...(replica?.pending === undefined ? [] : [replica.pending]),
    ...withReason("MembersNotOnline", switchover),
    ...withReason("Updating", pending === undefined ? describeOutdatedPods(snapshot, plan) : []),
    ...withReason("Updating", describePendingGroupSettings(snapshot)),
    ...withReason("Updating", describeResizingBufferPools(instances)),
    ...withReason("Updating", pending === undefined ? describeSupersededSettings(snapshot) : []),
    ...withReason("MaintenancePending", maintenance),
    ...reasonsOf(ignored),
  ];
  const message = instances.some(({ pod }) => pod !== undefined)
    ? ["The spec is applied to every member", ...describeLoweredMemory(snapshot)].join(". ")
    : "No member is running. The settings are checked when the members start";
  if (all[0] === undefined) return yes("AsExpected", message);
  return no(all[0].reason, join(...all.map(({ message }) => message), referToWarnings(unapplied)));
}
