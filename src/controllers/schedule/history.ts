// Assigns each Backup to a transaction history of its Cluster. Pure.
//
// A transaction history is a period in which no committed transaction was discarded. A new history
// starts when the Cluster is created, restored, or rebooted by an approved recovery plan. A Backup
// belongs to the history in which it started. The start time is used because no history ID is
// recorded for dumps, or for Backups made by older operator releases.

import type { Backup } from "../../api/backup/backup.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import { parseTime } from "../../base/clock.ts";

/**
 * An annotation on each scheduled Backup. It records when the Cluster's group was last created,
 * restored or rebooted by a recovery plan before that Backup.
 */
export const DATA_HISTORY_START_ANNOTATION = "mysql.oracle.com/history-since";
/**
 * Marks a Backup that was taken outside the schedule, because point-in-time recovery had no backup
 * to start from. The value identifies the Cluster's binary log archive folder (epoch) at that time.
 */
export const UNSCHEDULED_BACKUP_ANNOTATION = "mysql.oracle.com/out-of-turn";

/**
 * When the group was last created, restored or rebooted by a recovery plan, in Unix milliseconds.
 * This starts a new transaction history. Undefined while there is no group.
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
 * The times at which the Cluster's group was created, restored or rebooted by a recovery plan,
 * oldest first. The Cluster's status has only the latest time, so the earlier ones are read from
 * the Backups' annotations.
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
