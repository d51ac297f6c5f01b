// The immutable input of one BackupSchedule reconcile.

import type { Backup } from "../../api/backup/backup.ts";
import type { BackupSchedule, ScheduleSpec } from "../../api/backup/backup-schedule.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import type { Job, Pod, StatefulSet } from "../../api/kinds.ts";
import type { Parsed } from "../../api/parse-spec.ts";
import type { Restore } from "../../api/backup/restore.ts";

export type ScheduleSnapshot = {
  readonly schedule: BackupSchedule;
  readonly parsed: Parsed<ScheduleSpec>;
  /** The Backups that the schedule created. */
  readonly backups: readonly Backup[];
  /** The schedule's restore test and removal Jobs. */
  readonly jobs: readonly Job[];
  /** The Pods of the Jobs that the status reports on. */
  readonly pods: readonly Pod[];
  /** `clusters`, `restores` and `allBackups` cover all watched namespaces. */
  readonly clusters: readonly Cluster[];
  readonly restores: readonly Restore[];
  readonly allBackups: readonly Backup[];
  /** False until the optional watch of Restores has synced. */
  readonly areRestoresSynced: boolean;
  /** The Cluster that is backed up. */
  readonly cluster?: Cluster | undefined;
  /** That Cluster's StatefulSet. */
  readonly statefulSet?: StatefulSet | undefined;
};
