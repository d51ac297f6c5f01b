// Decides which Backups of a schedule have expired. Pure. Removal is final, so a backup is kept in
// case of doubt.
//
// A backup expires when it is older than `keepDays`, and at least `keepLast` newer scheduled
// backups are complete and trusted. After a Restore, a forced recovery or the re-creation of the Cluster, all
// earlier backups are kept for at least 30 more days.

import type { Backup } from "../../api/backup/backup.ts";
import type { ScheduleSpec } from "../../api/backup/backup-schedule.ts";
import { damageOf } from "../../api/backup/damage.ts";
import { isRecreated } from "../../api/backup/record.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import { isConditionTrue } from "../../api/conditions.ts";
import { parseTime } from "../../base/clock.ts";
import { distrustOf } from "../backup/distrust.ts";
import { snapshotSourceOf } from "../jobs/snapshot-source.ts";
import { backupStartTime, isUnscheduledBackup } from "./history.ts";

const DAY_MS = 86_400_000;
const ENDED_HISTORY_RETENTION_MS = 30 * DAY_MS;

/**
 * The Backups that have expired under `keepLast` and `keepDays`. The caller must still keep those
 * from before a recent Restore or forced recovery; see extendedRetentionEndTime().
 */
export function findExpiredBackups(
  backups: readonly Backup[],
  { cluster, retention, now }: {
    readonly cluster?: Cluster | undefined;
    readonly retention: ScheduleSpec["retention"];
    readonly now: number;
  },
): Backup[] {
  if (retention === undefined) return [];
  const complete = backups.filter(({ status }) => isConditionTrue(status?.conditions, "Complete"))
    .toSorted((a, b) => backupCompletionTime(b) - backupCompletionTime(a));
  const { keepDays = 0, keepLast } = retention;
  const counted = complete.filter((backup) =>
    !isUnscheduledBackup(backup) && !distrustOf(backup, cluster) &&
    !isDamagedBackup(backup, cluster)
  );
  const endOfKept = (backups: readonly Backup[]): number => {
    const lastKept = backups[Math.max(1, keepLast) - 1];
    return lastKept === undefined ? Infinity : complete.indexOf(lastKept);
  };
  // A schedule has both kinds after a change of its template. A snapshot replaces no upload.
  const snapshotsEnd = endOfKept(counted);
  const uploadsEnd = endOfKept(counted.filter((backup) => !snapshotSourceOf(backup)));
  const surplus = complete.filter((backup, index) =>
    index > (snapshotSourceOf(backup) ? snapshotsEnd : uploadsEnd)
  );
  const old = surplus.filter((backup) => backupCompletionTime(backup) < now - keepDays * DAY_MS);
  // A failed Backup is kept for its error message until a later one completes.
  const [newest] = complete;
  const failed = backups.filter((backup) =>
    isConditionTrue(backup.status?.conditions, "Failed") && newest !== undefined &&
    createdAt(backup) < createdAt(newest)
  );
  return [...old, ...failed];
}

/**
 * A backup from before a Restore, a forced recovery or the Cluster's re-creation is kept for 30
 * days after that event. Returns the end of that period. Returns 0 if no such event followed the
 * backup, or if the backup is not complete.
 */
export function extendedRetentionEndTime(
  backup: Backup,
  bootstrapAndRecoveryTimes: readonly number[],
): number {
  const isLater = (start: number): boolean => start > backupStartTime(backup);
  const endedAt = isRecreated(backup)
    // The time lets an original that still runs leave a trace in the storage.
    ? Math.max(createdAt(backup), bootstrapAndRecoveryTimes.find(isLater) ?? 0)
    : bootstrapAndRecoveryTimes.find(isLater);
  const hasData = isConditionTrue(backup.status?.conditions, "Complete") ||
    isRecreated(backup) && backup.status?.path !== undefined;
  return endedAt === undefined || !hasData ? 0 : endedAt + ENDED_HISTORY_RETENTION_MS;
}

export function isDamagedBackup(backup: Backup, cluster: Cluster | undefined): boolean {
  const listed = cluster?.status?.recoveryWindow?.damagedBackups ?? [];
  return damageOf(backup) !== undefined || listed.includes(backup.status?.outcome?.location ?? "");
}

export function backupCompletionTime(backup: Backup): number {
  return parseTime(backup.status?.timeCompleted) ?? createdAt(backup);
}

function createdAt({ metadata }: Backup): number {
  return parseTime(metadata.creationTimestamp) ?? Infinity;
}
