// Plans one reconcile of a Restore. Pure. The first case that applies decides:
//
//   refused    the Restore is a copy, a repeat, invalid or too old, its Backup is unusable, or a
//              feature is off
//   starting   the Cluster is starting on the data of a physical backup (in-place.ts)
//   running    its Job is loading the dump or restoring the data
//   loaded     its Job has succeeded
//   failed     its Job has failed or was deleted
//   waiting    the Cluster, the Backup or an object that it references is missing
//   start      the Job is created
//
// A restore overwrites application data. So it is attempted only once, and never starts more than
// an hour after it was requested.

import { isLogicalDump, parseBackupSpec } from "../../api/backup/backup.ts";
import { BACKUPS_DISABLED_MESSAGE } from "../../api/backup/disabled.ts";
import { describeDistrust } from "../../api/backup/distrust.ts";
import { parseJobResult } from "../../api/backup/job-result.ts";
import { findCondition, isConditionTrue } from "../../api/conditions.ts";
import { describeStandbyRefusal } from "../../api/backup/standby.ts";
import { describeDisabledFeature, featureOfBackup } from "../../api/disabled-features.ts";
import type { Job } from "../../api/kinds.ts";
import { RECORD_ANNOTATION } from "../../api/labels.ts";
import { jobNameForRestore } from "../../api/names.ts";
import { describeIssues } from "../../api/parse-spec.ts";
import {
  describeRenameProblem,
  type RestoreSpec,
  type RestoreStatus,
} from "../../api/backup/restore.ts";
import { isRecreated, NEW_WORK_ADVICE } from "../../api/backup/record.ts";
import { describeRecoveryTargetProblem } from "../../api/backup/recovery-target.ts";
import { describeSnapshotRefusal, snapshotClassOf } from "../../api/backup/volume-snapshot.ts";
import { parseTime } from "../../base/clock.ts";
import { describeArchiveStorageChange } from "../backup/archive-match.ts";
import { distrustOf } from "../backup/distrust.ts";
import { renderSingleContainerJob } from "../jobs/plain-job.ts";
import { checkClusterReadyForJob, pollingPlan } from "../jobs/job-controller.ts";
import {
  completionTimeOf,
  describeJobProblems,
  jobMetadata,
  jobOutcome,
  withSingleAttempt,
} from "../jobs/storage-job.ts";
import { findWorkingContainer } from "../jobs/supervision.ts";
import { planStartByTarget } from "./choice.ts";
import {
  isPhysicalRestoreJob,
  isRestoreRecordedInClusterStatus,
  planPhysicalRestoreProgress,
  planPhysicalRestoreStart,
  planStartupAfterRestore,
} from "./in-place.ts";
import { planEndOfRefusedJob } from "./placement.ts";
import { hasCompletedBefore, planCompletionRecord } from "./repeats.ts";
import { type RestorePlan, type RestoreReconcileInput, RETRY_RESTORE_ADVICE } from "./snapshot.ts";

const LOAD_CONTAINER = "load";
const START_DEADLINE_MS = 3_600_000;

export function planRestore(snapshot: RestoreReconcileInput, now: number): RestorePlan {
  const plan = planNextStep(snapshot, now);
  return isDone(plan) ? { ...plan, records: planCompletionRecord(snapshot) } : plan;
}

function isDone({ reason }: Pick<RestorePlan, "reason">): boolean {
  return reason === "Loaded" || reason === "Restored";
}

function planNextStep(snapshot: RestoreReconcileInput, now: number): RestorePlan {
  const { jobs: [job], parsed, restore: { metadata, status } } = snapshot;
  const refuse = (message: string): RestorePlan => ({ reason: "Refused", message });
  if (isRecreated(snapshot.restore)) {
    return refuse(
      `This Restore is a copy, as its annotation ${RECORD_ANNOTATION} shows, so it changes ` +
        "nothing and can be deleted. If the original had not completed, check the data. To " +
        `restore again, ${RETRY_RESTORE_ADVICE} ${NEW_WORK_ADVICE}`,
    );
  }
  if (!parsed.ok) return refuse(`${describeIssues(parsed.issues)}. Then ${RETRY_RESTORE_ADVICE}`);
  const { spec } = parsed;
  if (isRestoreRecordedInClusterStatus(snapshot)) {
    return planStartupAfterRestore(snapshot, spec, now);
  }
  if (status?.restoredTo !== undefined) {
    const message =
      "The data was restored, but the Cluster never ran on it: a later Restore replaced the " +
      "data, or the Cluster was deleted";
    return { reason: "JobFailed", message };
  }
  if (job !== undefined) {
    return isPhysicalRestoreJob(job)
      ? planEndOfRefusedJob(snapshot, job, now) ?? planPhysicalRestoreProgress(snapshot, job, spec)
      : planFromJobOutcome(snapshot, job);
  }
  if (status?.timeStarted !== undefined) {
    const risk = spec.previousData === "Delete"
      ? ". The first member's previous data may be gone. With previousData: Delete, the Job " +
        "deletes the previous data if the volume has no space for the backup"
      : "";
    const message =
      "The Restore's Job was deleted, so it is unknown how much was restored: check the " +
      "data, and " +
      `${RETRY_RESTORE_ADVICE}${risk}`;
    return { reason: "JobFailed", message };
  }
  if (hasCompletedBefore(snapshot)) {
    return refuse(
      "A Restore with this name and spec has already been completed, and a repeat would discard " +
        "later writes. Delete this one, and remove it from your manifests. To restore again, give " +
        "the Restore another name",
    );
  }
  if (spec.scheduledMember !== undefined) {
    return refuse(
      `spec.scheduledMember shows that another operator started this Restore: ${RETRY_RESTORE_ADVICE}`,
    );
  }
  const problem = describeRecoveryTargetProblem(spec.until, "spec.until");
  if (problem !== undefined) return refuse(`${problem}. Then ${RETRY_RESTORE_ADVICE}`);
  const renaming = describeRenameProblem(spec.rename ?? []);
  if (renaming !== undefined) {
    return refuse(`spec.rename ${renaming}. Then ${RETRY_RESTORE_ADVICE}`);
  }
  // Waiting instead could keep the members stopped, if this Restore has already stopped them.
  const feature = spec.until ? "archive" : featureOfBackup(snapshot.backup?.spec);
  const disabled = describeDisabledFeature(feature, snapshot.disabledFeatures);
  if (disabled !== undefined) return refuse(`${disabled}. Then ${RETRY_RESTORE_ADVICE}`);
  const next = beginOrWait(snapshot, spec);
  // Checking a long archive may take more than the hour.
  const { job: choosing, pods = [] } = snapshot.choice ?? {};
  if (pods.some(findWorkingContainer)) return next;
  const checkedAt = pods.flatMap((pod) => pod.status?.containerStatuses ?? []).find(({ state }) =>
    state?.terminated?.exitCode === 0
  )?.state?.terminated?.finishedAt;
  if (
    now -
      (parseTime(checkedAt ?? completionTimeOf(choosing) ?? metadata.creationTimestamp) ??
        0) <= START_DEADLINE_MS
  ) return next;
  const why = next.create === undefined ? `. ${next.message}` : "";
  return refuse(
    `The Restore expired because it could not start within an hour: ${RETRY_RESTORE_ADVICE}${why}`,
  );
}

function planFromJobOutcome({ backup, pods }: RestoreReconcileInput, job: Job): RestorePlan {
  const outcome = jobOutcome(job, pods, LOAD_CONTAINER);
  const what = `Job ${job.metadata.name}`;
  switch (outcome.state) {
    case "running": {
      const message = `${what} is loading the dump${describeJobProblems(outcome)}`;
      return pollingPlan("Running", message);
    }
    case "succeeded": {
      const result = parseJobResult(outcome.message);
      // The Job reports a doubt itself if the storage had the mark.
      const { cause } = distrustOf(backup) ?? {};
      const isUnreported = cause !== undefined && !outcome.message?.includes(cause);
      const notes = [
        ...result.lines,
        ...isUnreported ? [`The backup is doubtful, because ${cause}`] : [],
      ];
      const hasWarning = result.hasWarning || isUnreported;
      const message = ["The dump is fully loaded", ...notes.map((one) => one.replace(/\.$/, ""))]
        .join(". ");
      return { reason: "Loaded", message, ...(hasWarning && { hasWarning }) };
    }
    case "failed": {
      const { failure } = outcome;
      const risk = outcome.data === "untouched" ? "" : ", and the dump may be partly loaded";
      const message =
        `${what} has failed${risk}: ${failure}. Fix the cause and ${RETRY_RESTORE_ADVICE}`;
      return { reason: "JobFailed", message };
    }
  }
}

function beginOrWait(snapshot: RestoreReconcileInput, spec: RestoreSpec): RestorePlan {
  if (spec.backup === undefined) return planStartByTarget(snapshot, spec);
  const { backup, missing, restore } = snapshot;
  const { namespace } = restore.metadata;
  const source = `Backup ${namespace}/${spec.backup.name}`;
  if (snapshot.areBackupsDisabled) return pollingPlan("BackupsDisabled", BACKUPS_DISABLED_MESSAGE);
  if (backup === undefined) return pollingPlan("BackupNotReady", `${source} does not exist`);
  if (snapshotClassOf(backup.spec) !== undefined) {
    return { reason: "Refused", message: describeSnapshotRefusal(spec.backup.name) };
  }
  const { conditions, outcome, sha256 } = backup.status ?? {};
  const backupMessage = findCondition(conditions, "Complete")?.message ??
    "the Backup has no status yet";
  if (isConditionTrue(conditions, "Failed")) {
    return {
      reason: "Refused",
      message: `${source} has failed: ${backupMessage}. Use another Backup`,
    };
  }
  if (!isConditionTrue(conditions, "Complete") || outcome === undefined) {
    return pollingPlan("BackupNotReady", `${source} is not complete yet: ${backupMessage}`);
  }
  // Only a recreated Backup can be complete, although the storage rejects it.
  const { distrust } = backup.status ?? {};
  if (distrust?.level === "rejected") {
    return { reason: "Refused", message: `${source}: ${describeDistrust(distrust)}` };
  }
  const backupSpec = parseBackupSpec(backup.spec);
  if (!backupSpec.ok) {
    return { reason: "Refused", message: `${source}: ${describeIssues(backupSpec.issues)}` };
  }
  if (!isLogicalDump(backupSpec.spec)) {
    if (spec.rename !== undefined) {
      const message = `${source} is physical, so it replaces all data and cannot rename a ` +
        "database: restore it into a new Cluster with spec.initFrom";
      return { reason: "Refused", message };
    }
    const moved = spec.until?.latest &&
      describeArchiveStorageChange(backup, snapshot.sourceCluster);
    if (moved) return { reason: "Refused", message: `${moved}. Then ${RETRY_RESTORE_ADVICE}` };
    return planPhysicalRestoreStart(snapshot, spec, { ...backupSpec.spec, path: outcome.location });
  }
  if (spec.until !== undefined) {
    const message =
      `${source} is a dump, which does not support point-in-time recovery: remove spec.until`;
    return {
      reason: "Refused",
      message: `${message}, or use a physical backup. Then ${RETRY_RESTORE_ADVICE}`,
    };
  }
  const ready = checkClusterReadyForJob(snapshot, `${namespace}/${spec.cluster.name}`);
  if (typeof ready === "string") return pollingPlan("ClusterNotReady", ready);
  const { cluster, statefulSet } = ready;
  const standby = describeStandbyRefusal(cluster);
  if (standby !== undefined) {
    const isRoleKnown = cluster.spec?.replica?.enabled || cluster.status?.replica !== undefined;
    return isRoleKnown
      ? { reason: "Refused", message: `${standby}. Then ${RETRY_RESTORE_ADVICE}` }
      : pollingPlan("ClusterNotReady", "The Cluster has not reported yet whether it is a standby");
  }
  if (missing.length > 0) return pollingPlan("ReferenceMissing", missing.join(". "));
  const metadata = jobMetadata(
    jobNameForRestore(restore.metadata),
    restore,
    cluster.metadata.name,
  );
  const job = renderSingleContainerJob(metadata, statefulSet.spec.template, {
    name: LOAD_CONTAINER,
    args: [
      "backup",
      "load",
      "--path",
      outcome.location,
      ...sha256 ? ["--sha256", sha256] : [],
      ...spec.rename ? ["--rename", JSON.stringify(spec.rename)] : [],
    ],
    storage: backupSpec.spec,
  });
  // The Job is never deleted automatically. As long as it exists, the operator does not load the
  // dump a second time.
  const { ttlSecondsAfterFinished: _, ...once } = job.spec;
  const create = withSingleAttempt({ ...job, spec: once });
  const message = `Job ${metadata.name} is loading the dump`;
  return { ...pollingPlan("Running", message), create };
}

/** Derives the Restore's status without its conditions. */
export function deriveRestoreStatus(
  { jobs: [job], restore: { status = {} } }: RestoreReconcileInput,
  plan: Pick<RestorePlan, "location" | "reason" | "restoredTo">,
): Omit<RestoreStatus, "conditions"> {
  const timeStarted = status.timeStarted ?? job?.metadata.creationTimestamp;
  const { location = status.location, restoredTo } = plan;
  const timeCompleted = isDone(plan) ? completionTimeOf(job) : undefined;
  return { timeStarted, timeCompleted, location, restoredTo };
}
