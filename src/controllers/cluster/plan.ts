// Plans one reconcile. The plan holds the Cluster's classification (`verdict`, from classify.ts)
// and the ordered list of API writes, each with its reason. write/apply.ts performs the writes. A
// Cluster in its desired state gets a plan without writes.
//
// Planning is a pure function, so the caller generates the random passwords and passes them in.

import { classifyCluster } from "./classify.ts";
import type { FeatureSteps, FullPlan } from "./feature-steps.ts";
import { planHealing } from "./healing.ts";
import type { ClusterSnapshot } from "./model/snapshot.ts";
import { awaitsReport } from "./model/stale-reports.ts";
import { planClusterOperations } from "./operation-order.ts";
import { type NewPasswords, planSupportingObjectWrites } from "./operations/apply-objects.ts";
import type { ClusterPlan } from "./operations/cluster-plan.ts";
import { planVolumeDeletion } from "./operations/delete-volumes.ts";
import { computeEffectiveSpec, isSettled } from "./operations/effective-spec.ts";
import { planDefaultRecords } from "./operations/lasting-defaults.ts";
import { planRecreationWrites } from "./operations/recreation.ts";
import { planEvictionOfPodsBlockingClaimDeletion } from "./operations/release-claim.ts";
import { planVersionRecords } from "./operations/version-in-use.ts";
import type { RenderSettings } from "./render/context.ts";

export type ClusterPlanOptions = {
  readonly settings: RenderSettings;
  readonly passwords: NewPasswords;
  /** How often a Cluster is reconciled when nothing changes. */
  readonly resyncMs: number;
  readonly featureSteps: readonly FeatureSteps[];
};

/**
 * The reconcile interval while a Cluster waits for something that is not watched: objects without
 * the Cluster's label, objects that the spec refers to, volume claims, Nodes and Events.
 */
export const POLL_INTERVAL_MS = 5_000;

export function planCluster(snapshot: ClusterSnapshot, options: ClusterPlanOptions): ClusterPlan {
  const plan = planObjects(snapshot, options);
  const mayRecord = ["free", "waiting"].includes(plan.verdict.state);
  const records = mayRecord ? planDefaultRecords(snapshot, plan.effective?.context) : [];
  if (plan.verdict.state === "free" && records.length === 0) {
    records.push(...planVersionRecords(snapshot));
  }
  const actions = [...planVolumeDeletion(snapshot), ...plan.actions, ...records];
  // A second patch of the Cluster would conflict with the first, which causes another reconcile.
  const isClusterPatched = actions.some(({ object }) => object === snapshot.cluster);
  if (mayRecord && !isClusterPatched) actions.push(...planRecreationWrites(snapshot.cluster));
  if (awaitsReport(snapshot)) return { ...plan, actions, recheckAfterMs: POLL_INTERVAL_MS };
  return { ...plan, actions };
}

function planObjects(snapshot: ClusterSnapshot, options: ClusterPlanOptions): ClusterPlan {
  const verdict = classifyCluster(snapshot);
  const { parsed } = snapshot;
  const effective = parsed.ok
    ? computeEffectiveSpec(snapshot, parsed.spec, options.settings)
    : undefined;
  if (verdict.state === "invalid") {
    const { actions, needsPolling } = planHealing(snapshot, effective, options.passwords);
    const recheckAfterMs = needsPolling ? POLL_INTERVAL_MS : options.resyncMs;
    return { verdict, actions, ...effective && { effective }, recheckAfterMs };
  }
  if (effective === undefined) return { verdict, actions: [] };
  switch (verdict.state) {
    case "deleting":
    case "paused":
      return { verdict, actions: [], effective, recheckAfterMs: options.resyncMs };
    case "blocked":
      return { verdict, actions: [], effective, recheckAfterMs: POLL_INTERVAL_MS };
    case "waiting": {
      const actions = planSupportingObjectWrites(snapshot, effective.context, options.passwords);
      return { verdict, actions, effective, recheckAfterMs: POLL_INTERVAL_MS };
    }
    case "free": {
      const prerequisites = [
        ...isSettled(snapshot, effective)
          ? []
          : planSupportingObjectWrites(snapshot, effective.context, options.passwords),
        ...planEvictionOfPodsBlockingClaimDeletion(snapshot.podsBlockingClaimDeletion),
      ];
      // With spec.initFrom, no member starts until its data is on the first member's volume.
      for (const { planInitialData } of options.featureSteps) {
        const step = planInitialData(snapshot, effective);
        if (step === undefined) continue;
        return {
          verdict: { state: "waiting", reason: step.reason, message: step.message },
          actions: [...prerequisites, ...step.actions],
          effective,
          recheckAfterMs: POLL_INTERVAL_MS,
        };
      }
      const { needsPolling, refusals, ...operations } = planClusterOperations(
        snapshot,
        effective,
        prerequisites,
      );
      const { start = Infinity, end = Infinity } = effective.gate?.window ?? {};
      const windowChangesInMs = (start > snapshot.now ? start : end) - snapshot.now;
      const recheckAfterMs = Math.min(
        needsPolling ? POLL_INTERVAL_MS : options.resyncMs,
        windowChangesInMs,
      );
      return options.featureSteps.reduce<FullPlan>(
        (plan, { amendPlan }) => amendPlan?.(snapshot, plan) ?? plan,
        {
          ...operations,
          verdict,
          effective: { ...effective, refusals: [...effective.refusals, ...refusals] },
          recheckAfterMs,
        },
      );
    }
  }
}
