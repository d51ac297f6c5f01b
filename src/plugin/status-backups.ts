// Pure: finds a Cluster without any backup. Only the user can name a storage, so that is the default.

import type { Backup } from "../api/backup/backup.ts";
import type { Cluster } from "../api/cluster/cluster.ts";
import { isConditionTrue } from "../api/conditions.ts";
import { information } from "../api/reason.ts";

export const NO_BACKUPS = {
  ...information("the Cluster has no backups, so lost data cannot be restored"),
  reason: "NoBackups",
  message: "The Cluster has no complete Backup, so lost data cannot be restored. Create a " +
    "BackupSchedule; see deploy/docs/backup-restore.md",
};

/** `backups` is undefined if they could not be read. */
export function hasNoBackups(cluster: Cluster, backups: readonly Backup[] | undefined): boolean {
  const { name, namespace } = cluster.metadata;
  const isUsable = ({ metadata, spec, status }: Backup): boolean =>
    metadata.namespace === namespace && spec?.cluster.name === name &&
    isConditionTrue(status?.conditions, "Complete");
  return backups !== undefined && !backups.some(isUsable);
}
