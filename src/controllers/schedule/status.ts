// The status of a BackupSchedule: when was the last good backup, does it restore, what is in the way. Pure.

import { type Backup, isDump } from "../../api/backup/backup.ts";
import type { ScheduleStatus } from "../../api/backup/backup-schedule.ts";
import {
  type BackupConditionType,
  findCondition,
  isTrue,
  type NewCondition,
  type ScheduleConditionType,
  type ScheduleReason,
  setCondition,
} from "../../api/conditions.ts";
import { describeIssues } from "../../api/parse-spec.ts";
import { formatTime } from "../../base/clock.ts";
import { findMismatches } from "../backup/archive-match.ts";
import { judgeDrills } from "./drills.ts";
import { lacksBackup, newestComplete, type SchedulePlan } from "./plan.ts";
import type { ScheduleSnapshot } from "./snapshot.ts";
import type { Verdict } from "./verdict.ts";

const NOT_FOLLOWED: Verdict = {
  status: "False",
  reason: "InvalidSpec",
  message: "The spec is not followed; see the condition Healthy",
};

export function deriveScheduleStatus(
  snapshot: ScheduleSnapshot,
  plan: SchedulePlan,
  now: number,
): ScheduleStatus {
  const { backups, schedule: { metadata: { generation }, status = {} } } = snapshot;
  const newest = newestComplete(backups)?.status?.timeCompleted ?? status.lastComplete;
  const { lastVerified, lastVerifiedFrom, verdict: verified } = judgeDrills(snapshot);
  const pruned = plan.pruned ?? NOT_FOLLOWED;
  const matches = judgeArchive(snapshot);
  const made = judgeBackups(snapshot, plan);
  // Backups that complete are not enough if they pile up, or leave the archive useless.
  const isUseless = matches.reason === "ArchiveElsewhere" && lacksBackup(snapshot.cluster);
  const trouble = isUseless ? matches : pruned.reason === "RemovalFailed" ? pruned : undefined;
  const verdicts: Record<ScheduleConditionType, Verdict> = {
    Healthy: made.status === "True" ? trouble ?? made : made,
    Verified: verified,
    Pruned: pruned,
    MatchesArchive: matches,
    Stalled: made.reason === "InvalidSpec" || made.reason === "BackupsDisabled"
      ? { ...made, status: "True" }
      : { status: "False", reason: "AsExpected", message: "Nothing is refused" },
  };
  const conditions = Object.entries(verdicts).map((
    [type, verdict],
  ): NewCondition<ScheduleConditionType, ScheduleReason> => ({
    ...{ type: type as ScheduleConditionType, ...verdict },
    ...(generation !== undefined && { observedGeneration: generation }),
  }));
  return {
    ...(generation !== undefined && { observedGeneration: generation }),
    conditions: conditions.reduce(
      (all, condition) => setCondition(all, condition, now),
      status.conditions ?? [],
    ),
    ...plan.begun,
    ...(plan.nextBackup !== undefined && { nextBackup: formatTime(plan.nextBackup) }),
    ...(newest !== undefined && { lastComplete: newest }),
    ...(lastVerified !== undefined && { lastVerified }),
    ...(lastVerifiedFrom !== undefined && { lastVerifiedFrom }),
  };
}

function judgeBackups({ backups, parsed }: ScheduleSnapshot, plan: SchedulePlan): Verdict {
  const no = (reason: ScheduleReason, message: string): Verdict => (
    { status: "False", reason, message }
  );
  if (!parsed.ok) return no("InvalidSpec", describeIssues(parsed.issues));
  if (plan.refusal !== undefined) return no("InvalidSpec", plan.refusal);
  if (parsed.spec.suspend) return no("Suspended", "No backup is made while spec.suspend is set");
  const made = backups.toSorted((a, b) => a.metadata.name < b.metadata.name ? -1 : 1);
  const is = (type: BackupConditionType) => ({ status }: Backup) =>
    isTrue(status?.conditions, type);
  const toldOf = ({ status }: Backup) => findCondition(status?.conditions, "Complete")?.message;
  const last = made.findLast((one) => is("Complete")(one) || is("Failed")(one));
  if (last !== undefined && is("Failed")(last)) {
    return no("BackupFailed", `Backup ${last.metadata.name} has failed: ${toldOf(last)}`);
  }
  if (plan.late !== undefined) return no("BackupLate", plan.late);
  const newest = made.at(-1);
  const why = newest === undefined || newest === last || is("Running")(newest)
    ? undefined
    : toldOf(newest);
  if (why !== undefined) return no("BackupLate", `Backup ${newest?.metadata.name} waits: ${why}`);
  if (last === undefined) return no("Running", "No backup is complete yet");
  return { status: "True", reason: "Stored", message: `Backup ${last.metadata.name} is complete` };
}

function judgeArchive({ cluster, parsed }: ScheduleSnapshot): Verdict {
  if (!parsed.ok) return NOT_FOLLOWED;
  const { backupTemplate } = parsed.spec;
  if (cluster?.spec?.archive === undefined || isDump(backupTemplate)) {
    const message = "Point-in-time recovery needs physical backups and a Cluster with spec.archive";
    return { status: "False", reason: "NoArchive", message };
  }
  const mismatches = findMismatches(backupTemplate, cluster);
  const [gravest] = mismatches;
  if (gravest === undefined) {
    const message = "The backups are stored beside the Cluster's archive";
    return { status: "True", reason: "AsExpected", message };
  }
  const message = mismatches.map(({ message }) => message).join(". ");
  return { status: "False", reason: gravest.reason, message };
}
