// The catalog has one small, unencrypted entry for each stored backup that can start a
// point-in-time recovery. The agent reads the recovery window from it. Pruning uses it for backups
// whose encryption key it does not have.

import {
  type CatalogEntry,
  catalogFolder,
  catalogKey,
  logsFolder,
  type Marker,
  parseCatalogEntry,
  rootOf,
} from "../api/backup/log-archive.ts";
import { listKeys, type ObjectStore } from "../objectstore/object-store.ts";
import { getText, putRecord } from "../objectstore/records.ts";
import type { SealKey } from "../objectstore/seal.ts";
import { type Manifest, manifestKey, readManifest } from "./manifest.ts";

export type CatalogLocation = {
  readonly store: ObjectStore;
  readonly root: string;
  readonly key: SealKey | undefined;
};

export type Catalog = {
  readonly entries: readonly CatalogEntry[];
  /** Folders of backups that have no entry and whose manifest cannot be read. */
  readonly unknown: readonly string[];
};

/**
 * Adds a new backup to the catalog and to the archive, where the agents find it.
 * @throws StoreError
 */
export async function registerBackup(
  { key, store }: Omit<CatalogLocation, "root">,
  { folder, manifest }: { readonly folder: string; readonly manifest: Manifest },
  signal: AbortSignal,
): Promise<void> {
  if (manifest.epoch === undefined) return;
  const root = rootOf(folder);
  await syncCatalog({ store, root, key }, signal);
  const record: Marker = { until: manifest.copiedAt, gtids: manifest.gtidExecuted };
  await putRecord(store, { key: `${logsFolder(root, manifest.epoch)}/backup`, record }, signal);
}

/**
 * Adds the missing entries, such as those for backups of release 696730c, and removes the entries
 * of deleted backups.
 * @throws StoreError
 */
export async function syncCatalog(
  { key, root, store }: CatalogLocation,
  signal: AbortSignal,
): Promise<Catalog> {
  // List the entries first, so that one that another Job adds meanwhile is not mistaken for stale.
  const stale = new Set(await listKeys(store, `${catalogFolder(root)}/`, signal));
  const entries: CatalogEntry[] = [];
  const unknown: string[] = [];
  for await (const found of store.list(`${root}/backups/`, signal)) {
    const folder = found.key.slice(0, found.key.lastIndexOf("/"));
    if (found.key !== manifestKey(folder)) continue;
    stale.delete(catalogKey(folder));
    const listed = parseCatalogEntry(await getText(store, catalogKey(folder), signal));
    if (listed !== undefined) {
      entries.push(listed);
      continue;
    }
    const data = await store.get(found.key, signal);
    if (data === undefined) continue;
    const manifest = await readManifest(data, key).catch(() => void unknown.push(folder));
    if (manifest?.epoch === undefined) continue;
    const record = {
      epoch: manifest.epoch,
      until: manifest.copiedAt,
      gtids: manifest.gtidExecuted,
    };
    await putRecord(store, { key: catalogKey(folder), record }, signal);
    entries.push(record);
  }
  for (const entry of stale) await store.delete(entry, signal);
  return { entries, unknown };
}
