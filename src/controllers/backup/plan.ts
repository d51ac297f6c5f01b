// Plans one reconcile of a Backup. Pure. The first case that applies decides:
//
//   invalid    the spec is rejected, so the Backup fails
//   recreated  the Backup is a copy of an earlier object (recreated.ts)
//   snapshot   a volume snapshot is created or awaited (volume-snapshot/plan.ts)
//   running    its Job is running or retrying
//   stored     its Job has succeeded and reported the backup's location
//   failed     its Job has failed, or has copied a member whose data is wrong
//   waiting    there is no Job yet, because the Cluster, a donor or a reference is missing
//   start      a Job is created
//
// All state is in Kubernetes and the backup storage, so an interrupted Backup resumes, and no
// Backup blocks another.

import {
  type Backup,
  type BackupResult,
  type BackupStatus,
  parseBackupResult,
} from "../../api/backup/backup.ts";
import { FULL_BECAUSE_ANNOTATION } from "../../api/backup/base.ts";
import { isRecreated } from "../../api/backup/record.ts";
import { describeDisabledFeature, featureOfBackup } from "../../api/disabled-features.ts";
import type { Job } from "../../api/kinds.ts";
import { describeIssues } from "../../api/parse-spec.ts";
import { hasDifferingSchemas } from "../../api/agent/switchover.ts";
import { checkClusterReadyForJob, pollingPlan } from "../jobs/job-controller.ts";
import { describeJobProblems, jobOutcome } from "../jobs/storage-job.ts";
import { describeLackOfFitMember, findUnfitMembers } from "../jobs/unfit-members.ts";
import { describeNewClearArchivePairing, planKeyInheritance } from "./archive-key.ts";
import { findBackupArchiveMismatches } from "./archive-match.ts";
import { classifyNewBackup } from "./distrust.ts";
import { planRecreatedBackup } from "./recreated.ts";
import { BACKUP_CONTAINER, backupStoragePath, renderBackupJob } from "./render-job.ts";
import type { BackupPlan, BackupReconcileInput } from "./snapshot.ts";
import {
  describeStoredSnapshot,
  isDonorJob,
  planSnapshotRelease,
  planVolumeSnapshot,
} from "./volume-snapshot/plan.ts";

export function planBackup(snapshot: BackupReconcileInput, now = 0): BackupPlan {
  const { jobs, parsed } = snapshot;
  if (!parsed.ok) {
    const message = `${describeIssues(parsed.issues)}. Create another Backup`;
    return { reason: "InvalidSpec", message };
  }
  if (isRecreated(snapshot.backup)) return planRecreatedBackup(snapshot, parsed.spec, now);
  const step = planVolumeSnapshot(snapshot, now);
  if (step !== undefined) return step;
  const job = jobs.findLast((one) => snapshot.volumeSnapshot === undefined || !isDonorJob(one));
  return job === undefined ? beginOrWait(snapshot) : planFromJobOutcome(snapshot, job);
}

function planFromJobOutcome(snapshot: BackupReconcileInput, job: Job): BackupPlan {
  const container = job.spec.template.spec?.containers[0]?.name ?? BACKUP_CONTAINER;
  const outcome = jobOutcome(job, snapshot.pods, container);
  const what = `Job ${job.metadata.name}`;
  switch (outcome.state) {
    case "running": {
      const reason = outcome.failure === undefined ? "Running" : "Retrying";
      const message = `${what} is taking the backup${describeJobProblems(outcome)}`;
      return pollingPlan(reason, message);
    }
    case "failed":
      return {
        reason: "JobFailed",
        message: `${what} has failed: ${outcome.failure}. Fix the cause and create another Backup`,
      };
    case "succeeded": {
      const result = parseBackupResult(outcome.message ?? "");
      // The Job's Pod was deleted, and its result with it. Start a new Job, which finds the
      // finished backup in the storage and reports it again.
      if (result === undefined) return beginOrWait(snapshot);
      const { leftOut = [], location } = result;
      const verdict = classifyNewBackup(result.instance, snapshot);
      const distrust = verdict && { ...verdict, location };
      if (distrust?.level === "rejected") {
        const unfitness = findUnfitMembers(snapshot.cluster, snapshot.reports).get(result.instance);
        const message = `${what} has copied ${result.instance}, but ${unfitness}. Do not restore ` +
          `the copy at ${location}, and create another Backup`;
        return { reason: "JobFailed", message, distrust };
      }
      const views = leftOut.length === 0
        ? ""
        : `, without the views ${leftOut.join(", ")}, whose tables or columns are gone`;
      const warnings = findBackupArchiveMismatches(snapshot.backup.spec, snapshot.cluster)
        .map(({ message }) => message);
      if (distrust !== undefined) {
        warnings.push(
          `It is doubtful, because ${distrust.cause}. Create another Backup after the repair`,
        );
      }
      warnings.push(...(result.warnings ?? []).map((one) => one.replace(/\.$/, "")));
      const { base, full } = deriveKind(snapshot.backup, result);
      const { notes, warning } = describeStoredSnapshot(snapshot);
      const message = [
        `The backup is stored at ${location}${views}`,
        ...notes,
        warning,
        base && `It is a differential of ${base}`,
        full && `It is a full backup, because ${full.because}`,
        ...warnings,
      ].filter(Boolean).join(". ");
      const hasWarning = [distrust, result.leftOut, result.warnings, warning].some(Boolean);
      const records = planSnapshotRelease(snapshot);
      return { reason: "Stored", message, result, distrust, hasWarning, records };
    }
  }
}

/** Whether the Job has stored a differential, or why not. Empty if neither was requested. */
function deriveKind(
  backup: Backup,
  { base, full }: BackupResult,
): Pick<BackupStatus, "base" | "full"> {
  if (base !== undefined) return { base };
  if (full !== undefined) return { full };
  const because = backup.metadata.annotations?.[FULL_BECAUSE_ANNOTATION];
  return because === undefined ? {} : { full: { because } };
}

function beginOrWait(snapshot: BackupReconcileInput): BackupPlan {
  const { backup, missing, parsed } = snapshot;
  const disabled = parsed.ok &&
    describeDisabledFeature(featureOfBackup(parsed.spec), snapshot.disabledFeatures);
  if (disabled) return pollingPlan("BackupsDisabled", disabled);
  const name = parsed.ok ? parsed.spec.cluster.name : "";
  const ready = checkClusterReadyForJob(snapshot, `${backup.metadata.namespace}/${name}`);
  if (typeof ready === "string") return pollingPlan("ClusterNotReady", ready);
  const patch = planKeyInheritance(backup, ready.cluster);
  if (patch) {
    return { ...pollingPlan("Running", "The backup uses the archive's encryption key"), patch };
  }
  const pairing = describeNewClearArchivePairing(backup.spec, ready.cluster, snapshot.others ?? []);
  if (pairing) return { reason: "Refused", message: `${pairing}, and create another Backup` };
  const lack = describeLackOfFitMember(ready.cluster, snapshot.reports);
  if (lack !== undefined) return pollingPlan("ClusterNotReady", lack);
  if (missing.length > 0) return pollingPlan("ReferenceMissing", missing.join(". "));
  const create = renderBackupJob({ ...snapshot, ...ready });
  const message = `Job ${create.metadata.name} is taking the backup`;
  return { ...pollingPlan("Running", message), create };
}

/** Derives the Backup's status without its conditions. */
export function deriveBackupStatus(
  { backup, cluster, jobs, parsed }: BackupReconcileInput,
  { create, distrust, result, volumeSnapshot }: Pick<
    BackupPlan,
    "create" | "distrust" | "result" | "volumeSnapshot"
  >,
): Omit<BackupStatus, "conditions"> {
  const { conditions: _, ...before } = backup.status ?? {};
  // A path would let retention remove data that the copy has no proven claim to.
  if (isRecreated(backup)) return before;
  const [first] = jobs;
  const timeStarted = before.timeStarted ?? first?.metadata.creationTimestamp;
  const path = before.path ??
    (parsed.ok && cluster && backupStoragePath(backup, cluster, parsed.spec));
  const started = {
    ...before,
    ...(distrust !== undefined && { distrust }),
    ...(path && (create !== undefined || first !== undefined) && { path }),
    ...(timeStarted !== undefined && { timeStarted }),
    ...(volumeSnapshot !== undefined && { volumeSnapshot }),
  };
  if (result === undefined) return started;
  const { bytes, completedAt, gtidExecuted, instance, location, storedBytes, version } = result;
  return {
    ...started,
    instance,
    version,
    ...(hasDifferingSchemas(cluster?.status) && { mayLackTables: true }),
    outcome: { location },
    ...deriveKind(backup, result),
    timeCompleted: completedAt,
    ...(gtidExecuted !== undefined && { gtidExecuted }),
    ...(result.sha256 !== undefined && { sha256: result.sha256 }),
    size: formatByteSize(bytes),
    ...(before.volumeSnapshot === undefined && { storedSize: formatByteSize(storedBytes) }),
  };
}

/** Formats a size, such as `12.3 GiB`. */
export function formatByteSize(bytes: number): string {
  const units = ["MiB", "GiB", "TiB", "PiB"];
  let amount = bytes / 2 ** 20;
  while (amount >= 1000 && units.length > 1) {
    amount /= 1024;
    units.shift();
  }
  return `${amount.toFixed(1)} ${units[0]}`;
}
