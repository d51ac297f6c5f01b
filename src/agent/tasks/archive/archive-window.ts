// Finds the start of the point-in-time recovery window: the oldest stored backup after which the
// binary log archive has no gap. A rejected backup does not count.

import { MAX_REPORTED_BACKUPS } from "../../../api/backup/damage.ts";
import {
  type ArchivePosition,
  type BackupCatalogEntry,
  backupCatalogFolder,
  backupCatalogKey,
  backupFolderOfCatalogKey,
  binlogArchiveFolder,
  parseArchiveCheck,
  parseArchivePosition,
  parseBackupCatalogEntry,
} from "../../../api/backup/log-archive.ts";
import type { RecoveryWindow } from "../../../api/backup/recovery-point.ts";
import { hasManifest, isBackupAfterArchiveGap } from "../../../archive/check.ts";
import { deriveChoiceGap, readChoices } from "../../../archive/choices.ts";
import { isRejected } from "../../../archive/distrust.ts";
import { readGaps } from "../../../archive/gaps.ts";
import { listObjectKeys, requestEach } from "../../../objectstore/object-store.ts";
import { getObjectText } from "../../../objectstore/records.ts";
import type { BinlogArchiveLocation } from "./archive-writer.ts";

export type RecoveryWindowStart = {
  /** The time of the oldest backup from which the archived logs continue without a gap. */
  readonly time: string | undefined;
  /** The newest damage, or the newest gap if it is why no backup is usable. */
  readonly gap?: ArchivePosition | undefined;
  readonly damagedBackups?: string[];
};

const MISSING_LOGS_CAUSE = "some transactions were not in the primary's binary logs";

export function deriveWindow(
  epoch: string,
  latest: string,
  start: RecoveryWindowStart | undefined,
): RecoveryWindow {
  const { damagedBackups = [], gap, time } = start ?? {};
  return {
    epoch,
    latest,
    ...(time !== undefined && time <= latest && { earliest: time }),
    ...(damagedBackups.length > 0 && { damagedBackups }),
    ...(gap && { gap: { at: gap.until, cause: gap.cause ?? MISSING_LOGS_CAUSE } }),
  };
}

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
    const { gap } = await readGaps({ store, epochFolder: folder }, signal);
    const pruned = parseArchivePosition(await getObjectText(store, `${folder}/pruned`, signal));
    const choice = deriveChoiceGap(await readChoices({ ...location, epoch }, signal));
    await this.#readCatalog(location, signal);
    const ofEpoch = [...this.#entries].filter(([, entry]) => entry.epoch === epoch);
    const check = parseArchiveCheck(await getObjectText(store, `${folder}/check`, signal));
    const damaged = check?.damaged ?? {};
    // An absent backup must not count for retention. It is no gap, because users may delete backups.
    const damagedBackups = [...check?.absent ?? [], ...Object.keys(damaged)].filter((backup) =>
      this.#entries.has(backupCatalogKey(backup))
    ).slice(-MAX_REPORTED_BACKUPS);
    const damage = damaged[damagedBackups.at(-1) ?? ""];
    ofEpoch.sort(([, a], [, b]) => Date.parse(a.until) - Date.parse(b.until));
    for (const [key, entry] of ofEpoch) {
      const backup = backupFolderOfCatalogKey(key);
      const isFilled = gap?.gtids !== undefined && check?.gap === gap.gtids &&
        check.usable.includes(backup);
      const isUsable = (isFilled || isBackupAfterArchiveGap(entry, gap)) &&
        isBackupAfterArchiveGap(entry, pruned) && isBackupAfterArchiveGap(entry, choice) &&
        !damaged[backup];
      if (
        isUsable && await hasManifest(store, backup, signal) &&
        !await isRejected(store, backup, signal)
      ) {
        return { time: entry.until, gap: damage, damagedBackups };
      }
    }
    // The backup catalog lists no usable backup. Stored data up to 0.2.0: only the newest backup
    // was recorded, in the archive's file "backup". So check that file too.
    const newest = parseArchivePosition(await getObjectText(store, `${folder}/backup`, signal));
    const isOld = newest !== undefined && newest.gtids === undefined;
    if (isOld && !damage && !choice && isBackupAfterArchiveGap(newest, gap)) {
      return { time: newest.until };
    }
    const cause = [gap, choice]
      .filter((one) => ofEpoch.some(([, entry]) => !isBackupAfterArchiveGap(entry, one)))
      .reduce<ArchivePosition | undefined>(
        (last, one) => (one?.until ?? "") > (last?.until ?? "") ? one : last,
        damage,
      );
    return { time: undefined, gap: cause, damagedBackups };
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
