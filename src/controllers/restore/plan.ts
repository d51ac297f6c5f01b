// What a pass over a Restore does: a ladder, the first rung that fits decides. Pure.
//
//   refused    the spec, the Backup or the age of the Restore forbid it
//   begun      the Cluster begins with the data of a physical backup (in-place.ts)
//   running    its Job loads the dump, or brings the data
//   loaded     its Job has ended well
//   failed     its Job has failed, or is gone
//   waiting    Cluster, Backup or something that this names is not there
//   begin      the Job is made
// Why this matters: a dump takes the place of what applications write. So a Restore is tried once, and never begins at a
// time when nobody expects it any more.

import { isDump, parseBackupSpec } from "../../api/backup/backup.ts";
import { findCondition, isTrue, type RestoreReason } from "../../api/conditions.ts";
import type { Job } from "../../api/kinds.ts";
import { loadJobName } from "../../api/names.ts";
import { describeIssues } from "../../api/parse-spec.ts";
import type { RestoreSpec, RestoreStatus } from "../../api/backup/restore.ts";
import { describeUntilProblem } from "../../api/backup/recovery-target.ts";
import { parseTime } from "../../base/clock.ts";
import { describeMovedArchive } from "../backup/archive-match.ts";
import { BACKUPS_DISABLED } from "../backup/availability.ts";
import { renderPlainJob } from "../jobs/plain-job.ts";
import { readyCluster } from "../jobs/job-controller.ts";
import { describeDelay, jobMetadata, jobOutcome } from "../jobs/storage-job.ts";
import { beginCopy, followCopy, hasBegun, isCopy, whenBack } from "./in-place.ts";
import { AGAIN, RECHECK_MS, type RestorePlan, type RestoreSnapshot } from "./snapshot.ts";

const CONTAINER = "load";
const LATEST_MS = 3_600_000;

export function planRestore(snapshot: RestoreSnapshot, now: number): RestorePlan {
  const { jobs: [job], parsed, restore: { metadata, status } } = snapshot;
  const refuse = (message: string): RestorePlan => ({ reason: "Refused", message });
  if (!parsed.ok) return refuse(`${describeIssues(parsed.issues)}. Then ${AGAIN}`);
  const { spec } = parsed;
  if (hasBegun(snapshot)) return whenBack(snapshot, spec);
  if (status?.restoredTo !== undefined) {
    const message = "The data was restored, but before the Cluster ran on it, a later Restore " +
      "replaced it or the Cluster was deleted";
    return { reason: "JobFailed", message };
  }
  if (job !== undefined) {
    return isCopy(job) ? followCopy(snapshot, job, spec) : follow(snapshot, job);
  }
  if (status?.timeStarted !== undefined) {
    const risk = spec.previousData === "Delete"
      ? ". If the volume had no room for both, the first member's previous data may be gone"
      : "";
    const message =
      `Its Job was deleted, and how much was restored is not known: look, and ${AGAIN}${risk}`;
    return { reason: "JobFailed", message };
  }
  if (spec.scheduledMember !== undefined) {
    return refuse(`Another operator has begun it, which spec.scheduledMember says: ${AGAIN}`);
  }
  const problem = describeUntilProblem(spec.until, "spec.until");
  if (problem !== undefined) return refuse(`${problem}. Then ${AGAIN}`);
  const next = beginOrWait(snapshot, spec);
  if (now - (parseTime(metadata.creationTimestamp) ?? 0) <= LATEST_MS) return next;
  const why = next.create === undefined ? `. ${next.message}` : "";
  return refuse(`It could not begin within an hour, and now nobody may expect it: ${AGAIN}${why}`);
}

function follow({ pods }: RestoreSnapshot, job: Job): RestorePlan {
  const outcome = jobOutcome(job, pods, CONTAINER);
  const what = `Job ${job.metadata.name}`;
  switch (outcome.state) {
    case "running": {
      const message = `${what} loads the dump${describeDelay(outcome)}`;
      return { reason: "Running", message, recheckAfterMs: RECHECK_MS };
    }
    case "succeeded":
      return { reason: "Loaded", message: "All of the dump is loaded" };
    case "failed":
      return {
        reason: "JobFailed",
        message:
          `${what} has failed, maybe in the middle: ${outcome.failure}. Put that right, and ${AGAIN}`,
      };
  }
}

function beginOrWait(snapshot: RestoreSnapshot, spec: RestoreSpec): RestorePlan {
  const { backup, missing, restore } = snapshot;
  const { namespace } = restore.metadata;
  const wait = (reason: RestoreReason, message: string): RestorePlan => (
    { reason, message, recheckAfterMs: RECHECK_MS }
  );
  const source = `Backup ${namespace}/${spec.backup.name}`;
  if (snapshot.areBackupsDisabled) return wait("BackupsDisabled", BACKUPS_DISABLED);
  if (backup === undefined) return wait("BackupNotReady", `${source} does not exist`);
  const { conditions, outcome, sha256 } = backup.status ?? {};
  const told = findCondition(conditions, "Complete")?.message ?? "nothing is known of it yet";
  if (isTrue(conditions, "Failed")) {
    return { reason: "Refused", message: `${source} has failed: ${told}. Take another one` };
  }
  if (!isTrue(conditions, "Complete") || outcome === undefined) {
    return wait("BackupNotReady", `${source} is not complete yet: ${told}`);
  }
  const made = parseBackupSpec(backup.spec);
  if (!made.ok) {
    return { reason: "Refused", message: `${source}: ${describeIssues(made.issues)}` };
  }
  if (!isDump(made.spec)) {
    const moved = spec.until?.latest && describeMovedArchive(backup, snapshot.sourceCluster);
    if (moved) return { reason: "Refused", message: `${moved}. Then ${AGAIN}` };
    return beginCopy(snapshot, spec, { ...made.spec, path: outcome.location });
  }
  if (spec.until !== undefined) {
    const message = `${source} is a dump, and ends where it was made: take out spec.until`;
    return { reason: "Refused", message: `${message}, or take a physical one. Then ${AGAIN}` };
  }
  const ready = readyCluster(snapshot, `${namespace}/${spec.cluster.name}`);
  if (typeof ready === "string") return wait("ClusterNotReady", ready);
  const { cluster, statefulSet } = ready;
  if (missing.length > 0) return wait("ReferenceMissing", missing.join(". "));
  const metadata = jobMetadata(loadJobName(restore.metadata), restore, cluster.metadata.name);
  const job = renderPlainJob(metadata, statefulSet.spec.template, {
    name: CONTAINER,
    args: ["backup", "load", "--path", outcome.location, ...sha256 ? ["--sha256", sha256] : []],
    storage: made.spec,
  });
  // It stays, because it is the record that the dump was loaded.
  const { ttlSecondsAfterFinished: _, ...once } = job.spec;
  const create = { ...job, spec: { ...once, backoffLimit: 0 } };
  const message = `Job ${metadata.name} loads the dump`;
  return { reason: "Running", message, create, recheckAfterMs: RECHECK_MS };
}

/** The status that follows, but for its conditions. */
export function deriveRestoreStatus(
  { jobs: [job], restore: { status = {} } }: RestoreSnapshot,
  plan: Pick<RestorePlan, "reason" | "restoredTo">,
): Omit<RestoreStatus, "conditions"> {
  const timeStarted = status.timeStarted ?? job?.metadata.creationTimestamp;
  const { restoredTo } = plan;
  const timeCompleted = job?.status?.completionTime;
  const isDone = plan.reason === "Loaded" || plan.reason === "Restored";
  return {
    ...(timeStarted !== undefined && { timeStarted }),
    ...(isDone && timeCompleted !== undefined && { timeCompleted }),
    ...(restoredTo !== undefined && { restoredTo }),
  };
}
