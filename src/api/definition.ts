// The CustomResourceDefinitions: how each kind is named, which columns kubectl shows, and its schema.
//
// Data only; scripts/generate-crds.ts turns it into deploy/crds/*.yaml. A further kind is a further entry.

import type { z } from "zod";
import type { KubeObject } from "../kube/object.ts";
import type { ResourceType } from "../kube/resource.ts";
import {
  clusterSpecSchema,
  clusterStatusSchema,
  INIT_FROM_RULE,
  NAME_RULES,
} from "./cluster/cluster.ts";
import { backupSpecSchema, backupStatusSchema } from "./backup/backup.ts";
import { scheduleSpecSchema, scheduleStatusSchema } from "./backup/backup-schedule.ts";
import { backups, backupSchedules, clusters, restores } from "./group.ts";
import { restoreSpecSchema, restoreStatusSchema } from "./backup/restore.ts";

/** A column of `kubectl get`; those with priority 1 appear with `-o wide` only. */
export type Column = {
  name: string;
  type: "string" | "integer" | "date";
  jsonPath: string;
  description: string;
  priority?: 1;
};

export type ScalePaths = {
  specReplicasPath: string;
  statusReplicasPath: string;
  labelSelectorPath: string;
};

export type Definition = {
  type: ResourceType<KubeObject>;
  singular: string;
  shortNames: readonly string[];
  description: string;
  columns: readonly Column[];
  scale?: ScalePaths;
  /** CEL rules on the whole object: only metadata.name can be seen beside spec and status. */
  rules: readonly { cel: string; message: string; remedy: string }[];
  spec: z.ZodType;
  status: z.ZodType;
};

/** All kinds are in it: `kubectl get mysql`. */
export const CATEGORY = "mysql";

const column = (name: string, jsonPath: string, description: string): Column => (
  { name, type: "string", jsonPath, description }
);

const clusterColumns: readonly Column[] = [
  column("Members", ".status.membersSummary", "Members that are ONLINE, of those that are wanted."),
  column(
    "Status",
    '.status.conditions[?(@.type=="Ready")].reason',
    "Reason of the condition Ready.",
  ),
  column("Primary", ".status.primary", "The Pod that accepts writes."),
  column("Version", ".status.version", "The MySQL version that runs."),
  { ...column("Age", ".metadata.creationTimestamp", "Time since creation."), type: "date" },
  { ...column("Image", ".status.image", "The server image."), priority: 1 },
  { ...column("Group", ".status.bootstrap.groupName", "The name of the group."), priority: 1 },
  {
    ...column(
      "Archive",
      '.status.conditions[?(@.type=="Archiving")].reason',
      "Reason of the condition Archiving.",
    ),
    priority: 1,
  },
  // Strings, because kubectl shows a date as an age, and these are copied into until.time.
  {
    ...column("Earliest", ".status.recoveryWindow.earliest", "The earliest restorable time."),
    priority: 1,
  },
  {
    ...column("Latest", ".status.recoveryWindow.latest", "The latest restorable time."),
    priority: 1,
  },
];

export const clusterDefinition: Definition = {
  type: clusters,
  singular: "mysqlcluster",
  shortNames: ["myc"],
  description: "A MySQL InnoDB Cluster: a group of MySQL servers that replicate from each other.",
  columns: clusterColumns,
  scale: {
    specReplicasPath: ".spec.members",
    statusReplicasPath: ".status.members",
    labelSelectorPath: ".status.labelSelector",
  },
  rules: [...NAME_RULES, INIT_FROM_RULE],
  spec: clusterSpecSchema,
  status: clusterStatusSchema,
};

const backupColumns: readonly Column[] = [
  column("Cluster", ".spec.cluster.name", "The Cluster whose data it is."),
  column(
    "Status",
    '.status.conditions[?(@.type=="Complete")].reason',
    "Reason of the condition Complete.",
  ),
  column("Size", ".status.size", "Of the data."),
  { ...column("Completed", ".status.timeCompleted", "Time since it was stored."), type: "date" },
  { ...column("Age", ".metadata.creationTimestamp", "Time since creation."), type: "date" },
  { ...column("Location", ".status.outcome.location", "Its path in the storage."), priority: 1 },
];

const backupDefinition: Definition = {
  type: backups,
  singular: "mysqlbackup",
  shortNames: ["myb"],
  description: "A copy of the data of a Cluster, from which another Cluster can start.",
  columns: backupColumns,
  rules: [],
  spec: backupSpecSchema,
  status: backupStatusSchema,
};

const scheduleColumns: readonly Column[] = [
  column("Schedule", ".spec.schedule", "When backups are due."),
  column(
    "Status",
    '.status.conditions[?(@.type=="Healthy")].reason',
    "Reason of the condition Healthy.",
  ),
  { ...column("Last good", ".status.lastComplete", "Age of the newest backup."), type: "date" },
  { ...column("Verified", ".status.lastVerified", "Time since a drill passed."), type: "date" },
  { ...column("Age", ".metadata.creationTimestamp", "Time since creation."), type: "date" },
];

const scheduleDefinition: Definition = {
  type: backupSchedules,
  singular: "mysqlbackupschedule",
  shortNames: ["mybs"],
  description: "Backups of a Cluster made again and again, tried, and removed when they are old.",
  columns: scheduleColumns,
  rules: [],
  spec: scheduleSpecSchema,
  status: scheduleStatusSchema,
};

const restoreDefinition: Definition = {
  type: restores,
  singular: "mysqlrestore",
  shortNames: ["myr"],
  description: "A dump of some databases, loaded into a Cluster that runs.",
  columns: [
    column("Cluster", ".spec.cluster.name", "The Cluster that gets the data."),
    column("Backup", ".spec.backup.name", "The Backup that is loaded."),
    column(
      "Status",
      '.status.conditions[?(@.type=="Complete")].reason',
      "Reason of the condition Complete.",
    ),
    { ...column("Age", ".metadata.creationTimestamp", "Time since creation."), type: "date" },
  ],
  rules: [],
  spec: restoreSpecSchema,
  status: restoreStatusSchema,
};

/** Every kind of the group, in the order in which the files are generated. */
export const definitions: readonly Definition[] = [
  clusterDefinition,
  backupDefinition,
  scheduleDefinition,
  restoreDefinition,
];
