// The backup catalog is a folder in the backup storage. It has one small, unencrypted entry for
// each backup that can start a point-in-time recovery. The agent reads the catalog to compute the
// recovery window. The code that prunes archived logs reads each backup's GTID set from the
// catalog, so it does not need the backups' encryption keys. A volume snapshot has no entry, because
// it can vanish without a trace in the storage.

import {
  type ArchivePosition,
  type BackupCatalogEntry,
  backupCatalogFolder,
  backupCatalogKey,
  binlogArchiveFolder,
  manifestObjectKey,
  parseBackupCatalogEntry,
  storageRootOfBackup,
} from "../api/backup/log-archive.ts";
import { hasManifest } from "../archive/check.ts";
import {
  hasObject,
  ifUnreadable,
  listObjectKeys,
  type ObjectStore,
} from "../objectstore/object-store.ts";
import { putJsonObject } from "../objectstore/records.ts";
import type { EncryptionKey } from "../base/seal.ts";
import { decodeManifest, findManifestEncryptionKey, type Manifest, sumBytes } from "./manifest.ts";

export type BackupCatalogLocation = {
  readonly store: ObjectStore;
  readonly root: string;
  readonly key: EncryptionKey | undefined;
};

export type BackupCatalog = {
  readonly entries: readonly BackupCatalogEntry[];
  /** What the manifests of volume snapshots say. It only keeps logs from being pruned. */
  readonly snapshots: readonly BackupCatalogEntry[];
  /** The folders of backups that have no readable catalog entry, and cannot get one. */
  readonly unknown: readonly string[];
};

/**
 * Adds a new backup to the catalog. Also writes the backup's time and GTID set to the file `backup`
 * in the binary log archive, from which agents learn that a new backup exists.
 * @throws StoreError
 */
export async function addBackupToCatalog(
  { key, store }: Omit<BackupCatalogLocation, "root">,
  { folder, manifest }: { readonly folder: string; readonly manifest: Manifest },
  signal: AbortSignal,
): Promise<void> {
  if (manifest.epoch === undefined) return;
  const root = storageRootOfBackup(folder);
  await syncBackupCatalog({ store, root, key }, signal);
  const archive = binlogArchiveFolder(root, manifest.epoch);
  // Without an archive nothing reads the file, and a bucket's retention policy refuses an overwrite.
  if (
    await hasObject(store, `${archive}/backup`, signal) &&
    !await hasObject(store, `${archive}/alive`, signal)
  ) return;
  const record: ArchivePosition = { until: manifest.copiedAt, gtids: manifest.gtidExecuted };
  await putJsonObject(
    store,
    { key: `${archive}/backup`, record },
    signal,
  );
}

/**
 * Adds the missing entries. Stored data up to 0.2.0: those backups have none at first. The entry of
 * a vanished backup is the only evidence of the loss. It stays as long as retention could delete an
 * older backup in that backup's favour.
 * @throws StoreError
 */
export async function syncBackupCatalog(
  { key, root, store }: BackupCatalogLocation,
  signal: AbortSignal,
): Promise<BackupCatalog> {
  // List the catalog entries first and the backups second. In the opposite order, the entry of a
  // backup that finishes between the two listings would be deleted as stale.
  const stale = new Set(await listObjectKeys(store, `${backupCatalogFolder(root)}/`, signal));
  const entries: BackupCatalogEntry[] = [];
  const snapshots: BackupCatalogEntry[] = [];
  const unknown: string[] = [];
  const read = (key: string) => store.get(key, signal).catch(ifUnreadable(null));
  for (const folder of await store.folders(`${root}/backups/`, signal)) {
    if (!await hasManifest(store, folder, signal)) continue;
    stale.delete(backupCatalogKey(folder));
    const text = await read(backupCatalogKey(folder));
    const listed = parseBackupCatalogEntry(text?.toString());
    if (listed !== undefined) {
      entries.push(listed);
      continue;
    }
    const data = text === null ? null : await read(manifestObjectKey(folder));
    if (data === null) unknown.push(folder);
    if (!data) continue;
    const manifest = await decodeManifest(data, key).catch(() => void unknown.push(folder));
    if (manifest?.epoch === undefined) continue;
    const record = {
      epoch: manifest.epoch,
      until: manifest.copiedAt,
      gtids: manifest.gtidExecuted,
      key: key && findManifestEncryptionKey(data, [key])?.id,
      storedBytes: sumBytes(manifest.chunks),
      manifestBytes: data.length,
    };
    if (manifest.volumeSnapshot !== undefined) {
      snapshots.push(record);
      continue;
    }
    await putJsonObject(store, { key: backupCatalogKey(folder), record }, signal);
    entries.push(record);
  }
  for (const entry of stale) {
    const { until = "" } = parseBackupCatalogEntry((await read(entry))?.toString()) ?? {};
    if (!entries.some((one) => Date.parse(one.until) <= Date.parse(until))) {
      await store.delete(entry, signal);
    }
  }
  return { entries, snapshots, unknown };
}
