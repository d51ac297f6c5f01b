// `backup inspect`: checks that the storage has the backup that a recreated Backup names.

import { type BackupCheckResult, isDumpPath } from "../api/backup/backup.ts";
import { manifestObjectKey } from "../api/backup/log-archive.ts";
import { readDistrust } from "../archive/distrust.ts";
import type { EncryptionKey } from "../base/seal.ts";
import { listObjectKeys, type ObjectStore } from "../objectstore/object-store.ts";
import { describeLostData } from "./chunks.ts";
import { toBackupResult } from "./create/create.ts";
import { decodeManifest, findManifestEncryptionKey } from "./manifest.ts";

type Subject = {
  readonly path: string;
  readonly backupName: string;
  readonly keys: readonly EncryptionKey[];
};

/** A `problem` is final. @throws if the storage or the manifest cannot be read */
export async function inspectBackup(
  store: ObjectStore,
  { backupName, keys, path }: Subject,
  signal: AbortSignal,
): Promise<BackupCheckResult> {
  const distrust = await readDistrust(store, path, signal);
  const gone = {
    problem: `the storage has no backup at ${path}, which retention may have removed`,
  };
  if (isDumpPath(path)) {
    // A dump's path names its Backup, and a Restore verifies the checksum.
    return (await listObjectKeys(store, path, signal)).includes(path) ? { distrust } : gone;
  }
  const data = await store.get(manifestObjectKey(path), signal);
  if (data === undefined) return gone;
  const key = findManifestEncryptionKey(data, keys);
  const manifest = await decodeManifest(data, key ?? keys[0]);
  if (manifest.backup !== backupName) return { problem: `${path} belongs to another Backup` };
  const damage = await describeLostData(manifest, { store, folder: path, key }, signal);
  if (damage !== undefined) return { problem: `the backup at ${path} is incomplete: ${damage}` };
  // The result must fit into a termination message.
  const { gtidExecuted: _, ...facts } = toBackupResult(path, manifest);
  return { manifest: facts, distrust };
}
