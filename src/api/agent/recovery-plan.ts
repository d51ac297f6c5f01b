// The schema of a recovery plan. A plan is needed when repairing a failure may lose data. It states
// the action, which data is kept, and the effect on each member. An agent proposes the plan, or
// the operator for a whole standby, and the Cluster's status shows it. The user approves it by
// putting its hash in an annotation.

import { z } from "zod";
import { APPROVE_PLAN_ANNOTATION } from "../labels.ts";

export const RECOVERY_PLAN_ACTIONS = {
  RestartGroup: "reboot the group from the data of one member (the seed)",
  Reclone: "save the member's errant transactions on its volume, then clone it from the group",
  Promote: "let a standby take writes without proof that its source has stopped",
  RecloneStandby: "stop a standby, and replace its data with a new copy of its source",
  RebuildMetadata: "replace the running group's damaged metadata",
  RestartMembers: "restart each mysqld that refuses its agent, which restores the agents' account",
} as const;

export const PLANNED_MEMBER_OUTCOMES = {
  Seed: "the group restarts from its data; received transactions that it cannot apply are " +
    "left out and saved on its volume",
  Rejoin: "it rejoins, because the seed has all of its transactions",
  Diverges: "it has transactions that the group will lack, so it stays out and keeps its data",
  Reclone: "it is cloned after its errant transactions are saved on its volume",
  Differs: "its rows differ or its applier has failed, and it is cloned after its logs are " +
    "saved on its volume",
  Absent: "it is unreachable and may hold the only copy of acknowledged transactions",
} as const;

const keys = <T extends object>(map: T) => Object.keys(map) as [keyof T & string];

export const recoveryPlanSchema = z.object({
  hash: z.string().describe(
    "The plan's ID, which is needed to approve it.",
  ),
  action: z.enum(keys(RECOVERY_PLAN_ACTIONS)).describe(
    `The proposed action: ${
      Object.entries(RECOVERY_PLAN_ACTIONS).map((pair) => pair.join(", ")).join("; ")
    }.`,
  ),
  seed: z.string().describe(
    "The Pod whose data is kept; empty if the running group's data is kept.",
  ),
  members: z.array(
    z.object({
      name: z.string().describe("Name of the Pod."),
      fate: z.enum(keys(PLANNED_MEMBER_OUTCOMES)).describe(
        `Effect on the member: ${
          Object.entries(PLANNED_MEMBER_OUTCOMES).map((pair) => pair.join(", ")).join("; ")
        }.`,
      ),
      gtids: z.string().describe("The member's GTID set; absent if it is unreachable.")
        .optional(),
      beyond: z.string().describe(
        "The member's transactions that the group would lack after the plan.",
      ).optional(),
      stopped: z.boolean().describe(
        'For an unreachable member (fate "Absent"): whether its mysqld is known to have ' +
          "stopped. The plan waits until this is true.",
      ).optional(),
    }).describe("One member in the plan."),
  ).max(32).meta({ "x-kubernetes-list-type": "atomic" })
    .describe("The members, by ordinal."),
  cost: z.string().describe("What is discarded, and what is kept.").optional(),
  promotion: z.object({
    cost: z.string().describe("What the promotion may lose."),
    lastTransaction: z.string().describe("GTID of the source's last applied transaction.")
      .optional(),
    lastTransactionTime: z.string().describe("When the source committed it.").optional(),
  }).describe("Details of the action Promote.").optional(),
}).describe(
  "A recovery plan. To approve it, set the annotation mysql.oracle.com/approve-plan to its hash.",
);

/** The absent members that may still be running. An approval has no effect while there is one. */
export function listUnprovenMembers({ members }: Pick<RecoveryPlan, "members">): string[] {
  return members.filter(({ stopped }) => stopped === false).map(({ name }) => name);
}

/** What the plan loses. A plan without a text of its own gets one from its members' fates. */
export function describePlanCost({ cost, members, promotion }: RecoveryPlan): string {
  const losses = members.flatMap(({ beyond, fate, name }) => [
    ...beyond ? [`The group will lack ${beyond} of ${name}`] : [],
    ...fate === "Absent"
      ? [
        `Acknowledged transactions that only ${name} has are lost`,
        `If ${name} is starting, or can return with its data, wait for it instead`,
      ]
      : [],
    ...fate === "Reclone" || fate === "Differs"
      ? [`A clone replaces the data of ${name}, and only what is in its logs is saved`]
      : [],
  ]);
  return promotion?.cost ?? cost ?? (losses.join(". ") || "No transaction is lost");
}

/** Combines the reports of a plan that several members share. Each may list only itself. */
export function mergePlans(reported: readonly RecoveryPlan[]): RecoveryPlan[] {
  const plans = new Map<string, RecoveryPlan>();
  for (const plan of reported) {
    const first = plans.get(plan.hash) ?? plan;
    const more = plan.members.filter(({ name }) => !first.members.some((one) => one.name === name));
    plans.set(plan.hash, { ...first, members: [...first.members, ...more] });
  }
  return [...plans.values()].map((plan) =>
    plan.promotion ? plan : { ...plan, cost: describePlanCost(plan) }
  );
}

/** The exact command that approves the plan with this hash. */
export function renderApprovalCommand(
  hash: string,
  { clusterName, namespace }: { readonly clusterName: string; readonly namespace: string },
): string {
  return `kubectl annotate --overwrite -n ${namespace} mysqlcluster ${clusterName} ` +
    `${APPROVE_PLAN_ANNOTATION}=${hash}`;
}

export type RecoveryPlan = z.infer<typeof recoveryPlanSchema>;
