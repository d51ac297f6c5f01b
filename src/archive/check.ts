// Checks which stored backups can still be rolled forward to the present. It reads only listings and
// metadata, so it finds lost objects and keys, but changed content only where a restore has met it.

import {
  type ArchiveCheck,
  archivedLogTime,
  type ArchivePosition,
  type BackupCatalogEntry,
  backupCatalogFolder,
  backupFolderOfCatalogKey,
  contiguousBytes,
  manifestObjectKey,
  parseBackupCatalogEntry,
} from "../api/backup/log-archive.ts";
import { GtidSet } from "../mysql/replication/gtid.ts";
import { ifUnreadable, listObjectKeys, type ObjectStore } from "../objectstore/object-store.ts";
import { getObjectText } from "../objectstore/records.ts";
import {
  type ArchivedLogWithChunks,
  type ArchiveFolderLocation,
  type BinaryLogArchiveIndex,
  readArchiveIndex,
} from "./archive-index.ts";
import { readBaseFolder } from "./bases.ts";
import { describeChangedChunk, listUnchangedLogChunks } from "./changed-chunks.ts";
import { isRejected } from "./distrust.ts";
import { findReachableTime } from "./recovery-window.ts";

export type CheckedBackup = BackupCatalogEntry & {
  readonly folder: string;
  /** The size of the chunks that the storage lists. */
  readonly listedBytes: number;
  readonly listedManifestBytes?: number | undefined;
  /** Describes a chunk with wrong content. */
  readonly change?: string | undefined;
  /** The folder of a differential's base. */
  readonly base?: string | undefined;
  readonly isBaseRejected?: boolean;
};

export type StoredState = {
  readonly index: BinaryLogArchiveIndex<ArchivedLogWithChunks>;
  /** Oldest first. */
  readonly backups: readonly CheckedBackup[];
};

type CheckInput = StoredState & {
  /** The IDs of the keys in the archive's Secret. */
  readonly keys: readonly string[];
  /** The records "gap" and "pruned". What they explain is no damage. */
  readonly knownGaps: readonly (ArchivePosition | undefined)[];
};

export type CheckResult = Pick<ArchiveCheck, "hole" | "usable"> & {
  readonly causes: ReadonlyMap<string, string>;
  /** True if the open log is incomplete. It must be closed before the hole can be filled. */
  readonly needsNewLog: boolean;
};

const LOST_KEY =
  "a key that is no longer in the Secret of spec.archive: add that key under any name";

/** @throws StoreError */
export async function readStoredState(
  location: ArchiveFolderLocation,
  signal: AbortSignal,
): Promise<StoredState & Pick<ArchiveCheck, "absent">> {
  const { epoch, root, store } = location;
  const index = await readArchiveIndex(location, signal);
  const logs = [];
  // One log at a time, and as one range, because an agent has little memory.
  for (const log of index.logs) {
    const to = contiguousBytes(await listUnchangedLogChunks(store, log, signal));
    logs.push({ ...log, chunks: [{ from: 0, to }] });
  }
  const backups: CheckedBackup[] = [];
  const absent: string[] = [];
  for (const key of await listObjectKeys(store, `${backupCatalogFolder(root)}/`, signal)) {
    const entry = parseBackupCatalogEntry(await getObjectText(store, key, signal));
    if (entry?.epoch !== epoch) continue;
    const folder = backupFolderOfCatalogKey(key);
    const base = await readBaseFolder(store, folder, signal).catch(ifUnreadable(null));
    if (base === null) continue;
    // The operator may not know the base's mark, so the check reports the differential.
    const isBaseRejected = base !== undefined && await isRejected(store, base, signal);
    if (!isBaseRejected && await isRejected(store, folder, signal)) continue;
    let listedBytes = 0;
    for await (const { bytes } of store.list(`${folder}/data/`, signal)) listedBytes += bytes;
    const change = await describeChangedChunk(store, folder, signal);
    // Retention deletes the manifest first, so a removal does not look like lost chunks.
    const listedManifestBytes = await readManifestSize(store, folder, signal);
    const found = { folder, listedBytes, listedManifestBytes, change, base, isBaseRejected };
    if (listedManifestBytes === undefined) absent.push(folder);
    else backups.push({ ...entry, ...found });
  }
  backups.sort((a, b) => Date.parse(a.until) - Date.parse(b.until));
  return { index: { ...index, logs }, backups, absent };
}

/** @throws StoreError */
export async function hasManifest(
  store: ObjectStore,
  folder: string,
  signal: AbortSignal,
): Promise<boolean> {
  return await readManifestSize(store, folder, signal) !== undefined;
}

async function readManifestSize(
  store: ObjectStore,
  folder: string,
  signal: AbortSignal,
): Promise<number | undefined> {
  const wanted = manifestObjectKey(folder);
  for await (const { bytes, key } of store.list(wanted, signal)) if (key === wanted) return bytes;
  return undefined;
}

function hasAllObjects(backup: CheckedBackup): boolean {
  const { listedBytes, listedManifestBytes, storedBytes = 0 } = backup;
  const { manifestBytes = listedManifestBytes } = backup;
  return listedBytes >= storedBytes && listedManifestBytes === manifestBytes;
}

export function classifyBackups({ backups, index, keys, knownGaps }: CheckInput): CheckResult {
  // A key that no log has used may be in another Secret.
  const lost = new Set(
    index.logs.map(({ begin }) => begin?.key).filter((key) => key && !keys.includes(key)),
  );
  const logs = index.logs.map((log) => lost.has(log.begin?.key) ? { ...log, chunks: [] } : log);
  const usable: string[] = [];
  const causes = new Map<string, string>();
  let repair: Pick<CheckResult, "hole" | "needsNewLog"> = { needsNewLog: false };
  let complete: GtidSet | undefined;
  const whole = new Set(backups.filter(hasAllObjects).map(({ folder }) => folder));
  for (const backup of backups) {
    const { base, change, folder, gtids, key } = backup;
    const held = new GtidSet(gtids);
    if (!whole.has(folder)) causes.set(folder, `the backup ${folder} has lost objects`);
    else if (base !== undefined && !whole.has(base)) {
      const state = backup.isBaseRejected ? "is rejected" : "has lost objects";
      causes.set(folder, `the backup ${base}, which is the base of ${folder}, ${state}`);
    } else if (change !== undefined) causes.set(folder, change);
    else if (lost.has(key)) causes.set(folder, `the backup ${folder} needs ${LOST_KEY}`);
    if (
      causes.has(folder) || index.stops?.some((stop) => !held.contains(new GtidSet(stop.gtids)))
    ) continue;
    const reached = complete && held.contains(complete)
      ? undefined
      : findReachableTime({ ...index, logs }, gtids, { trustsUnanchored: true });
    if (reached?.isAtEnd !== false) {
      complete = held;
      usable.push(folder);
      continue;
    }
    const hole = findHole(logs, reached.recovered);
    repair = { hole, needsNewLog: hole === undefined };
    if (!knownGaps.every((gap) => isBackupAfterArchiveGap(backup, gap))) continue;
    const lacksOnlyKey = findReachableTime(index, gtids, { trustsUnanchored: true }).isAtEnd;
    causes.set(
      folder,
      `the logs after ${folder} ${lacksOnlyKey ? `need ${LOST_KEY}` : "have lost objects"}`,
    );
  }
  return { usable, causes, ...repair };
}

function findHole(logs: readonly ArchivedLogWithChunks[], reached: GtidSet): ArchiveCheck["hole"] {
  const next = logs.find(({ begin }) => begin && !reached.contains(new GtidSet(begin.previous)));
  return next?.begin &&
    { reached: String(reached), needed: next.begin.previous, until: archivedLogTime(next) };
}

/**
 * True if the backup contains every transaction that is missing from the binary log archive. This
 * is decided from the GTID sets of `backup` and `gap`.
 * Stored data up to 0.2.0: the records have no GTID sets, so their times are compared instead.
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
