// The immutable input of one Backup reconcile.

import type { InstanceReport } from "../../api/agent/instance-report.ts";
import type { Backup, BackupSpec } from "../../api/backup/backup.ts";
import type { Feature } from "../../api/features.ts";
import type { SpecParseResult } from "../../api/parse-spec.ts";
import type { ObservedClusterAndJobs } from "../jobs/job-controller.ts";

export type BackupReconcileInput = ObservedClusterAndJobs & {
  readonly backup: Backup;
  readonly disabledFeatures?: readonly Feature[];
  readonly parsed: SpecParseResult<BackupSpec>;
  /**
   * One message for each referenced Secret, key or claim that is missing. Checked only before a Job
   * is created.
   */
  readonly missing: readonly string[];
  /** The reports of the Cluster's agents, by Pod name. */
  readonly reports?: ReadonlyMap<string, InstanceReport | undefined>;
};
