// The input from which a Cluster's conditions are derived, and the member health checks that
// several conditions share.

import { isFindingReason } from "../../../api/agent/findings.ts";
import { FOREIGN_VOLUME_EXIT_CODE } from "../../../api/agent/pod-paths.ts";
import type { ClusterStatus } from "../../../api/cluster/cluster.ts";
import { DISK_REASONS, isDiskReason } from "../../../api/agent/wait-reasons.ts";
import { type ConditionReason, findCondition, type WaitReason } from "../../../api/conditions.ts";
import { APPROVE_PLAN_ANNOTATION } from "../../../api/labels.ts";
import { parseTime } from "../../../base/clock.ts";
import { containerStatusOf } from "../../pod-problem.ts";
import type { Instance } from "../model/instances.ts";
import type { ClusterSnapshot } from "../model/snapshot.ts";
import type { ClusterPlan } from "../operations/cluster-plan.ts";
import type { EffectiveSpec } from "../operations/effective-spec.ts";
import type { Problem } from "../model/problem.ts";
import type { ConditionState } from "./progress.ts";
import type { ReplicaSummary } from "./replica.ts";

/** The input and result of one reconcile, from which the status is derived. */
export type ReconcileOutcome = {
  readonly snapshot: ClusterSnapshot;
  readonly plan: ClusterPlan;
  /** The error message, if one of the planned writes failed. */
  readonly failure?: string;
  /** True if Kubernetes has refused an object of this spec, which is then not recorded as valid. */
  readonly isRefused?: boolean;
  /** Milliseconds since 1970. */
  readonly now: number;
};

export type MemberSummary = {
  readonly members: number;
  readonly instances: readonly Instance[];
  readonly online: readonly Instance[];
  readonly primaries: readonly Instance[];
  readonly archiving: ConditionState;
  readonly replica: ReplicaSummary | undefined;
  readonly problems: readonly Problem[];
};

/**
 * An agent that cannot proceed reports a wait reason. The reasons listed here persist until the
 * user acts or a lost member returns. The most severe reason comes first.
 */
const SEVERE_WAIT_REASONS: readonly WaitReason[] = [
  "SplitBrain",
  "DataLost",
  "Diverged",
  "MetadataDamaged",
  "ForeignData",
  "CompleteOutage",
  "Replaced",
  "NoQuorum",
  ...DISK_REASONS,
  "IncompatibleServer",
  "TooManyConnections",
  "ServerSlow",
  "ActionFailed",
];

/**
 * The subset of SEVERE_WAIT_REASONS that always indicates a fault. The other reasons in that list
 * can also occur briefly, without any fault, when a stopped Cluster starts again.
 */
export const PERSISTENT_FAULT_REASONS: readonly WaitReason[] = [
  "SplitBrain",
  "DataLost",
  "Diverged",
  "MetadataDamaged",
  "ForeignData",
  "DiskFull",
];

export type ClusterConditionInput = ReconcileOutcome & MemberSummary & {
  readonly created: boolean;
  /** Members that are not ONLINE, or are blocked by a disk problem. */
  readonly absent: readonly Instance[];
  /** Set while all members are stopping or stopped. */
  readonly stopping: EffectiveSpec["stopping"];
};

/** True if the Cluster was stopped on purpose and not all members are back yet. */
export function isStartingAfterStop(
  { absent, snapshot: { cluster: { status } } }: ClusterConditionInput,
): boolean {
  return status?.stopped !== undefined && absent.length > 0;
}

const EXPECTED_OUTAGE_MS = 300_000;

/** True for the complete outage that every start after a stop passes through, unless it is stuck. */
export function isExpectedOutage(facts: ClusterConditionInput): boolean {
  const isStuck = ({ problem, report }: Instance): boolean =>
    problem !== undefined || report?.waiting?.reason === "CompleteOutage" &&
      facts.now - (parseTime(report.waiting.since) ?? 0) >= EXPECTED_OUTAGE_MS;
  return mostSevereAgentWaitReason(facts) === "CompleteOutage" && isStartingAfterStop(facts) &&
    !facts.absent.some(isStuck) && !awaitsRecoveryApproval(facts);
}

/**
 * True if a member that once joined the group is no longer ONLINE. The result stays true until all
 * members are back. Without that rule, a lost member whose Pod was just recreated would look like a
 * new member, because the new Pod has no agent report yet.
 */
export function hasLostMembers(
  facts: ClusterConditionInput,
): boolean {
  const { snapshot: { cluster }, absent, created } = facts;
  if (!created) return false;
  const before = cluster.status;
  if (isDegradedByLostMember(before)) return true;
  return absent.some((instance) =>
    before?.instances?.find(({ name }) => name === instance.name)?.state === "Online" ||
    instance.report?.hasData && !isJoining(instance, facts)
  );
}

/** A reason that is also a finding can occur while every member is ONLINE. */
const LOST_MEMBER_REASONS: readonly string[] = [
  "MemberDown",
  ...SEVERE_WAIT_REASONS.filter((reason) => !isFindingReason(reason)),
];

/** False if the Cluster is Degraded only because of a problem of members that are ONLINE. */
function isDegradedByLostMember(status: ClusterStatus | undefined): boolean {
  const degraded = findCondition(status?.conditions, "Degraded");
  return degraded?.status === "True" && LOST_MEMBER_REASONS.includes(degraded.reason);
}

/** Also true if an earlier loss, or a more severe problem, determines the reason of Degraded. */
export function showsNewLoss(before: ClusterStatus | undefined, after: ClusterStatus): boolean {
  if (isDegradedByLostMember(after) && !isDegradedByLostMember(before)) return true;
  const degraded = findCondition(after.conditions, "Degraded");
  return degraded?.status === "True" &&
    (after.instances ?? []).some(({ name, state }) =>
      state !== "Online" && degraded.message.includes(`${name} is ${state}`) &&
      before?.instances?.find((was) => was.name === name)?.state === "Online"
    );
}

const JOIN_ACTIONS = ["create-cluster", "record-bootstrap", "add-instance"];

/**
 * True for a new member that is joining the group. Such a member already has data before it is
 * ONLINE and Ready, and must not be mistaken for a lost member. After a clone, it restarts, catches
 * up and waits like a returning member, but the InnoDB Cluster metadata does not list it yet.
 */
function isJoining(
  { name, state, report }: Instance,
  { online, snapshot: { cluster } }: ClusterConditionInput,
): boolean {
  if (JOIN_ACTIONS.includes(report?.action?.type ?? "")) return true;
  if (report?.state === "Online") return state === "Recovering";
  if (SEVERE_WAIT_REASONS.some((reason) => reason === report?.waiting?.reason)) return false;
  const registered = online.flatMap((one) => one.report?.registered ?? []);
  // No member reports the metadata during a change of the primary.
  return registered.length > 0
    ? !registered.includes(name)
    : findCondition(cluster.status?.conditions, "Progressing")?.reason === "Joining";
}

export function hasFullOrStalledDisk({ report }: Instance): boolean {
  return isDiskReason(report?.waiting?.reason);
}

/** The problem of network.ts that explains why members are missing, if there is one. */
export function findNetworkCause({ problems }: ClusterConditionInput): Problem | undefined {
  return problems.find(({ effect, reason }) =>
    effect === "unready" && (reason === "MemberUnreachable" || reason === "NoReport")
  );
}

/** Such a member has no agent that could report it, because its Pod does not get that far. */
function hasRefusedItsVolume({ pod }: Instance): boolean {
  return ["initialize", "agent"].some((name) => {
    const { lastState, started, state } = (pod && containerStatusOf(pod, name)) ?? {};
    if (name === "agent" && started) return false;
    return (state?.terminated ?? lastState?.terminated)?.exitCode === FOREIGN_VOLUME_EXIT_CODE;
  });
}

export function mostSevereAgentWaitReason(
  { instances, problems }: ClusterConditionInput,
  among = SEVERE_WAIT_REASONS,
): ConditionReason | undefined {
  const waits = new Set(instances.flatMap(({ report }) => report?.waiting?.reason ?? []));
  if (instances.some(hasRefusedItsVolume)) waits.add("ForeignData");
  const severe = among.find((reason) => waits.has(reason));
  // Prefer the cause to the symptom: a joining member takes a group without metadata for foreign.
  const isMetadata = problems.some(({ reason }) => reason === "MetadataDamaged");
  return severe === "ForeignData" && isMetadata ? "MetadataDamaged" : severe;
}

/**
 * Names the unhealthy members with their reasons, or returns "". A member is included if it is not
 * ONLINE, if its agent is blocked, or if it is a primary that clients cannot write to.
 */
export function describeUnhealthyMembers({ instances }: ClusterConditionInput): string {
  const clauses = instances.flatMap((instance) => {
    const { name, state } = instance;
    const reason = nameMemberProblem(instance);
    if (reason !== undefined) return `${name} is ${state} (${reason})`;
    return state === "Online" ? [] : `${name} is ${state}`;
  });
  return clauses.length === 0 ? "" : `${clauses.join(", ")}; see status.instances`;
}

function nameMemberProblem({ problem, report, state }: Instance): string | undefined {
  const { isUnrouted, readOnly, waiting } = state === "Unknown" ? {} : report ?? {};
  if (waiting !== undefined) return waiting.reason;
  if (isUnrouted) return "outside the primary Service";
  if (readOnly) return "read-only";
  return state !== "Online" && problem !== undefined ? "PodPending" : undefined;
}

/**
 * True if the agents propose an unapproved plan and can reach every member in it. An unreachable
 * ("Absent") member may still return and make the plan unnecessary.
 */
export function awaitsRecoveryApproval(
  { instances, snapshot, stopping }: ClusterConditionInput,
): boolean {
  const approved = snapshot.cluster.metadata.annotations?.[APPROVE_PLAN_ANNOTATION];
  return stopping === undefined &&
    instances.some(({ report }) =>
      report?.plan?.action !== "Promote" && report?.plan?.hash !== approved &&
      report?.plan?.members.every(({ fate }) => fate !== "Absent")
    );
}

/** An invalid spec halts a shutdown, but a stopped Cluster stays stopped. */
export function shutdownInEffect(
  { plan: { effective, verdict }, snapshot }: ReconcileOutcome,
): ClusterConditionInput["stopping"] {
  const isStopped = verdict.state === "invalid" && snapshot.pods.length === 0;
  return verdict.state === "free" || isStopped ? effective?.stopping : undefined;
}
