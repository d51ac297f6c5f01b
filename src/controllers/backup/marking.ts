// Plans one reconcile of a finished Backup that is rejected or doubtful. Pure. The verdict goes into
// the status first, so that it outlives its cause. A Job then marks the backup in the storage.

import type { Backup } from "../../api/backup/backup.ts";
import { type BackupDistrust, describeDistrust } from "../../api/backup/distrust.ts";
import type { Job } from "../../api/kinds.ts";
import { backupMarkJobName } from "../../api/names.ts";
import { describeIssues } from "../../api/parse-spec.ts";
import { sameJson } from "../../base/json.ts";
import { withJobResources } from "../jobs/job-resources.ts";
import { renderSingleContainerJob } from "../jobs/plain-job.ts";
import { describeJobProblems, jobMetadata, jobOutcome } from "../jobs/storage-job.ts";
import type { BackupReconcileInput, MarkingReason } from "./snapshot.ts";

export type MarkingPlan = {
  readonly distrust: BackupDistrust;
  readonly reason: MarkingReason;
  readonly message: string;
  readonly create?: Job;
};

const MARK_CONTAINER = "mark";
/** The operator may not delete Jobs, so the expiry of a failed Job starts the next attempt. */
const TTL_SECONDS = 600;
const MAX_JOBS_PER_STORAGE = 4;

/** `snapshot.jobs` has only the Job that marks the backup. */
export function planMarking(snapshot: BackupReconcileInput, distrust: BackupDistrust): MarkingPlan {
  const { backup, cluster, jobs: [job], missing, parsed, pods, statefulSet } = snapshot;
  if (job !== undefined) {
    const outcome = jobOutcome(job, pods, MARK_CONTAINER);
    if (outcome.state === "succeeded") {
      const message = `The storage records that ${describeDistrust(distrust)}. ` +
        "Create another Backup once the Cluster is repaired";
      return { distrust: { ...distrust, marked: true }, reason: "Distrusted", message };
    }
    const state = outcome.state === "running"
      ? `is writing the mark${describeJobProblems(outcome)}`
      : `has failed: ${outcome.failure}. It is retried after 10 minutes, or when you delete it`;
    return pendingMark(distrust, `Job ${job.metadata.name} ${state}`);
  }
  if (!parsed.ok) return pendingMark(distrust, describeIssues(parsed.issues));
  const { cluster: { name }, storageProvider } = parsed.spec;
  if (statefulSet === undefined) {
    return pendingMark(
      distrust,
      `No Job can write the mark without Cluster ${name}: write it yourself, as ` +
        "deploy/docs/reference/backup-format.md describes, and delete this Backup",
    );
  }
  if (missing.length > 0) return pendingMark(distrust, missing.join(". "));
  const { cause, level, location } = distrust;
  const metadata = jobMetadata(backupMarkJobName(backup.metadata), backup, name);
  const create = renderSingleContainerJob(metadata, statefulSet.spec.template, {
    name: MARK_CONTAINER,
    args: ["backup", "mark", "--path", location, "--distrust", JSON.stringify({ level, cause })],
    storage: { storageProvider },
  });
  const spec = { ...create.spec, ttlSecondsAfterFinished: TTL_SECONDS };
  return {
    ...pendingMark(distrust, `Job ${metadata.name} is writing the mark`),
    create: withJobResources({ ...create, spec }, cluster),
  };
}

export function pendingMark(distrust: BackupDistrust, state: string): MarkingPlan {
  const message = `The storage does not record yet that ${describeDistrust(distrust)}. ${state}`;
  return { distrust, reason: "MarkPending", message };
}

/** One comparison can put hundreds of Backups in doubt. */
export function isMarkQueued(backup: Backup, all: readonly Backup[]): boolean {
  const needsMark = ({ status }: Backup): boolean =>
    status?.distrust !== undefined && !status.distrust.marked;
  return backup.status?.distrust === undefined || isQueued(backup, all, needsMark);
}

/** Of the Backups that need a Job on the same storage, a few get one at a time, by name. */
export function isQueued(
  { metadata, spec }: Backup,
  all: readonly Backup[],
  needsJob: (other: Backup) => boolean,
): boolean {
  let ahead = 0;
  const isAhead = (other: Backup): boolean =>
    other.metadata.namespace === metadata.namespace && other.metadata.name > metadata.name &&
    other.metadata.deletionTimestamp === undefined && needsJob(other) && sameJson(other.spec, spec);
  return all.some((other) => isAhead(other) && ++ahead === MAX_JOBS_PER_STORAGE);
}
