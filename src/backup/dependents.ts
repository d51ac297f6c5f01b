// Finds what still depends on a stored backup: its complete differentials (a running one has a hold
// instead), or every restore, if the newer backups are unusable.

import { storageRootOfBackup } from "../api/backup/log-archive.ts";
import { readBaseFolder } from "../archive/bases.ts";
import { hasManifest } from "../archive/check.ts";
import { readDistrust } from "../archive/distrust.ts";
import {
  hasObject,
  ifUnreadable,
  isUnreadable,
  type ObjectStore,
  requestEach,
} from "../objectstore/object-store.ts";
import { chunkName, DONOR_RECORD_NAME } from "./manifest.ts";

/**
 * Returns their folders, oldest first. `path` is the full backup's folder, or the prefix that all
 * its attempts share.
 * @throws StoreError, also if the base of a newer differential cannot be determined
 */
export async function listDifferentials(
  store: ObjectStore,
  path: string,
  signal: AbortSignal,
): Promise<string[]> {
  const folders = (await store.folders(`${storageRootOfBackup(path)}/backups/`, signal)).toSorted();
  const isDependent = await requestEach(folders, async (folder) => {
    const base = await readBaseFolder(store, folder, signal).catch(async (error) => {
      // The names start with the time, and a differential is newer than its base.
      const mayDepend = folder > path && await hasManifest(store, folder, signal);
      if (mayDepend || !isUnreadable(error)) throw error;
    }) ?? "";
    return (base === path || base.startsWith(`${path}-`)) &&
      await hasManifest(store, folder, signal);
  });
  return folders.filter((_, index) => isDependent[index]);
}

/**
 * `backup find-lost`: returns the positions of the bases without a manifest or a first chunk.
 * @throws StoreError
 */
export async function findLostBases(
  store: ObjectStore,
  bases: readonly string[],
  signal: AbortSignal,
): Promise<number[]> {
  // An expiry rule removes the oldest objects first, and may spare small ones.
  const isStored = await requestEach(
    bases,
    async (base) =>
      await hasManifest(store, base, signal) &&
      await hasObject(store, `${base}/${chunkName(0)}`, signal),
  );
  return [...bases.keys()].filter((index) => !isStored[index]);
}

/**
 * The operator does not see a mark that was made by hand, or the loss of a base that has no Backup
 * object. Returns such a newer backup if the one at `path` is trusted, and no newer one is.
 * A volume snapshot cannot replace an upload.
 * @throws StoreError
 */
export async function findUnusableSuccessor(
  store: ObjectStore,
  path: string,
  signal: AbortSignal,
): Promise<string | undefined> {
  const isTrusted = async (folder: string): Promise<boolean> => {
    const base = await readBaseFolder(store, folder, signal);
    if (base !== undefined && !await hasManifest(store, base, signal)) return false;
    return await readDistrust(store, folder, signal) === undefined;
  };
  const folders = await store.folders(`${storageRootOfBackup(path)}/backups/`, signal);
  const isSnapshot = (folder: string): Promise<boolean> =>
    hasObject(store, `${folder}/${DONOR_RECORD_NAME}`, signal);
  const attempts = folders.filter((one) => one.startsWith(`${path}-`));
  const isUpload = !(await requestEach(attempts, isSnapshot)).includes(true);
  let unusable: string | undefined;
  // The names start with the time, and all attempts of `path` sort after it.
  for (const folder of folders.filter((one) => one > path).toSorted().reverse()) {
    if (!await hasManifest(store, folder, signal)) continue;
    if (isUpload && await isSnapshot(folder)) continue;
    const isOwn = folder.startsWith(`${path}-`);
    // An unreadable backup may be the last good one, but cannot replace another.
    if (await isTrusted(folder).catch(ifUnreadable(isOwn))) return isOwn ? unusable : undefined;
    unusable ??= folder;
  }
  return undefined;
}
