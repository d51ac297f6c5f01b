// The immutable input of one BackupSchedule reconcile.

import type { Backup } from "../../api/backup/backup.ts";
import type { BackupSchedule, ScheduleSpec } from "../../api/backup/backup-schedule.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import type { Job, PersistentVolumeClaim, Pod, StatefulSet } from "../../api/kinds.ts";
import type { SpecParseResult } from "../../api/parse-spec.ts";
import type { Restore } from "../../api/backup/restore.ts";
import type { VolumeSnapshot } from "../../api/backup/volume-snapshot.ts";

export type ScheduleReconcileInput = {
  readonly schedule: BackupSchedule;
  readonly parsed: SpecParseResult<ScheduleSpec>;
  /** The Backups that the schedule created, except copies that are unchecked or `foreign`. */
  readonly backups: readonly Backup[];
  /** Copies of another namespace's Backups. */
  readonly foreign?: readonly Backup[];
  /** By the name of an expired Backup: the missing Secret or permission that its removal needs. */
  readonly missing?: ReadonlyMap<string, string>;
  /** The schedule's Jobs, which run restore tests or delete the data of expired backups. */
  readonly jobs: readonly Job[];
  /** All Jobs of the namespace. That of an undo may use a volume snapshot. */
  readonly allJobs?: readonly Job[];
  /** The VolumeSnapshots that remain of the Backups whose manifests are removed. */
  readonly leftSnapshots?: readonly VolumeSnapshot[];
  /** The Pods of the schedule's recent Jobs. They supply test results and failure causes. */
  readonly pods: readonly Pod[];
  /** The claim from a snapshot that the running restore test may be waiting for. */
  readonly testClaim?: PersistentVolumeClaim | undefined;
  /** The Clusters in all watched namespaces. The next two lists cover the same namespaces. */
  readonly clusters: readonly Cluster[];
  readonly restores: readonly Restore[];
  readonly allBackups: readonly Backup[];
  /**
   * False until all Restores have been listed. It stays false if the operator cannot watch
   * Restores.
   */
  readonly areRestoresSynced: boolean;
  /** The Cluster that is backed up. */
  readonly cluster?: Cluster | undefined;
  /** The StatefulSet of the Cluster that is backed up. */
  readonly statefulSet?: StatefulSet | undefined;
};
