// Everything that one pass knows about a Backup, gathered once and never changed afterwards.

import type { Backup, BackupSpec } from "../../api/backup/backup.ts";
import type { Parsed } from "../../api/parse-spec.ts";
import type { OnceFacts } from "../jobs/job-controller.ts";

export type BackupSnapshot = OnceFacts & {
  readonly backup: Backup;
  readonly parsed: Parsed<BackupSpec>;
  /** What the spec names and is missing, as sentences; looked at only before a Job is made. */
  readonly missing: readonly string[];
};
