// The input and the result of one Restore reconcile.

import type { Backup } from "../../api/backup/backup.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import type { RestoreConditionReason } from "../../api/conditions.ts";
import type { Job, PersistentVolumeClaim, Pod } from "../../api/kinds.ts";
import type { Feature } from "../../api/features.ts";
import type { SpecParseResult } from "../../api/parse-spec.ts";
import type { RecoveryPoint } from "../../api/backup/recovery-point.ts";
import type { Restore, RestoreSpec } from "../../api/backup/restore.ts";
import type { JobPlan, ObservedClusterAndJobs } from "../jobs/job-controller.ts";

export type RestoreReconcileInput = ObservedClusterAndJobs & {
  readonly restore: Restore;
  readonly disabledFeatures?: readonly Feature[];
  readonly parsed: SpecParseResult<RestoreSpec>;
  /** The Job that chooses the backup, or checks that a node can mount it. */
  readonly choice?: { readonly job: Job; readonly pods: readonly Pod[] } | undefined;
  readonly backup?: Backup | undefined;
  /** All Backups, until one is named or chosen. */
  readonly backups?: readonly Backup[];
  readonly areBackupsDisabled?: boolean | undefined;
  /** The Cluster that the Backup was taken from. */
  readonly sourceCluster?: Cluster | undefined;
  readonly firstClaim?: PersistentVolumeClaim | undefined;
  /** One message for each missing Secret, key or claim that the Backup's storage needs. */
  readonly missing: readonly string[];
  /** The Pods of the Cluster's members, read from the API server. */
  readonly members: readonly Pod[];
  /** Why the members could not start again. Read only until a physical Restore stops them. */
  readonly restartObstacle?: string | undefined;
};

export type RestorePlan = JobPlan<RestoreConditionReason> & {
  readonly location?: string;
  readonly restoredTo?: RecoveryPoint | undefined;
};

export const RETRY_RESTORE_ADVICE = "create another Restore";
