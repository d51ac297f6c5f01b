// Finds the start of the recovery window: the oldest stored backup from which the archive is unbroken.

import {
  backupFolderOf,
  type CatalogEntry,
  catalogFolder,
  logsFolder,
  type Marker,
  parseCatalogEntry,
  parseMarker,
} from "../../../api/backup/log-archive.ts";
import { GtidSet } from "../../../mysql/replication/gtid-set.ts";
import { listKeys } from "../../../objectstore/object-store.ts";
import { getText } from "../../../objectstore/records.ts";
import type { ArchivePlace } from "./archive-writer.ts";

/** Pure. Markers of release 696730c have only a time. */
export function reachesPastGap(backup: Marker, gap: Marker | undefined): boolean {
  if (gap === undefined) return true;
  if (gap.gtids === undefined || backup.gtids === undefined) {
    return Date.parse(backup.until) >= Date.parse(gap.until);
  }
  return new GtidSet(backup.gtids).contains(new GtidSet(gap.gtids));
}

export class BackupFinder {
  /** Entries never change, so each is read once. */
  #entries = new Map<string, CatalogEntry>();

  /** The time of that backup; undefined if there is none. @throws StoreError */
  async findOldest(
    place: ArchivePlace,
    epoch: string,
    signal: AbortSignal,
  ): Promise<string | undefined> {
    const { root, store } = place;
    const folder = logsFolder(root, epoch);
    const gap = parseMarker(await getText(store, `${folder}/gap`, signal));
    const pruned = parseMarker(await getText(store, `${folder}/pruned`, signal));
    await this.#readCatalog(place, signal);
    const usable = [...this.#entries]
      .filter(([, entry]) => entry.epoch === epoch)
      .filter(([, entry]) => reachesPastGap(entry, gap) && reachesPastGap(entry, pruned))
      .sort(([, a], [, b]) => Date.parse(a.until) - Date.parse(b.until));
    for (const [key, { until }] of usable) {
      const manifests = await listKeys(store, `${backupFolderOf(key)}/manifest.json`, signal);
      if (manifests.length > 0) return until;
    }
    // Until the next backup fills the catalog, only this marker shows a backup of release 696730c.
    const newest = parseMarker(await getText(store, `${folder}/backup`, signal));
    const isOld = newest !== undefined && newest.gtids === undefined;
    return isOld && reachesPastGap(newest, gap) ? newest.until : undefined;
  }

  async #readCatalog({ root, store }: ArchivePlace, signal: AbortSignal): Promise<void> {
    const entries = new Map<string, CatalogEntry>();
    for (const key of await listKeys(store, `${catalogFolder(root)}/`, signal)) {
      const entry = this.#entries.get(key) ?? parseCatalogEntry(await getText(store, key, signal));
      if (entry !== undefined) entries.set(key, entry);
    }
    this.#entries = entries;
  }
}
