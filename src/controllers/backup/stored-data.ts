// Tells where a Backup's data is, and whether it is this namespace's to change. Pure.

import type { Backup, BackupStatus } from "../../api/backup/backup.ts";
import { originOf } from "../../api/backup/origin.ts";
import { isRecreated, recordOf } from "../../api/backup/record.ts";

/** Where the backup is, also if it is rejected. */
export const storedLocationOf = (status: BackupStatus | undefined): string | undefined =>
  status?.outcome?.location ?? status?.distrust?.location;

/** True if the Backup's data may be that of another namespace, which must not be changed. */
export function hasForeignData(backup: Backup): boolean {
  const location = storedLocationOf(backup.status) ?? backup.status?.path;
  if (location === undefined) return false;
  const origin = originOf(location);
  return origin ? origin.namespace !== backup.metadata.namespace : isRecreated(backup);
}

/** The location of a recreated Backup that is not checked yet, unless its data is distrusted. */
export function uncheckedLocationOf(backup: Backup): string | undefined {
  const { name, status } = recordOf(backup) ?? {};
  const isWaiting = backup.status?.conditions?.some(({ reason }) => reason === "ClusterNotReady");
  const isUsable = isWaiting && name === backup.metadata.name && status?.distrust === undefined;
  return isUsable ? status?.outcome?.location : undefined;
}
