// Everything that one pass knows about a BackupSchedule, gathered once and never changed afterwards.

import type { Backup } from "../../api/backup/backup.ts";
import type { BackupSchedule, ScheduleSpec } from "../../api/backup/backup-schedule.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import type { Job, Pod, StatefulSet } from "../../api/kinds.ts";
import type { Parsed } from "../../api/parse-spec.ts";
import type { Restore } from "../../api/backup/restore.ts";

export type ScheduleSnapshot = {
  readonly schedule: BackupSchedule;
  readonly parsed: Parsed<ScheduleSpec>;
  /** That the schedule has made. */
  readonly backups: readonly Backup[];
  /** Drills and removals that it has made. */
  readonly jobs: readonly Job[];
  /** Of the Jobs that the status quotes. */
  readonly pods: readonly Pod[];
  /** These three are of every watched namespace. */
  readonly clusters: readonly Cluster[];
  readonly restores: readonly Restore[];
  readonly allBackups: readonly Backup[];
  /** False until the optional watch of Restores has synced. */
  readonly seesRestores: boolean;
  /** The one that is backed up. */
  readonly cluster?: Cluster | undefined;
  /** Of the Cluster that is backed up. */
  readonly statefulSet?: StatefulSet | undefined;
};
