// What a selected feature adds to the reconcile of a Cluster. The operator passes a list of these to
// the Cluster controller, and the list is empty for the core alone.
//
// While a feature is off, the core itself keeps the members from starting on missing or partly
// replaced data (classify.ts and operations/stop.ts).

import type { Cluster, ClusterSpec } from "../../api/cluster/cluster.ts";
import type { ConditionReason } from "../../api/conditions.ts";
import type { SpecIssue } from "../../api/parse-spec.ts";
import type { KubeClient } from "../../kube/client.ts";
import type { WatchSource } from "../../runtime/controller.ts";
import type { KubeWrite } from "../write/apply.ts";
import type { ClusterSnapshot, FeatureFacts } from "./model/snapshot.ts";
import type { ClusterSnapshotSources } from "./observe/observe.ts";
import type { ClusterPlan } from "./operations/cluster-plan.ts";
import type { EffectiveSpec } from "./operations/effective-spec.ts";

export type InitialDataStep = {
  readonly reason: Extract<
    ConditionReason,
    "Restoring" | "RestoreFailed" | "ReferenceMissing" | "BackupsDisabled"
  >;
  readonly message: string;
  readonly actions: readonly KubeWrite[];
};

/** The plan for a Cluster whose state allows every write. */
export type FullPlan = ClusterPlan & { readonly effective: EffectiveSpec };

export type FeatureSteps = {
  /** What makes a spec invalid in view of the feature's own objects. */
  readonly fetchSpecIssues?: (
    client: KubeClient,
    cluster: Cluster,
    signal: AbortSignal,
  ) => Promise<SpecIssue[]>;
  /** Not called for a Cluster that is being deleted, or that has never had a valid spec. */
  readonly observe: (
    sources: Pick<ClusterSnapshotSources, "client" | "stores">,
    subject: { readonly snapshot: ClusterSnapshot; readonly spec: ClusterSpec },
    signal: AbortSignal,
  ) => Promise<FeatureFacts>;
  /** The next step of providing the data in `spec.initFrom`; undefined if this feature has none. */
  readonly planInitialData: (
    snapshot: ClusterSnapshot,
    effective: EffectiveSpec,
  ) => InitialDataStep | undefined;
  readonly amendPlan?: (snapshot: ClusterSnapshot, plan: FullPlan) => FullPlan;
  /** Further objects whose changes cause a reconcile. The controller does not wait for their list. */
  readonly sources?: readonly WatchSource[];
};

export async function withFeatureFacts(
  snapshot: ClusterSnapshot,
  { sources, steps }: {
    readonly sources: ClusterSnapshotSources;
    readonly steps: readonly FeatureSteps[];
  },
  signal: AbortSignal,
): Promise<ClusterSnapshot> {
  const { cluster, parsed } = snapshot;
  if (!parsed.ok || cluster.metadata.deletionTimestamp !== undefined) return snapshot;
  const subject = { snapshot, spec: parsed.spec };
  const facts = await Promise.all(steps.map(({ observe }) => observe(sources, subject, signal)));
  return Object.assign({}, snapshot, ...facts);
}
