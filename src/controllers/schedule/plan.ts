// What a pass over a BackupSchedule does. Pure. Each thing that is due has a name that follows from its time, so that a pass
// which is repeated makes nothing twice: a Backup, a drill, the removal of what is too old.

import { type Backup, isDump } from "../../api/backup/backup.ts";
import type {
  BackupSchedule,
  ScheduleSpec,
  ScheduleStatus,
} from "../../api/backup/backup-schedule.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import { findCondition, isTrue } from "../../api/conditions.ts";
import { backups as backupType } from "../../api/group.ts";
import { jobs as jobType } from "../../api/kinds.ts";
import { SCHEDULE_LABEL } from "../../api/labels.ts";
import { epochOf } from "../../api/backup/log-archive.ts";
import { scheduledBackupName } from "../../api/names.ts";
import { formatTime, parseTime } from "../../base/clock.ts";
import type { Action } from "../write/apply.ts";
import { mayBeSameStorage } from "../backup/archive-match.ts";
import { isOver } from "../jobs/job-controller.ts";
import { chooseDrill } from "./drills.ts";
import {
  HISTORY_ANNOTATION,
  historyStart,
  isOfCurrentHistory,
  OUT_OF_TURN_ANNOTATION,
} from "./history.ts";
import { planRemovals } from "./removals.ts";
import { renderDrill } from "./render-jobs.ts";
import { completedAt } from "./retention.ts";
import type { ScheduleSnapshot } from "./snapshot.ts";
import { readTimes, type Times } from "./times.ts";
import type { Verdict } from "./verdict.ts";

export type SchedulePlan = {
  readonly actions: readonly Action[];
  /** The times that are dealt with now. */
  readonly begun: Pick<ScheduleStatus, "lastBackup" | "lastDrill" | "outOfTurnFor">;
  readonly nextBackup?: number | undefined;
  /** Why the spec cannot be followed. */
  readonly refusal?: string;
  /** Why a backup that is due does not begin, or was left out. */
  readonly late?: string;
  /** The condition Pruned; absent if the spec cannot be followed. */
  readonly pruned?: Verdict;
};

/** The newest complete one. */
export function newestComplete(backups: readonly Backup[]): Backup | undefined {
  const timeOf = ({ status }: Backup) => status?.timeCompleted ?? "";
  return backups.filter(({ status }) => isTrue(status?.conditions, "Complete"))
    .toSorted((a, b) => timeOf(a) < timeOf(b) ? -1 : 1).at(-1);
}

/** What was dealt with until now. */
export function begunBefore({ status }: BackupSchedule): SchedulePlan["begun"] {
  const { lastBackup, lastDrill, outOfTurnFor } = status ?? {};
  return {
    ...(lastBackup !== undefined && { lastBackup }),
    ...(lastDrill !== undefined && { lastDrill }),
    ...(outOfTurnFor !== undefined && { outOfTurnFor }),
  };
}

export function planSchedule(snapshot: ScheduleSnapshot, now: number): SchedulePlan {
  const { parsed, schedule } = snapshot;
  const { metadata } = schedule;
  const begun = begunBefore(schedule);
  // The cause is gone: the next one gets a backup out of turn again.
  if (isTrue(snapshot.cluster?.status?.conditions, "Archiving")) delete begun.outOfTurnFor;
  if (!parsed.ok || metadata.deletionTimestamp !== undefined) return { actions: [], begun };
  const { spec } = parsed;
  const since = parseTime(metadata.creationTimestamp) ?? now;
  let times: Times;
  let drills: Times | undefined;
  try {
    times = readTimes(spec.schedule, { timeZone: spec.timeZone, since });
    drills = spec.drill === undefined
      ? undefined
      : readTimes(spec.drill, { timeZone: spec.timeZone, since });
  } catch (error) {
    return { actions: [], begun, refusal: error instanceof Error ? error.message : String(error) };
  }
  const removals = planRemovals(snapshot, spec, now);
  if (spec.suspend) return { actions: removals.actions, begun, pruned: removals.verdict };
  const due = dueBackup(snapshot, { spec, times, since, now });
  const drill = dueDrill(snapshot, drills?.lastUntil(now), removals.leaving);
  return {
    actions: [...due.actions, ...drill.actions, ...removals.actions],
    pruned: removals.verdict,
    begun: { ...begun, ...due.begun, ...drill.begun },
    nextBackup: times.nextAfter(now),
    ...(due.late !== undefined && { late: due.late }),
  };
}

type Due = Pick<SchedulePlan, "actions" | "begun" | "late">;
const NOTHING: Due = { actions: [], begun: {} };

/** The primary's agent has this long to find a new backup, before another is made out of turn. */
const SETTLE_MS = 600_000;
/** A working agent reports a new backup within this time, plus the archive's interval. */
const SEEN_MS = 30_000;

/** Whether the Cluster's archive has no backup from which it can be replayed. */
export function lacksBackup(cluster: Cluster | undefined): boolean {
  return findCondition(cluster?.status?.conditions, "Archiving")?.reason === "NoBackup";
}

/** One for each cause, and only where it can help: if it does not, another would not either. */
function backupOutOfTurn(snapshot: ScheduleSnapshot, spec: ScheduleSpec, now: number): Due {
  const { backups, cluster, schedule: { status } } = snapshot;
  const { backupTemplate: template } = spec;
  const { bootstrap, recovery } = cluster?.status ?? {};
  const epoch = epochOf({ bootstrap, restarts: recovery?.restarts });
  const archive = cluster?.spec?.archive;
  if (!lacksBackup(cluster) || epoch === undefined || epoch === status?.outOfTurnFor) {
    return NOTHING;
  }
  if (archive === undefined || isDump(template)) return NOTHING;
  if (!mayBeSameStorage(template.storageProvider, archive.storageProvider)) return NOTHING;
  // The agent had seen a backup that is well older than the failure, so that one does not help.
  const archiving = findCondition(cluster?.status?.conditions, "Archiving");
  const failedAt = parseTime(archiving?.lastTransitionTime) ?? -Infinity;
  const seenUntil = failedAt - SEEN_MS - (archive.intervalSeconds ?? 0) * 1000;
  const isRecent = (time: number): boolean => now - time <= SETTLE_MS && time >= seenUntil;
  // By the status too: the watch may not have delivered the last Backup yet.
  const last = parseTime(status?.lastBackup) ?? now;
  const mayHelpYet = isRecent(last) && last >= (historyStart(cluster) ?? 0) ||
    backups.some((backup) =>
      !isOver(backup) || isOfCurrentHistory(backup, cluster) && isRecent(completedAt(backup))
    );
  if (mayHelpYet) return NOTHING;
  const action = createBackup(snapshot, { spec, slot: now, outOfTurnFor: epoch });
  return { actions: [action], begun: { lastBackup: formatTime(now), outOfTurnFor: epoch } };
}

function dueBackup(
  snapshot: ScheduleSnapshot,
  { now, since, spec, times }: {
    readonly spec: ScheduleSpec;
    readonly times: Times;
    readonly since: number;
    readonly now: number;
  },
): Due {
  const { backups, schedule: { status } } = snapshot;
  const done = parseTime(status?.lastBackup);
  const slot = done === undefined ? since : times.lastUntil(now);
  if (slot === undefined || done !== undefined && slot <= done) {
    return backupOutOfTurn(snapshot, spec, now);
  }
  const deadlineMs = (spec.startingDeadlineSeconds ?? Infinity) * 1000;
  if (now - slot > deadlineMs) {
    const late = `The backup of ${formatTime(slot)} was left out: it could not begin in time`;
    return { actions: [], begun: { lastBackup: formatTime(slot) }, late };
  }
  const running = backups.find((backup) => !isOver(backup));
  if (running !== undefined) {
    const late = `The backup of ${formatTime(slot)} begins when ${running.metadata.name} has ended`;
    return { ...NOTHING, late };
  }
  const action = createBackup(snapshot, { spec, slot });
  return { actions: [action], begun: { lastBackup: formatTime(slot) } };
}

function createBackup(
  { cluster, schedule }: ScheduleSnapshot,
  { outOfTurnFor, slot, spec }: {
    readonly spec: ScheduleSpec;
    readonly slot: number;
    readonly outOfTurnFor?: string;
  },
): Action {
  const { name, namespace } = schedule.metadata;
  const start = historyStart(cluster);
  const object: Backup = {
    apiVersion: `${backupType.group}/${backupType.version}`,
    kind: backupType.kind,
    metadata: {
      name: scheduledBackupName(name, formatTime(slot)),
      ...(namespace !== undefined && { namespace }),
      labels: { [SCHEDULE_LABEL]: name },
      annotations: {
        ...(start !== undefined && { [HISTORY_ANNOTATION]: formatTime(start) }),
        ...(outOfTurnFor !== undefined && { [OUT_OF_TURN_ANNOTATION]: outOfTurnFor }),
      },
    },
    spec: spec.backupTemplate,
  };
  const reason = outOfTurnFor === undefined ? "it is due" : "the archive has no usable backup";
  return { type: "create", resource: backupType, object, reason, mayExist: true };
}

function dueDrill(
  snapshot: ScheduleSnapshot,
  slot: number | undefined,
  leaving: readonly Backup[],
): Due {
  const { schedule: { status }, statefulSet } = snapshot;
  if (slot === undefined || slot <= (parseTime(status?.lastDrill) ?? 0)) return NOTHING;
  const drill = chooseDrill(snapshot, leaving);
  // It stays due until it can start.
  if (drill === undefined || statefulSet === undefined) return NOTHING;
  const at = formatTime(slot);
  const object = renderDrill(snapshot, { ...drill, statefulSet, at });
  return {
    actions: [{ type: "create", resource: jobType, object, reason: "it is due", mayExist: true }],
    begun: { lastDrill: at },
  };
}
