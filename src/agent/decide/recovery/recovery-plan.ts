// Pure: builds, hashes and describes the recovery plans that the user must approve.

import { type RecoveryPlan, renderApprovalCommand } from "../../../api/agent/recovery-plan.ts";
import { shortHash } from "../../../base/hash.ts";
import { describeGtidSet, unionGtidSets } from "../../../mysql/replication/gtid.ts";
import type { DataFacts } from "../../../mysql/queries.ts";
import type { ClusterFacts, Facts } from "../facts.ts";

/**
 * Adds the hash by which the user approves the plan. The hash covers the entire plan, so an
 * approval never matches a different plan. The plan's keys, their order and their values must stay
 * the same across versions, or an upgrade would invalidate an approval. `occasion` tells apart
 * plans that look the same.
 */
export function withPlanHash(
  plan: Omit<RecoveryPlan, "hash">,
  occasion: readonly (string | number)[] = [],
): RecoveryPlan {
  return { hash: shortHash(JSON.stringify(plan) + occasion.join()), ...plan };
}

/** The recovery plan that replaces a diverged member's data with a clone. */
export function planReclone(
  { self }: Facts,
  { data }: { readonly data: DataFacts },
  errant: string,
): RecoveryPlan {
  const gtids = unionGtidSets(data.executed, data.received);
  return withPlanHash({
    action: "Reclone",
    seed: "",
    members: [{
      name: self.pod,
      fate: data.conflict === "" ? "Reclone" : "Differs",
      gtids,
      ...(errant === "" ? {} : { beyond: errant }),
    }],
  });
}

/**
 * A plan that discards no data. Its completion changes the next one's hash, so an approval counts
 * once. It is not offered while status.recovery is needed for an unfinished clone.
 */
export function planWithoutLoss(
  action: RecoveryPlan["action"],
  cost: string,
  cluster: ClusterFacts | undefined,
): RecoveryPlan | undefined {
  if (
    cluster === undefined || cluster.lastPlan?.action === "Reclone" && !cluster.lastPlan.isCompleted
  ) return undefined;
  return {
    ...withPlanHash({ action, seed: "", members: [] }, [cluster.uid, cluster.completedPlan ?? ""]),
    cost,
  };
}

/** Whether the plan is approved and has not been completed already. */
export function isPlanApproved({ hash }: RecoveryPlan, cluster: ClusterFacts): boolean {
  return cluster.approvedPlan === hash && cluster.completedPlan !== hash;
}

/** The exact command that approves a plan. */
export function approvalCommand({ hash }: RecoveryPlan, { self }: Facts): string {
  return renderApprovalCommand(hash, self);
}

/** Describes what the plan does to each member's data. */
export function describePlan(plan: RecoveryPlan): string {
  return plan.members.map(({ name, fate, gtids, beyond, stopped }) => {
    switch (fate) {
      case "Seed": {
        const exception = beyond === undefined
          ? ""
          : `, except for ${
            describeGtidSet(beyond)
          }, which it cannot apply; its logs are saved first`;
        return `${name} (${describeGtidSet(gtids ?? "")}) is the seed${exception}`;
      }
      case "Rejoin":
        return `${name} has no transactions that the seed lacks`;
      case "Diverges":
        return `${name} also holds ${describeGtidSet(beyond ?? "")} and stays outside the group`;
      case "Reclone":
        return `${name} loses ${describeGtidSet(beyond ?? "")}, which is saved as a file first`;
      case "Differs":
        return `${name} has its data replaced by a clone; its logs are saved first`;
      case "Absent":
        return `${name} may have transactions that no other member has, and it ${
          stopped === true ? "is known to have stopped" : "may still be running"
        }`;
    }
  }).join("; ");
}
