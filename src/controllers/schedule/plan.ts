// Plans one reconcile of a BackupSchedule: Backups, restore tests and removals. Pure. Names are
// deterministic, so a repeated reconcile creates nothing twice.

import { type Backup, isLogicalDump } from "../../api/backup/backup.ts";
import {
  type BackupSchedule,
  NEVER,
  type ScheduleSpec,
  type ScheduleStatus,
} from "../../api/backup/backup-schedule.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import { findCondition, isConditionTrue } from "../../api/conditions.ts";
import { backups as backupType } from "../../api/group.ts";
import { type Job, jobs as jobType } from "../../api/kinds.ts";
import { SCHEDULE_LABEL } from "../../api/labels.ts";
import { transactionHistoryId } from "../../api/backup/log-archive.ts";
import { mayBeSameStorage } from "../../api/backup/storage-provider.ts";
import { snapshotClassOf, volumeSnapshots } from "../../api/backup/volume-snapshot.ts";
import { isBaseCheckJobName, isRestoreTestJobName, scheduledBackupName } from "../../api/names.ts";
import { formatTime, parseTime } from "../../base/clock.ts";
import { describeError } from "../../base/errors.ts";
import type { KubeWrite, KubeWriteResults } from "../write/apply.ts";
import { describeNewClearArchivePairing } from "../backup/archive-key.ts";
import { describeOwnSnapshotKey } from "../backup/volume-snapshot/plan.ts";
import { isFinishedOrDeleting } from "../jobs/job-controller.ts";
import { planBaseCheck } from "./base-check.ts";
import { planBase } from "./differentials.ts";
import { latestRestoreTestJobs, planRestoreTest } from "./drills.ts";
import {
  DATA_HISTORY_START_ANNOTATION,
  isAfterLastBootstrapOrRecovery,
  lastBootstrapOrRecoveryTime,
  UNSCHEDULED_BACKUP_ANNOTATION,
} from "./history.ts";
import { planBackupRemovals } from "./removals.ts";
import { backupCompletionTime } from "./retention.ts";
import { planEndOfUnboundTest } from "./snapshot-drills.ts";
import type { ScheduleReconcileInput } from "./snapshot.ts";
import { parseSchedule, type ScheduleDueTimes } from "../jobs/times.ts";
import type { ScheduleCondition } from "./verdict.ts";

export type SchedulePlan = {
  readonly actions: readonly KubeWrite[];
  /**
   * When the last backup and the last restore test were due, counting only those that were started
   * or skipped. The status stores these times, so that nothing runs twice for the same due time.
   */
  readonly handled: Pick<
    ScheduleStatus,
    "lastBackup" | "lastDrill" | "nextDrill" | "nextBaseCheck" | "outOfTurnFor"
  >;
  readonly nextBackup?: number | undefined;
  /** Why the name, a cron expression or the encryption is refused. */
  readonly refusal?: string;
  /** Why a due backup has not started or was skipped. */
  readonly late?: string;
  /** Why the API server has refused the Job of a restore test, or of the check of bases. */
  readonly refusedTest?: string;
  readonly refusedCheck?: string;
  /** The error of any other write. It fails the reconcile. */
  readonly error?: unknown;
  /** The condition Pruned; absent if the spec is invalid. */
  readonly pruned?: ScheduleCondition;
};

const MAX_NAME_LENGTH = 63;

export function newestCompleteBackup(backups: readonly Backup[]): Backup | undefined {
  const timeOf = ({ status }: Backup) => status?.timeCompleted ?? "";
  return backups.filter(({ status }) => isConditionTrue(status?.conditions, "Complete"))
    .toSorted((a, b) => timeOf(a) < timeOf(b) ? -1 : 1).at(-1);
}

export function planSchedule(snapshot: ScheduleReconcileInput, now: number): SchedulePlan {
  const { parsed, schedule } = snapshot;
  const { metadata } = schedule;
  const { lastBackup, lastDrill, outOfTurnFor } = schedule.status ?? {};
  const handled: SchedulePlan["handled"] = { lastBackup, lastDrill, outOfTurnFor };
  // `outOfTurnFor` records that an extra backup was taken because point-in-time recovery had none
  // to start from. It prevents a second extra backup. Clear it once the Cluster's condition
  // Archiving is True, so that the operator can react if the problem returns.
  if (isConditionTrue(snapshot.cluster?.status?.conditions, "Archiving")) {
    delete handled.outOfTurnFor;
  }
  if (!parsed.ok || metadata.deletionTimestamp !== undefined) return { actions: [], handled };
  const { spec } = parsed;
  if (metadata.name.length > MAX_NAME_LENGTH) {
    const refusal = `The name has more than ${MAX_NAME_LENGTH} characters, so it cannot be a ` +
      "label of the Backups: create the BackupSchedule with a shorter name";
    return { actions: [], handled, refusal };
  }
  // A namespace restore brings back copies, which count before they are checked.
  const copies = snapshot.allBackups.filter(({ metadata: { labels, namespace } }) =>
    labels?.[SCHEDULE_LABEL] === metadata.name && namespace === metadata.namespace
  );
  const earlier = [...snapshot.backups, ...copies];
  const refusal = describeOwnSnapshotKey(spec.backupTemplate, snapshot.cluster) ??
    describeNewClearArchivePairing(spec.backupTemplate, snapshot.cluster, earlier);
  if (refusal !== undefined) return { actions: [], handled, refusal };
  const since = parseTime(metadata.creationTimestamp) ?? now;
  let times: ScheduleDueTimes;
  let drills: ScheduleDueTimes | undefined;
  try {
    times = parseSchedule(spec.schedule, { timeZone: spec.timeZone, since });
    drills = spec.drill === undefined || spec.drill === NEVER
      ? undefined
      : parseSchedule(spec.drill, { timeZone: spec.timeZone, since });
  } catch (error) {
    return {
      actions: [],
      handled,
      refusal: error instanceof Error ? error.message : String(error),
    };
  }
  const removals = planBackupRemovals(snapshot, spec, now);
  const check = planBaseCheck(snapshot, spec, now);
  if (check.next !== undefined) handled.nextBaseCheck = check.next;
  const ending = planEndOfUnboundTest(snapshot, latestRestoreTestJobs(snapshot.jobs).running, now);
  const upkeep = [...removals.actions, ...createJob(check.job), ...ending];
  if (spec.suspend) return { actions: upkeep, handled, pruned: removals.verdict };
  const due = dueBackup(snapshot, { spec, times, since, now });
  const { job, ...drillTimes } = planRestoreTest(snapshot, removals.removing, {
    slot: drills?.lastDue(now),
    now,
  });
  return {
    actions: [...due.actions, ...createJob(job), ...upkeep],
    pruned: removals.verdict,
    handled: { ...handled, ...due.handled, ...drillTimes },
    nextBackup: times.nextAfter(now),
    ...(due.late !== undefined && { late: due.late }),
  };
}

function createJob(object: Job | undefined): KubeWrite[] {
  return object
    ? [{ type: "create", resource: jobType, object, reason: "it is due", mayExist: true }]
    : [];
}

/**
 * Corrects the plan after one of its writes has failed. What that write was for stays due, so the
 * next reconcile tries it again. A refused restore test or check does not make the backups late.
 */
export function withFailedWrite(
  plan: SchedulePlan,
  { status = {} }: BackupSchedule,
  { action: { object, type }, error }: NonNullable<KubeWriteResults["failure"]>,
): SchedulePlan {
  const { lastBackup, lastDrill, nextBaseCheck, nextDrill, outOfTurnFor } = status;
  const { name } = object.metadata;
  const cause = describeError(error);
  const revert = (times: SchedulePlan["handled"]) => ({
    ...plan,
    handled: { ...plan.handled, ...times },
  });
  if (type === "patch") return { ...plan, error };
  if (object.kind === volumeSnapshots.kind) {
    const message = `The expired VolumeSnapshot ${name} cannot be deleted: ${cause}. It is retried`;
    return { ...plan, pruned: { status: "False", reason: "RemovalFailed", message }, error };
  }
  if (object.kind === jobType.kind && isRestoreTestJobName(name)) {
    return { ...revert({ lastDrill, nextDrill }), refusedTest: cause };
  }
  if (object.kind === jobType.kind && isBaseCheckJobName(name)) {
    return { ...revert({ nextBaseCheck }), refusedCheck: cause };
  }
  return { ...revert({ lastBackup, outOfTurnFor }), late: cause, error };
}

type Due = Pick<SchedulePlan, "actions" | "handled" | "late">;
const NOTHING: Due = { actions: [], handled: {} };

/**
 * The minimum time between a backup and an extra, unscheduled backup for point-in-time recovery.
 * The first backup may make the extra one unnecessary, but the primary's agent needs time to find
 * it and to report that.
 */
const UNSCHEDULED_BACKUP_DELAY_MS = 600_000;
/**
 * The primary's agent normally reports a new backup in the Cluster's status within
 * spec.archive.intervalSeconds plus this delay.
 */
const REPORT_DELAY_MS = 30_000;

/** True if the Cluster has no backup on which its archived binary logs can be replayed. */
export function lacksBackupForLogReplay(cluster: Cluster | undefined): boolean {
  return findCondition(cluster?.status?.conditions, "Archiving")?.reason === "NoBackup";
}

/**
 * Plans an unscheduled backup if the Cluster has no backup on which its archived binary logs can be
 * replayed. Only one such backup is taken until the problem clears. If that backup does not solve
 * the problem, further ones would not either, unless the archive has a newer gap than that backup.
 */
function planUnscheduledBackup(
  snapshot: ScheduleReconcileInput,
  spec: ScheduleSpec,
  now: number,
): Due {
  const { backups, cluster, schedule: { status } } = snapshot;
  const { backupTemplate: template } = spec;
  const { bootstrap, recovery } = cluster?.status ?? {};
  const epoch = transactionHistoryId({ bootstrap, restarts: recovery?.restarts });
  const archive = cluster?.spec?.archive;
  if (!lacksBackupForLogReplay(cluster) || epoch === undefined) return NOTHING;
  const last = parseTime(status?.lastBackup) ?? now;
  const gapAt = parseTime(cluster?.status?.recoveryWindow?.gap?.at) ?? -Infinity;
  // A Cluster that is recreated on its volumes keeps its epoch, but archives to a new folder.
  const startedAt = lastBootstrapOrRecoveryTime(cluster) ?? 0;
  if (epoch === status?.outOfTurnFor && Math.max(gapAt, startedAt) <= last) return NOTHING;
  if (archive === undefined || isLogicalDump(template)) return NOTHING;
  if (snapshotClassOf(template) !== undefined) return NOTHING;
  if (!mayBeSameStorage(template.storageProvider, archive.storageProvider)) return NOTHING;
  // The agent's report "NoBackup" may be out of date, because the agent needs some time to notice a
  // new backup. So wait if a backup is running or has finished recently. Backups from before
  // `seenUntil` are ignored, because the agent had already seen them when it reported.
  const archiving = findCondition(cluster?.status?.conditions, "Archiving");
  const failedAt = parseTime(archiving?.lastTransitionTime) ?? -Infinity;
  const seenUntil = failedAt - REPORT_DELAY_MS - (archive.intervalSeconds ?? 0) * 1000;
  const isRecent = (time: number): boolean =>
    now - time <= UNSCHEDULED_BACKUP_DELAY_MS && time >= seenUntil;
  // Also use the time of the last backup from the schedule's status, because the watch cache may
  // not have that Backup yet.
  const mayHelpYet = isRecent(last) && last >= startedAt ||
    backups.some((backup) =>
      !isFinishedOrDeleting(backup) ||
      isAfterLastBootstrapOrRecovery(backup, cluster) && isRecent(backupCompletionTime(backup))
    );
  if (mayHelpYet) return NOTHING;
  const action = createBackup(snapshot, { spec, slot: now, outOfTurnFor: epoch, now });
  return { actions: [action], handled: { lastBackup: formatTime(now), outOfTurnFor: epoch } };
}

function dueBackup(
  snapshot: ScheduleReconcileInput,
  { now, since, spec, times }: {
    readonly spec: ScheduleSpec;
    readonly times: ScheduleDueTimes;
    readonly since: number;
    readonly now: number;
  },
): Due {
  const { backups, schedule: { status } } = snapshot;
  const done = parseTime(status?.lastBackup);
  const slot = done === undefined ? since : times.lastDue(now);
  if (slot === undefined || done !== undefined && slot <= done) {
    return planUnscheduledBackup(snapshot, spec, now);
  }
  const deadlineMs = (spec.startingDeadlineSeconds ?? Infinity) * 1000;
  if (now - slot > deadlineMs) {
    const late = `The backup due at ${
      formatTime(slot)
    } was skipped: it did not start within spec.startingDeadlineSeconds`;
    return { actions: [], handled: { lastBackup: formatTime(slot) }, late };
  }
  const running = backups.find((backup) => !isFinishedOrDeleting(backup));
  if (running !== undefined) {
    const late = `The backup due at ${
      formatTime(slot)
    } is waiting for ${running.metadata.name} to finish`;
    return { ...NOTHING, late };
  }
  const action = createBackup(snapshot, { spec, slot, now, nextBackup: times.nextAfter(now) });
  return { actions: [action], handled: { lastBackup: formatTime(slot) } };
}

function createBackup(
  { backups, cluster, schedule }: ScheduleReconcileInput,
  { nextBackup, now, outOfTurnFor, slot, spec }: {
    readonly spec: ScheduleSpec;
    readonly slot: number;
    readonly now: number;
    readonly nextBackup?: number | undefined;
    readonly outOfTurnFor?: string;
  },
): KubeWrite {
  const { name, namespace } = schedule.metadata;
  const start = lastBootstrapOrRecoveryTime(cluster);
  const object: Backup = {
    apiVersion: `${backupType.group}/${backupType.version}`,
    kind: backupType.kind,
    metadata: {
      name: scheduledBackupName(name, formatTime(slot)),
      ...(namespace !== undefined && { namespace }),
      labels: { [SCHEDULE_LABEL]: name },
      annotations: {
        ...(start !== undefined && { [DATA_HISTORY_START_ANNOTATION]: formatTime(start) }),
        ...(outOfTurnFor !== undefined && { [UNSCHEDULED_BACKUP_ANNOTATION]: outOfTurnFor }),
        ...planBase({ backups, cluster }, spec, { now, nextBackup }),
      },
    },
    spec: spec.backupTemplate,
  };
  const reason = outOfTurnFor === undefined
    ? "a scheduled backup is due"
    : "the archive has no usable backup";
  return { type: "create", resource: backupType, object, reason, mayExist: true };
}
