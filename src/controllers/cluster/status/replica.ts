// Derives `status.replica` from the current primary's report, and what it means for the conditions.

import {
  formatSourceAddress,
  hashReplicaOptions,
  isReplicaFailure,
} from "../../../api/agent/replica.ts";
import type { RecoveryPlan } from "../../../api/agent/recovery-plan.ts";
import type { ReplicaSpec } from "../../../api/cluster/replica-fields.ts";
import type { ReplicaStatus } from "../../../api/cluster/status.ts";
import type { Instance } from "../model/instances.ts";
import type { ClusterSnapshot } from "../model/snapshot.ts";
import type { ConditionState } from "./progress.ts";

export type ReplicaSummary = {
  /** Undefined until the first report. */
  readonly status: ReplicaStatus | undefined;
  readonly replicating: ConditionState;
  /** Why spec.replica is not in effect yet. */
  readonly pending: Omit<ConditionState, "status"> | undefined;
  readonly plan: RecoveryPlan | undefined;
  /** True if the cut-over cannot finish by waiting for the source to hand over. */
  readonly needsDecision: boolean;
};

const NO_REPORT = {
  reason: "NoReport",
  message: "No ONLINE primary reports the state of replication from the source",
} as const;

/** Returns undefined for a Cluster that has no source and is not a standby. */
export function deriveReplicaSummary(
  { cluster, parsed }: Pick<ClusterSnapshot, "cluster" | "parsed">,
  primaries: readonly Instance[],
): ReplicaSummary | undefined {
  const spec = parsed.ok ? parsed.spec.replica : undefined;
  // If two members claim the role, one of the reports is out of date.
  const report = primaries.length === 1 ? primaries[0]?.report : undefined;
  if (report?.replica === undefined) {
    const stored = cluster.status?.replica;
    const hasOpenPrimary = report !== undefined && !report.readOnly;
    const mayBeStandby = stored?.role === "Standby" && !hasOpenPrimary;
    if (cluster.spec?.replica === undefined && !mayBeStandby) return undefined;
    const status = stored && withoutCurrentState(stored);
    return {
      status,
      replicating: { status: "Unknown", ...NO_REPORT },
      pending: status === undefined || hasOpenPrimary ? NO_REPORT : findPendingChange(spec, status),
      plan: undefined,
      needsDecision: false,
    };
  }
  const { replica, replicaBy = hashReplicaOptions(spec) } = report;
  const { message, state } = replica;
  const isCurrent = !parsed.ok ||
    hasSeenSpec(spec, replica) && replicaBy === hashReplicaOptions(spec);
  const plan = isCurrent && report.plan?.action === "Promote" ? report.plan : undefined;
  const isCutOff = spec === undefined || isReplicaFailure(state) && state !== "ReplicaLagging";
  return {
    status: replica,
    replicating: isCurrent
      ? { status: state === "Following" ? "True" : "False", reason: state, message }
      : { status: "Unknown", ...SPEC_NOT_SEEN },
    pending: isCurrent ? findPendingChange(spec, replica) : SPEC_NOT_SEEN,
    plan,
    needsDecision: plan !== undefined && isCutOff,
  };
}

/** Keeps the role, so that a promotion during a gap in the reports still causes its Event. */
function withoutCurrentState({ enabled, role, source }: ReplicaStatus): ReplicaStatus {
  return { role, enabled, source, state: "Unknown", message: NO_REPORT.message };
}

function hasSeenSpec(spec: ReplicaSpec | undefined, { enabled, source }: ReplicaStatus): boolean {
  return enabled === (spec?.enabled ?? false) &&
    source === (spec === undefined ? "" : formatSourceAddress(spec.source));
}

const SPEC_NOT_SEEN = {
  reason: "Updating",
  message: "The primary's agent has not seen the change to spec.replica yet",
} as const;

function findPendingChange(
  spec: ReplicaSpec | undefined,
  status: ReplicaStatus,
): ReplicaSummary["pending"] {
  if (!hasSeenSpec(spec, status)) return SPEC_NOT_SEEN;
  if (status.enabled === (status.role === "Standby")) return undefined;
  return status.enabled
    ? { reason: "Updating", message: `The Cluster is not a standby yet: ${status.message}` }
    : { reason: "CutoverPending", message: describeCutover(status) };
}

export function describeCutover({ cutover, message }: ReplicaStatus): string {
  return `The Cluster is still a read-only standby. ${cutover ?? message}`;
}
