// What is known to be lost of a complete backup. Unlike a verdict on its data (distrust.ts), this
// ends when the objects are put back.

import { findCondition } from "../conditions.ts";
import type { Backup } from "./backup.ts";
import { snapshotClassOf } from "./volume-snapshot.ts";

/** The message of a damaged Backup's condition Complete; undefined for any other Backup. */
export function damageOf({ status }: Backup): string | undefined {
  const { message, reason } = findCondition(status?.conditions, "Complete") ?? {};
  return reason === "Damaged" ? message : undefined;
}

/** Undefined if one of a Cluster's `backups` is a usable upload. */
export function describeLackOfUpload(backups: readonly Backup[]): string | undefined {
  const isUsableUpload = (one: Backup): boolean =>
    snapshotClassOf(one.spec) === undefined && one.status?.outcome !== undefined &&
    one.status.distrust === undefined && damageOf(one) === undefined;
  if (backups.some(isUsableUpload)) return undefined;
  return "The Cluster has only volume snapshots, which can be lost with its namespace, storage or " +
    "account. Also schedule Backups without volumeSnapshotClassName";
}

/** The most backups that a recovery window lists as damaged. */
export const MAX_REPORTED_BACKUPS = 100;

/** The error of a restore test that makes its snapshot Backup damaged. `problem` has no full stop. */
export const describeSnapshotDamage = (location: string, problem: string): string =>
  `the volume snapshot of ${location} ${problem}`;

/** The errors with which the Jobs of every release report a lost or changed object of a backup. */
const DAMAGE_ERRORS = [
  /(\S+)\/data\/\d+ is (?:missing in the storage|damaged)/,
  /there is no (?:backup|dump) at (\S+?)(?=[:.]?(?:\s|$))/,
  /cannot use the backup at (\S+): its manifest\.json is damaged/,
  /nothing was loaded from (\S+): the (?:file is truncated or damaged|dump is not the one that its Backup stored)/,
  /the volume snapshot of (\S+) (?:has a page that is damaged|gave no volume within \d+ minutes)/,
];

/** Finds such an error in a message. `location` is the backup's path in its storage. */
export function parseDamageError(
  message: string,
): { readonly location: string; readonly error: string } | undefined {
  for (const pattern of DAMAGE_ERRORS) {
    const [error, location] = pattern.exec(message) ?? [];
    if (error !== undefined && location !== undefined) return { location, error };
  }
  return undefined;
}
