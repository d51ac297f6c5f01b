// Lists the operations (such as a rolling restart) that a reconcile performs on a Cluster, in the
// order in which their writes are sent.
//
// Only one disruptive operation runs at a time. An operation marked `isDisruptive` affects a
// running member, and is skipped while any operation before it in the list is in progress.

import type { KubeWrite } from "../write/apply.ts";
import { deriveInstances, type Instance } from "./model/instances.ts";
import { hasUnstartedPods } from "./model/pod-warnings.ts";
import { type ClusterSnapshot, ownedStatefulSet, type PendingOperation } from "./model/snapshot.ts";
import { listMembersToProve } from "./model/stop-proof.ts";
import { planApplyIfDifferent, planServiceMonitorApply } from "./operations/apply-objects.ts";
import type { ClusterPlan } from "./operations/cluster-plan.ts";
import { planMemberCreation } from "./operations/create-members.ts";
import { type EffectiveSpec, isSettled } from "./operations/effective-spec.ts";
import {
  pendingVolumeExpansions,
  planVolumeClaimExpansion,
} from "./operations/in-place/expand-volumes.ts";
import { planLiveSettings } from "./operations/in-place/apply-settings.ts";
import {
  pendingVolumeModifications,
  planVolumeModification,
} from "./operations/in-place/modify-volumes.ts";
import { pendingStorageClass, pendingVolumeMove } from "./operations/move-volumes.ts";
import { describeRefusedReplacement, pendingAgentUpgrade } from "./operations/platform-refusals.ts";
import { planPoweredOffNodeRemoval } from "./operations/powered-off-nodes.ts";
import { planMaintenance } from "./operations/maintenance.ts";
import { planRollout } from "./operations/rollout.ts";
import {
  findStuckOutdatedPods,
  type OutdatedPod,
  planStuckPodEviction,
} from "./operations/replace-stuck-pods.ts";
import { pendingResizes, planNextPodResize } from "./operations/in-place/resize-resources.ts";
import { awaitsProtection, planMemberProtection } from "./operations/protect-members.ts";
import { planRejoinRequest } from "./operations/rejoin.ts";
import { planRestoreAnnotationRemoval } from "./operations/restore-hold.ts";
import { planNextMemberRestart, type Rollout } from "./operations/rolling-restart.ts";
import { pendingScaleUp } from "./operations/scale-up.ts";
import {
  planSwitchoverCheckRequest,
  planSwitchoverRequestRemoval,
} from "./operations/switchover.ts";
import {
  planDisablingPublishNotReadyAddresses,
  unreadySidecarWarnings,
} from "./operations/unready-sidecars.ts";
import { planAgentUpgrade } from "./operations/upgrade-agents.ts";
import { renderReadableService } from "./render/network.ts";

type OperationInput = {
  readonly snapshot: ClusterSnapshot;
  readonly effective: EffectiveSpec;
  readonly instances: readonly Instance[];
  /** The API requests that create or update the objects needed by the Pods, such as Secrets. */
  readonly prerequisites: readonly KubeWrite[];
  readonly preflightActions: readonly KubeWrite[];
  readonly outdated: readonly OutdatedPod[];
  readonly rollout: Rollout | undefined;
  /** The restart that would run without a maintenance window. */
  readonly needed: Rollout | undefined;
  readonly awaitsWindow: boolean;
};

type OperationStep = {
  readonly actions: readonly KubeWrite[];
  /** If true, the disruptive operations later in OPERATIONS are skipped in this reconcile. */
  readonly isInProgress?: boolean;
  /** True if the Cluster must be polled, because these writes might not cause a watch event. */
  readonly needsPolling?: boolean;
};

type Operation = {
  readonly name: string;
  readonly isDisruptive?: boolean;
  readonly plan: (input: OperationInput) => OperationStep;
};

const OPERATIONS: readonly Operation[] = [
  {
    name: "turn off publishNotReadyAddresses on the primary Service",
    plan: ({ snapshot, effective }) => ({
      actions: planDisablingPublishNotReadyAddresses(snapshot, effective.context.spec.multiPrimary),
    }),
  },
  {
    name: "apply prerequisite objects",
    plan: ({ prerequisites }) => stepForAppliedObjects(prerequisites),
  },
  {
    name: "apply the StatefulSet (this is also how the Cluster is scaled or stopped)",
    plan: ({ snapshot, effective }) => {
      const actions = isSettled(snapshot, effective)
        ? []
        : planApplyIfDifferent(snapshot, effective.statefulSet);
      const step = stepForAppliedObjects(
        actions.map((action) => ({ ...action, skipAfterFailure: true })),
      );
      return effective.stopping === undefined ? step : { ...step, isInProgress: true };
    },
  },
  {
    name: "create members during a move onto volumes",
    plan: ({ snapshot }) => ({ actions: planMemberCreation(snapshot) }),
  },
  {
    name: "clear a finished switchover request",
    plan: ({ snapshot, instances }) => ({
      actions: planSwitchoverRequestRemoval(snapshot, instances),
    }),
  },
  {
    name: "before the primary restarts, ask its agent whether a switchover is possible",
    plan: ({ snapshot, rollout }) => ({ actions: planSwitchoverCheckRequest(snapshot, rollout) }),
  },
  {
    name: "finish an in-place restore",
    plan: ({ snapshot }) => ({ actions: planRestoreAnnotationRemoval(snapshot) }),
  },
  {
    name: "validate the new image and configuration in a preflight Pod",
    plan: ({ preflightActions }) => ({ actions: preflightActions }),
  },
  {
    // Replaces Pods that fail to start with an outdated configuration. This is not disruptive,
    // because mysqld has never run in them.
    name: "replace stuck Pods",
    plan: ({ outdated }) => ({
      actions: planStuckPodEviction(outdated),
      isInProgress: outdated.length > 0,
    }),
  },
  {
    name: "make a member rejoin with one applier worker",
    plan: ({ snapshot, rollout }) => {
      const actions = planRejoinRequest(snapshot, rollout);
      return { actions, isInProgress: actions.length > 0 };
    },
  },
  {
    name: "change server variables without a restart",
    isDisruptive: true,
    plan: ({ awaitsWindow, instances, needed, rollout, snapshot }) => {
      const actions = planLiveSettings(snapshot, instances, rollout ?? needed, awaitsWindow);
      return { actions, isInProgress: actions.length > 0 };
    },
  },
  {
    name: "rolling restart",
    isDisruptive: true,
    plan: ({ rollout, snapshot }) => ({
      actions: planNextMemberRestart(rollout, snapshot.platformRefusals?.preflight),
      isInProgress: isRestart(rollout),
    }),
  },
  {
    name: "resize CPU and memory in place",
    isDisruptive: true,
    plan: ({ awaitsWindow, instances, snapshot }) => {
      if (snapshot.platformRefusals?.replacement !== undefined) {
        return { actions: [], isInProgress: true, needsPolling: true };
      }
      const template = ownedStatefulSet(snapshot)?.spec.template;
      const actions = template === undefined
        ? []
        : planNextPodResize(instances, template, snapshot, awaitsWindow);
      return { actions, isInProgress: actions.length > 0 };
    },
  },
  {
    name: "upgrade agents in place",
    isDisruptive: true,
    plan: ({ awaitsWindow, instances, snapshot }) => ({
      actions: snapshot.platformRefusals?.agentImage
        ? []
        : planAgentUpgrade(snapshot, instances, awaitsWindow),
    }),
  },
  {
    name: "expand volumes, and change their attributes class",
    plan: ({ snapshot, effective }) => {
      const expansion = planVolumeClaimExpansion(snapshot, effective.context.spec);
      // A second patch of a claim would conflict with the first.
      const actions = expansion.length > 0 ? expansion : planVolumeModification(snapshot);
      return { actions, needsPolling: actions.length > 0 };
    },
  },
  {
    name: "clear outdated statements that a node is powered off",
    plan: ({ snapshot, instances }) => ({
      actions: planPoweredOffNodeRemoval(snapshot, instances),
    }),
  },
  {
    name: "protect members that copy or recover data from autoscalers",
    plan: ({ snapshot, instances }) => ({
      actions: planMemberProtection(instances, snapshot.now),
      needsPolling: instances.some(awaitsProtection),
    }),
  },
  {
    // This operation is last, so that its failure (for example, when Prometheus Operator is not
    // installed) does not cause other writes to be skipped.
    name: "apply the ServiceMonitor",
    plan: ({ snapshot, effective }) => ({
      actions: planServiceMonitorApply(snapshot, effective.context),
    }),
  },
  {
    // No Pod depends on this Service, so a quota that refuses it must hold up nothing else.
    name: "apply the read Service",
    plan: ({ snapshot, effective }) => ({
      actions: planApplyIfDifferent(snapshot, renderReadableService(effective.context)),
    }),
  },
];

/**
 * Wraps server-side apply requests in an OperationStep. As long as there is a request to send, the
 * step is in progress and member restarts must wait. This ensures that a Pod is recreated only
 * after the objects that it uses have been updated.
 */
function stepForAppliedObjects(actions: readonly KubeWrite[]): OperationStep {
  // Poll after updating an existing object. If admission control reverts the update, the object
  // does not change and no watch event arrives.
  const needsPolling = actions.some(({ live }) => live !== undefined);
  return { actions, isInProgress: actions.length > 0, needsPolling };
}

/** A rejoin that waits for a lagging member must not hold up the resize that would help it. */
function isRestart(rollout: Rollout | undefined): boolean {
  return rollout !== undefined && rollout.rejoin === undefined;
}

function planSteps(input: OperationInput): OperationStep[] {
  const steps: OperationStep[] = [];
  for (const { isDisruptive, plan } of OPERATIONS) {
    if (isDisruptive && steps.some(({ isInProgress }) => isInProgress)) continue;
    steps.push(plan(input));
  }
  return steps;
}

type OperationsPlan =
  & Pick<ClusterPlan, "actions" | "maintenance" | "outdated" | "rollout" | "trial" | "waits">
  & {
    readonly needsPolling: boolean;
    /** Why a resize is refused. A rolling restart has its own blocker. */
    readonly refusals: readonly string[];
  };

export function planClusterOperations(
  snapshot: ClusterSnapshot,
  effective: EffectiveSpec,
  prerequisites: readonly KubeWrite[],
): OperationsPlan {
  const { cluster, members } = effective.context;
  const instances = deriveInstances(cluster.metadata.name, members, snapshot);
  const { needed, preflightActions, rollout, trial } = planRollout(snapshot, effective, instances);
  const refusedResize = isRestart(rollout) ? undefined : snapshot.platformRefusals?.replacement;
  const outdated = findStuckOutdatedPods(snapshot);
  const steps = planSteps({
    snapshot,
    effective,
    instances,
    prerequisites,
    preflightActions,
    outdated,
    rollout,
    needed,
    awaitsWindow: effective.gate?.isOpen === false,
  });
  const actions = steps.flatMap((step) => step.actions);
  const maintenance = planMaintenance({ snapshot, effective, instances, needed, rollout, actions });
  const waits = findPendingOperations(snapshot, instances);
  if (refusedResize?.isTransient) {
    waits.push({ reason: "ResizePending", message: describeRefusedReplacement(refusedResize) });
  }
  return {
    actions: [...actions, ...maintenance.actions],
    outdated,
    refusals: refusedResize?.isTransient === false
      ? [describeRefusedReplacement(refusedResize)]
      : [],
    ...(waits.length > 0 && { waits }),
    ...(rollout !== undefined && { rollout }),
    ...(trial !== undefined && { trial }),
    ...(maintenance.status && { maintenance: maintenance.status }),
    needsPolling: steps.some(({ needsPolling }) => needsPolling) || waits.length > 0 ||
      rollout !== undefined || effective.stopping?.reason === "Restoring" ||
      dependsOnUnwatchedObjects(snapshot),
  };
}

/**
 * True while the Cluster's status depends on objects that are not watched: the user's ConfigMap,
 * Nodes or Events.
 */
function dependsOnUnwatchedObjects(snapshot: ClusterSnapshot): boolean {
  return snapshot.configChanges.length > 0 ||
    listMembersToProve(snapshot.reports.values(), snapshot.cluster.status).size > 0 ||
    hasUnstartedPods(snapshot.pods, ownedStatefulSet(snapshot));
}

function findPendingOperations(
  snapshot: ClusterSnapshot,
  instances: readonly Instance[],
): PendingOperation[] {
  const template = ownedStatefulSet(snapshot)?.spec.template;
  if (template === undefined) return pendingVolumeMove(snapshot);
  return [
    ...pendingResizes(instances, template, snapshot.now),
    ...pendingScaleUp(snapshot),
    ...pendingAgentUpgrade(snapshot),
    ...pendingVolumeMove(snapshot),
    ...pendingStorageClass(snapshot),
    ...pendingVolumeExpansions(snapshot),
    ...pendingVolumeModifications(snapshot),
    ...unreadySidecarWarnings(instances),
  ];
}
