// The API group and its resource types, which the Kubernetes client needs to address our objects.
//
// The kinds that oracle/mysql-operator had keep its group, version and plurals, so that its manifests
// apply unchanged. The fields are defined in cluster/, backup/ and application/.

import type { ResourceType } from "../kube/resource.ts";
import type { Database } from "./application/database.ts";
import type { User } from "./application/user.ts";
import type { Backup } from "./backup/backup.ts";
import type { BackupSchedule } from "./backup/backup-schedule.ts";
import type { Cluster } from "./cluster/cluster.ts";
import type { Restore } from "./backup/restore.ts";

export const API_GROUP = "mysql.oracle.com";
export const API_VERSION = "v1alpha1";

/** The Cluster kind; `kubectl get mysqlclusters`. */
export const clusters: ResourceType<Cluster> = {
  group: API_GROUP,
  version: API_VERSION,
  kind: "Cluster",
  plural: "mysqlclusters",
  namespaced: true,
};

/** The Backup kind; `kubectl get mysqlbackups`. */
export const backups: ResourceType<Backup> = {
  group: API_GROUP,
  version: API_VERSION,
  kind: "Backup",
  plural: "mysqlbackups",
  namespaced: true,
};

/** The BackupSchedule kind; `kubectl get mysqlbackupschedules`. */
export const backupSchedules: ResourceType<BackupSchedule> = {
  group: API_GROUP,
  version: API_VERSION,
  kind: "BackupSchedule",
  plural: "mysqlbackupschedules",
  namespaced: true,
};

/** The Restore kind; `kubectl get mysqlrestores`. */
export const restores: ResourceType<Restore> = {
  group: API_GROUP,
  version: API_VERSION,
  kind: "Restore",
  plural: "mysqlrestores",
  namespaced: true,
};

/** The Database kind; `kubectl get mysqldatabases`. */
export const databases: ResourceType<Database> = {
  group: API_GROUP,
  version: API_VERSION,
  kind: "Database",
  plural: "mysqldatabases",
  namespaced: true,
};

/** The User kind; `kubectl get mysqlusers`. */
export const users: ResourceType<User> = {
  group: API_GROUP,
  version: API_VERSION,
  kind: "User",
  plural: "mysqlusers",
  namespaced: true,
};
