// Which full backup a Backup depends on. The schedule proposes the base in an annotation when it
// creates the Backup, so retention spares that base from the start.

import type { Backup } from "./backup.ts";

/** On a scheduled Backup: the location of the base that is proposed for a differential. */
export const BASE_ANNOTATION = "mysql.oracle.com/base";
/** In its place: why a schedule with `fullEvery` asks for a full backup. */
export const FULL_BECAUSE_ANNOTATION = "mysql.oracle.com/full-because";

export const proposedBaseOf = ({ metadata }: Backup): string | undefined =>
  metadata.annotations?.[BASE_ANNOTATION] || undefined;

/**
 * The location of the base that the Backup needs, or may need while it runs. The annotation counts
 * until the status disproves it. Stored data up to 0.5.0: a downgrade's CRDs drop those fields.
 */
export function baseOf(backup: Backup): string | undefined {
  const { base, full } = backup.status ?? {};
  return base ?? (full === undefined ? proposedBaseOf(backup) : undefined);
}

export function findBaseBackup(backup: Backup, all: readonly Backup[]): Backup | undefined {
  const location = baseOf(backup);
  if (location === undefined) return undefined;
  return all.find(({ status }) => status?.outcome?.location === location);
}
