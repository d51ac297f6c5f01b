// Derives whether a change to the spec is in progress, done or refused.
//
// Helm, Flux and other tools that follow the kstatus convention read the conditions Reconciling and
// Stalled. At most one of them is True; if neither is, the tools use Ready.

import { hashLiveGroupSettings } from "../../../api/agent/group-settings.ts";
import { serverMemoryOf } from "../../../api/agent/sizing.ts";
import type { ConditionReason, NewCondition } from "../../../api/conditions.ts";
import { persistentVolumeClaims, type Pod, type PodTemplateSpec } from "../../../api/kinds.ts";
import { APPLY_SETTINGS_ANNOTATION } from "../../../api/labels.ts";
import { formatBinaryQuantity, quantityValue } from "../../../api/quantity.ts";
import { appliedHashOf } from "../../write/fingerprint.ts";
import { deriveInstances, type Instance } from "../model/instances.ts";
import { classifyPodChange } from "../operations/in-place/pod-change.ts";
import { isServerResizing } from "../operations/in-place/resize-memory.ts";
import type { ClusterPlan } from "../operations/cluster-plan.ts";
import { type ClusterSnapshot, ownedStatefulSet } from "../model/snapshot.ts";
import { describeRollout } from "./pending-changes.ts";

export type ConditionState = Pick<NewCondition, "status" | "reason" | "message">;

export function yes(reason: ConditionReason, message: string): ConditionState {
  return { status: "True", reason, message };
}

export function no(reason: ConditionReason, message: string): ConditionState {
  return { status: "False", reason, message };
}

export function join(...sentences: (string | undefined)[]): string {
  return sentences.filter(Boolean).join(". ");
}

/**
 * Reasons of the Ready condition that make Stalled True, because only the user can resolve them.
 */
const STALLED_REASONS: readonly ConditionReason[] = [
  "InvalidSpec",
  "InvalidConfig",
  "ChangeRefused",
  "ResourceExists",
  "ReleaseTooOld",
  "RestoreFailed",
  "BackupsDisabled",
  "FeatureDisabled",
  "SplitBrain",
  "DataLost",
  "Diverged",
  "ForeignData",
  "SchemasDiffer",
  "ErrantTransactions",
  "MetadataDamaged",
];

/**
 * True if the plan updates the StatefulSet. The plan's rolling restart (`rollout`) and preflight
 * check (`trial`) are then out of date, because they were computed from the existing StatefulSet.
 */
export function doesPlanUpdateStatefulSet({ actions }: ClusterPlan): boolean {
  // Count an apply as an update only if its content hash differs from that of the previous apply.
  // The operator may also resend unchanged content, after admission control has altered the stored
  // StatefulSet.
  return actions.some(({ live, object }) =>
    object.kind === "StatefulSet" && appliedHashOf(object) !== appliedHashOf(live)
  );
}

/**
 * Describes the update in progress, such as a rolling restart or a resize. Returns undefined if
 * there is none. Called only while all members are ONLINE.
 */
export function describeUpdateInProgress(
  snapshot: ClusterSnapshot,
  plan: ClusterPlan,
): string | undefined {
  const { rollout, trial } = plan;
  if (doesPlanUpdateStatefulSet(plan)) return "The StatefulSet is being updated";
  if (trial?.state === "Failed" || rollout?.blocker?.kind === "refused") return undefined;
  if (rollout !== undefined) return describeRollout(rollout);
  const expansion = plan.waits?.find(({ reason }) => reason === "VolumeExpansionPending");
  if (expansion !== undefined) return expansion.message;
  if (
    plan.actions.some(({ body, resource }) => resource === persistentVolumeClaims && body?.spec)
  ) return "A change of the volumes is being requested";
  return describeResize(snapshot, plan) ?? describeSupersededSettings(snapshot)[0] ??
    describePendingGroupSettings(snapshot)[0];
}

/** True while any Pod that needs a restart only waits for the maintenance window. */
export const isRestartDeferred = ({ maintenance, rollout }: ClusterPlan): boolean =>
  maintenance?.waiting !== undefined && rollout === undefined;

function isBeingUpdated(
  pod: Pod,
  template: PodTemplateSpec | undefined,
  plan: ClusterPlan,
): boolean {
  const change = classifyPodChange(pod, template);
  return isRestartDeferred(plan) ? change === "resize" : change !== "none";
}

function describeResize(snapshot: ClusterSnapshot, plan: ClusterPlan): string | undefined {
  const template = ownedStatefulSet(snapshot)?.spec.template;
  const resized = snapshot.pods.filter((pod) => isBeingUpdated(pod, template, plan));
  const names = resized.map(({ metadata }) => metadata.name).join(", ");
  // Naming this step also changes the Cluster, which makes the agent read its Pod without delay.
  // InnoDB cannot cancel a resize, so one can still be running after the change was reverted.
  const adjusting = deriveInstances(snapshot.cluster.metadata.name, 0, snapshot).find((one) =>
    isServerResizing(one) &&
    (resized.some((pod) => pod === one.pod) || one.report?.sizing?.isPoolResizing)
  );
  return [
    names && `Resizing ${names} in place`,
    adjusting &&
    `Waiting for ${adjusting.name} to resize its buffer pool, which an open transaction can delay`,
  ].filter(Boolean).join(". ") || undefined;
}

/**
 * Names the members that were told to apply settings which the user has since changed or reverted.
 * Until the ConfigMap reaches such a member, its report cannot show the difference.
 */
export function describeSupersededSettings(
  { configHash, pods, reports }: ClusterSnapshot,
): string[] {
  return pods.filter(({ metadata: { annotations, name } }) => {
    const approved = annotations?.[APPLY_SETTINGS_ANNOTATION];
    return approved !== undefined && approved !== (configHash ?? approved) &&
      approved === reports.get(name)?.pendingBy;
  }).map(({ metadata }) => `Waiting for the changed ConfigMap to reach ${metadata.name}`);
}

/** An agent reports what it has applied only after its first pass. */
export function describePendingGroupSettings(
  { parsed, reports }: Pick<ClusterSnapshot, "parsed" | "reports">,
): string[] {
  if (!parsed.ok) return [];
  const wanted = hashLiveGroupSettings(parsed.spec.groupReplication);
  const names = [...reports].filter(([, { groupSettingsBy = wanted, state }]) =>
    state === "Online" && groupSettingsBy !== wanted
  ).map(([name]) => name).sort();
  return names.length === 0
    ? []
    : [`spec.groupReplication is not yet applied to ${names.join(", ")}`];
}

/** Names the members whose memory limit an admission policy has lowered. */
export function describeLoweredMemory(
  { parsed, pods }: Pick<ClusterSnapshot, "parsed" | "pods">,
): string[] {
  const wanted = parsed.ok ? parsed.spec.resources?.server?.limits?.["memory"] : undefined;
  return pods.flatMap(({ metadata, spec }) => {
    const { limit = Infinity } = serverMemoryOf(spec.containers);
    if (limit >= (quantityValue(wanted ?? 0) ?? 0)) return [];
    return `An admission policy has lowered the memory limit of ${metadata.name} from ${wanted} to ${
      formatBinaryQuantity(limit)
    }`;
  }).sort();
}

export function describeResizingBufferPools(instances: readonly Instance[]): string[] {
  return instances.filter((one) => isServerResizing(one) && one.report?.sizing?.isPoolResizing)
    .map(({ name }) => `${name} is still resizing its buffer pool`);
}

/** Names the Pods that were created from another spec and have not been updated in place yet. */
export function describeOutdatedPods(
  { pods }: ClusterSnapshot,
  plan: ClusterPlan,
): string[] {
  const template = plan.effective?.statefulSet.spec.template;
  const names = pods.filter((pod) =>
    pod.metadata.deletionTimestamp === undefined && isBeingUpdated(pod, template, plan)
  ).map(({ metadata }) => metadata.name).sort();
  return names.length === 0 ? [] : [`The changed spec is not yet applied to ${names.join(", ")}`];
}

export function deriveProgressConditions(
  { applied, progressing, ready }: Readonly<
    Record<"applied" | "progressing" | "ready", ConditionState>
  >,
  awaitsApproval: boolean,
  problems: readonly { readonly reason: string }[] = [],
): { readonly Reconciling: ConditionState; readonly Stalled: ConditionState } {
  // Applied shows only its first reason, which must not hide an override.
  const isHidden = progressing.reason === "Stable" &&
    problems.some(({ reason }) => reason === "SettingOverridden");
  const isOverridden = isHidden ||
    applied.reason === "SettingOverridden" && progressing.status === "False";
  const needsUserAction = STALLED_REASONS.includes(ready.reason) ||
    awaitsApproval && ready.status === "False";
  const stall = needsUserAction
    ? ready
    : isOverridden
    ? { ...applied, reason: "SettingOverridden" as const }
    : undefined;
  if (stall !== undefined) {
    return {
      Reconciling: { status: "False", reason: stall.reason, message: "See the condition Stalled" },
      Stalled: { ...stall, status: "True" },
    };
  }
  // A missing Secret or ConfigMap counts as Reconciling, not Stalled, because the same Helm release
  // or GitOps sync may still create it.
  const reconciling = ready.reason === "ReferenceMissing"
    ? { ...ready, status: "True" as const }
    : progressing;
  return {
    Reconciling: reconciling,
    Stalled: { status: "False", reason: "AsExpected", message: "Nothing is refused" },
  };
}
