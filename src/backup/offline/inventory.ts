// `backup list`: lists the backups in a storage. It reads object listings, manifests and the
// metadata of the binary log archive. It downloads no logs or dumps, and of a backup's data only the
// chunks that a restore has found changed.

import { ENCRYPTED_DUMP_SUFFIX, isDumpPath } from "../../api/backup/backup.ts";
import { type BackupVerdict, DISTRUST_LEVELS } from "../../api/backup/distrust.ts";
import {
  backupCatalogKey,
  manifestObjectKey,
  parseBackupCatalogEntry,
  siblingFolder,
  storageRootOfBackup,
} from "../../api/backup/log-archive.ts";
import {
  addChunksToIndex,
  type ArchivedLogWithChunks,
  type BinaryLogArchiveIndex,
  readArchiveIndex,
} from "../../archive/archive-index.ts";
import { readBaseFolder } from "../../archive/bases.ts";
import { describeChangedChunk } from "../../archive/changed-chunks.ts";
import { hasManifest } from "../../archive/check.ts";
import { distrustMarkKey, readDistrust } from "../../archive/distrust.ts";
import type { BackupRecoveryWindow } from "../../archive/recovery-window.ts";
import type { Clock } from "../../base/clock.ts";
import { describeError } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import { createProgressLogger } from "../../base/progress.ts";
import { deriveRecoveryWindow } from "../../archive/recovery-window.ts";
import { StoreError } from "../../objectstore/object-store.ts";
import { getObjectText } from "../../objectstore/records.ts";
import { describeLostData } from "../chunks.ts";
import { chunkName, computeChunkLayout, type Manifest } from "../manifest.ts";
import {
  clusterFolderWithoutUid,
  markArchiveIfClusterRecreated,
  readArchivesOfSameNameClusters,
  type SameNameClusterArchiveFolder,
} from "../archive/recreated-clusters.ts";
import type { RecoveryBaseBackup } from "../archive/recovery-chain.ts";
import type { CliBackupStorage } from "./access.ts";
import { decryptAndParseManifest } from "./open-manifest.ts";

export type ListedBackup = {
  /** The value for `backup extract --location` and for `initFrom.location.path`. */
  readonly location: string;
  /**
   * Whether the backup can be restored. "locked" means that the backup is encrypted and its key was
   * not given, so the backup cannot be checked. A "snapshot" has its data outside the storage.
   */
  readonly state:
    | "complete"
    | "locked"
    | "snapshot"
    | "incomplete"
    | "unusable"
    | BackupVerdict["level"];
  readonly distrust?: BackupVerdict;
  readonly problem?: string;
  /**
   * When the data was copied. If the backup has neither a manifest nor a catalog entry, this is the
   * creation time of the Backup resource instead.
   */
  readonly time?: string | undefined;
  readonly storedBytes: number;
  readonly encrypted?: boolean;
  readonly name?: string;
  /** For a differential, the location of the full backup that it needs. */
  readonly base?: string | undefined;
  readonly volumeSnapshot?: string;
  readonly bytes?: number;
  readonly serverVersion?: string;
  readonly gtidExecuted?: string;
  readonly window?: BackupRecoveryWindow;
};

export type ListedCluster = {
  readonly namespace: string;
  readonly name: string;
  /** The first eight characters of the Cluster's UID. */
  readonly uid: string;
  readonly root: string;
  /** The Cluster's physical backups, oldest first. */
  readonly backups: readonly ListedBackup[];
};

export type ListedDump = {
  readonly location: string;
  readonly time: string | undefined;
  readonly storedBytes: number;
  readonly encrypted: boolean;
  readonly distrust?: BackupVerdict;
};

export type BackupInventory = {
  readonly clusters: readonly ListedCluster[];
  readonly dumps: readonly ListedDump[];
};

type InventoryOptions = CliBackupStorage & {
  /** The folder of the storage to list, without a trailing slash. "" lists the entire storage. */
  readonly prefix: string;
  readonly clock: Clock;
  readonly log: Logger;
};

/** The size of each object of one backup, by its name in the backup's folder. */
type ObjectSizes = Map<string, number>;
type BaseBackup = RecoveryBaseBackup & { readonly epoch?: string | undefined };
type FindRecoveryWindow = (location: string, source: BaseBackup) => Promise<Partial<ListedBackup>>;

const PATH_SEGMENT_PATTERN = "[\\w-][\\w.-]*";
const CLUSTER_ROOT_PATTERN = `(?:${PATH_SEGMENT_PATTERN}/)*([a-z\\d-]+)\\.([a-z\\d-]+)\\.([\\w-]+)`;
const CLUSTER_OBJECT_KEY = new RegExp(
  `^(${CLUSTER_ROOT_PATTERN})/(?:backups/(${PATH_SEGMENT_PATTERN})/(begun|manifest\\.json|(?:data|hashes)/\\d+)|logs/${PATH_SEGMENT_PATTERN}/alive)$`,
);

/** Lists the backups and dumps that the storage holds under `prefix`. @throws StoreError */
export async function readBackupInventory(
  options: InventoryOptions,
  signal: AbortSignal,
): Promise<BackupInventory> {
  const { clock, log, prefix, store } = options;
  const roots = new Map<
    string,
    Omit<ListedCluster, "backups"> & { folders: Map<string, ObjectSizes> }
  >();
  const dumps: ListedDump[] = [];
  const report = createProgressLogger({
    clock,
    log,
    activity: "listing the storage",
    unit: "bytes",
  });
  const marks = new Set<string>();
  const distrustAt = async (
    location: string,
    base?: string,
  ): Promise<BackupVerdict | undefined> => {
    const isMarked = (one: string): boolean =>
      DISTRUST_LEVELS.some((level) => marks.has(distrustMarkKey(one, level)));
    if (!isMarked(location) && !isMarked(base ?? location)) return undefined;
    return await readDistrust(store, location, signal);
  };
  let listed = 0;
  for await (const { bytes, key } of store.list(prefix && `${prefix}/`, signal)) {
    report(listed += bytes);
    if (DISTRUST_LEVELS.some((level) => key.endsWith(level))) marks.add(key);
    if (isDumpPath(key)) {
      const time = parseTimeFromName(/\.(\d{14})\.sql\.\w+$/.exec(key)?.[1]);
      dumps.push({
        location: key,
        time,
        storedBytes: bytes,
        encrypted: key.endsWith(ENCRYPTED_DUMP_SUFFIX),
      });
    }
    const [, root, namespace = "", name = "", uid = "", folder, object = ""] =
      CLUSTER_OBJECT_KEY.exec(key) ?? [];
    if (root === undefined) continue;
    const cluster = roots.getOrInsert(root, { namespace, name, uid, root, folders: new Map() });
    if (folder === undefined) continue;
    const location = `${root}/backups/${folder}`;
    cluster.folders.getOrInsert(location, new Map()).set(object, bytes);
  }
  const clusters: ListedCluster[] = [];
  const epochsByClusterName = new Map<string, SameNameClusterArchiveFolder[]>();
  for (const { folders, ...cluster } of roots.values()) {
    log.info("reading manifests and archive records", { cluster: cluster.root });
    const name = clusterFolderWithoutUid(cluster.root);
    const sameNameEpochs = epochsByClusterName.get(name) ??
      await readArchivesOfSameNameClusters(store, cluster.root, signal);
    epochsByClusterName.set(name, sameNameEpochs);
    const findWindow = createWindowFinder(options, sameNameEpochs, signal);
    const backups: ListedBackup[] = [];
    for (const [location, sizes] of folders) {
      const backup = await readBackup(options, { location, sizes, findWindow }, signal);
      backups.push(withDistrust(backup, await distrustAt(location, backup.base)));
    }
    clusters.push({ ...cluster, backups: backups.sort(byTime) });
  }
  for (const [index, dump] of dumps.entries()) {
    const distrust = await distrustAt(dump.location);
    if (distrust !== undefined) dumps[index] = { ...dump, distrust };
  }
  return { clusters: clusters.sort((a, b) => a.root < b.root ? -1 : 1), dumps: dumps.sort(byTime) };
}

function withDistrust(backup: ListedBackup, distrust: BackupVerdict | undefined): ListedBackup {
  if (distrust === undefined) return backup;
  const { window: _, ...unrestorable } = backup;
  if (distrust.level === "rejected") return { ...unrestorable, state: "rejected", distrust };
  return { ...backup, state: backup.state === "complete" ? "doubtful" : backup.state, distrust };
}

type TimedLocation = Pick<ListedBackup, "location" | "time">;
const byTime = (a: TimedLocation, b: TimedLocation): number =>
  `${a.time} ${a.location}` < `${b.time} ${b.location}` ? -1 : 1;

/** Parses the time from a name that starts with 20260102T030405Z or 20260102030405. */
function parseTimeFromName(name: string | undefined): string | undefined {
  const [, year, month, day, hour, minute, second] =
    /^(\d{4})(\d\d)(\d\d)T?(\d\d)(\d\d)(\d\d)/.exec(name ?? "") ?? [];
  return year && `${year}-${month}-${day}T${hour}:${minute}:${second}Z`;
}

async function readBackup(
  { keys, store }: CliBackupStorage,
  { findWindow, location, sizes }: {
    location: string;
    sizes: ObjectSizes;
    findWindow: FindRecoveryWindow;
  },
  signal: AbortSignal,
): Promise<ListedBackup> {
  const storedBytes = [...sizes.values()].reduce((sum, bytes) => sum + bytes, 0);
  const listed = { location, time: parseTimeFromName(location.split("/").at(-1)), storedBytes };
  const data = await store.get(manifestObjectKey(location), signal);
  if (data === undefined) {
    const problem =
      "the backup has no manifest: it is still running, has failed, or is being removed";
    return { ...listed, state: "incomplete", problem };
  }
  const opened = await decryptAndParseManifest(data, keys);
  if (opened.state === "unreadable") {
    return { ...listed, state: "unusable", problem: opened.problem, encrypted: opened.isEncrypted };
  }
  if (opened.state === "locked") {
    if (opened.isSnapshot) return { ...listed, state: "snapshot", encrypted: true };
    const problem = "the backup's encryption key was not given: add the key's file to --key-file";
    const base = await readBaseFolder(store, location, signal);
    if (base && !await hasManifest(store, base, signal)) {
      return { ...listed, state: "incomplete", problem: "its base is gone", encrypted: true, base };
    }
    const locked = {
      ...listed,
      state: "locked",
      problem,
      encrypted: true,
      ...base && { base },
    } as const;
    const entry = parseBackupCatalogEntry(
      await getObjectText(store, backupCatalogKey(location), signal),
    );
    if (entry === undefined) return locked;
    const { epoch, gtids: gtidExecuted, until: copiedAt } = entry;
    const window = await findWindow(location, { epoch, gtidExecuted, copiedAt });
    return { ...locked, time: copiedAt, gtidExecuted, ...window };
  }
  const { key, manifest } = opened;
  const described = {
    ...listed,
    time: manifest.copiedAt,
    encrypted: key !== undefined,
    name: manifest.backup,
    ...manifest.base && { base: siblingFolder(location, manifest.base.name) },
    bytes: computeChunkLayout(manifest).total,
    serverVersion: manifest.serverVersion,
    gtidExecuted: manifest.gtidExecuted,
  };
  if (manifest.volumeSnapshot !== undefined) {
    const { bytes, name } = manifest.volumeSnapshot;
    return { ...described, state: "snapshot", bytes, volumeSnapshot: name };
  }
  let problem = findChunkProblem(manifest, sizes);
  problem ??= manifest.base
    ? await describeLostData(manifest, { store, folder: location, key }, signal)
    : await describeChangedChunk(store, location, signal);
  if (problem !== undefined) return { ...described, state: "incomplete", problem };
  return { ...described, state: "complete", ...await findWindow(location, manifest) };
}

function findChunkProblem({ chunks }: Manifest, sizes: ObjectSizes): string | undefined {
  const number = chunks.findIndex(({ bytes }, at) => sizes.get(chunkName(at)) !== bytes);
  if (number < 0) return undefined;
  const name = chunkName(number);
  return `${name} ${sizes.has(name) ? "has the wrong size" : "is missing"}`;
}

/**
 * Returns a function that computes the recovery window of a backup of this Cluster. The function
 * caches the archive metadata that it reads, because many backups share an archive folder.
 */
function createWindowFinder(
  { store }: CliBackupStorage,
  sameNameEpochs: readonly SameNameClusterArchiveFolder[],
  signal: AbortSignal,
): FindRecoveryWindow {
  const indexes = new Map<string, Promise<BinaryLogArchiveIndex<ArchivedLogWithChunks>>>();
  return async (location, source) => {
    const { epoch = "none" } = source;
    const root = storageRootOfBackup(location);
    const index = indexes.get(epoch) ?? readArchiveIndex({ store, root, epoch }, signal)
      .then((read) => addChunksToIndex(store, read, signal));
    indexes.set(epoch, index);
    try {
      const history = markArchiveIfClusterRecreated(await index, sameNameEpochs, {
        ...source,
        root,
      });
      return { window: deriveRecoveryWindow(history, source) };
    } catch (error) {
      // An unparsable binary log archive is only reported as this backup's problem. A storage error
      // or an abort fails the entire listing.
      if (error instanceof StoreError || signal.aborted) throw error;
      return { problem: `the backup's recovery window is unknown: ${describeError(error)}` };
    }
  };
}
