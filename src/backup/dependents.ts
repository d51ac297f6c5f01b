// Finds the complete differential backups that need a full backup. A running one has a hold instead.

import { storageRootOfBackup } from "../api/backup/log-archive.ts";
import { readBaseFolder } from "../archive/bases.ts";
import { hasManifest } from "../archive/check.ts";
import { type ObjectStore, requestEach } from "../objectstore/object-store.ts";

/**
 * Returns their folders, oldest first. `path` is the full backup's folder, or the prefix that all
 * its attempts share.
 * @throws StoreError
 */
export async function listDifferentials(
  store: ObjectStore,
  path: string,
  signal: AbortSignal,
): Promise<string[]> {
  const folders = (await store.folders(`${storageRootOfBackup(path)}/backups/`, signal)).toSorted();
  const isDependent = await requestEach(folders, async (folder) => {
    const base = await readBaseFolder(store, folder, signal) ?? "";
    return (base === path || base.startsWith(`${path}-`)) &&
      await hasManifest(store, folder, signal);
  });
  return folders.filter((_, index) => isDependent[index]);
}
