// What a pass over a Restore knows, and what comes of it.

import type { Backup } from "../../api/backup/backup.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import type { RestoreReason } from "../../api/conditions.ts";
import type { Pod } from "../../api/kinds.ts";
import type { Parsed } from "../../api/parse-spec.ts";
import type { RecoveryPoint } from "../../api/backup/recovery-point.ts";
import type { Restore, RestoreSpec } from "../../api/backup/restore.ts";
import type { OnceFacts, OncePlan } from "../jobs/job-controller.ts";

export type RestoreSnapshot = OnceFacts & {
  readonly restore: Restore;
  readonly parsed: Parsed<RestoreSpec>;
  readonly backup?: Backup | undefined;
  readonly areBackupsDisabled?: boolean | undefined;
  /** The Cluster that the Backup names. */
  readonly sourceCluster?: Cluster | undefined;
  /** What the Backup's storage needs and is missing, as sentences. */
  readonly missing: readonly string[];
  /** The Pods of the Cluster's members, as they are now. */
  readonly members: readonly Pod[];
};

export type RestorePlan = OncePlan<RestoreReason> & {
  readonly restoredTo?: RecoveryPoint | undefined;
};

export const RECHECK_MS = 5_000;
export const AGAIN = "make another Restore";
