// The schema of Cluster.status.
//
// The operator recomputes most fields on every reconcile, so deleting them loses nothing. Two
// lasting fields are written by agents instead. The agent that executes an approved recovery plan
// writes `recovery`. The first member's agent writes `bootstrap`, which records that the group was
// created. It sets the subfields `instance`, `serverUuid` and `intentAt` before it creates the
// group, and `groupName` and `at` afterwards. While `bootstrap.at` is set, no agent creates a
// second group.

import { z } from "zod";
import { maintenanceStatusSchema } from "./maintenance.ts";
import {
  CLUSTER_CONDITION_TYPES,
  conditionsSchema,
  observedGenerationSchema,
  timestampSchema,
} from "../conditions.ts";
import { INSTANCE_STATES, waitReasonNames } from "../agent/instance-report.ts";
import { recoveryPlanSchema } from "../agent/recovery-plan.ts";
import { replicaReportSchema } from "../agent/replica.ts";
import { initialCopyFieldSchema } from "../backup/initial-copy.ts";
import { recoveryPointSchema, recoveryWindowSchema } from "../backup/recovery-point.ts";
import { PREVIOUS_DATA_POLICIES } from "../backup/restore.ts";
import { recloneStatusSchema } from "./reclone.ts";
import { verificationFieldSchema } from "./verification.ts";

const bootstrapSchema = z.object({
  instance: z.string().describe("Pod that created the group, or is about to.").optional(),
  serverUuid: z.string().describe("server_uuid of the instance that created the group.")
    .optional(),
  intentAt: timestampSchema("When the first member announced that it would create the group.")
    .optional(),
  groupName: z.string().describe("Name (UUID) of the group.").optional(),
  at: timestampSchema("When the group was created. While this is set, no agent creates a group.")
    .optional(),
  restore: z.object({
    uid: z.string().describe("metadata.uid of the Restore, or the hash of a plan RecloneStandby."),
    isStandby: z.boolean().describe("The data is a standby's new copy of its source.").optional(),
    previousData: z.enum(PREVIOUS_DATA_POLICIES).describe(
      "What happens to the members' previous data.",
    ),
    endedGroup: z.string().describe(
      "Name (UUID) of the replication group that ran before the Restore.",
    ).optional(),
  }).describe(
    "The Restore or reclone that supplied this group's data. Once this field is set, a member that " +
      "starts does not use its old data.",
  ).optional(),
}).describe(
  "Record of the group's creation, written once by the first member's agent.",
);

const groupRebootSchema = z.object({
  at: timestampSchema("When the reboot of the group started."),
  serverUuid: z.string().describe(
    "server_uuid of the seed, the member that the group was rebooted from.",
  ),
  gtids: z.string().describe("GTID set of the member that the group was rebooted from."),
  without: z.array(z.string()).max(32).meta({
    description:
      "server_uuids of the members left out of the reboot, and Pod names of those that did not " +
      "answer. Transactions that only they had are lost to the group.",
    "x-kubernetes-list-type": "atomic",
  }),
}).describe("One reboot of the group under an approved recovery plan.");

const recoverySchema = z.object({
  plan: z.string().describe("Hash of the recovery plan."),
  action: z.string().describe("The plan's action. Older agents do not record it.").optional(),
  instance: z.string().describe("The Pod whose agent executes the plan."),
  at: timestampSchema("When the agent started to execute the plan."),
  completedAt: timestampSchema("When the agent finished the plan. A plan runs only once.")
    .optional(),
  restarts: z.array(groupRebootSchema).max(32).meta({
    description:
      "Past reboots of the group, oldest first. They are used to detect returning members " +
      "that hold discarded transactions.",
    "x-kubernetes-list-type": "atomic",
  }).optional(),
}).describe("The most recently started recovery plan, written by the agent that executes it.");

const instanceSchema = z.object({
  name: z.string().describe("Name of the Pod."),
  ordinal: z.int().describe("Number of the Pod in the StatefulSet."),
  state: z.enum(INSTANCE_STATES).describe("State of the instance, as its agent reports it."),
  role: z.enum(["primary", "secondary"]).describe("Role in the group; absent unless ONLINE.")
    .optional(),
  node: z.string().describe("The node on which its Pod was last scheduled.").optional(),
  version: z.string().describe(
    "Version that the server reports, with its update number unless that is 0.",
  ).optional(),
  since: timestampSchema("When the instance was first seen in its current state.").optional(),
  message: z.string().describe("What the instance is doing, or why it is blocked.").optional(),
  waiting: z.enum(waitReasonNames).describe("Why the instance is blocked; absent if it is not.")
    .optional(),
  stopped: z.string().describe(
    "Evidence that this unreachable mysqld has stopped, which a recovery plan needs.",
  ).optional(),
  restarts: z.int().describe("Restarts of mysqld within the Pod.").optional(),
  sizes: z.record(z.string(), z.string()).describe("The sized variables, as mysqld reports them.")
    .optional(),
}).describe("One instance: mysqld in one Pod.");

const preflightStatusSchema = z.object({
  of: z.string().describe(
    "Hash of the configuration under test: Pod spec, operator settings and my.cnf.",
  ),
  state: z.enum(["Running", "Passed", "Failed"]).describe(
    'State of the check. The rolling restart starts once it is "Passed".',
  ),
  message: z.string().describe("Why the preflight check has not passed.").optional(),
}).describe(
  "The preflight check of the change in progress.",
);

const stateChangeSchema = z.object({
  at: timestampSchema("When the change was observed."),
  name: z.string().describe("Name of the Pod."),
  from: z.string().describe("Previous state and role; absent for a new instance.").optional(),
  to: z.string().describe("New state and role."),
  message: z.string().describe("The instance's status message at the time of the change.")
    .optional(),
}).describe("One change of an instance's state or role.");

const warningSchema = z.object({
  reason: z.string().describe("Machine-readable cause; the conditions use the same reasons."),
  message: z.string().describe("The affected members, the cause and the remedy."),
  members: z.array(z.string()).meta({
    description: "The Pods that lag, are damaged, have a hung agent, or differ from the primary.",
    "x-kubernetes-list-type": "atomic",
  }).optional(),
  since: timestampSchema("When the problem began.").optional(),
}).describe("One problem.");

const replicaStatusSchema = replicaReportSchema.extend({
  state: z.enum([...replicaReportSchema.shape.state.options, "Unknown"])
    .describe("While Unknown, the role is the last one reported."),
}).describe("Replication from spec.replica.source.");

export type ReplicaStatus = z.infer<typeof replicaStatusSchema>;

export const clusterStatusSchema = z.object({
  observedGeneration: observedGenerationSchema,
  members: z.int().describe("Desired number of members.")
    .optional(),
  onlineMembers: z.int().describe("Members that are ONLINE in the partition with quorum.")
    .optional(),
  membersSummary: z.string().describe(
    'ONLINE and desired members, such as "2/3".',
  ).optional(),
  primary: z.string().describe("The primary Pod; several are separated by commas.")
    .optional(),
  version: z.string().describe('The running MySQL version, or "mixed".').optional(),
  image: z.string().describe("The desired server image.").optional(),
  caReplacement: z.object({
    phase: z.enum(["Waiting", "Prepared", "Switched"]).describe(
      "The step that is complete, or Waiting.",
    ),
    message: z.string().describe("What to wait for, or to do next."),
  }).describe("Present while the CA is being replaced.").optional(),
  caSecret: z.string().describe("The Secret with the generated certificate authority.").optional(),
  nativeForeignKeys: z.boolean().describe(
    "Whether innodb_native_foreign_keys is ON by default on MySQL 9.7. A value in " +
      "spec.mysqld or spec.config takes precedence.",
  ).optional(),
  requiresTls: z.boolean().describe(
    "Whether require_secure_transport is ON by default. False for data from before 0.7.0.",
  ).optional(),
  unverifiedSource: z.string().describe(
    "The address of a source from before 0.7.0, which needs no caBundle; empty if there was none.",
  ).optional(),
  holdsEvents: z.boolean().describe(
    "True if event_scheduler is OFF by default, because the Cluster began as a copy.",
  ).optional(),
  volumeSize: z.string().describe("Size of the data volumes, if they have outgrown the spec.")
    .optional(),
  volumeClass: z.string().describe("StorageClass of the data volumes, until their move begins.")
    .optional(),
  lastValidSpec: z.string().describe(
    "The last valid spec, as JSON. Failover and recovery use it while the spec is invalid.",
  ).optional(),
  labelSelector: z.string().describe(
    "Label selector of the members' Pods, for the scale subresource.",
  ).optional(),
  disabledFeatures: z.array(z.string()).max(32).meta({
    description: "The features that the operator runs without.",
    "x-kubernetes-list-type": "atomic",
  }).optional(),
  backupsTurnedOffAt: timestampSchema(
    "When the feature backups was turned off, if the Cluster existed before that.",
  ).optional(),
  bootstrap: bootstrapSchema.optional(),
  recovery: recoverySchema.optional(),
  refusedReports: z.record(z.string(), z.string())
    .describe("The reports of agents that cannot update their Pods.").optional(),
  reclone: recloneStatusSchema.optional(),
  recoveryWindow: recoveryWindowSchema.optional(),
  initialCopy: initialCopyFieldSchema.optional(),
  restoredTo: recoveryPointSchema.optional(),
  replica: replicaStatusSchema.optional(),
  verification: verificationFieldSchema.optional(),
  plans: z.array(recoveryPlanSchema).max(32).meta({
    description: "Recovery plans awaiting approval, one per failure.",
    "x-kubernetes-list-type": "atomic",
  }).optional(),
  instances: z.array(instanceSchema).max(32).meta({
    description: "The instances, by ordinal.",
    "x-kubernetes-list-type": "map",
    "x-kubernetes-list-map-keys": ["name"],
  }).optional(),
  warnings: z.array(warningSchema).meta({
    description:
      "The Cluster's known problems, most serious first. Missing members are not listed.",
    "x-kubernetes-list-type": "atomic",
  }).optional(),
  stopped: timestampSchema(
    "When the last member stopped because of spec.stopped. Cleared once all members are " +
      "ONLINE again.",
  )
    .optional(),
  trial: preflightStatusSchema.optional(),
  maintenance: maintenanceStatusSchema.optional(),
  history: z.array(stateChangeSchema).max(32).meta({
    description: "The last 20 changes of the instances' states, oldest first.",
    "x-kubernetes-list-type": "atomic",
  }).optional(),
  conditions: conditionsSchema(CLUSTER_CONDITION_TYPES),
}).describe("Observed state. Read-only.");

export type ClusterStatus = z.infer<typeof clusterStatusSchema>;
export type InstanceStatus = z.infer<typeof instanceSchema>;
export type InstanceStateChange = z.infer<typeof stateChangeSchema>;
export type PreflightStatus = z.infer<typeof preflightStatusSchema>;
export type GroupRebootRecord = z.infer<typeof groupRebootSchema>;
export type BootstrapStatus = z.infer<typeof bootstrapSchema>;
