// Derives whether a complete Backup has lost stored objects. Pure. The operator does not read the
// storage, so it learns this from the archive's check, from restores and restore tests, and from the
// checks of bases. What a differential's base has lost, the differential has lost too.

import type { Backup, BackupStatus } from "../../api/backup/backup.ts";
import type { BackupSchedule } from "../../api/backup/backup-schedule.ts";
import { baseOf, findBaseBackup, proposedBaseOf } from "../../api/backup/base.ts";
import { damageOf, MAX_REPORTED_BACKUPS, parseDamageError } from "../../api/backup/damage.ts";
import type { Restore } from "../../api/backup/restore.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import { findCondition, isConditionTrue, setCondition } from "../../api/conditions.ts";
import { parseTime } from "../../base/clock.ts";
import { isAfterLastBootstrapOrRecovery } from "../schedule/history.ts";

/** The objects of a Backup's namespace whose status can tell about its storage. */
export type BackupReaders = {
  readonly backups?: readonly Backup[];
  readonly clusters?: readonly Cluster[];
  readonly restores?: readonly Restore[];
  readonly schedules?: readonly BackupSchedule[];
};

type FailedRead = { readonly location: string; readonly message: string };

const describeDamage = (cause: string, proof: string): string =>
  `The backup is damaged: ${cause}. Take a new backup, and check what else changes the storage. ` +
  `If you put back what is lost, ${proof}`;

const FOUND_BY_ARCHIVE = describeDamage(
  "the archive's check found that it has lost objects, logs or a key",
  "the next check clears this. The Cluster's condition Archiving has the details",
);

export const SNAPSHOT_LOST = describeDamage(
  "its VolumeSnapshot is deleted or no longer ready",
  "this clears within a minute",
);

/** The message is the only record of when a restore failed, because its Restore may be deleted. */
const FAILURE_TIME = / failed at (\S+), because /;

const timeOf = (text: string | undefined): number => parseTime(text) ?? 0;

/** The Jobs that have failed on a missing or damaged object of a backup. */
function listFailedReads(
  { backups = [], clusters = [], restores = [], schedules = [] }: BackupReaders,
): FailedRead[] {
  const failedOn = (
    reader: string,
    { conditions = [] }: Pick<BackupStatus, "conditions"> = {},
    { reason, notBefore }: { readonly reason: string; readonly notBefore?: string | undefined },
  ): FailedRead[] => {
    const failures = conditions.filter((one) => one.reason === reason);
    const { error, location } = parseDamageError(failures[0]?.message ?? "") ?? {};
    if (location === undefined) return [];
    const failedAt = [...failures.map((one) => one.lastTransitionTime), notBefore]
      .toSorted((a, b) => timeOf(a) - timeOf(b)).findLast(Boolean);
    const message = describeDamage(
      `${reader} failed at ${failedAt}, because ${error}`,
      "a successful Restore or restore test of this Backup clears this",
    );
    return [{ location, message }];
  };
  return [
    ...backups.flatMap((backup) => {
      const { full, timeStarted } = backup.status ?? {};
      const location = proposedBaseOf(backup);
      if (!full?.isBaseDamaged || location === undefined) return [];
      const reader = `the check of ${location} by Backup ${backup.metadata.name}`;
      const message = describeDamage(
        `${reader} failed at ${timeStarted}, because ${full.because}`,
        "you can restore it again, but it keeps this state until then",
      );
      return [{ location, message }];
    }),
    ...restores.flatMap(({ metadata, status }) =>
      failedOn(`Restore ${metadata.name}`, status, { reason: "JobFailed" })
    ),
    // The condition Verified may have been False long before the test.
    ...schedules.flatMap(({ status }) =>
      failedOn("a restore test", status, { reason: "DrillFailed", notBefore: status?.lastDrill })
    ),
    ...schedules.flatMap(({ status: { lostBases } = {} }) =>
      (lostBases?.locations ?? []).map((location) => ({
        location,
        message: describeDamage(
          `the schedule's check failed at ${lostBases?.at}, because ${location} has lost objects, perhaps to an expiry rule of the bucket`,
          "a successful Restore or restore test of this Backup clears this",
        ),
      }))
    ),
    // spec.initFrom.location may name the right path in a wrong storage.
    ...clusters.filter(({ spec }) => spec?.initFrom && !spec.initFrom.location).flatMap((one) =>
      failedOn(`the restore into Cluster ${one.metadata.name}`, one.status, {
        reason: "RestoreFailed",
      })
    ),
  ];
}

/** The parts of the readers whose change can alter the result of `deriveDamage`. */
export function listDamageEvidence(readers: BackupReaders): unknown[] {
  const { backups = [], clusters = [], restores = [], schedules = [] } = readers;
  return [
    ...listFailedReads(readers),
    ...backups.flatMap(({ status }) => status?.distrust?.level ?? []),
    ...clusters.flatMap(({ status }) => status?.recoveryWindow?.damagedBackups ?? []),
    ...restores.flatMap(({ status }) => status?.timeCompleted ?? []),
    ...schedules.flatMap(({ status }) => status?.lastVerified ?? []),
  ];
}

/** Stored data up to 0.5.0: only the message of the condition Verified names the Backup. */
function lastVerifiedBackupOf({ status }: BackupSchedule): string | undefined {
  if (status?.lastVerifiedBackup !== undefined) return status.lastVerifiedBackup;
  const verified = findCondition(status?.conditions, "Verified");
  return verified?.status === "True" ? / Backup (\S+) /.exec(verified.message)?.[1] : undefined;
}

/** When a restore or a restore test last read the entire backup, or 0. */
function lastRestoreTime(
  { metadata: { name }, status }: Backup,
  { restores = [], schedules = [] }: BackupReaders,
): number {
  const restored = restores.filter((one) =>
    isConditionTrue(one.status?.conditions, "Complete") &&
    (one.spec?.backup?.name === name || one.status?.location === status?.outcome?.location)
  );
  const tested = schedules.filter((one) => lastVerifiedBackupOf(one) === name);
  return Math.max(
    0,
    ...restored.map((one) => timeOf(one.status?.timeCompleted)),
    ...tested.map((one) => timeOf(one.status?.lastVerified)),
  );
}

/**
 * Describes the Backup's damage, if it has any. Known damage stays, also when the object that
 * reported it is deleted, until a later read disproves it.
 */
export function deriveDamage(backup: Backup, readers: BackupReaders): string | undefined {
  const location = backup.status?.outcome?.location;
  if (location === undefined) return undefined;
  // The caller reads the VolumeSnapshot in every reconcile.
  const known = damageOf(backup) === SNAPSHOT_LOST ? undefined : damageOf(backup);
  const baseLocation = baseOf(backup);
  const base = findBaseBackup(backup, readers.backups ?? []);
  const failures = listFailedReads(readers)
    .filter((one) => one.location === location || one.location === baseLocation);
  const stands = (message: string): boolean => {
    const isOfBase = base !== undefined && message.includes(baseLocation ?? "");
    const proofs = (isOfBase ? [backup, base] : [backup]).map((one) =>
      lastRestoreTime(one, readers)
    );
    return timeOf(FAILURE_TIME.exec(message)?.[1]) > Math.max(...proofs);
  };
  const failure = [known, ...failures.map(({ message }) => message), base && damageOf(base)]
    .find((message) => message !== undefined && stands(message));
  if (failure !== undefined) return failure;
  const cluster = readers.clusters?.find((one) => one.metadata.name === backup.spec?.cluster.name);
  const window = cluster?.status?.recoveryWindow;
  const listed = window?.damagedBackups ?? [];
  if (listed.includes(location)) return FOUND_BY_ARCHIVE;
  const isChecked = window !== undefined && listed.length < MAX_REPORTED_BACKUPS &&
    isAfterLastBootstrapOrRecovery(backup, cluster);
  return isChecked || FAILURE_TIME.test(known ?? "") ? undefined : known;
}

/**
 * Records the damage, or its end, in a complete Backup's status. Complete stays True, so that
 * retention still removes the Backup and a Restore can prove a repair.
 */
export function deriveDamagedStatus(
  status: BackupStatus,
  damage: string | undefined,
  now: number,
): BackupStatus {
  const { conditions: before = [] } = status;
  const complete = findCondition(before, "Complete");
  if (damage === undefined && complete?.reason !== "Damaged") return status;
  const wanted = damage === undefined
    // The condition Failed still has the Job's result.
    ? { reason: "Stored", message: findCondition(before, "Failed")?.message ?? "" }
    : { reason: "Damaged", message: damage };
  const conditions = before.map((one) => one === complete ? { ...one, ...wanted } : one);
  const { reason = "Damaged" } = findCondition(before, "Warning") ?? {};
  if (reason !== "Damaged") return { ...status, conditions };
  if (damage === undefined) {
    return { ...status, conditions: conditions.filter(({ type }) => type !== "Warning") };
  }
  const warning = { type: "Warning", status: "True", ...wanted } as const;
  return { ...status, conditions: setCondition(conditions, warning, now) };
}
