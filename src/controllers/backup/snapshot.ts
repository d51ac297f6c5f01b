// The input and the result of one Backup reconcile.

import type { InstanceReport } from "../../api/agent/instance-report.ts";
import type { Backup, BackupResult, BackupSpec } from "../../api/backup/backup.ts";
import type { BackupDistrust } from "../../api/backup/distrust.ts";
import type { VolumeSnapshot, VolumeSnapshotStatus } from "../../api/backup/volume-snapshot.ts";
import type { BackupConditionReason } from "../../api/conditions.ts";
import type { Feature } from "../../api/features.ts";
import type { PersistentVolumeClaim } from "../../api/kinds.ts";
import type { SpecParseResult } from "../../api/parse-spec.ts";
import type { JobPlan, ObservedClusterAndJobs } from "../jobs/job-controller.ts";

export type BackupReconcileInput = ObservedClusterAndJobs & {
  readonly backup: Backup;
  readonly disabledFeatures?: readonly Feature[];
  readonly parsed: SpecParseResult<BackupSpec>;
  /**
   * One message for each referenced Secret, key or claim that is missing. Checked only before a Job
   * is created.
   */
  readonly missing: readonly string[];
  /** The namespace's Backups. Read only before a Job is created, and for a volume snapshot. */
  readonly others?: readonly Backup[];
  /** True if a recreated Backup must wait for the checks of others. */
  readonly isQueued?: boolean;
  /** The reports of the Cluster's agents, by Pod name. */
  readonly reports?: ReadonlyMap<string, InstanceReport | undefined>;
  readonly volumeSnapshot?: VolumeSnapshot | undefined;
  /** The volume claim of the member that is chosen for a volume snapshot. */
  readonly donorClaim?: PersistentVolumeClaim | undefined;
  readonly atomicDrivers?: readonly string[] | undefined;
};

export type MarkingReason = Extract<BackupConditionReason, "Distrusted" | "MarkPending">;

export type BackupPlan = JobPlan<Exclude<BackupConditionReason, MarkingReason | "Damaged">> & {
  readonly result?: BackupResult;
  readonly distrust?: BackupDistrust | undefined;
  readonly volumeSnapshot?: VolumeSnapshotStatus;
};
