// Derives the conditions of a Cluster. Each condition has a function below, in which the first
// check that matches determines the result.
//
//   Ready: every member is ONLINE, no change to the spec is refused, and no cut-over waits
//   Available: a primary has quorum and accepts writes (reads on a standby), whatever else is wrong
//   Progressing: the Cluster is moving towards Ready without user action
//   Degraded: the group has lost members, or has less redundancy than it appears to have
//   Upgradeable: the MySQL version may be changed now
//   Applied: everything in the spec has reached the members (applied.ts)
//   Archiving: point-in-time recovery is possible up to now (archiving.ts)
//   Replicating: a standby follows its source (replica.ts)
//   Warning: the last restore could not prove its result
//   Reconciling, Stalled: a summary for deployment tools (progress.ts)
//
// No message quotes a member or a warning. It names their reasons, and the field with the remedy.

import { isReplicaFailure } from "../../../api/agent/replica.ts";
import { describeRecoveryPoint } from "../../../api/backup/recovery-point.ts";
import type { ConditionReason, NewCondition } from "../../../api/conditions.ts";
import { deriveApplied } from "./applied.ts";
import {
  awaitsRecoveryApproval,
  type ClusterConditionInput,
  describeUnhealthyMembers,
  findNetworkCause,
  hasFullOrStalledDisk,
  hasLostMembers,
  isExpectedOutage,
  isStartingAfterStop,
  type MemberSummary,
  mostSevereAgentWaitReason,
  PERSISTENT_FAULT_REASONS,
  type ReconcileOutcome,
  shutdownInEffect,
} from "./member-health.ts";
import { filterByConditionImpact, referToWarnings } from "./problems.ts";
import {
  type ConditionState,
  deriveProgressConditions,
  describeUpdateInProgress,
  doesPlanUpdateStatefulSet,
  join,
  no,
  yes,
} from "./progress.ts";
import { deriveWriteAvailability } from "./writes.ts";
import {
  describeAllowedVersions,
  reportedServerVersions,
  upgradeObstacles,
} from "../operations/upgrade-mysql.ts";

export function deriveConditions(
  outcome: ReconcileOutcome,
  summary: MemberSummary,
): NewCondition[] {
  const { cluster } = outcome.snapshot;
  const generation = cluster.metadata.generation;
  const facts = {
    ...outcome,
    ...summary,
    created: cluster.status?.bootstrap?.at !== undefined,
    stopping: shutdownInEffect(outcome),
    // Ignore ordinals at or above the member count: a scale-down is removing those Pods.
    absent: summary.instances.filter((one) =>
      one.ordinal < summary.members && (one.state !== "Online" || hasFullOrStalledDisk(one))
    ),
    primaries: summary.primaries.filter((one) =>
      !hasFullOrStalledDisk(one) && !one.report?.readOnly && !one.report?.isUnrouted
    ),
  };
  const main = {
    ready: ready(facts),
    progressing: progressing(facts),
    applied: deriveApplied(facts),
  };
  const awaitsPromotion = main.ready.reason === "CutoverPending" &&
    !!summary.replica?.needsDecision;
  const { restoredTo } = cluster.status ?? {};
  const verdicts = {
    Ready: main.ready,
    Available: available(facts),
    Progressing: main.progressing,
    Degraded: degraded(facts),
    Upgradeable: upgradeable(facts),
    Applied: main.applied,
    Archiving: summary.archiving,
    ...(summary.replica !== undefined && { Replicating: summary.replica.replicating }),
    ...(restoredTo?.warning !== undefined &&
      {
        Warning: yes(
          "RestoreDoubtful",
          `Restored to ${
            describeRecoveryPoint(restoredTo)
          }. Check the data, and then remove status.restoredTo.warning; see deploy/docs/archive.md`,
        ),
      }),
    ...deriveProgressConditions(
      main,
      awaitsRecoveryApproval(facts) || awaitsPromotion,
      facts.problems,
    ),
  } as const;
  return Object.entries(verdicts).map(([type, verdict]) => ({
    type: type as keyof typeof verdicts,
    ...verdict,
    ...(generation !== undefined && { observedGeneration: generation }),
  }));
}

const RESTORED_MESSAGE = "The members are starting on the restored data; see status.instances";
const NO_PRIMARY_MESSAGE = "No member is an ONLINE primary that accepts writes";

function describePreflightProblem({ trial }: ClusterConditionInput["plan"]): string[] {
  if (trial?.message === undefined) return [];
  return [
    `The preflight check did not pass: ${trial.message.replace(/\.$/, "")}`,
    "Correct the change now, because new Pods get a changed image or Pod spec",
  ];
}

function ready(facts: ClusterConditionInput): ConditionState {
  const { plan, failure, online, instances, members, primaries, stopping } = facts;
  const { effective, verdict } = plan;
  if (verdict.state !== "free" && verdict.state !== "paused") {
    return no(verdict.reason, join(verdict.message, failure));
  }
  if (failure !== undefined) return no("ReconcileFailed", failure);
  const refusals = effective?.refusals ?? [];
  const blocker = plan.rollout?.blocker;
  const restartRefusals = doesPlanUpdateStatefulSet(plan)
    ? []
    : [describePreflightProblem(plan), blocker?.kind === "refused" ? blocker.message : []].flat();
  if (refusals.length + restartRefusals.length > 0) {
    return no("ChangeRefused", [...refusals, ...restartRefusals].join(". "));
  }
  if (stopping !== undefined) return no(stopping.reason, stopping.message);
  const count = `${online.length} of ${members} members are ONLINE`;
  const damage = filterByConditionImpact(facts.problems, "unready");
  const details = join(describeMembersAndPods(facts), referToWarnings(damage));
  if (online.length < members || instances.some(hasFullOrStalledDisk)) {
    const reason = reasonForMissingMembers(facts);
    // Each new message of that reason is an Event.
    return no(reason, reason === "Restoring" ? RESTORED_MESSAGE : join(count, details));
  }
  if (primaries.length === 0) return no("NoPrimary", join(count, NO_PRIMARY_MESSAGE, details));
  if (damage[0] !== undefined) return no(damage[0].reason, join(count, details));
  const pending = facts.replica?.pending;
  if (pending !== undefined) return no(pending.reason, `${count}. ${pending.message}`);
  if (verdict.state === "paused") return yes("Paused", `${count}. ${verdict.message}`);
  if (effective?.scaleDown !== undefined) return no("Leaving", `${count}. ${effective.scaleDown}`);
  const { restoredTo } = facts.snapshot.cluster.status ?? {};
  const restored = restoredTo === undefined
    ? ""
    : `Restored to ${describeRecoveryPoint(restoredTo)}`;
  const summary = join(count, details, restored);
  // kubectl get shows this reason, and must not make a standby look writable, or a broken one healthy.
  const { replicating, status } = facts.replica ?? {};
  if (status?.role === "Standby" && replicating && isReplicaFailure(replicating.reason)) {
    return yes(replicating.reason, join(summary, "See the condition Replicating"));
  }
  if (status?.role === "Standby") {
    return yes("StandbyOnline", join(summary, "The Cluster is a read-only standby"));
  }
  return yes("AllMembersOnline", summary);
}

function describeMembersAndPods(facts: ClusterConditionInput): string {
  const { outdated = [] } = facts.plan;
  return join(describeUnhealthyMembers(facts), ...outdated.map(({ message }) => message));
}

/** The reason why fewer members than desired are ONLINE. */
function reasonForMissingMembers(facts: ClusterConditionInput): ConditionReason {
  const { plan: { verdict, outdated = [] }, absent, created } = facts;
  const severe = mostSevereAgentWaitReason(facts);
  if (severe !== undefined && severe !== "ActionFailed") return severe;
  const cause = findNetworkCause(facts)?.reason ?? severe;
  if (cause !== undefined) return cause;
  if (verdict.state === "paused") return verdict.reason;
  if (outdated.length > 0) return "PodOutdated";
  if (absent.some(({ problem }) => problem !== undefined)) return "PodPending";
  if (!created) return reasonForNewGroup(facts);
  if (isStartingAfterStop(facts)) return "Rejoining";
  return hasLostMembers(facts) ? "MembersNotOnline" : "Joining";
}

function reasonForNewGroup({ snapshot }: ClusterConditionInput): ConditionReason {
  return snapshot.cluster.status?.bootstrap?.restore === undefined ? "Creating" : "Restoring";
}

function available(facts: ClusterConditionInput): ConditionState {
  const { primaries, instances, created, replica, stopping } = facts;
  if (primaries.length > 0) {
    const names = primaries.map(({ name }) => name).join(", ");
    if (replica !== undefined && (replica.status?.state ?? "Unknown") === "Unknown") {
      return yes("NoReport", `${names} is the primary, and may be that of a read-only standby`);
    }
    if (replica?.status?.role === "Standby") {
      return yes("StandbyOnline", `${names} is the primary of a read-only standby`);
    }
    return deriveWriteAvailability(facts);
  }
  if (stopping !== undefined) return no(stopping.reason, stopping.message);
  if (!created) {
    return no("NoGroup", `The group has not been created yet. ${describeUnhealthyMembers(facts)}`);
  }
  if (instances.every(({ report }) => report === undefined)) {
    return no(
      "NoReport",
      `No agent has reported the state of its member. ${describeUnhealthyMembers(facts)}`,
    );
  }
  return no(
    mostSevereAgentWaitReason(facts) ?? "NoPrimary",
    join(NO_PRIMARY_MESSAGE, describeUnhealthyMembers(facts)),
  );
}

function progressing(facts: ClusterConditionInput): ConditionState {
  const { plan, failure, absent, created, stopping } = facts;
  const { verdict, outdated = [] } = plan;
  if (verdict.state !== "free") {
    return (verdict.reason === "Restoring" ? yes : no)(verdict.reason, verdict.message);
  }
  if (failure !== undefined) return yes("ReconcileFailed", `Retrying after an error: ${failure}`);
  if (stopping !== undefined) {
    const { message, reason } = stopping;
    const isInProgress = reason === "Restoring" || facts.snapshot.pods.length > 0;
    return (isInProgress ? yes : no)(reason, message);
  }
  if (absent.length === 0) {
    const { scaleDown } = plan.effective ?? {};
    if (scaleDown !== undefined) return yes("Leaving", scaleDown);
    const update = describeUpdateInProgress(facts.snapshot, plan);
    if (update !== undefined) return yes("Updating", update);
    const { needsDecision, pending } = facts.replica ?? {};
    const waiting = plan.maintenance?.waiting && "See the condition Applied for MaintenancePending";
    if (pending === undefined) return no("Stable", join("No change is in progress", waiting));
    return (needsDecision ? no : yes)(pending.reason, pending.message);
  }
  const severe = mostSevereAgentWaitReason(facts);
  if (severe !== undefined && !isExpectedOutage(facts)) {
    return no(severe, describeUnhealthyMembers(facts));
  }
  const cause = findNetworkCause(facts);
  if (cause !== undefined) return no(cause.reason, referToWarnings([cause]));
  if (outdated.length > 0) {
    const isInProgress = outdated.some(({ fate }) => fate !== "Kept");
    return (isInProgress ? yes : no)("PodOutdated", describeMembersAndPods(facts));
  }
  const isRejoining = isStartingAfterStop(facts) || hasLostMembers(facts);
  const reason = !created ? reasonForNewGroup(facts) : isRejoining ? "Rejoining" : "Joining";
  return yes(reason, describeUnhealthyMembers(facts));
}

function degraded(facts: ClusterConditionInput): ConditionState {
  const { created, absent, stopping } = facts;
  const problems = filterByConditionImpact(facts.problems, "unready", "degraded", "warning");
  if (stopping !== undefined) return no(stopping.reason, stopping.message);
  if (isStartingAfterStop(facts)) {
    const persistent = mostSevereAgentWaitReason(facts, PERSISTENT_FAULT_REASONS);
    if (persistent !== undefined) return yes(persistent, describeUnhealthyMembers(facts));
    const cause = findNetworkCause(facts);
    if (cause !== undefined) return yes(cause.reason, referToWarnings([cause]));
    return no("Rejoining", "The members are starting again after a stop; see the condition Ready");
  }
  if (created && absent.length > 0 && hasLostMembers(facts)) {
    const message = join(describeUnhealthyMembers(facts), referToWarnings(problems));
    return yes(mostSevereAgentWaitReason(facts) ?? "MemberDown", message);
  }
  const [worst] = problems;
  if (worst === undefined) return no("AsExpected", "No member is missing");
  return (worst.effect === "warning" ? no : yes)(worst.reason, referToWarnings(problems));
}

function upgradeable(facts: ClusterConditionInput): ConditionState {
  const { snapshot, plan, absent, created, failure, stopping } = facts;
  const versions = reportedServerVersions(snapshot.reports.values());
  const [version] = versions;
  if (versions.length > 1) {
    return no("MixedVersions", `The members run ${versions.join(" and ")}`);
  }
  if (plan.verdict.state !== "free") return no(plan.verdict.reason, plan.verdict.message);
  if (!created) return no("NoGroup", "The group has not been created yet");
  if (failure !== undefined) return no("ReconcileFailed", failure);
  if (stopping !== undefined) return no(stopping.reason, stopping.message);
  if (absent.length > 0 || version === undefined) {
    return no("MembersNotOnline", describeUnhealthyMembers(facts));
  }
  const where = `The members run ${version} and can change to ${describeAllowedVersions(version)}`;
  const obstacles = upgradeObstacles(snapshot.reports.values());
  if (obstacles.length === 0) return yes("AsExpected", where);
  return no(
    "UpgradeObstacle",
    `${where}. An upgrade to the next release series is blocked by: ${obstacles.join(". ")}`,
  );
}
