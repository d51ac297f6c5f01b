// The input from which a Cluster's conditions are derived, and the member health checks that
// several conditions share.

import { isFindingReason } from "../../../api/agent/findings.ts";
import { type ConditionReason, findCondition, type WaitReason } from "../../../api/conditions.ts";
import type { Instance } from "../model/instances.ts";
import type { ClusterSnapshot } from "../model/snapshot.ts";
import type { ClusterPlan } from "../operations/cluster-plan.ts";
import type { EffectiveSpec } from "../operations/effective-spec.ts";
import type { Problem } from "./problems.ts";
import type { ConditionState } from "./progress.ts";

/** The input and result of one reconcile, from which the status is derived. */
export type ReconcileOutcome = {
  readonly snapshot: ClusterSnapshot;
  readonly plan: ClusterPlan;
  /** The error message, if one of the planned writes failed. */
  readonly failure?: string;
  /** Milliseconds since 1970. */
  readonly now: number;
};

export type MemberSummary = {
  readonly members: number;
  readonly instances: readonly Instance[];
  readonly online: readonly Instance[];
  readonly primaries: readonly Instance[];
  readonly archiving: ConditionState;
  readonly problems: readonly Problem[];
};

/** Disk problems that block commits, although the member still reports ONLINE. */
const DISK_REASONS: readonly WaitReason[] = ["DiskFull", "DiskStalled"];

/**
 * An agent that cannot proceed reports a wait reason. The reasons listed here persist until the
 * user acts or a lost member returns. The most severe reason comes first.
 */
const SEVERE_WAIT_REASONS: readonly WaitReason[] = [
  "SplitBrain",
  "DataLost",
  "Diverged",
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
 * The entries of SEVERE_WAIT_REASONS that indicate a real fault even while a stopped Cluster is
 * starting again. The other entries can occur briefly during a normal start.
 */
export const PERSISTENT_FAULT_REASONS: readonly WaitReason[] = [
  "SplitBrain",
  "DataLost",
  "Diverged",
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

/**
 * True if the group has lost a member, that is, if a member that once joined is not ONLINE now. The
 * result stays true until all members are back. This matters when a lost member's Pod is recreated:
 * the new Pod has no agent report yet, and would otherwise look like a new member.
 */
export function hasLostMembers(
  { snapshot: { cluster }, absent, created }: ClusterConditionInput,
): boolean {
  if (!created) return false;
  const before = cluster.status;
  const was = findCondition(before?.conditions, "Degraded");
  if (was?.status === "True" && !isFindingReason(was.reason)) return true;
  return absent.some((instance) =>
    before?.instances?.find(({ name }) => name === instance.name)?.state === "Online" ||
    instance.report?.hasData && !isJoining(instance)
  );
}

const JOIN_ACTIONS = ["create-cluster", "record-bootstrap", "add-instance"];

/**
 * True for a new member that is joining the group. Such a member already has data before it is
 * ONLINE and Ready, and must not be mistaken for a lost member.
 */
function isJoining({ state, report }: Instance): boolean {
  return JOIN_ACTIONS.includes(report?.action?.type ?? "") ||
    report?.state === "Online" && state === "Recovering";
}

export function hasFullOrStalledDisk({ report }: Instance): boolean {
  return report?.waiting !== undefined && DISK_REASONS.includes(report.waiting.reason);
}

export function mostSevereAgentWaitReason(
  { instances, problems }: ClusterConditionInput,
  among = SEVERE_WAIT_REASONS,
): ConditionReason | undefined {
  const waits = new Set(instances.flatMap(({ report }) => report?.waiting?.reason ?? []));
  const severe = among.find((reason) => waits.has(reason));
  // If the InnoDB Cluster metadata is missing, the agents report the wait reason ForeignData, which
  // is only a symptom. If an agent also reports the real cause, MetadataDamaged, return that
  // instead.
  const isMetadata = problems.some(({ reason }) => reason === "MetadataDamaged");
  return severe === "ForeignData" && isMetadata ? "MetadataDamaged" : severe;
}

/**
 * Builds a status message that describes each member that is not ONLINE, has a waiting agent, or is
 * a read-only primary. It also describes any Pods that fail to start with an outdated
 * configuration.
 */
export function describeUnhealthyMembers(
  { instances, plan: { outdated = [] } }: ClusterConditionInput,
): string {
  const clauses = instances
    .filter(({ state, report }) => state !== "Online" || report?.waiting || report?.readOnly)
    .map(({ name, state, message }) => `${name} is ${state}${message ? ` (${message})` : ""}`);
  return [clauses.join("; "), ...outdated.map(({ message }) => message)].join(". ");
}
