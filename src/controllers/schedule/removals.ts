// Plans the removal of expired Backups and derives the condition Pruned. Pure.
//
// A Job deletes an expired Backup's data, and the Backup object is deleted once that Job succeeds.
// A VolumeSnapshot is deleted in between, so that no manifest names a deleted one.
// The operator has no permission to delete Jobs, so each retry is a new Job. Kubernetes deletes
// finished Jobs after a day.

import type { Backup } from "../../api/backup/backup.ts";
import type { ScheduleSpec } from "../../api/backup/backup-schedule.ts";
import { baseOf } from "../../api/backup/base.ts";
import { storageRootOfBackup } from "../../api/backup/log-archive.ts";
import { backups as backupType } from "../../api/group.ts";
import { type Job, jobs as jobType } from "../../api/kinds.ts";
import { JOB_OBSTACLE_ANNOTATION } from "../../api/labels.ts";
import { backupDeletionJobName } from "../../api/names.ts";
import { formatTime, parseTime } from "../../base/clock.ts";
import type { KubeWrite } from "../write/apply.ts";
import { planSnapshotDeletion } from "../backup/volume-snapshot/objects.ts";
import { FOLDER_ANNOTATION } from "../backup/volume-snapshot/plan.ts";
import { isFinishedOrDeleting } from "../jobs/job-controller.ts";
import { byAge, jobOutcome } from "../jobs/storage-job.ts";
import { bootstrapAndRecoveryTimes, lastBootstrapOrRecoveryTime } from "./history.ts";
import { BACKUP_REMOVAL_CONTAINER, isRestoreOf, renderBackupRemovalJob } from "./render-jobs.ts";
import { extendedRetentionEndTime, findExpiredBackups } from "./retention.ts";
import type { ScheduleReconcileInput } from "./snapshot.ts";
import type { ScheduleCondition } from "./verdict.ts";

export type BackupRemovalPlan = {
  readonly actions: readonly KubeWrite[];
  /**
   * The expired Backups that are being deleted, or that will be deleted once nothing needs them.
   */
  readonly removing: readonly Backup[];
  /** The condition Pruned. */
  readonly verdict: ScheduleCondition;
};

/**
 * The delay before a failed removal Job is retried. It triples with each further failed Job that
 * still exists.
 */
const FIRST_RETRY_DELAY_MS = 600_000;
/**
 * The maximum number of removal Jobs for one Backup: the first attempt and its retries. Only
 * existing Jobs count. Kubernetes deletes a finished Job after a day and the retry delay triples
 * each time, so the limit is never reached.
 */
const MAX_REMOVAL_JOBS = 8;
const REMOVAL_TIMEOUT_MS = 3_600_000;
const REMOVAL_REASON = "the Backup has expired under spec.retention";

export function planBackupRemovals(
  snapshot: ScheduleReconcileInput,
  { retention }: ScheduleSpec,
  now: number,
): BackupRemovalPlan {
  const { backups, cluster } = snapshot;
  const starts = bootstrapAndRecoveryTimes(backups, cluster);
  const expired = findExpiredBackups(backups, { cluster, retention, now });
  const jobsByName = new Map(snapshot.jobs.map((job) => [job.metadata.name, job]));
  const jobsOf = (backup: Backup): Job[] =>
    jobNames(backup).flatMap((name) => jobsByName.get(name) ?? []).toSorted(byAge);
  // A backup from before a Restore or a forced recovery is kept for 30 days after that event, even
  // if it has expired. The exception is a backup whose data a Job has already started to delete.
  const kept = expired.filter((one) =>
    extendedRetentionEndTime(one, starts) > now && jobsOf(one).length === 0
  );
  // A newer backup may have become doubtful while a Job deleted this one's data.
  const deleted = listRemovedFromStorage(backups, snapshot.jobs);
  const removing = [
    ...new Set([...expired.filter((backup) => !kept.includes(backup)), ...deleted]),
  ];
  const inUse = findInUse(snapshot);
  const due = removing.filter((backup) => !inUse(backup));
  const obstacle = findObstacle(snapshot);
  const lackOf = ({ metadata: { name }, status }: Backup): Failure | undefined => {
    const problem = status?.path === undefined ? undefined : snapshot.missing?.get(name);
    return problem === undefined ? undefined : { at: now, message: `Backup ${name}: ${problem}` };
  };
  const actions = due.flatMap((backup) => {
    const mayStart = obstacle === undefined && lackOf(backup) === undefined;
    return planRemoval(snapshot, { backup, jobs: jobsOf(backup), mayStart, now });
  });
  const failures = due.flatMap((backup) =>
    lackOf(backup) ?? describeFailure(snapshot, jobsOf(backup), now) ?? []
  );
  const verdict = derivePrunedCondition({
    failures,
    foreign: retention === undefined ? [] : snapshot.foreign ?? [],
    obstacle: due.length > 0 ? obstacle : undefined,
    keptUntil: kept.map((backup) => extendedRetentionEndTime(backup, starts)),
  });
  return { actions, removing, verdict };
}

/** The Backups whose removal Job has succeeded. */
export function listRemovedFromStorage(backups: readonly Backup[], jobs: readonly Job[]): Backup[] {
  const succeeded = new Set(
    jobs.filter((job) => jobOutcome(job, [], BACKUP_REMOVAL_CONTAINER).state === "succeeded")
      .map(({ metadata }) => metadata.name),
  );
  return backups.filter((backup) => jobNames(backup).some((name) => succeeded.has(name)));
}

function jobNames({ metadata: { name, uid } }: Backup): string[] {
  return Array.from(
    { length: MAX_REMOVAL_JOBS },
    (_, retry) =>
      backupDeletionJobName({ name: retry === 0 ? name : `retry-${retry}-${name}`, uid }),
  );
}

function planRemoval(
  snapshot: ScheduleReconcileInput,
  { backup, jobs, mayStart, now }: {
    readonly backup: Backup;
    /** The Jobs that delete this Backup's data, oldest first. */
    readonly jobs: readonly Job[];
    readonly mayStart: boolean;
    readonly now: number;
  },
): KubeWrite[] {
  const states = jobs.map((job) => jobOutcome(job, [], BACKUP_REMOVAL_CONTAINER).state);
  if (states.includes("succeeded") || backup.status?.path === undefined) {
    // A recreated Backup may name any snapshot, but the Job has proven its claim to one path only.
    const left = snapshot.leftSnapshots?.find(({ metadata }) =>
      metadata.annotations?.[FOLDER_ANNOTATION]?.startsWith(`${backup.status?.path}-`)
    );
    const deletion = planSnapshotDeletion(left, REMOVAL_REASON);
    if (deletion.length > 0) return deletion;
    return [{ type: "delete", resource: backupType, object: backup, reason: REMOVAL_REASON }];
  }
  const { statefulSet } = snapshot;
  if (!mayStart || statefulSet === undefined || states.includes("running")) return [];
  const last = jobs.at(-1);
  if (last !== undefined && now < endedAt(last) + FIRST_RETRY_DELAY_MS * 3 ** (jobs.length - 1)) {
    return [];
  }
  const name = jobNames(backup).find((one) => jobs.every(({ metadata }) => metadata.name !== one));
  if (name === undefined) return [];
  const object = renderBackupRemovalJob(snapshot, {
    backup,
    statefulSet,
    name,
    isRetry: last !== undefined,
  });
  return [{ type: "create", resource: jobType, object, reason: REMOVAL_REASON, mayExist: true }];
}

/**
 * Returns what the removal of expired backups must wait for, or undefined if it can start. The text
 * is appended to the message "Expired backups are kept until".
 */
function findObstacle(
  { cluster, areRestoresSynced, statefulSet }: ScheduleReconcileInput,
): string | undefined {
  if (!areRestoresSynced) {
    return "the operator has been able to list all Restore objects. If this message persists, check the operator's RBAC rules and CRDs";
  }
  if (statefulSet === undefined || lastBootstrapOrRecoveryTime(cluster) === undefined) {
    return "the Cluster exists and its replication group has been created";
  }
  // Deleting a backup can shorten status.recoveryWindow, the time range available for point-in-time
  // recovery. Only the primary's agent updates that field. So wait for a primary, or the status
  // would offer times that can no longer be restored.
  const { primary, recoveryWindow } = cluster?.status ?? {};
  return recoveryWindow !== undefined && primary === undefined
    ? "the Cluster has a primary, because only the primary can update status.recoveryWindow"
    : undefined;
}

/**
 * Returns a predicate that tells whether a backup is in use. A backup is in use if a new Cluster, a
 * Restore, a restore test or an undo needs it, even before it starts. Objects in other namespaces
 * refer to a backup by its storage path, so paths are compared as well as names. A base is in use
 * while any of its differentials exists, so those are removed first.
 */
function findInUse(snapshot: ScheduleReconcileInput): (backup: Backup) => boolean {
  const { allBackups, clusters, jobs, allJobs = jobs, restores } = snapshot;
  const starting = clusters.filter(({ status }) => status?.bootstrap?.at === undefined);
  const names = new Set([
    ...starting.map(({ metadata, spec }) =>
      `${metadata.namespace}/${spec?.initFrom?.backup?.name}`
    ),
    ...restores.filter((restore) => !isFinishedOrDeleting(restore))
      .map(({ metadata, spec }) => `${metadata.namespace}/${spec?.backup?.name}`),
  ]);
  const locations = new Set([
    ...starting.map(({ spec }) => spec?.initFrom?.location?.path),
    ...allBackups.filter(({ metadata }) => names.has(`${metadata.namespace}/${metadata.name}`))
      .map(({ status }) => status?.outcome?.location),
    ...allBackups.map(baseOf),
  ].flatMap((location) => location === undefined ? [] : lastSegment(location)));
  const running = allJobs.filter((job) => jobOutcome(job, [], "").state === "running");
  // A restore that names no backup may choose any of its Cluster's.
  const open = new Set([
    ...starting.map(({ metadata, spec }) =>
      `${metadata.namespace}/${spec?.initFrom?.cluster?.name}`
    ),
    ...restores.filter((one) => !one.spec?.backup && !isFinishedOrDeleting(one)).map((
      { metadata, spec },
    ) => `${metadata.namespace}/${spec?.cluster.name}`),
  ]);
  return ({ metadata, spec, status }) => {
    if (open.has(`${metadata.namespace}/${spec?.cluster.name}`)) return true;
    if (names.has(`${metadata.namespace}/${metadata.name}`)) return true;
    const location = status?.outcome?.location;
    return location !== undefined &&
      ([location, storageRootOfBackup(location)].some((one) => locations.has(lastSegment(one))) ||
        running.some((job) => isRestoreOf(job, location)));
  };
}

/**
 * The last segment of a backup's path. It identifies the backup even if another namespace reaches
 * the same storage under a different prefix.
 */
function lastSegment(location: string): string {
  return location.slice(location.lastIndexOf("/") + 1);
}

type Failure = { readonly at: number; readonly message: string };

/**
 * Describes the newest failure among the Jobs that delete a Backup's data. The failure is returned
 * even while a retry Job is running.
 */
function describeFailure(
  { pods }: ScheduleReconcileInput,
  jobs: readonly Job[],
  now: number,
): Failure | undefined {
  for (const job of jobs.toReversed()) {
    const outcome = jobOutcome(job, pods, BACKUP_REMOVAL_CONTAINER);
    if (outcome.state === "succeeded") return undefined;
    const isStalled = outcome.state === "running" && now - createdAt(job) > REMOVAL_TIMEOUT_MS;
    const cause = outcome.failure ?? job.metadata.annotations?.[JOB_OBSTACLE_ANNOTATION] ??
      (isStalled ? outcome.obstacle ?? "the Job has not finished within an hour" : undefined);
    if (cause !== undefined) {
      return { at: createdAt(job), message: `Job ${job.metadata.name}: ${cause}` };
    }
  }
  return undefined;
}

function derivePrunedCondition({ failures, foreign, keptUntil, obstacle }: {
  readonly failures: readonly Failure[];
  readonly foreign: readonly Backup[];
  readonly obstacle: string | undefined;
  readonly keptUntil: readonly number[];
}): ScheduleCondition {
  const last = failures.toSorted((a, b) => a.at - b.at).at(-1);
  if (last !== undefined) {
    const message =
      `${failures.length} of the expired backups cannot be removed. ${last.message}. ` +
      "The removal is retried; to retry at once, delete the failed Jobs";
    return { status: "False", reason: "RemovalFailed", message };
  }
  if (obstacle !== undefined) {
    const message = `Expired backups are kept until ${obstacle}`;
    return { status: "False", reason: "RemovalDeferred", message };
  }
  if (foreign.length > 0) {
    const message = `Retention leaves ${foreign.length} recreated Backups alone, such as ` +
      `${foreign[0]?.metadata.name}, because their data is not known to be this namespace's. ` +
      "Delete those objects when you no longer need them, which leaves their data";
    return { status: "False", reason: "RemovalDeferred", message };
  }
  if (keptUntil.length > 0) {
    const message = "Some expired backups are kept longer than spec.retention says, because they " +
      `precede a Restore, a recovery plan or the Cluster's creation. Their removal starts at ${
        formatTime(Math.min(...keptUntil))
      }`;
    return { status: "True", reason: "HistoryKept", message };
  }
  return {
    status: "True",
    reason: "AsExpected",
    message: "No expired backup is overdue for removal",
  };
}

function createdAt({ metadata }: Job): number {
  return parseTime(metadata.creationTimestamp) ?? 0;
}

function endedAt(job: Job): number {
  const failed = job.status?.conditions?.find(({ type }) => type === "Failed");
  return parseTime(failed?.lastTransitionTime) ?? createdAt(job);
}
