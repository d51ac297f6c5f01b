// Restore tests (`spec.drill`): plans the next one, and derives the condition Verified. Pure.
//
// Tests alternate between the newest and the oldest backup that point-in-time recovery can use.
// Testing only the newest would leave the older binary logs untested. The choice alternates only
// after a test has passed. Otherwise a success with one backup could hide a failure with the other.

import { type Backup, isLogicalDump } from "../../api/backup/backup.ts";
import { NEVER, type ScheduleStatus } from "../../api/backup/backup-schedule.ts";
import { describeDistrust } from "../../api/backup/distrust.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import { findCondition, isConditionTrue } from "../../api/conditions.ts";
import type { Job } from "../../api/kinds.ts";
import { isRestoreTestJobName } from "../../api/names.ts";
import { parseRecoveryPoint } from "../../api/backup/recovery-point.ts";
import { formatTime, parseTime } from "../../base/clock.ts";
import { isSameStorage } from "../../api/backup/storage-provider.ts";
import { isBackupOfCluster } from "../backup/archive-match.ts";
import { distrustOf } from "../backup/distrust.ts";
import { isFinishedOrDeleting } from "../jobs/job-controller.ts";
import { completionTimeOf, describeJobProblems, jobOutcome } from "../jobs/storage-job.ts";
import { isAfterLastBootstrapOrRecovery } from "./history.ts";
import { planPeriodicJob } from "./periodic.ts";
import {
  renderRestoreTestJob,
  RESTORE_TEST_ANNOTATIONS,
  type RestoreTest,
  restoreTestContainerName,
} from "./render-jobs.ts";
import { backupCompletionTime } from "./retention.ts";
import { isUntestableSnapshot } from "./snapshot-drills.ts";
import type { ScheduleReconcileInput } from "./snapshot.ts";
import type { ScheduleCondition } from "./verdict.ts";
import { withoutStoredValues } from "../../mysql/error-text.ts";

const WEEK_MS = 7 * 86_400_000;

const isOff = ({ schedule: { spec } }: ScheduleReconcileInput): boolean =>
  spec?.drill === NEVER || isLogicalDump(spec?.backupTemplate ?? {});

/** `slot` is the last due time of `spec.drill`. A test that cannot start yet stays due. */
export function planRestoreTest(
  snapshot: ScheduleReconcileInput,
  removing: readonly Backup[],
  { now, slot }: { readonly now: number; readonly slot: number | undefined },
): Pick<ScheduleStatus, "lastDrill" | "nextDrill"> & { readonly job?: Job } {
  const { backups, schedule, statefulSet } = snapshot;
  const { lastDrill, nextDrill } = schedule.status ?? {};
  const render = (at: string): Job | undefined => {
    const test = chooseRestoreTest(snapshot, removing);
    return test && statefulSet && renderRestoreTestJob(snapshot, { ...test, statefulSet, at });
  };
  if (isOff(snapshot)) return {};
  if (schedule.spec?.drill !== undefined) {
    if (slot === undefined || slot <= (parseTime(lastDrill) ?? 0)) return {};
    const job = render(formatTime(slot));
    return job ? { job, lastDrill: formatTime(slot) } : {};
  }
  // A quota may have room for only one temporary volume.
  const isIdle = backups.every(isFinishedOrDeleting);
  const times = { due: nextDrill, now, periodMs: WEEK_MS };
  const { job, next } = planPeriodicJob(schedule, times, (at) => isIdle ? render(at) : undefined);
  return { nextDrill: next, ...(job && { job, lastDrill: nextDrill }) };
}

/** Picks the next restore test. Undefined if no backup is complete or a test is running. */
function chooseRestoreTest(
  snapshot: ScheduleReconcileInput,
  removing: readonly Backup[],
): RestoreTest | undefined {
  const { backups, cluster, jobs } = snapshot;
  if (latestRestoreTestJobs(jobs).running !== undefined) return undefined;
  const complete = backups
    .filter((backup) =>
      isConditionTrue(backup.status?.conditions, "Complete") && !removing.includes(backup) &&
      !isUntestableSnapshot(backup, cluster)
    )
    .toSorted((a, b) => backupCompletionTime(a) - backupCompletionTime(b));
  const earliest = parseTime(cluster?.status?.recoveryWindow?.earliest);
  // Like a restore, a test takes a doubtful backup only if no other one reaches the present.
  const newest =
    complete.findLast((one) =>
      !distrustOf(one, cluster) && backupCompletionTime(one) >= (earliest ?? 0)
    ) ?? complete.at(-1);
  if (newest === undefined) return undefined;
  const oldest = complete.find((one) =>
    backupCompletionTime(one) >= (earliest ?? Infinity) && canReplay(one, cluster)
  );
  const isOldestNext = deriveRestoreTestResult(snapshot).lastVerifiedFrom === "Newest";
  return isOldestNext && oldest !== undefined && oldest !== newest
    ? { backup: oldest, from: "Oldest", replays: true }
    : { backup: newest, from: "Newest", replays: canReplay(newest, cluster) };
}

/**
 * True if the Cluster's archived binary logs can be replayed on the backup. The backup must be in
 * the same storage as the logs. It must also be a backup of this Cluster, taken after the last
 * Restore or forced recovery.
 */
function canReplay(backup: Backup, cluster: Cluster | undefined): boolean {
  const archive = cluster?.spec?.archive;
  if (cluster === undefined || archive === undefined || backup.spec === undefined) return false;
  if (cluster.status?.disabledFeatures?.includes("archive")) return false;
  return isSameStorage(backup.spec.storageProvider, archive.storageProvider) &&
    isBackupOfCluster(backup, cluster) &&
    isAfterLastBootstrapOrRecovery(backup, cluster);
}

export function latestRestoreTestJobs(
  jobs: readonly Job[],
): { readonly finished: Job | undefined; readonly running: Job | undefined } {
  const drills = jobs.filter(({ metadata }) => isRestoreTestJobName(metadata.name))
    .toSorted((a, b) => a.metadata.name < b.metadata.name ? -1 : 1);
  const isRunning = (job: Job): boolean => jobOutcome(job, [], "").state === "running";
  return {
    finished: drills.findLast((job) => !isRunning(job)),
    running: drills.findLast(isRunning),
  };
}

type LastPassedTest = Pick<
  ScheduleStatus,
  "lastVerified" | "lastVerifiedBackup" | "lastVerifiedFrom"
>;

export type RestoreTestResult = LastPassedTest & {
  /** The condition Verified. */
  readonly verdict: ScheduleCondition;
};

/**
 * Derives the condition Verified from the restore test Jobs. A test's result stays in the status
 * after its Job is deleted. The result is replaced when the next test finishes, or when that test's
 * Pod has a problem.
 */
export function deriveRestoreTestResult(snapshot: ScheduleReconcileInput): RestoreTestResult {
  const { jobs, pods, schedule: { status } } = snapshot;
  const { finished, running } = latestRestoreTestJobs(jobs);
  // Without tests, the time of the last test would keep the alert about its age firing.
  const passed = isOff(snapshot) ? {} : deriveLastPassedTest(finished, status);
  const stored = isOff(snapshot) ? undefined : storedVerdict(snapshot);
  const result = finished === undefined ? stored : deriveFinishedTestCondition(snapshot, finished);
  const outcome = running && jobOutcome(running, pods, restoreTestContainerName(running));
  if (
    outcome?.state === "running" && (result === undefined || describeJobProblems(outcome) !== "")
  ) {
    const message = `Job ${running?.metadata.name} is running a restore test${
      describeJobProblems(outcome)
    }`;
    return { ...passed, verdict: { status: "False", reason: "Running", message } };
  }
  const none: ScheduleCondition = {
    status: "False",
    reason: "NoDrill",
    message: isOff(snapshot)
      ? "Restore tests are off, because spec.drill is never or the backups are logical"
      : "No restore test has finished yet. One starts when it is due, if the schedule is not suspended, the Cluster exists, a backup is complete and no other is running",
  };
  const verdict = result ? { ...result, message: withoutStoredValues(result.message) } : none;
  return { ...passed, verdict };
}

function deriveLastPassedTest(
  finished: Job | undefined,
  { lastVerified, lastVerifiedBackup, lastVerifiedFrom }: LastPassedTest = {},
): LastPassedTest {
  if (finished === undefined || jobOutcome(finished, [], "").state !== "succeeded") {
    return { lastVerified, lastVerifiedBackup, lastVerifiedFrom };
  }
  const { annotations = {} } = finished.metadata;
  return {
    lastVerified: completionTimeOf(finished) ?? lastVerified,
    lastVerifiedBackup: annotations[RESTORE_TEST_ANNOTATIONS.backup],
    lastVerifiedFrom: annotations[RESTORE_TEST_ANNOTATIONS.from] === "Oldest" ? "Oldest" : "Newest",
  };
}

/** A result names its Job, which shows whether that result is already in the status. */
const resultPrefix = ({ metadata }: Job): string => `Job ${metadata.name}`;

/** True if the status already has this test's result, so that its Pod need not be read again. */
export function isTestResultInStatus(job: Job, status: ScheduleStatus | undefined): boolean {
  const { message = "", reason } = findCondition(status?.conditions, "Verified") ?? {};
  return (reason === "DrillPassed" || reason === "DrillFailed") &&
    message.split(/[ :]/).includes(job.metadata.name);
}

function storedVerdict(
  { schedule: { status } }: ScheduleReconcileInput,
): ScheduleCondition | undefined {
  const { message = "", reason } = findCondition(status?.conditions, "Verified") ?? {};
  if (reason === "DrillPassed") return { status: "True", reason, message };
  return reason === "DrillFailed" ? { status: "False", reason, message } : undefined;
}

function deriveFinishedTestCondition(
  snapshot: ScheduleReconcileInput,
  job: Job,
): ScheduleCondition {
  const stored = storedVerdict(snapshot);
  if (stored !== undefined && isTestResultInStatus(job, snapshot.schedule.status)) return stored;
  const { annotations = {} } = job.metadata;
  const backupName = annotations[RESTORE_TEST_ANNOTATIONS.backup];
  const backup = backupName === undefined ? "a backup" : `Backup ${backupName}`;
  const outcome = jobOutcome(job, snapshot.pods, restoreTestContainerName(job));
  if (outcome.state !== "succeeded") {
    const message = `${resultPrefix(job)} could not restore ${backup}: ${outcome.failure}`;
    return { status: "False", reason: "DrillFailed", message };
  }
  const reached = parseRecoveryPoint(outcome.message)?.time;
  const rest = annotations[RESTORE_TEST_ANNOTATIONS.replays] === "true"
    ? `replayed the archive to ${reached ?? "its end"}`
    : "started a server on the restored data, without replaying an archive";
  const doubt = distrustOf(
    snapshot.backups.find(({ metadata }) => metadata.name === backupName),
    snapshot.cluster,
  );
  const message = `${resultPrefix(job)} restored ${backup} and ${rest}` +
    (doubt === undefined ? "" : `, but ${describeDistrust(doubt)}`);
  return { status: "True", reason: "DrillPassed", message };
}
