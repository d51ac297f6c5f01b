// The parts of the Cluster object that the agent's decisions depend on (see facts.ts).

import type { ClusterSpec, GroupRebootRecord } from "../../api/cluster/cluster.ts";
import type { TrustEvidence } from "../../api/agent/fitness.ts";
import type { SwitchoverInputs } from "../../api/agent/switchover.ts";

export type InvalidSpecFacts = {
  /** The top-level fields of `spec` in which defaults stand in for values that cannot be read. */
  readonly unreadable: readonly string[];
  /** True if the operator accepts the spec, so that only this agent's release rejects it. */
  readonly isValidForOperator: boolean;
  /** True if `spec.replica` is the same as in the invalid spec. */
  readonly hasSameReplica: boolean;
};

export type ClusterFacts = TrustEvidence & {
  readonly at: number;
  readonly uid: string;
  readonly resourceVersion: string;
  /** The Cluster's creationTimestamp (RFC 3339). */
  readonly createdAt: string;
  readonly members: number;
  readonly recovery: ClusterSpec["recovery"];
  /** The whole spec, for background tasks. While it is invalid, the last valid one. */
  readonly spec?: ClusterSpec | undefined;
  readonly groupReplication?: ClusterSpec["groupReplication"] | undefined;
  /** Hash of the recovery plan that the user approved. */
  readonly approvedPlan?: string | undefined;
  /** Hash of the last recovery plan that was completed. */
  readonly completedPlan?: string | undefined;
  /** The recovery plan that was started last, and the Pod that runs it. */
  readonly lastPlan?: {
    readonly hash: string;
    readonly action?: string | undefined;
    readonly instance: string;
    readonly at: string;
    /** The monotonic time at which this agent first read of that start. */
    readonly seenAt?: number;
    readonly isCompleted: boolean;
  } | undefined;
  /** Earlier reboots of the group that the user approved. They may have discarded transactions. */
  readonly restarts: readonly GroupRebootRecord[];
  /** Pods whose mysqld the operator has confirmed as stopped. */
  readonly stopped: readonly string[];
  /** Pods that report DiskFull or DiskStalled, according to the Cluster's status. */
  readonly podsWithDiskProblem: readonly string[];
  /** Pods whose state in the Cluster's status is Unknown. */
  readonly unknownPods: readonly string[];
  /** The Pod that the user has requested as primary with the set-primary annotation. */
  readonly wantedPrimary?: string | undefined;
  /**
   * The Pod that should become the primary, so that the operator can upgrade the agent of the
   * current primary.
   */
  readonly upgradeCandidate?: string | undefined;
  readonly switchover?: SwitchoverInputs;
  /** Changes whenever a Database or User changes. Undefined if the Cluster has never had one. */
  readonly applicationsRevision?: string | undefined;
  readonly paused: boolean;
  /** Set while the spec is invalid. The agent then heals, but starts no change. */
  readonly invalidSpec?: InvalidSpecFacts | undefined;
  /** True from the time the operator deliberately stops all members until all are running again. */
  readonly wasStopped: boolean;
  readonly deleting: boolean;
  readonly bootstrap: {
    readonly restore?: { readonly isStandby?: boolean | undefined } | undefined;
    readonly instance?: string | undefined;
    readonly serverUuid?: string | undefined;
    readonly groupName?: string | undefined;
    /**
     * When the group was created. Once this is set, the agents never create another group, even if
     * no member is reachable.
     */
    readonly at?: string | undefined;
  };
  /** The group of a recreated Cluster that has not adopted one yet (api/agent/recreation.ts). */
  readonly earlierGroup?: string | undefined;
  /** The annotations that the operator must remove before a group is adopted. */
  readonly inheritedWaivers?: readonly string[];
  /**
   * True if the Cluster is initialised from a backup. The agent then never creates an empty group.
   */
  readonly startsFromBackup?: boolean;
};
