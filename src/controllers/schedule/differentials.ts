// Decides whether a schedule's next Backup is a differential, and of which base. Pure. The Job checks
// that base in the storage, and may still take a full backup (backup/create/choose-base.ts).

import type { Backup } from "../../api/backup/backup.ts";
import type { ScheduleSpec } from "../../api/backup/backup-schedule.ts";
import { BASE_ANNOTATION, baseOf, FULL_BECAUSE_ANNOTATION } from "../../api/backup/base.ts";
import { isSameStorage } from "../../api/backup/storage-provider.ts";
import { isConditionTrue } from "../../api/conditions.ts";
import { parseDurationMs } from "../../base/duration.ts";
import { distrustOf } from "../backup/distrust.ts";
import { snapshotSourceOf } from "../jobs/snapshot-source.ts";
import { backupStartTime } from "./history.ts";
import { backupCompletionTime, isDamagedBackup } from "./retention.ts";
import type { ScheduleReconcileInput } from "./snapshot.ts";

type Times = { readonly now: number; readonly nextBackup: number | undefined };

/** Returns the annotations that tell the Backup's Job what to store. */
export function planBase(
  { backups, cluster }: Pick<ScheduleReconcileInput, "backups" | "cluster">,
  { backupTemplate, fullEvery }: ScheduleSpec,
  { nextBackup, now }: Times,
): Record<string, string> {
  if (fullEvery === undefined) return {};
  const full = (because: string) => ({ [FULL_BECAUSE_ANNOTATION]: because });
  const base = findLastFullBackup(backups);
  const location = base?.status?.outcome?.location;
  if (base?.spec === undefined || location === undefined) {
    return full("the schedule has no Backup that could be its base");
  }
  const subject = `the last full backup, ${base.metadata.name},`;
  // A Backup starts a little after its due time. Rounding to the nearest due time keeps weekly full
  // backups on their weekday, also across a change of daylight saving time.
  const ageMs = (now + (nextBackup ?? now)) / 2 - backupStartTime(base);
  if (ageMs >= (parseDurationMs(fullEvery) ?? 0)) return full(`${subject} is ${fullEvery} old`);
  if (!isSameStorage(base.spec.storageProvider, backupTemplate.storageProvider)) {
    return full(`${subject} is in another storage`);
  }
  const distrust = distrustOf(base, cluster);
  if (distrust !== undefined) return full(`${subject} is ${distrust.level}`);
  if (isDamagedBackup(base, cluster)) return full(`${subject} is damaged`);
  return { [BASE_ANNOTATION]: location };
}

function findLastFullBackup(backups: readonly Backup[]): Backup | undefined {
  return backups
    .filter((one) => isConditionTrue(one.status?.conditions, "Complete") && !baseOf(one))
    .filter((one) => snapshotSourceOf(one) === undefined)
    .toSorted((a, b) => backupCompletionTime(a) - backupCompletionTime(b)).at(-1);
}
