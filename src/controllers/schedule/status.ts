// Derives the status of a BackupSchedule: the last good backup, the last restore test and any
// problems. Pure.

import { type Backup, isLogicalDump } from "../../api/backup/backup.ts";
import type { ScheduleStatus } from "../../api/backup/backup-schedule.ts";
import { snapshotClassOf } from "../../api/backup/volume-snapshot.ts";
import {
  type BackupConditionType,
  findCondition,
  isConditionTrue,
  type NewCondition,
  type ScheduleConditionReason,
  type ScheduleConditionType,
  setCondition,
} from "../../api/conditions.ts";
import { describeIssues } from "../../api/parse-spec.ts";
import { formatTime } from "../../base/clock.ts";
import { findBackupArchiveMismatches, isBackupOfCluster } from "../backup/archive-match.ts";
import { distrustOf } from "../backup/distrust.ts";
import { describeLackOfUpload } from "../../api/backup/damage.ts";
import { snapshotSourceOf } from "../jobs/snapshot-source.ts";
import { deriveBaseCheck } from "./base-check.ts";
import { deriveRestoreTestResult } from "./drills.ts";
import { lacksBackupForLogReplay, newestCompleteBackup, type SchedulePlan } from "./plan.ts";
import { isDamagedBackup } from "./retention.ts";
import type { ScheduleReconcileInput } from "./snapshot.ts";
import type { ScheduleCondition } from "./verdict.ts";

const INVALID_SPEC: ScheduleCondition = {
  status: "False",
  reason: "InvalidSpec",
  message: "The spec is invalid; see the condition Healthy",
};

export function deriveScheduleStatus(
  snapshot: ScheduleReconcileInput,
  plan: SchedulePlan,
  now: number,
): ScheduleStatus {
  const { backups, schedule: { metadata: { generation }, status = {} } } = snapshot;
  const good = backups.filter((one) =>
    !isDamagedBackup(one, snapshot.cluster) &&
    !(isConditionTrue(one.status?.conditions, "Complete") && distrustOf(one, snapshot.cluster))
  );
  const newest = newestCompleteBackup(good)?.status?.timeCompleted ??
    (good.length < backups.length ? undefined : status.lastComplete);
  const { lastVerified, lastVerifiedBackup, lastVerifiedFrom, verdict: verified } =
    deriveRestoreTestResult(snapshot);
  const pruned = plan.pruned ?? INVALID_SPEC;
  const matches = deriveArchiveCondition(snapshot);
  const { lostBases, problem } = deriveBaseCheck(snapshot);
  const backedUp = deriveBackupHealth(snapshot, plan, plan.refusedCheck ?? problem);
  // Either of these problems makes the condition Healthy False, even if the backups succeed:
  //   - Expired backups cannot be deleted.
  //   - Point-in-time recovery has no backup to start from, because the backups are not in the same
  //     storage as the archived binary logs.
  const isArchiveUnusable = matches.reason === "ArchiveElsewhere" &&
    lacksBackupForLogReplay(snapshot.cluster);
  const trouble = isArchiveUnusable
    ? matches
    : pruned.reason === "RemovalFailed"
    ? pruned
    : undefined;
  const warning = deriveSnapshotWarning(snapshot);
  const verdicts: Partial<Record<ScheduleConditionType, ScheduleCondition>> = {
    Healthy: backedUp.status === "True" ? trouble ?? backedUp : backedUp,
    Verified: plan.refusedTest === undefined ? verified : {
      status: "False",
      reason: "DrillFailed",
      message:
        `The restore test could not start: ${plan.refusedTest}. It is retried: allow its Job, or set spec.drill to never`,
    },
    Pruned: pruned,
    MatchesArchive: matches,
    ...(warning && { Warning: warning }),
    Stalled: backedUp.reason === "InvalidSpec" || backedUp.reason === "BackupsDisabled"
      ? { ...backedUp, status: "True" }
      : { status: "False", reason: "AsExpected", message: "The spec is accepted" },
  };
  const conditions = Object.entries(verdicts).map((
    [type, verdict],
  ): NewCondition<ScheduleConditionType, ScheduleConditionReason> => ({
    type: type as ScheduleConditionType,
    ...verdict,
    ...(generation !== undefined && { observedGeneration: generation }),
  }));
  return {
    ...(generation !== undefined && { observedGeneration: generation }),
    conditions: conditions.reduce(
      (all, condition) => setCondition(all, condition, now),
      (status.conditions ?? []).filter(({ type }) => type !== "Warning" || warning),
    ),
    ...plan.handled,
    ...(lostBases !== undefined && { lostBases }),
    ...(plan.nextBackup !== undefined && { nextBackup: formatTime(plan.nextBackup) }),
    ...(newest !== undefined && { lastComplete: newest }),
    ...(lastVerified !== undefined && { lastVerified }),
    ...(lastVerifiedBackup !== undefined && { lastVerifiedBackup }),
    ...(lastVerifiedFrom !== undefined && { lastVerifiedFrom }),
  };
}

function deriveSnapshotWarning(
  { allBackups, cluster, parsed }: ScheduleReconcileInput,
): ScheduleCondition | undefined {
  if (!parsed.ok || !cluster || !snapshotClassOf(parsed.spec.backupTemplate)) return undefined;
  const own = allBackups.filter((one) => isBackupOfCluster(one, cluster));
  const message = own.some(snapshotSourceOf) ? describeLackOfUpload(own) : undefined;
  return message === undefined ? undefined : { status: "True", reason: "OnlySnapshots", message };
}

function deriveBackupHealth(
  { backups, cluster, parsed }: ScheduleReconcileInput,
  plan: SchedulePlan,
  checkProblem: string | undefined,
): ScheduleCondition {
  const no = (reason: ScheduleConditionReason, message: string): ScheduleCondition => (
    { status: "False", reason, message }
  );
  if (!parsed.ok) return no("InvalidSpec", describeIssues(parsed.issues));
  if (plan.refusal !== undefined) return no("InvalidSpec", plan.refusal);
  if (parsed.spec.suspend) return no("Suspended", "No backups are taken while spec.suspend is set");
  const sorted = backups.toSorted((a, b) => a.metadata.name < b.metadata.name ? -1 : 1);
  const is = (type: BackupConditionType) => ({ status }: Backup) =>
    isConditionTrue(status?.conditions, type);
  const messageOf = ({ status }: Backup) => findCondition(status?.conditions, "Complete")?.message;
  const last = sorted.findLast((one) => is("Complete")(one) || is("Failed")(one));
  if (last !== undefined && is("Failed")(last)) {
    return no("BackupFailed", `Backup ${last.metadata.name} has failed: ${messageOf(last)}`);
  }
  if (last !== undefined && isDamagedBackup(last, cluster)) {
    return no(
      "BackupFailed",
      `Backup ${last.metadata.name} has lost objects, logs or a key. Check the storage and that Backup's conditions, and take a new backup`,
    );
  }
  const doubt = distrustOf(last, cluster);
  if (doubt !== undefined) {
    return no(
      "BackupFailed",
      `Backup ${last?.metadata.name} is ${doubt.level}, because ${doubt.cause}. Retention does not count it. Repair the Cluster before the next backup`,
    );
  }
  if (plan.late !== undefined) return no("BackupLate", plan.late);
  const newest = sorted.at(-1);
  const why = newest === undefined || newest === last || is("Running")(newest)
    ? undefined
    : messageOf(newest);
  if (why !== undefined) {
    return no("BackupLate", `Backup ${newest?.metadata.name} is waiting: ${why}`);
  }
  if (checkProblem !== undefined) {
    return no("BackupFailed", `The differentials' bases cannot be checked: ${checkProblem}`);
  }
  if (last === undefined) return no("Running", "No backup is complete yet");
  return { status: "True", reason: "Stored", message: `Backup ${last.metadata.name} is complete` };
}

function deriveArchiveCondition({ cluster, parsed }: ScheduleReconcileInput): ScheduleCondition {
  if (!parsed.ok) return INVALID_SPEC;
  const { backupTemplate } = parsed.spec;
  const mismatches = findBackupArchiveMismatches(backupTemplate, cluster);
  // Another storage needs no action while the archive has a backup, but clear logs always do.
  const mostSerious = mismatches.at(lacksBackupForLogReplay(cluster) ? 0 : -1);
  if (cluster?.spec?.archive === undefined || isLogicalDump(backupTemplate) && !mostSerious) {
    const message = "Point-in-time recovery needs physical backups and a Cluster with spec.archive";
    return { status: "False", reason: "NoArchive", message };
  }
  if (mostSerious === undefined) {
    const message = "The backups are in the same storage as the Cluster's archive";
    return { status: "True", reason: "AsExpected", message };
  }
  const message = mismatches.map(({ message }) => message).join(". ");
  return { status: "False", reason: mostSerious.reason, message };
}
