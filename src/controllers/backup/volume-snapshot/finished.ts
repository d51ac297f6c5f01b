// Follows the VolumeSnapshot of a finished Backup.

import type { Backup } from "../../../api/backup/backup.ts";
import { isConditionTrue } from "../../../api/conditions.ts";
import type { JobReconcileContext } from "../../jobs/job-controller.ts";
import { performWrites } from "../../write/apply.ts";
import { fetchVolumeSnapshot, planSnapshotDeletion } from "./objects.ts";
import { snapshotNameFor } from "./plan.ts";

export const SNAPSHOT_POLL_INTERVAL_MS = 60_000;

/** Deletes the snapshot of a failed Backup. Returns true if that of a complete one is unusable. */
export async function followVolumeSnapshot(
  reconciler: JobReconcileContext,
  backup: Backup,
  signal: AbortSignal,
): Promise<boolean> {
  const { metadata: { namespace }, status } = backup;
  if (status?.volumeSnapshot === undefined) return false;
  const { name } = status.volumeSnapshot;
  const found = await fetchVolumeSnapshot(reconciler.client, { namespace, name }, signal);
  if (isConditionTrue(status.conditions, "Complete")) return found?.status?.readyToUse !== true;
  // A recreated Backup has the name of its original's snapshot.
  if (name !== snapshotNameFor(backup)) return false;
  const deletion = planSnapshotDeletion(found, "its Backup has failed");
  const { failure } = await performWrites(deletion, reconciler, signal);
  if (failure !== undefined) throw failure.error;
  return false;
}
