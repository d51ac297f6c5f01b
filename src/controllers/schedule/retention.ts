// Which Backups of a schedule expire. Pure. A removal is final, so whatever is in doubt stays.
//
// A backup expires when it is older than keepDays and keepLast newer regular backups are complete.
// When a new history starts, every backup from before it stays for another 30 days.

import type { Backup } from "../../api/backup/backup.ts";
import type { ScheduleSpec } from "../../api/backup/backup-schedule.ts";
import { isTrue } from "../../api/conditions.ts";
import { parseTime } from "../../base/clock.ts";
import { isOutOfTurn, startedAt } from "./history.ts";

const DAY_MS = 86_400_000;
const EARLIER_HISTORY_MS = 30 * DAY_MS;

/** By count and age alone. */
export function findExpired(
  backups: readonly Backup[],
  { retention, now }: { readonly retention: ScheduleSpec["retention"]; readonly now: number },
): Backup[] {
  if (retention === undefined) return [];
  const complete = backups.filter(({ status }) => isTrue(status?.conditions, "Complete"))
    .toSorted((a, b) => completedAt(b) - completedAt(a));
  const { keepDays = 0, keepLast } = retention;
  const lastKept = complete.filter((backup) => !isOutOfTurn(backup))[Math.max(1, keepLast) - 1];
  const surplus = lastKept === undefined ? [] : complete.slice(complete.indexOf(lastKept) + 1);
  const old = surplus.filter((backup) => completedAt(backup) < now - keepDays * DAY_MS);
  // One that has failed is of use until the next is complete: it says why.
  const [newest] = complete;
  const failed = backups.filter((backup) =>
    isTrue(backup.status?.conditions, "Failed") && newest !== undefined &&
    madeAt(backup) < madeAt(newest)
  );
  return [...old, ...failed];
}

/** Until when a backup stays because its history has ended; 0 if it has not, or the backup failed. */
export function keptUntil(backup: Backup, historyStarts: readonly number[]): number {
  const endedAt = historyStarts.find((start) => start > startedAt(backup));
  const isComplete = isTrue(backup.status?.conditions, "Complete");
  return endedAt === undefined || !isComplete ? 0 : endedAt + EARLIER_HISTORY_MS;
}

export function completedAt(backup: Backup): number {
  return parseTime(backup.status?.timeCompleted) ?? madeAt(backup);
}

function madeAt({ metadata }: Backup): number {
  return parseTime(metadata.creationTimestamp) ?? Infinity;
}
