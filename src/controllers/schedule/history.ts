// Assigns each Backup to a transaction history of its Cluster. Pure.
//
// A transaction history is a period in which no committed transaction was discarded. A new one
// starts when the Cluster is created, restored, or rebooted by an approved recovery plan. Backups
// are assigned by their start time, because dumps and Backups of older releases do not record a
// history ID.

import type { Backup } from "../../api/backup/backup.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import { parseTime } from "../../base/clock.ts";

/**
 * On a scheduled Backup: the start time of the Cluster's transaction history when the Backup was
 * created. A history starts when the group is created, restored or rebooted by a recovery plan.
 */
export const HISTORY_START_ANNOTATION = "mysql.oracle.com/history-since";
/**
 * Marks a Backup that was taken outside the schedule, because the binary log archive had no backup
 * to replay from. The value is the Cluster's epoch (the ID of its transaction history).
 */
export const EXTRA_BACKUP_ANNOTATION = "mysql.oracle.com/out-of-turn";

/**
 * When the group was last created, restored or rebooted by a recovery plan, in Unix milliseconds.
 * This starts a new transaction history. Undefined while there is no group.
 */
export function currentHistoryStartTime(cluster: Cluster | undefined): number | undefined {
  const { bootstrap, recovery } = cluster?.status ?? {};
  const created = parseTime(bootstrap?.at);
  const restarted = parseTime(recovery?.restarts?.at(-1)?.at) ?? 0;
  return created === undefined ? undefined : Math.max(created, restarted);
}

/**
 * When a backup started. A backup that started before a Restore counts as a backup of the old data,
 * even if it finished afterwards.
 */
export function startedAt({ metadata, status }: Backup): number {
  return parseTime(status?.timeStarted ?? metadata.creationTimestamp) ?? 0;
}

export function belongsToCurrentHistory(backup: Backup, cluster: Cluster | undefined): boolean {
  return startedAt(backup) >= (currentHistoryStartTime(cluster) ?? Infinity);
}

/**
 * The times at which the Cluster's group was created, restored or rebooted by a recovery plan,
 * oldest first. The Cluster's status has only the latest time, so the earlier ones are read from
 * the Backups' annotations.
 */
export function historyStartTimes(
  backups: readonly Backup[],
  cluster: Cluster | undefined,
): number[] {
  const noted = backups.map(({ metadata }) =>
    parseTime(metadata.annotations?.[HISTORY_START_ANNOTATION])
  );
  return [...new Set([...noted, currentHistoryStartTime(cluster)])]
    .filter((start) => start !== undefined).toSorted((a, b) => a - b);
}

export function isExtraBackup({ metadata }: Backup): boolean {
  return metadata.annotations?.[EXTRA_BACKUP_ANNOTATION] !== undefined;
}
