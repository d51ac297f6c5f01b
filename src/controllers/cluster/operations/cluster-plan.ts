// The result of planning one reconcile: the writes to perform, and the state of each operation,
// from which the status is derived.

import type { RecoveryPlan } from "../../../api/agent/recovery-plan.ts";
import type { MaintenanceStatus } from "../../../api/cluster/maintenance.ts";
import type { PreflightStatus } from "../../../api/cluster/status.ts";
import type { KubeWrite } from "../../write/apply.ts";
import type { PendingOperation } from "../model/snapshot.ts";
import type { ClusterClassification } from "../model/verdict.ts";
import type { EffectiveSpec } from "./effective-spec.ts";
import type { OutdatedPod } from "./replace-stuck-pods.ts";
import type { Rollout } from "./rolling-restart.ts";

export type RecloneOffer = {
  /** The approval command, or why there is no plan. */
  readonly message: string;
  readonly plan?: RecoveryPlan;
  readonly errant?: string | undefined;
};

export type ClusterPlan = {
  readonly verdict: ClusterClassification;
  readonly actions: readonly KubeWrite[];
  /**
   * The part of the spec that can be applied now, leaving out refused and postponed changes.
   * Undefined if the spec is invalid.
   */
  readonly effective?: EffectiveSpec;
  /** Pods that fail to start and were created before the last configuration change. */
  readonly outdated?: readonly OutdatedPod[];
  /** The rolling restart that is needed, if any. */
  readonly rollout?: Rollout;
  /** The state of the preflight check, which validates a change before the rolling restart. */
  readonly trial?: PreflightStatus;
  /** Changes that are waiting for Kubernetes, such as a volume expansion. */
  readonly waits?: readonly PendingOperation[];
  readonly maintenance?: MaintenanceStatus;
  /** Set if only a new copy of its source repairs this standby. */
  readonly reclone?: RecloneOffer | undefined;
  /** Reconcile again after this time, even if no watch event arrives. */
  readonly recheckAfterMs?: number;
};
