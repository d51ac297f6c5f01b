// Assigns each Backup to a transaction history of its Cluster. Pure.
//
// A history starts when a group is created (a new Cluster, a Restore) or rebooted by an approved
// recovery plan. Backups are assigned by time, which also works for dumps and older Backups.

import type { Backup } from "../../api/backup/backup.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import { parseTime } from "../../base/clock.ts";

/**
 * On a scheduled Backup: when the Cluster's group was last created, restored or rebooted by a
 * recovery plan, as known when the Backup was created.
 */
export const HISTORY_ANNOTATION = "mysql.oracle.com/history-since";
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
 * When a backup started. The start time decides which transaction history it belongs to, so a
 * backup that was running during a Restore counts as one of the old data.
 */
export function startedAt({ metadata, status }: Backup): number {
  return parseTime(status?.timeStarted ?? metadata.creationTimestamp) ?? 0;
}

export function isOfCurrentHistory(backup: Backup, cluster: Cluster | undefined): boolean {
  return startedAt(backup) >= (currentHistoryStartTime(cluster) ?? Infinity);
}

/**
 * The start times of the Cluster's transaction histories, oldest first. Earlier histories are known
 * only from the Backups' annotations.
 */
export function historyStartTimes(
  backups: readonly Backup[],
  cluster: Cluster | undefined,
): number[] {
  const noted = backups.map(({ metadata }) =>
    parseTime(metadata.annotations?.[HISTORY_ANNOTATION])
  );
  return [...new Set([...noted, currentHistoryStartTime(cluster)])]
    .filter((start) => start !== undefined).toSorted((a, b) => a - b);
}

export function isExtraBackup({ metadata }: Backup): boolean {
  return metadata.annotations?.[EXTRA_BACKUP_ANNOTATION] !== undefined;
}
