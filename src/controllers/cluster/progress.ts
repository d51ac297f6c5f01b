// Whether a change of the spec is in progress, done or refused. Pure.
//
// Helm, Flux and other tools that follow the kstatus convention read the conditions Reconciling and
// Stalled. At most one of them is True; if neither is, the tools go by Ready.

import type { NewCondition, Reason } from "../../api/conditions.ts";
import { ASKED_ANNOTATION } from "../../api/labels.ts";
import { fingerprintOf } from "../fingerprint.ts";
import type { ClusterPlan } from "./plan.ts";
import { type ClusterSnapshot, ownStatefulSet } from "./snapshot.ts";

export type Verdict = Pick<NewCondition, "status" | "reason" | "message">;

/** The operator cannot get past these; the user has to change something. */
const STALLING: readonly Reason[] = [
  "InvalidSpec",
  "InvalidConfig",
  "ChangeRefused",
  "ResourceExists",
  "RestoreFailed",
  "BackupsDisabled",
  "SplitBrain",
  "DataLost",
  "Diverged",
  "ForeignData",
  "SchemasDiffer",
  "ErrantTransactions",
  "MetadataDamaged",
];

/** Then the plan's rollout and trial are still those of the previous spec. */
export function writesStatefulSet({ actions }: ClusterPlan): boolean {
  // Under mutating admission the same apply is repeated now and then, which is no update.
  return actions.some(({ live, object }) =>
    object.kind === "StatefulSet" && fingerprintOf(object) !== fingerprintOf(live)
  );
}

/** What the operator is doing to bring a change to members that are all ONLINE, if anything. */
export function describeUpdate(snapshot: ClusterSnapshot, plan: ClusterPlan): string | undefined {
  const { rollout, trial } = plan;
  if (writesStatefulSet(plan)) return "The StatefulSet is being updated";
  if (trial?.state === "Failed" || rollout?.isRefused) return undefined;
  if (rollout !== undefined) {
    const names = rollout.members.map(({ pod }) => pod.metadata.name).join(", ");
    return `Rolling restart of ${names}${rollout.hold === undefined ? "" : `, ${rollout.hold}`}`;
  }
  const expansion = plan.waits?.find(({ reason }) => reason === "VolumeExpansionPending");
  if (expansion !== undefined) return expansion.message;
  const wanted = ownStatefulSet(snapshot)?.spec.template.metadata?.annotations?.[ASKED_ANNOTATION];
  const resized = snapshot.pods.filter(({ metadata }) =>
    (metadata.annotations?.[ASKED_ANNOTATION] ?? wanted) !== wanted
  );
  if (wanted === undefined || resized.length === 0) return undefined;
  return `Resizing ${resized.map(({ metadata }) => metadata.name).join(", ")} in place`;
}

export function judgeProgress(
  { applied, progressing, ready }: Readonly<Record<"applied" | "progressing" | "ready", Verdict>>,
  awaitsApproval: boolean,
): { readonly Reconciling: Verdict; readonly Stalled: Verdict } {
  const isOverridden = applied.reason === "SettingOverridden" && progressing.status === "False";
  const needsPerson = STALLING.includes(ready.reason) || awaitsApproval && ready.status === "False";
  const stall = needsPerson ? ready : isOverridden ? applied : undefined;
  if (stall !== undefined) {
    return {
      Reconciling: { status: "False", reason: stall.reason, message: "See the condition Stalled" },
      Stalled: { ...stall, status: "True" },
    };
  }
  // A Secret or ConfigMap that is missing may be created later by the same release.
  const underWay = ready.reason === "ReferenceMissing"
    ? { ...ready, status: "True" as const }
    : progressing;
  return {
    Reconciling: underWay,
    Stalled: { status: "False", reason: "AsExpected", message: "Nothing is refused" },
  };
}
