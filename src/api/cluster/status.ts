// What the operator reports about a Cluster, and the one field that agents write: `status.bootstrap`.
//
// Invariants: everything but `bootstrap` and `recovery` is derived anew by the operator and may be deleted without
// loss. The agent that carries out an approved plan writes `recovery`.
// `bootstrap` is the durable proof that the group was created: the agent of ordinal 0 writes `instance`,
// `serverUuid` and `intentAt` before it creates the group, `groupName` and `at` after. While `at` is set
// nobody creates a second group.

import { z } from "zod";
import {
  CONDITION_TYPES,
  conditionsSchema,
  observedGenerationSchema,
  time,
} from "../conditions.ts";
import { INSTANCE_STATES, waitReasons } from "../agent/instance-report.ts";
import { recoveryPlanSchema } from "../agent/recovery-plan.ts";
import { recoveryPointSchema, recoveryWindowSchema } from "../backup/recovery-point.ts";
import { PREVIOUS_DATA } from "../backup/restore.ts";

const bootstrapSchema = z.object({
  instance: z.string().describe("Pod that created the group, or is about to.").optional(),
  serverUuid: z.string().describe("server_uuid of that instance, fixed before the group is made.")
    .optional(),
  intentAt: time("When that instance announced that it will create the group.").optional(),
  groupName: z.string().describe("Name (UUID) of the group.").optional(),
  at: time("When the group had been created. While this is set, no second group is ever made.")
    .optional(),
  restore: z.object({
    uid: z.string().describe("metadata.uid of the Restore."),
    previousData: z.enum(PREVIOUS_DATA).describe("What becomes of the members' data before it."),
    endedGroup: z.string().describe("Name of the group whose data that is.").optional(),
  }).describe(
    "The Restore whose data the group begins with. By it the operator ends the group before.",
  ).optional(),
}).describe(
  "How the group came to be. Written by the agent of the first member, once for each group.",
);

const restartSchema = z.object({
  at: time("When it was about to happen."),
  serverUuid: z.string().describe("server_uuid of the seed."),
  gtids: z.string().describe("All transactions that the seed held."),
  without: z.array(z.string()).max(32).meta({
    description: "server_uuids of the members left out: what they held beyond was given up.",
    "x-kubernetes-list-type": "atomic",
  }),
}).describe("One restart of the group by an approved plan.");

const recoverySchema = z.object({
  plan: z.string().describe("Hash of the plan."),
  instance: z.string().describe("Pod whose agent carries it out."),
  at: time("When it began."),
  completedAt: time("When it had been carried out; it is never carried out again.").optional(),
  restarts: z.array(restartSchema).max(32).meta({
    description:
      "How members are known that come back with what such a restart gave up, oldest first.",
    "x-kubernetes-list-type": "atomic",
  }).optional(),
}).describe("The approved plan that was begun last. Written by the agent that carries it out.");

const instanceSchema = z.object({
  name: z.string().describe("Name of the Pod."),
  ordinal: z.int().describe("Number of the Pod in the StatefulSet."),
  state: z.enum(INSTANCE_STATES).describe("State of the instance, as its agent reports it."),
  role: z.enum(["primary", "secondary"]).describe("Role in the group; absent unless ONLINE.")
    .optional(),
  version: z.string().describe("Version that the server reports.").optional(),
  since: time("When the state was first seen.").optional(),
  message: z.string().describe("What it is doing or waiting for.").optional(),
  waiting: z.enum(waitReasons).describe("Why it waits, in one word; absent while it does not.")
    .optional(),
  stopped: z.string().describe(
    "How it is known that its mysqld does not run, although nobody can ask it: a plan may then leave it behind.",
  ).optional(),
  restarts: z.int().describe("How often mysqld was started again inside the Pod.").optional(),
}).describe("One instance: mysqld in one Pod.");

const trialSchema = z.object({
  of: z.string().describe(
    "Stands for what is tried: the Pod, the operator's settings, the my.cnf.",
  ),
  state: z.enum(["Running", "Passed", "Failed"]).describe(
    "Members are restarted once it has passed.",
  ),
  message: z.string().describe("What stood in the way.").optional(),
}).describe(
  "The last change that was tried before members are restarted for it; absent when none is under way.",
);

const stateChangeSchema = z.object({
  at: time("When it was seen."),
  name: z.string().describe("Name of the Pod."),
  from: z.string().describe("State and role before; absent when it was new.").optional(),
  to: z.string().describe("State and role since."),
  message: z.string().describe("What it was doing or waiting for then.").optional(),
}).describe("One change of an instance's state or role.");

const warningSchema = z.object({
  reason: z.string().describe("One of the reasons of the conditions."),
  message: z.string().describe("The affected members, the cause and the remedy."),
}).describe("One problem.");

export const clusterStatusSchema = z.object({
  observedGeneration: observedGenerationSchema,
  members: z.int().describe("Members that the operator wants, as last seen in the spec.")
    .optional(),
  onlineMembers: z.int().describe("Members that are ONLINE in the partition with quorum.")
    .optional(),
  membersSummary: z.string().describe("onlineMembers/members, for the MEMBERS column.").optional(),
  primary: z.string().describe("Pod that accepts writes; several are separated by commas.")
    .optional(),
  version: z.string().describe("Version that the members run, or mixed.").optional(),
  image: z.string().describe("Server image that the spec leads to.").optional(),
  labelSelector: z.string().describe("Selects the Pods; for the scale subresource.").optional(),
  bootstrap: bootstrapSchema.optional(),
  recovery: recoverySchema.optional(),
  recoveryWindow: recoveryWindowSchema.optional(),
  restoredTo: recoveryPointSchema.optional(),
  plans: z.array(recoveryPlanSchema).max(32).meta({
    description: "Plans that wait for approval, one for each failure.",
    "x-kubernetes-list-type": "atomic",
  }).optional(),
  instances: z.array(instanceSchema).max(32).meta({
    description: "The instances, by ordinal.",
    "x-kubernetes-list-type": "map",
    "x-kubernetes-list-map-keys": ["name"],
  }).optional(),
  warnings: z.array(warningSchema).meta({
    description: "Every known problem other than a missing member, the most serious first.",
    "x-kubernetes-list-type": "atomic",
  }).optional(),
  stopped: time("Since when no member runs, by spec.stopped; there until all are ONLINE again.")
    .optional(),
  trial: trialSchema.optional(),
  history: z.array(stateChangeSchema).max(32).meta({
    description: "The last 20 changes of the instances' states, oldest first.",
    "x-kubernetes-list-type": "atomic",
  }).optional(),
  conditions: conditionsSchema(CONDITION_TYPES),
}).describe("What was observed. Never written by users.");

export type ClusterStatus = z.infer<typeof clusterStatusSchema>;
export type InstanceStatus = z.infer<typeof instanceSchema>;
export type StateChange = z.infer<typeof stateChangeSchema>;
export type Trial = z.infer<typeof trialSchema>;
export type RestartRecord = z.infer<typeof restartSchema>;
export type BootstrapStatus = z.infer<typeof bootstrapSchema>;
