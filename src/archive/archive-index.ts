// Reads the metadata of the binary log archive: the list of logs, each log's files `begin.json` and
// `end.json`, and the checkpoints. A checkpoint pairs a time with the GTID set executed by then. No
// log content is downloaded, and a log's chunks are listed only on request.

import {
  type ArchiveCheckpoint,
  archiveClosedKey,
  type ArchivedLog,
  archivedLogId,
  binlogArchiveFolder,
  type BinlogChunk,
  type BinlogFileEndRecord,
  type BinlogFileStartRecord,
  byChunkOffset,
  parseArchiveCheckpoint,
  parseArchivedLogFolders,
  parseArchivePosition,
  parseBinlogChunkKey,
  parseBinlogFileEndRecord,
  parseBinlogFileStartRecord,
  type ReplayStop,
} from "../api/backup/log-archive.ts";
import { type ObjectStore, parseListing, requestEach } from "../objectstore/object-store.ts";
import { getObjectText } from "../objectstore/records.ts";
import { listUnchangedLogChunks } from "./changed-chunks.ts";
import { readGaps } from "./gaps.ts";

/**
 * An archived log with the content of its files `begin.json` and `end.json`. A field is undefined
 * if its file is missing, is damaged or belongs to another log.
 */
export type ArchivedLogWithMetadata = ArchivedLog & {
  readonly begin: BinlogFileStartRecord | undefined;
  readonly end: BinlogFileEndRecord | undefined;
  /** Whether `end.json` exists, even if it is damaged. */
  readonly isClosed: boolean;
};

export type ArchivedLogWithChunks = ArchivedLogWithMetadata & {
  readonly chunks: readonly BinlogChunk[];
};

export type BinaryLogArchiveIndex<Log = ArchivedLogWithMetadata> = {
  /** The archived logs, in the order in which their uploads began. */
  readonly logs: readonly Log[];
  /**
   * All checkpoints, each of which pairs a time with the GTID set executed by then. The newest is
   * also in `head`. The older ones come from the logs' `begin.json` files.
   */
  readonly checkpoints: readonly ArchiveCheckpoint[];
  /**
   * The newest checkpoint, read from the file `alive` in the archive.
   * Stored data up to 0.2.0: that file has only a time, without a GTID set.
   */
  readonly head: ArchiveCheckpoint | { readonly until: string } | undefined;
  /**
   * Whether the Cluster has stopped writing to this archive folder and moved to a newer one. That
   * happens when a Restore or a forced recovery replaces the Cluster's data, or when the Cluster is
   * re-created (see recreated-clusters.ts).
   */
  readonly isSuperseded: boolean;
  /** Whether the Cluster went on to archive to another storage, or without an archive. */
  readonly isClosed?: boolean;
  /** The transactions that the agents found unreplayable, oldest first. */
  readonly stops?: readonly ReplayStop[];
};

export type ArchiveFolderLocation = {
  readonly store: ObjectStore;
  readonly root: string;
  readonly epoch: string;
};

/**
 * Reads the list of logs and the checkpoints in one folder of the binary log archive.
 * @throws StoreError, or Error if a newer operator wrote the archive
 */
export async function readArchiveIndex(
  { epoch, root, store }: ArchiveFolderLocation,
  signal: AbortSignal,
): Promise<BinaryLogArchiveIndex> {
  const folder = binlogArchiveFolder(root, epoch);
  // Read the newest checkpoint first, and list the logs afterwards. The listing then includes all
  // log data that was uploaded before that checkpoint.
  const alive = await getObjectText(store, `${folder}/alive`, signal);
  const epochs = await listArchiveFolders(store, root, signal);
  const position = epochs.findIndex((one) => one.epoch === epoch);
  const logs = await readArchivedLogMetadata(store, epochs[position]?.logs ?? [], signal);
  const newest = parseArchiveCheckpoint(alive);
  const checkpoints = [...logs.map(({ begin }) => begin?.checkpoint), newest]
    .filter((one): one is ArchiveCheckpoint => one?.log.startsWith(`${epoch}/`) === true);
  const marker = parseArchivePosition(alive);
  const timeOnly = marker?.gtids === undefined ? marker : undefined;
  return {
    logs,
    checkpoints,
    head: checkpoints.find((one) => one === newest) ?? timeOnly,
    isSuperseded: position >= 0 && position < epochs.length - 1,
    isClosed: await store.get(archiveClosedKey(root), signal) !== undefined,
    stops: (await readGaps({ store, epochFolder: folder }, signal)).stops,
  };
}

/** Adds every log's usable chunks, which takes a listing of the entire epoch. @throws StoreError */
export async function addChunksToIndex(
  store: ObjectStore,
  index: BinaryLogArchiveIndex,
  signal: AbortSignal,
): Promise<BinaryLogArchiveIndex<ArchivedLogWithChunks>> {
  const read = async (log: ArchivedLogWithMetadata) => ({
    ...log,
    chunks: await listUnchangedLogChunks(store, log, signal),
  });
  return { ...index, logs: await requestEach(index.logs, read) };
}

/** Lists one log's chunks, sorted by offset. @throws StoreError */
export async function listLogChunks(
  store: ObjectStore,
  { folder }: ArchivedLog,
  signal: AbortSignal,
): Promise<BinlogChunk[]> {
  const chunks = await parseListing(store.list(`${folder}/`, signal), parseBinlogChunkKey);
  return chunks.sort(byChunkOffset);
}

export type ArchiveFolder = {
  readonly epoch: string;
  readonly logs: readonly ArchivedLog[];
};

/**
 * Lists the folders (epochs) of the binary log archive that contain logs, oldest first. A Cluster
 * starts a new folder whenever a Restore or a forced recovery replaces its data.
 * @throws StoreError
 */
export async function listArchiveFolders(
  store: ObjectStore,
  root: string,
  signal: AbortSignal,
): Promise<ArchiveFolder[]> {
  const prefix = binlogArchiveFolder(root, "");
  const epochs: ArchiveFolder[] = [];
  for (const folder of await store.folders(prefix, signal)) {
    const logs = parseArchivedLogFolders(await store.folders(`${folder}/`, signal));
    while (logs[0] !== undefined && await isEmpty(store, logs[0], signal)) logs.shift();
    if (logs.length > 0) epochs.push({ epoch: folder.slice(prefix.length), logs });
  }
  const startOf = ({ logs }: ArchiveFolder): string => logs[0]?.folder.split("/").at(-1) ?? "";
  return epochs.sort((a, b) => startOf(a) < startOf(b) ? -1 : 1);
}

/**
 * On a volume, a crash can leave a log's folder without objects.
 * Stored data up to 0.3.0: pruning also left such folders.
 */
async function isEmpty(
  store: ObjectStore,
  log: ArchivedLog,
  signal: AbortSignal,
): Promise<boolean> {
  for await (const _ of store.list(`${log.folder}/`, signal)) return false;
  return true;
}

/**
 * Reads the files `begin.json` and `end.json` of each archived log. Empty folders are left out.
 * @throws StoreError, or Error if a newer operator wrote those files
 */
export async function readArchivedLogMetadata(
  store: ObjectStore,
  logs: readonly ArchivedLog[],
  signal: AbortSignal,
): Promise<ArchivedLogWithMetadata[]> {
  const read = async (log: ArchivedLog): Promise<ArchivedLogWithMetadata[]> => {
    const text = await getObjectText(store, `${log.folder}/begin.json`, signal);
    const end = await getObjectText(store, `${log.folder}/end.json`, signal);
    if ((text ?? end) === undefined && await isEmpty(store, log, signal)) return [];
    const begin = parseBinlogFileStartRecord(text);
    const belongsToLog = begin?.log === undefined || begin.log === archivedLogId(log.folder);
    return [{
      ...log,
      begin: belongsToLog ? begin : undefined,
      end: parseBinlogFileEndRecord(end),
      isClosed: end !== undefined,
    }];
  };
  return (await requestEach(logs, read)).flat();
}
