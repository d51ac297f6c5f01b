// Reads the metadata of the binary log archive: the list of logs, each log's files `begin.json` and
// `end.json`, and the checkpoints. A checkpoint pairs a time with the GTID set executed by then. No
// log content is downloaded.

import {
  type ArchiveCheckpoint,
  archiveClosedKey,
  type ArchivedLog,
  archivedLogId,
  binlogArchiveFolder,
  type BinlogFileEndRecord,
  type BinlogFileStartRecord,
  groupObjectKeysByBinlog,
  parseArchiveCheckpoint,
  parseArchivePosition,
  parseBinlogFileEndRecord,
  parseBinlogFileStartRecord,
  parseReplayStops,
  type ReplayStop,
} from "../../api/backup/log-archive.ts";
import { prefetch } from "../../base/prefetch.ts";
import type { ObjectStore } from "../../objectstore/object-store.ts";
import { getObjectText } from "../../objectstore/records.ts";

/**
 * An archived log with the content of its files `begin.json` and `end.json`. A field is undefined
 * if its file is missing, is damaged or belongs to another log.
 */
export type ArchivedLogWithMetadata = ArchivedLog & {
  readonly begin: BinlogFileStartRecord | undefined;
  readonly end: BinlogFileEndRecord | undefined;
};

export type BinaryLogArchiveIndex = {
  /** The archived logs, in the order in which their uploads began. */
  readonly logs: readonly ArchivedLogWithMetadata[];
  /**
   * All checkpoints, each of which pairs a time with the GTID set executed by then. The newest is
   * also in `head`. The older ones come from the logs' `begin.json` files.
   */
  readonly checkpoints: readonly ArchiveCheckpoint[];
  /**
   * The newest checkpoint, read from the file `alive` in the archive. Earlier operator releases
   * wrote only a time to that file, without a GTID set.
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

const PARALLEL_READS = 8;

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
    stops: parseReplayStops(await getObjectText(store, `${folder}/unreplayable`, signal)) ?? [],
  };
}

export type ArchiveFolder = {
  readonly epoch: string;
  readonly logs: readonly ArchivedLog[];
  readonly keys: readonly string[];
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
  const keysByEpoch = new Map<string, string[]>();
  for await (const { key } of store.list(prefix, signal)) {
    const epoch = key.slice(prefix.length, key.indexOf("/", prefix.length));
    const keys = keysByEpoch.get(epoch) ?? [];
    keysByEpoch.set(epoch, keys);
    keys.push(key);
  }
  const startOf = ({ logs }: ArchiveFolder): string => logs[0]?.folder.split("/").at(-1) ?? "";
  return [...keysByEpoch]
    .map(([epoch, keys]) => ({
      epoch,
      keys,
      logs: groupObjectKeysByBinlog(binlogArchiveFolder(root, epoch), keys),
    }))
    .filter(({ logs }) => logs.length > 0)
    .sort((a, b) => startOf(a) < startOf(b) ? -1 : 1);
}

/**
 * Reads the files `begin.json` and `end.json` of each archived log.
 * @throws StoreError, or Error if a newer operator wrote those files
 */
export async function readArchivedLogMetadata(
  store: ObjectStore,
  logs: readonly ArchivedLog[],
  signal: AbortSignal,
): Promise<ArchivedLogWithMetadata[]> {
  const read = async (log: ArchivedLog): Promise<ArchivedLogWithMetadata> => {
    const begin = parseBinlogFileStartRecord(
      await getObjectText(store, `${log.folder}/begin.json`, signal),
    );
    const end = log.isClosed
      ? await getObjectText(store, `${log.folder}/end.json`, signal)
      : undefined;
    const belongsToLog = begin?.log === undefined || begin.log === archivedLogId(log.folder);
    return { ...log, begin: belongsToLog ? begin : undefined, end: parseBinlogFileEndRecord(end) };
  };
  const indexed: ArchivedLogWithMetadata[] = [];
  for await (const log of prefetch(logs, read, { limit: PARALLEL_READS })) indexed.push(log);
  return indexed;
}
