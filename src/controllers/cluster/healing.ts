// Plans the operator's writes while the spec is invalid. They keep the Cluster as it is: none of them
// restarts, stops or removes a running member, or deletes data.

import { parseLastValidSpec } from "../../api/cluster/last-valid-spec.ts";
import { isRefusedWrite, type KubeWrite, type KubeWriteResults } from "../write/apply.ts";
import { classifyObjects } from "./classify.ts";
import { deriveInstances } from "./model/instances.ts";
import { kindAndNameOf } from "./model/owned-objects.ts";
import { type ClusterSnapshot, countKnownMembers, ownedStatefulSet } from "./model/snapshot.ts";
import {
  type NewPasswords,
  planApplyIfDifferent,
  planSupportingObjectWrites,
} from "./operations/apply-objects.ts";
import { planMemberCreation } from "./operations/create-members.ts";
import { computeEffectiveSpec, type EffectiveSpec } from "./operations/effective-spec.ts";
import { planVolumeClaimExpansion } from "./operations/in-place/expand-volumes.ts";
import { planPoweredOffNodeRemoval } from "./operations/powered-off-nodes.ts";
import { planMemberProtection } from "./operations/protect-members.ts";
import { findStuckOutdatedPods, planStuckPodEviction } from "./operations/replace-stuck-pods.ts";
import { planSwitchoverRequestRemoval } from "./operations/switchover.ts";
import { planDisablingPublishNotReadyAddresses } from "./operations/unready-sidecars.ts";
import type { RenderSettings } from "./render/context.ts";
import { renderReadableService } from "./render/network.ts";

type HealingPlan = { readonly actions: KubeWrite[]; readonly needsPolling: boolean };

/** `effective` comes from the last valid spec. Without one, no object is rendered. */
export function planHealing(
  snapshot: ClusterSnapshot,
  effective: EffectiveSpec | undefined,
  passwords: NewPasswords,
): HealingPlan {
  const { metadata, spec, status } = snapshot.cluster;
  if (spec?.paused === true || status?.bootstrap?.at === undefined) {
    return { actions: [], needsPolling: false };
  }
  const { state } = classifyObjects(snapshot);
  if (state === "blocked") return { actions: [], needsPolling: true };
  const members = effective?.context.members ?? countKnownMembers(snapshot);
  const instances = deriveInstances(metadata.name, members, snapshot);
  const supporting = effective &&
    planSupportingObjectWrites(snapshot, effective.context, passwords);
  const actions = [
    ...supporting?.filter(({ type }) => type !== "delete") ?? [],
    ...effective && state === "free" ? planRepairs(snapshot, effective) : [],
    ...planSwitchoverRequestRemoval(snapshot, instances),
    ...planPoweredOffNodeRemoval(snapshot, instances),
    ...planMemberProtection(instances, snapshot.now),
  ];
  const isHealthy = state === "free" && instances.every((one) => one.state === "Online");
  return { actions, needsPolling: actions.length > 0 || !isHealthy };
}

/**
 * Whether Kubernetes has refused an object of a spec that passed validation, for example for an
 * annotation's key or a quota. A ServiceMonitor does not count, because no change waits for it.
 */
export function isSpecRefused({ failure }: KubeWriteResults): boolean {
  return failure?.action.type === "apply" && failure.action.object.kind !== "ServiceMonitor" &&
    isRefusedWrite(failure.error);
}

/** Creates from the last valid spec the missing objects that the `failed` writes were to create. */
export function planRecreation(
  snapshot: ClusterSnapshot,
  failed: readonly KubeWrite[],
  { passwords, settings }: { readonly passwords: NewPasswords; readonly settings: RenderSettings },
): KubeWrite[] {
  const isCreation = ({ live, type }: KubeWrite): boolean => type === "apply" && !live;
  const missing = new Set(failed.filter(isCreation).map(({ object }) => kindAndNameOf(object)));
  const spec = missing.size > 0 && parseLastValidSpec(snapshot.cluster);
  if (!spec) return [];
  const earlier: ClusterSnapshot = { ...snapshot, parsed: { ok: true, spec } };
  return planHealing(earlier, computeEffectiveSpec(earlier, spec, settings), passwords).actions
    .filter((action) => isCreation(action) && missing.has(kindAndNameOf(action.object)))
    .map((action) => ({
      ...action,
      event: "Recreated",
      reason: `Recreated ${kindAndNameOf(action.object)} from the last valid spec, because ` +
        "Kubernetes refuses the current one. See the condition Ready",
    }));
}

function planRepairs(
  snapshot: ClusterSnapshot,
  { context, statefulSet, stopping }: EffectiveSpec,
): KubeWrite[] {
  const lacksPods = stopping === undefined &&
    (ownedStatefulSet(snapshot)?.spec.replicas ?? 0) < (statefulSet.spec.replicas ?? 0);
  const restoring = lacksPods ? planApplyIfDifferent(snapshot, statefulSet) : [];
  return [
    ...restoring.map((action) => ({ ...action, skipAfterFailure: true })),
    ...planMemberCreation(snapshot),
    ...planStuckPodEviction(findStuckOutdatedPods(snapshot)),
    ...planDisablingPublishNotReadyAddresses(snapshot, context.spec.multiPrimary),
    ...planVolumeClaimExpansion(snapshot, context.spec),
    ...planApplyIfDifferent(snapshot, renderReadableService(context)),
  ];
}
