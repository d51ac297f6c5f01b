// The CustomResourceDefinitions: names, printer columns and schema of each kind.
//
// Data only. scripts/generate-crds.ts generates deploy/crds/*.yaml from it.

import type { z } from "zod";
import type { KubeObject } from "../kube/object.ts";
import type { ResourceType } from "../kube/resource.ts";
import {
  CLUSTER_NAME_RULES,
  clusterSpecSchema,
  clusterStatusSchema,
  INIT_FROM_IMMUTABILITY_RULE,
} from "./cluster/cluster.ts";
import { backupSpecSchema, backupStatusSchema } from "./backup/backup.ts";
import { scheduleSpecSchema, scheduleStatusSchema } from "./backup/backup-schedule.ts";
import { databaseSpecSchema, databaseStatusSchema } from "./application/database.ts";
import { userSpecSchema, userStatusSchema } from "./application/user.ts";
import { backups, backupSchedules, clusters, databases, restores, users } from "./group.ts";
import { restoreSpecSchema, restoreStatusSchema } from "./backup/restore.ts";

/** A column in the output of `kubectl get`. Columns with priority 1 appear only with `-o wide`. */
export type PrinterColumn = {
  name: string;
  type: "string" | "integer" | "date";
  jsonPath: string;
  description: string;
  priority?: 1;
};

export type ScaleSubresourcePaths = {
  specReplicasPath: string;
  statusReplicasPath: string;
  labelSelectorPath: string;
};

export type CrdDefinition = {
  type: ResourceType<KubeObject>;
  singular: string;
  shortNames: readonly string[];
  description: string;
  columns: readonly PrinterColumn[];
  scale?: ScaleSubresourcePaths;
  /** CEL rules on the root object. They can read spec, status and metadata.name. */
  rules: readonly { cel: string; message: string; remedy: string }[];
  spec: z.ZodType;
  status: z.ZodType;
};

/** The category of all kinds, so that `kubectl get mysql` lists them. */
export const CRD_CATEGORY = "mysql";

const column = (name: string, jsonPath: string, description: string): PrinterColumn => (
  { name, type: "string", jsonPath, description }
);

const clusterColumns: readonly PrinterColumn[] = [
  column("Members", ".status.membersSummary", "ONLINE members / desired members."),
  column(
    "Status",
    '.status.conditions[?(@.type=="Ready")].reason',
    "Reason of the condition Ready.",
  ),
  column("Primary", ".status.primary", "The primary Pod."),
  column("Version", ".status.version", "The running MySQL version."),
  { ...column("Age", ".metadata.creationTimestamp", "Time since creation."), type: "date" },
  { ...column("Image", ".status.image", "The server image."), priority: 1 },
  {
    ...column("Group", ".status.bootstrap.groupName", "The name of the replication group."),
    priority: 1,
  },
  {
    ...column(
      "Archive",
      '.status.conditions[?(@.type=="Archiving")].reason',
      "Reason of the condition Archiving.",
    ),
    priority: 1,
  },
  // The next two columns have the type "string", so that users can copy the times into
  // `until.time`. kubectl would show a "date" column as an age.
  {
    ...column("Earliest", ".status.recoveryWindow.earliest", "The earliest restorable time."),
    priority: 1,
  },
  {
    ...column("Latest", ".status.recoveryWindow.latest", "The latest restorable time."),
    priority: 1,
  },
];

export const clusterCrdDefinition: CrdDefinition = {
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
  rules: [...CLUSTER_NAME_RULES, INIT_FROM_IMMUTABILITY_RULE],
  spec: clusterSpecSchema,
  status: clusterStatusSchema,
};

const backupColumns: readonly PrinterColumn[] = [
  column("Cluster", ".spec.cluster.name", "The Cluster that is backed up."),
  column(
    "Status",
    '.status.conditions[?(@.type=="Complete")].reason',
    "Reason of the condition Complete.",
  ),
  column("Size", ".status.size", "Size of the backed-up data."),
  { ...column("Completed", ".status.timeCompleted", "Time since completion."), type: "date" },
  { ...column("Age", ".metadata.creationTimestamp", "Time since creation."), type: "date" },
  {
    ...column("Location", ".status.outcome.location", "Path of the backup in its storage."),
    priority: 1,
  },
  {
    ...column("Distrust", ".status.distrust.level", "Set if it is rejected or doubtful."),
    priority: 1,
  },
  { ...column("Stored", ".status.storedSize", "Size in the storage."), priority: 1 },
  { ...column("Base", ".status.base", "Location of a differential's base."), priority: 1 },
];

const backupDefinition: CrdDefinition = {
  type: backups,
  singular: "mysqlbackup",
  shortNames: ["myb"],
  description: "A physical backup or a logical dump of a Cluster.",
  columns: backupColumns,
  rules: [],
  spec: backupSpecSchema,
  status: backupStatusSchema,
};

const scheduleColumns: readonly PrinterColumn[] = [
  column("Schedule", ".spec.schedule", "When backups are due."),
  column(
    "Status",
    '.status.conditions[?(@.type=="Healthy")].reason',
    "Reason of the condition Healthy.",
  ),
  { ...column("Last good", ".status.lastComplete", "Age of the newest backup."), type: "date" },
  {
    ...column("Verified", ".status.lastVerified", "Time since the last successful restore test."),
    type: "date",
  },
  { ...column("Age", ".metadata.creationTimestamp", "Time since creation."), type: "date" },
];

const scheduleDefinition: CrdDefinition = {
  type: backupSchedules,
  singular: "mysqlbackupschedule",
  shortNames: ["mybs"],
  description: "Periodic Backups of a Cluster, with restore tests and retention.",
  columns: scheduleColumns,
  rules: [],
  spec: scheduleSpecSchema,
  status: scheduleStatusSchema,
};

const restoreDefinition: CrdDefinition = {
  type: restores,
  singular: "mysqlrestore",
  shortNames: ["myr"],
  description: "Restores a dump or a physical backup into an existing Cluster.",
  columns: [
    column("Cluster", ".spec.cluster.name", "The target Cluster."),
    column("Backup", ".spec.backup.name", "The Backup to restore."),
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

const applicationColumns = (...own: PrinterColumn[]): PrinterColumn[] => [
  column("Cluster", ".spec.cluster.name", "The Cluster."),
  column(
    "Status",
    '.status.conditions[?(@.type=="Ready")].reason',
    "Reason of the condition Ready.",
  ),
  ...own,
  { ...column("Age", ".metadata.creationTimestamp", "Time since creation."), type: "date" },
];

const databaseDefinition: CrdDefinition = {
  type: databases,
  singular: "mysqldatabase",
  shortNames: ["myd"],
  description: "A database in a Cluster.",
  columns: applicationColumns(),
  rules: [],
  spec: databaseSpecSchema,
  status: databaseStatusSchema,
};

const userDefinition: CrdDefinition = {
  type: users,
  singular: "mysqluser",
  shortNames: ["myu"],
  description: "An account in a Cluster, with its grants and a connection Secret.",
  columns: applicationColumns(column("Secret", ".status.binding.name", "The connection Secret.")),
  rules: [],
  spec: userSpecSchema,
  status: userStatusSchema,
};

/** The definitions of all custom resources, in the order in which the CRD files are generated. */
export const crdDefinitions: readonly CrdDefinition[] = [
  clusterCrdDefinition,
  backupDefinition,
  scheduleDefinition,
  restoreDefinition,
  databaseDefinition,
  userDefinition,
];
