// `kubectl mysql plan approve`: shows what a recovery plan loses, and approves it.

import { listUnprovenMembers, type RecoveryPlan } from "../api/agent/recovery-plan.ts";
import type { Cluster } from "../api/cluster/cluster.ts";
import { APPROVE_PLAN_ANNOTATION } from "../api/labels.ts";
import type { Confirm } from "./cli/terminal.ts";
import { describeRecoveryPlan, renderRecoveryPlan } from "./status-text.ts";

export type ApprovalIo = {
  readonly read: () => Cluster;
  readonly annotate: (annotation: string) => void;
  /** Without this function, the plan is approved at once. */
  readonly confirm?: Confirm | undefined;
};

/** Fails unless the plan is pending, because the agents would silently ignore a mistyped hash. */
export async function approvePlan(
  { annotate, confirm, read }: ApprovalIo,
  hash: string,
): Promise<{ text: string; code?: number }> {
  const cluster = read();
  const { name } = cluster.metadata;
  const plans = cluster.status?.plans ?? [];
  const plan = plans.find((one) => one.hash === hash);
  if (plan === undefined) {
    const waiting = plans.map((one) => renderRecoveryPlan(name, one)).join("\n\n") ||
      "no plan is awaiting approval";
    return { text: `there is no plan ${hash}: ${waiting}\n`, code: 1 };
  }
  if (listUnprovenMembers(plan).length > 0) {
    return { text: `not approved. ${renderRecoveryPlan(name, plan)}\n`, code: 1 };
  }
  const summary = `Plan for ${cluster.metadata.namespace}/${name}: ${describeRecoveryPlan(plan)}`;
  if (confirm !== undefined) {
    if (
      !await confirm([summary, ...listCautions(plan, cluster), "Approve this plan?"].join("\n"))
    ) {
      return { text: "not approved\n", code: 1 };
    }
    const current = read().status?.plans?.find((one) => one.hash === hash);
    if (current === undefined || listUnprovenMembers(current).length > 0) {
      return {
        text: `not approved: the plan has changed; run kubectl mysql status ${name}\n`,
        code: 1,
      };
    }
  }
  annotate(`${APPROVE_PLAN_ANNOTATION}=${hash}`);
  const result = `approved; follow the recovery with kubectl mysql status ${name}\n`;
  return { text: confirm === undefined ? `${result}${summary}\n` : result };
}

function listCautions({ action, members }: RecoveryPlan, { metadata, status }: Cluster): string[] {
  switch (action) {
    case "Promote":
      return [
        ...status?.replica?.cutover ? [`Cut-over: ${status.replica.cutover}`] : [],
        "Do not approve while the source or the other site takes writes. A planned cut-over " +
        "needs no approval, and a site that returns after a failover should become the standby.",
      ];
    case "RecloneStandby":
      return [
        "Do not approve if applications have already moved to this Cluster: the source lacks " +
        "their writes. Set spec.replica.enabled to false instead.",
      ];
    case "Reclone":
      return members.map(({ name }) =>
        `To save its rows first: kubectl mysql export ${metadata.name} ${name}.sql --member ${name}`
      );
    default:
      return [];
  }
}
