// Finds the volume snapshot that an undo can start from.

import type { Backup } from "../../api/backup/backup.ts";
import { SNAPSHOT_API_GROUP, volumeSnapshots } from "../../api/backup/volume-snapshot.ts";
import type { UndoIo, UndoJobs } from "../archive/io.ts";
import { BACKUP_RESOURCE } from "../backup/now.ts";
import { KubectlError } from "../kubectl.ts";

const SNAPSHOT_RESOURCE = `${volumeSnapshots.plural}.${SNAPSHOT_API_GROUP}`;

/** Undefined also without the permissions or the CRDs, because an upload needs neither. */
export async function findSnapshot(
  { jobs, kubectl, progress }: UndoIo,
  request: Parameters<UndoJobs["listUndoSnapshots"]>[1],
): Promise<Backup | undefined> {
  let candidates: Backup[] = [];
  try {
    const { items } = kubectl.get<{ items: Backup[] }>(BACKUP_RESOURCE);
    candidates = jobs.listUndoSnapshots(items, request);
    return await jobs.findReadySnapshot(candidates, async (name) => {
      const args = ["get", SNAPSHOT_RESOURCE, name, "--ignore-not-found", "--output=json"];
      const text = kubectl.run(args);
      return text.trim() === "" ? undefined : JSON.parse(text);
    });
  } catch (error) {
    if (!(error instanceof KubectlError)) throw error;
    const unread = candidates.length > 0 ? "VolumeSnapshots" : "Backups";
    progress(`Volume snapshots are left out, because ${unread} cannot be read: ${error.message}`);
    return undefined;
  }
}
