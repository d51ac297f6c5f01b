// The recovery plan for a failure whose repair may lose data: the action, the data that is kept,
// and the effect on each member. An agent proposes it, the operator shows it in the status, and the
// user approves it by its hash.

import { z } from "zod";

export const PLAN_ACTIONS = {
  RestartGroup: "reboot the group from the seed's data",
  Reclone: "save the member's errant transactions on its volume, then clone it from the group",
} as const;

export const MEMBER_FATES = {
  Seed: "its data becomes the group's; if it cannot apply transactions it received, they are " +
    "dropped after its logs are saved on its volume",
  Rejoin: "the seed has all its transactions, so it rejoins automatically",
  Diverges: "it has transactions that the group will lack, so it stays out with its data intact",
  Reclone: "its errant transactions are saved to a file on its volume, then discarded",
  Differs: "it has the group's transactions but different rows; all its logs are saved on its " +
    "volume first",
  Absent: "it is unreachable and may hold acknowledged transactions that no other member has",
} as const;

export type MemberFate = keyof typeof MEMBER_FATES;

const keys = <T extends object>(map: T) => Object.keys(map) as [keyof T & string];

export const recoveryPlanSchema = z.object({
  hash: z.string().describe(
    "Identifies this plan for approval.",
  ),
  action: z.enum(keys(PLAN_ACTIONS)).describe(
    `The proposed action: ${
      Object.entries(PLAN_ACTIONS).map((pair) => pair.join(", ")).join("; ")
    }.`,
  ),
  seed: z.string().describe(
    "The Pod whose data is kept; empty if the running group's data is kept.",
  ),
  members: z.array(
    z.object({
      name: z.string().describe("Name of the Pod."),
      fate: z.enum(keys(MEMBER_FATES)).describe(
        `Effect on the member: ${
          Object.entries(MEMBER_FATES).map((pair) => pair.join(", ")).join("; ")
        }.`,
      ),
      gtids: z.string().describe("The member's GTID set; absent if it is unreachable.")
        .optional(),
      beyond: z.string().describe("Its transactions that the group would lack.").optional(),
      stopped: z.boolean().describe(
        "For an Absent member: whether its mysqld is known to have stopped. The plan waits " +
          "for that.",
      ).optional(),
    }).describe("One member in the plan."),
  ).max(32).meta({ "x-kubernetes-list-type": "atomic" })
    .describe("The members, by ordinal."),
}).describe(
  "A recovery plan. To approve it, set the annotation mysql.oracle.com/approve-plan to its hash.",
);

export type RecoveryPlan = z.infer<typeof recoveryPlanSchema>;
