// `backup remove`: deletes all stored objects of one Backup, including those of failed attempts. It
// also deletes the archived logs that no remaining backup needs. The manifests are deleted first,
// so that a partly removed backup is never mistaken for a complete one.

import { isDumpPath } from "../api/backup/backup.ts";
import { backupCatalogKey, storageRootOfBackup } from "../api/backup/log-archive.ts";
import type { Recreation } from "../api/backup/record.ts";
import { TerminalError } from "../base/errors.ts";
import type { Logger } from "../base/log.ts";
import {
  deleteObjects,
  isUnreadable,
  listObjectKeys,
  type ObjectStore,
} from "../objectstore/object-store.ts";
import { findUnusableSuccessor, listDifferentials } from "./dependents.ts";
import { assertNotHeld } from "./holds.ts";
import { findSignOfOriginal } from "./original.ts";
import { pruneArchivedLogs } from "./archive/prune.ts";
import { openBackupStore, readBackupEncryptionKey, type StorageOptions } from "./storage.ts";

export type RemoveBackupOptions = StorageOptions & {
  /**
   * The Backup's path in the storage. A physical backup is stored in folders whose names start with
   * this path. For a dump, the path is the object key.
   */
  readonly path: string;
  /** Set if the Backup was recreated beside a new Cluster of the same name. */
  readonly recreation?: Recreation | null;
  readonly clusterName?: string;
  readonly log: Logger;
};

const STORAGE_RETRY_TIMEOUT_MS = 60_000;

/** Succeeds even if part of the backup is already gone. @throws StoreError */
export async function removeBackup(
  options: RemoveBackupOptions,
  signal: AbortSignal,
): Promise<void> {
  const { clock, clusterName = "", log, path, recreation } = options;
  await using store = openBackupStore(options, STORAGE_RETRY_TIMEOUT_MS);
  const sign = recreation &&
    await findSignOfOriginal(store, { ...recreation, clusterName, path }, signal);
  if (sign) {
    throw new TerminalError(
      `nothing was removed, because the original of this recreated Backup may still run: ${sign} ` +
        "is newer than this copy. Delete the recreated Backup objects, which leaves their data",
    );
  }
  const root = storageRootOfBackup(path);
  const isDump = isDumpPath(path) || root === path;
  // In this order, because a differential releases its hold only after it is complete.
  await assertNotHeld(store, options, signal);
  if (!isDump) await assertNotNeeded(store, path, signal);
  await store.discardParts(path, signal);
  // A dump is deleted before its mark, without which it would look trustworthy.
  await store.delete(path, signal);
  const keys = await listObjectKeys(store, `${path}-`, signal);
  await deleteObjects(store, { keys, first: "/manifest.json" }, signal);
  const entries = isDump ? [] : await listObjectKeys(store, `${backupCatalogKey(path)}-`, signal);
  for (const entry of entries) await store.delete(entry, signal);
  const key = await readBackupEncryptionKey(options).catch(() => undefined); // the Secret may be gone
  const location = { root, store, key, clock, log };
  const logs = isDump ? 0 : await pruneArchivedLogs(location, signal);
  log.info("removed", { path, objects: keys.length, logs });
}

async function assertNotNeeded(
  store: ObjectStore,
  path: string,
  signal: AbortSignal,
): Promise<void> {
  const [differential] = await listDifferentials(store, path, signal).catch(async (cause) => {
    if (!isUnreadable(cause)) throw cause;
    // Only a backup with page hashes can have become a base.
    const keys = await listObjectKeys(store, `${path}-`, signal);
    if (!keys.some((key) => key.includes("/hashes/", path.length))) return [];
    throw new TerminalError(
      "nothing was removed, because a newer differential may need this backup",
      { cause },
    );
  });
  if (differential !== undefined) {
    throw new TerminalError(
      `nothing was removed, because the differential backup ${differential} needs this backup. ` +
        "If that has no Backup object any more, delete its folder. To keep both, delete this Backup object",
    );
  }
  const unusable = await findUnusableSuccessor(store, path, signal);
  if (unusable !== undefined) {
    throw new TerminalError(
      `nothing was removed, because all newer backups, such as ${unusable}, are rejected or ` +
        "doubtful, are unreadable, or have lost their base. Take a new backup",
    );
  }
}
