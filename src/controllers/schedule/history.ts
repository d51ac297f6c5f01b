// Assigns each Backup to a transaction history of its Cluster. Pure.
//
// A history starts when a group is created (a new Cluster, a Restore) or rebooted by an approved
// recovery plan. Backups are assigned by time, which also works for dumps and older Backups.

import type { Backup } from "../../api/backup/backup.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import { parseTime } from "../../base/clock.ts";

/** On a scheduled Backup: when the history that was current at its creation started. */
export const HISTORY_ANNOTATION = "mysql.oracle.com/history-since";
/** On an extra, unscheduled Backup: the epoch whose archive needed it. */
export const EXTRA_BACKUP_ANNOTATION = "mysql.oracle.com/out-of-turn";

/** When the current history started, in Unix milliseconds. Undefined while there is no group. */
export function historyStart(cluster: Cluster | undefined): number | undefined {
  const { bootstrap, recovery } = cluster?.status ?? {};
  const created = parseTime(bootstrap?.at);
  const restarted = parseTime(recovery?.restarts?.at(-1)?.at) ?? 0;
  return created === undefined ? undefined : Math.max(created, restarted);
}

/** When a backup started. One that was running when a history began belongs to the previous one. */
export function startedAt({ metadata, status }: Backup): number {
  return parseTime(status?.timeStarted ?? metadata.creationTimestamp) ?? 0;
}

export function isOfCurrentHistory(backup: Backup, cluster: Cluster | undefined): boolean {
  return startedAt(backup) >= (historyStart(cluster) ?? Infinity);
}

/** The starts of all histories that are still known, oldest first. */
export function historyStarts(backups: readonly Backup[], cluster: Cluster | undefined): number[] {
  const noted = backups.map(({ metadata }) =>
    parseTime(metadata.annotations?.[HISTORY_ANNOTATION])
  );
  return [...new Set([...noted, historyStart(cluster)])]
    .filter((start) => start !== undefined).toSorted((a, b) => a - b);
}

export function isExtraBackup({ metadata }: Backup): boolean {
  return metadata.annotations?.[EXTRA_BACKUP_ANNOTATION] !== undefined;
}
