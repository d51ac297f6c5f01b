// Finds where the archive ends, for a writer that starts or a member that purges. The number of
// requests does not depend on the archive's age: only recent log folders are listed, and the chunks
// of at most one log.

import {
  type ArchivedLog,
  archivedLogFolderBound,
  binlogChunkName,
  type BinlogFileEndRecord,
  byChunkOffset,
  contiguousBytes,
  parseArchiveCheckpoint,
  parseArchivedLogFolders,
  parseBinlogChunkKey,
  parseBinlogFileEndRecord,
  parseBinlogFileStartRecord,
} from "../../../api/backup/log-archive.ts";
import { formatTime } from "../../../base/clock.ts";
import { unionGtidSets } from "../../../mysql/replication/gtid.ts";
import { type ObjectStore, parseListing } from "../../../objectstore/object-store.ts";
import { getObjectText } from "../../../objectstore/records.ts";

export type ArchiveEnd = {
  /** The log whose upload started last. */
  readonly last: ArchivedLog | undefined;
  readonly isLastClosed: boolean;
  /** The end.json of the newest closed log. */
  readonly end: BinlogFileEndRecord | undefined;
};

/** A Cluster that closes no log in this time has few log folders, so all of them can be listed. */
const RECENT_MS = 3_600_000;

/** @throws StoreError */
export async function findArchiveEnd(
  store: ObjectStore,
  { epochFolder, now }: { readonly epochFolder: string; readonly now: number },
  signal: AbortSignal,
): Promise<ArchiveEnd> {
  let last: ArchivedLog | undefined;
  for (const since of [now - RECENT_MS, undefined]) {
    const logs = await listLogs(store, { epochFolder, since }, signal);
    last = logs.at(-1);
    for (const log of logs.toReversed()) {
      const text = await getObjectText(store, `${log.folder}/end.json`, signal);
      if (text === undefined) continue;
      return { last, isLastClosed: log === last, end: parseBinlogFileEndRecord(text) };
    }
  }
  return { last, isLastClosed: false, end: undefined };
}

/**
 * Returns the transactions that the archive no longer needs, or undefined without a checkpoint. A
 * writer that is behind uploads many logs between two checkpoints, so those logs count too.
 * @throws StoreError
 */
export async function readArchivedGtids(
  store: ObjectStore,
  epochFolder: string,
  signal: AbortSignal,
): Promise<string | undefined> {
  const head = parseArchiveCheckpoint(await getObjectText(store, `${epochFolder}/alive`, signal));
  if (head === undefined) return undefined;
  const logs = await listLogs(store, { epochFolder, since: Date.parse(head.until) }, signal);
  const last = logs.at(-1);
  const text = last && await getObjectText(store, `${last.folder}/begin.json`, signal);
  return unionGtidSets(head.gtids, parseBinlogFileStartRecord(text)?.previous ?? "");
}

/** Lists the log folders from a time on, or all of them. */
async function listLogs(
  store: ObjectStore,
  { epochFolder, since }: { readonly epochFolder: string; readonly since: number | undefined },
  signal: AbortSignal,
): Promise<readonly ArchivedLog[]> {
  const after = since === undefined
    ? undefined
    : archivedLogFolderBound(epochFolder, formatTime(since));
  return parseArchivedLogFolders(await store.folders(`${epochFolder}/`, signal, after));
}

/**
 * Returns how many bytes of a log are in the archive. The count stops at the first missing chunk,
 * so that this chunk is uploaded again. The first `trusted` bytes are not checked.
 * @throws StoreError
 */
export async function readStoredBytes(
  store: ObjectStore,
  { folder, trusted }: { readonly folder: string; readonly trusted: number },
  signal: AbortSignal,
): Promise<number> {
  const after = trusted === 0 ? undefined : `${folder}/${binlogChunkName(trusted, 0)}`;
  const chunks = await parseListing(store.list(`${folder}/`, signal, after), parseBinlogChunkKey);
  return contiguousBytes(chunks.sort(byChunkOffset), trusted);
}
