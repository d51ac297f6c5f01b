// Finds the start of the point-in-time recovery window: the oldest stored backup after which the
// binary log archive has no gap.

import {
  type ArchivePosition,
  type BackupCatalogEntry,
  backupCatalogFolder,
  backupFolderOfCatalogKey,
  binlogArchiveFolder,
  parseArchivePosition,
  parseBackupCatalogEntry,
} from "../../../api/backup/log-archive.ts";
import { GtidSet } from "../../../mysql/replication/gtid.ts";
import { listObjectKeys, requestEach } from "../../../objectstore/object-store.ts";
import { getObjectText } from "../../../objectstore/records.ts";
import type { BinlogArchiveLocation } from "./archive-writer.ts";

/**
 * True if the backup contains every transaction that is missing from the binary log archive. This
 * is decided from the GTID sets of `backup` and `gap`. Older operator releases recorded no GTID
 * sets, so for their records the times are compared instead.
 */
export function isBackupAfterArchiveGap(
  backup: ArchivePosition,
  gap: ArchivePosition | undefined,
): boolean {
  if (gap === undefined) return true;
  if (gap.gtids === undefined || backup.gtids === undefined) {
    return Date.parse(backup.until) >= Date.parse(gap.until);
  }
  return new GtidSet(backup.gtids).contains(new GtidSet(gap.gtids));
}

export type RecoveryWindowStart = {
  /** The time of the oldest backup from which the archived logs continue without a gap. */
  readonly time: string | undefined;
  /** The newest gap, if it is why no backup is usable. */
  readonly gap?: ArchivePosition | undefined;
};

export class OldestUsableBackupFinder {
  /** Caches the backup catalog, which has one immutable entry for each stored backup. */
  #entries = new Map<string, BackupCatalogEntry>();

  /** @throws StoreError */
  async findOldest(
    location: BinlogArchiveLocation,
    epoch: string,
    signal: AbortSignal,
  ): Promise<RecoveryWindowStart> {
    const { root, store } = location;
    const folder = binlogArchiveFolder(root, epoch);
    const gap = parseArchivePosition(await getObjectText(store, `${folder}/gap`, signal));
    const pruned = parseArchivePosition(await getObjectText(store, `${folder}/pruned`, signal));
    await this.#readCatalog(location, signal);
    const ofEpoch = [...this.#entries].filter(([, entry]) => entry.epoch === epoch);
    const usable = ofEpoch
      .filter(([, entry]) =>
        isBackupAfterArchiveGap(entry, gap) && isBackupAfterArchiveGap(entry, pruned)
      )
      .sort(([, a], [, b]) => Date.parse(a.until) - Date.parse(b.until));
    for (const [key, { until }] of usable) {
      const manifests = await listObjectKeys(
        store,
        `${backupFolderOfCatalogKey(key)}/manifest.json`,
        signal,
      );
      if (manifests.length > 0) return { time: until };
    }
    // The backup catalog lists no usable backup, but it lacks backups taken by older operator
    // releases. Those releases recorded only their newest backup, in the archive's file "backup".
    // So check that file too.
    const newest = parseArchivePosition(await getObjectText(store, `${folder}/backup`, signal));
    const isOld = newest !== undefined && newest.gtids === undefined;
    if (isOld && isBackupAfterArchiveGap(newest, gap)) return { time: newest.until };
    const isCause = ofEpoch.some(([, entry]) => !isBackupAfterArchiveGap(entry, gap));
    return { time: undefined, gap: isCause ? gap : undefined };
  }

  async #readCatalog({ root, store }: BinlogArchiveLocation, signal: AbortSignal): Promise<void> {
    const entries = new Map<string, BackupCatalogEntry>();
    const keys = await listObjectKeys(store, `${backupCatalogFolder(root)}/`, signal);
    const read = async (key: string) => ({
      key,
      entry: this.#entries.get(key) ??
        parseBackupCatalogEntry(await getObjectText(store, key, signal)),
    });
    for (const { entry, key } of await requestEach(keys, read)) {
      if (entry !== undefined) entries.set(key, entry);
    }
    this.#entries = entries;
  }
}
