// Tells whether a Backup was taken before or after the Cluster's data was last replaced. Pure.
//
// Three events start a new "transaction history": creating the Cluster, restoring it, and a forced
// recovery (a reboot of the group by a recovery plan that the user approved). Within one history,
// no committed transaction is discarded.
//
// A Backup's start time decides which history it belongs to. A history ID cannot be used, because
// dumps have none.

import type { Backup } from "../../api/backup/backup.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import { parseTime } from "../../base/clock.ts";

/**
 * An annotation on each scheduled Backup. Its value is the time of the Cluster's last creation,
 * Restore or forced recovery before that Backup.
 */
export const DATA_HISTORY_START_ANNOTATION = "mysql.oracle.com/history-since";
/**
 * Marks a Backup that was taken outside the schedule, because point-in-time recovery had no backup
 * to start from. The value is the ID of the Cluster's transaction history, which changes with each
 * Restore or forced recovery.
 */
export const UNSCHEDULED_BACKUP_ANNOTATION = "mysql.oracle.com/out-of-turn";

/**
 * The time of the Cluster's creation, last Restore or last forced recovery, whichever is latest, in
 * Unix milliseconds. Undefined until the replication group has been created.
 */
export function lastBootstrapOrRecoveryTime(cluster: Cluster | undefined): number | undefined {
  const { bootstrap, recovery } = cluster?.status ?? {};
  const created = parseTime(bootstrap?.at);
  const restarted = parseTime(recovery?.restarts?.at(-1)?.at) ?? 0;
  return created === undefined ? undefined : Math.max(created, restarted);
}

/**
 * When a backup started. A backup that started before a Restore counts as a backup of the old data,
 * even if it finished afterwards.
 */
export function backupStartTime({ metadata, status }: Backup): number {
  return parseTime(status?.timeStarted ?? metadata.creationTimestamp) ?? 0;
}

export function isAfterLastBootstrapOrRecovery(
  backup: Backup,
  cluster: Cluster | undefined,
): boolean {
  return backupStartTime(backup) >= (lastBootstrapOrRecoveryTime(cluster) ?? Infinity);
}

/**
 * The times of the Cluster's creation, Restores and forced recoveries, oldest first. The latest
 * time comes from the Cluster's status. The earlier ones come from the Backups' annotations.
 */
export function bootstrapAndRecoveryTimes(
  backups: readonly Backup[],
  cluster: Cluster | undefined,
): number[] {
  const noted = backups.map(({ metadata }) =>
    parseTime(metadata.annotations?.[DATA_HISTORY_START_ANNOTATION])
  );
  return [...new Set([...noted, lastBootstrapOrRecoveryTime(cluster)])]
    .filter((start) => start !== undefined).toSorted((a, b) => a - b);
}

export function isUnscheduledBackup({ metadata }: Backup): boolean {
  return metadata.annotations?.[UNSCHEDULED_BACKUP_ANNOTATION] !== undefined;
}
