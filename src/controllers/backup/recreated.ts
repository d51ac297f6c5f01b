// Plans one reconcile of a Backup that was created from a copy, as by a namespace restore. Pure. It
// never takes a backup. Anyone can write the record, so a Job first compares it with the storage.

import {
  type Backup,
  type BackupResult,
  type BackupSpec,
  type BackupStatus,
  isDumpPath,
  isLogicalDump,
  parseCheckResult,
} from "../../api/backup/backup.ts";
import { type BackupVerdict, describeDistrust } from "../../api/backup/distrust.ts";
import { originOf } from "../../api/backup/origin.ts";
import { NEW_WORK_ADVICE, recordOf } from "../../api/backup/record.ts";
import { storagePrefixOf } from "../../api/backup/storage-provider.ts";
import { setCondition } from "../../api/conditions.ts";
import type { Job, StatefulSet } from "../../api/kinds.ts";
import { RECORD_ANNOTATION } from "../../api/labels.ts";
import { backupCheckJobName } from "../../api/names.ts";
import { pollingPlan } from "../jobs/job-controller.ts";
import { renderSingleContainerJob } from "../jobs/plain-job.ts";
import { describeJobProblems, jobMetadata, jobOutcome } from "../jobs/storage-job.ts";
import type { BackupPlan, BackupReconcileInput } from "./snapshot.ts";
import { storedLocationOf } from "./stored-data.ts";
import { dumpNameOf } from "./render-job.ts";

const CHECK_CONTAINER = "inspect";
/** The operator may not delete Jobs, so the expiry of a failed Job starts the next attempt. */
const TTL_SECONDS = 600;

export function planRecreatedBackup(
  snapshot: BackupReconcileInput,
  spec: BackupSpec,
  now: number,
): BackupPlan {
  const { backup, jobs: [job], missing, pods, statefulSet } = snapshot;
  const { name, status: recorded = {} } = recordOf(backup) ?? {};
  const refuse = (cause: string): BackupPlan => ({
    reason: "Refused",
    message: `This Backup is a copy, as its annotation ${RECORD_ANNOTATION} shows, and ${cause}. ` +
      `To take a new backup, create a Backup ${NEW_WORK_ADVICE}`,
  });
  if (name !== backup.metadata.name) return refuse(`the original has the name ${name}`);
  const location = storedLocationOf(recorded);
  if (location === undefined) {
    return refuse("it records no complete backup. `backup list` shows what the storage has");
  }
  if (!isPathForSpec(location, name, spec)) return refuse(`${location} does not fit its spec`);
  const activity = `is checking that this recreated Backup is stored at ${location}`;
  if (job === undefined) {
    if (missing.length > 0) return pollingPlan("ReferenceMissing", missing.join(". "));
    if (statefulSet === undefined) {
      return pollingPlan(
        "ClusterNotReady",
        `No Job can check ${location} until the namespace has a Cluster, which may name this ` +
          "Backup in spec.initFrom.backup",
      );
    }
    if (snapshot.isQueued) return pollingPlan("Running", `The check of ${location} is queued`);
    const create = renderCheckJob(backup, { location, spec, statefulSet });
    return { ...pollingPlan("Running", `Job ${create.metadata.name} ${activity}`), create };
  }
  const what = `Job ${job.metadata.name}`;
  if (!job.spec.template.spec?.containers[0]?.args?.includes(location)) {
    return refuse(`the annotation has changed since ${what} began`);
  }
  const outcome = jobOutcome(job, pods, CHECK_CONTAINER);
  if (outcome.state === "running") {
    const reason = outcome.failure === undefined ? "Running" : "Retrying";
    return pollingPlan(reason, `${what} ${activity}${describeJobProblems(outcome)}`);
  }
  const result = outcome.state === "succeeded" ? parseCheckResult(outcome.message) : undefined;
  if (result === undefined) {
    const cause = outcome.state === "failed" ? outcome.failure : "its result is lost";
    return pollingPlan(
      "Retrying",
      `${what} could not check ${location}: ${cause}. It is retried after 10 minutes, or when you delete the Job`,
    );
  }
  if (result.problem !== undefined) return refuse(result.problem);
  const status = deriveCheckedStatus(recorded, { ...result, location }, now);
  const message = `The backup is stored at ${location}`;
  if (status.distrust?.level !== "rejected") return { reason: "Stored", message, status };
  return { reason: "Refused", message: `${message}, but it is rejected`, status };
}

function isPathForSpec(location: string, name: string, spec: BackupSpec): boolean {
  if (isDumpPath(location) !== isLogicalDump(spec)) return false;
  const prefix = storagePrefixOf(spec.storageProvider);
  if (isDumpPath(location)) {
    // Stored data up to 0.5.0: a long name was not shortened.
    const names = [dumpNameOf(spec.cluster.name, name), `${spec.cluster.name}-${name}`];
    return names.some((one) => location.startsWith(`${prefix}${one}.`));
  }
  return location.startsWith(prefix) && originOf(location)?.subject === spec.cluster.name;
}

type Checked = {
  readonly location: string;
  readonly manifest?: BackupResult | undefined;
  readonly distrust?: BackupVerdict | undefined;
};

/** What the storage says replaces what the record says. */
function deriveCheckedStatus(
  recorded: BackupStatus,
  { distrust, location, manifest }: Checked,
  now: number,
): BackupStatus {
  // Retention removes `path`, and orders the backups by their times.
  const status = {
    ...recorded,
    path: isDumpPath(location) ? location : location.slice(0, location.lastIndexOf("-")),
    ...(recorded.distrust && { distrust: { ...recorded.distrust, location, marked: false } }),
  };
  if (manifest !== undefined) {
    const { base, completedAt: timeCompleted, instance, version } = manifest;
    Object.assign(
      status,
      { instance, version },
      status.outcome && { timeCompleted },
      base && { base },
    );
  }
  if (distrust === undefined || recorded.distrust?.level === "rejected") return status;
  const message = `The storage records that ${describeDistrust(distrust)}`;
  const warning = { type: "Warning", status: "True", reason: "Distrusted", message } as const;
  const conditions = setCondition(status.conditions ?? [], warning, now);
  return { ...status, conditions, distrust: { ...distrust, location, marked: true } };
}

function renderCheckJob(
  backup: Backup,
  { location, spec, statefulSet }: {
    readonly location: string;
    readonly spec: BackupSpec;
    readonly statefulSet: StatefulSet;
  },
): Job {
  const metadata = jobMetadata(backupCheckJobName(backup.metadata), backup, spec.cluster.name);
  const job = renderSingleContainerJob(metadata, statefulSet.spec.template, {
    name: CHECK_CONTAINER,
    args: ["backup", "inspect", "--path", location, "--backup-name", backup.metadata.name],
    storage: spec,
  });
  return { ...job, spec: { ...job.spec, ttlSecondsAfterFinished: TTL_SECONDS } };
}
