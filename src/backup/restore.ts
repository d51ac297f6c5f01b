// `backup restore`: downloads a backup into a temporary directory on the volume of a Cluster's
// first member. When all files are complete, the directory is renamed for the next step. That step
// is `backup replay` or the member's `initialize` container (src/agent/init/scripts.ts).
//
// The volume's existing data is deleted only if all of these hold:
//   - The Restore has `previousData: Delete`.
//   - The volume is too small for both the existing data and the backup.
//   - The backup has passed every check that is possible without starting mysqld.

import { readFile, rename, rm, writeFile } from "node:fs/promises";
import {
  backupDownloadDirectory,
  binlogReplayDirectory,
  dataDirectoryOn,
  RESTORE_REQUEST_FILE,
  RESTORED_BACKUP_INFO_FILE,
  restoredDataDirectory,
} from "../api/agent/pod-paths.ts";
import { withDistrustWarning } from "../api/backup/distrust.ts";
import { isClusterFolder, manifestObjectKey } from "../api/backup/log-archive.ts";
import type { PreviousDataPolicy } from "../api/backup/restore.ts";
import { ChangedChunkError, markChangedChunk } from "../archive/changed-chunks.ts";
import { admitBackup } from "../archive/distrust.ts";
import { describeError, TerminalError } from "../base/errors.ts";
import { parseJson, sameJson } from "../base/json.ts";
import type { Logger } from "../base/log.ts";
import { exists, syncFolder } from "../objectstore/folder.ts";
import type { EncryptionKey } from "../base/seal.ts";
import {
  backupRecoveryPointTime,
  computeChunkLayout,
  decodeManifest,
  deriveBackupTimeWarning,
  findManifestEncryptionKey,
  type Manifest,
} from "./manifest.ts";
import type { BackupLocation } from "./chunks.ts";
import {
  discardProgress,
  downloadDataDirectory,
  prepareDownload,
  readFreeBytes,
} from "./download.ts";
import { chooseBackup } from "./archive/choose-backup.ts";
import {
  describeWhyServerCannotOpenBackup,
  diskUsage,
  type RestoreTargetServer,
  verifyBackupChunks,
} from "./preflight.ts";
import { checkRecoveryTarget } from "./archive/open-recovery.ts";
import {
  openBackupStore,
  readBackupEncryptionKey,
  readEncryptionKeysFromSecret,
  type StorageOptions,
} from "./storage.ts";

export type RestoreOptions = StorageOptions & {
  /** The backup's folder, or the Cluster's, from which a backup is chosen. */
  readonly path: string;
  /**
   * The recovery target that `backup replay` will use after the download, or "" if there is none.
   */
  readonly until: string;
  /** For an undo, the transactions that a chosen backup must not contain. */
  readonly gtids?: string;
  readonly volumeDirectory: string;
  readonly archiveKeyDirectory?: string;
  /**
   * For an in-place restore, the UID of the Restore object; otherwise "". An in-place restore
   * downloads the backup into a separate directory, next to the Cluster's existing data.
   */
  readonly beside?: string;
  readonly previousData?: PreviousDataPolicy;
  /**
   * The MySQL version and options of the server that will use the restored data. If this is set,
   * `backup replay` must run after the download, even without a recovery target (`until`). It then
   * only verifies the restored data.
   */
  readonly target?: RestoreTargetServer | undefined;
  /**
   * Called before the volume's previous data is deleted. Also called if a retry finds that an
   * earlier attempt has already deleted the data.
   */
  readonly reportDeletion?: () => Promise<void>;
  /** Returns the free bytes of a volume. By default the file system is asked. */
  readonly freeSpace?: (volume: string) => Promise<number>;
  readonly log: Logger;
};

const STORAGE_RETRY_TIMEOUT_MS = 600_000;
const MANIFEST_RETRY_TIMEOUT_MS = 20_000;
/**
 * Extra disk space that mysqld needs for its redo log and temporary tablespaces after the restore.
 */
const SERVER_OVERHEAD_BYTES = 128 << 20;

export const VOLUME_IN_USE_MESSAGE =
  "the first member's volume holds data that is not from this restore, and nothing is " +
  "overwritten. To keep that data, remove spec.initFrom; a Restore can replace it later. " +
  "To keep both, give the Cluster another name";

export const remove = (path: string): Promise<void> => rm(path, { recursive: true, force: true });

/** Downloads the backup, unless an earlier attempt has completed the same restore. */
export async function restoreBackup(options: RestoreOptions, signal: AbortSignal): Promise<void> {
  const { beside = "", clock, log, path, target, transfers, until, volumeDirectory: volume } =
    options;
  const hasData = await exists(dataDirectoryOn(volume));
  const mayDelete = beside !== "" && options.previousData === "Delete";
  if (mayDelete && !hasData) await options.reportDeletion?.();
  const request = { folder: path, until, beside };
  const isRepeated = sameJson(await readLastRestoreRequest(volume), request);
  if (beside === "" && hasData) {
    if (isRepeated) return log.info("the backup is already restored and in use");
    throw new TerminalError(VOLUME_IN_USE_MESSAGE);
  }
  if (isRepeated && await exists(restoredDataDirectory(volume))) {
    return log.info("the backup is already restored");
  }

  const folder = isClusterFolder(path) ? await chooseBackup(options, signal) : path;
  const chosen = { ...options, path: folder };
  const { key, manifest } = await fetchManifest(chosen, signal);
  if (manifest.volumeSnapshot !== undefined) {
    throw new TerminalError(
      `the backup at ${folder} is the VolumeSnapshot ${manifest.volumeSnapshot.name}. To restore it, ` +
        `name the Backup ${manifest.backup} in spec.initFrom.backup of a new Cluster in its namespace`,
    );
  }
  const store = openBackupStore(options, MANIFEST_RETRY_TIMEOUT_MS);
  const doubt = await admitBackup(store, folder, signal).finally(() => store.close());
  const { backup, cluster, completedAt, gtidExecuted, serverVersion } = manifest;
  log.info("restoring", { backup, cluster, completedAt, serverVersion });
  const mismatch = target && describeWhyServerCannotOpenBackup(manifest, target);
  if (mismatch !== undefined) throw new TerminalError(mismatch);

  // Remove the leftovers of earlier attempts, so that they do not count as used space. Only an
  // interrupted download stays, because mysqld never opens that directory.
  const unpacking = backupDownloadDirectory(volume);
  // Without this record, a retry cannot take the remains for a snapshot's complete copy.
  if (beside === "") await remove(`${volume}/${RESTORED_BACKUP_INFO_FILE}`);
  await remove(restoredDataDirectory(volume));
  await remove(binlogReplayDirectory(volume));
  await prepareDownload(unpacking, manifest);
  const location = {
    store: openBackupStore(options, STORAGE_RETRY_TIMEOUT_MS),
    folder,
    key,
    clock,
    log,
    transfers,
  };
  try {
    if (mayDelete && hasData) await deletePreviousDataIfNeeded(chosen, manifest, location, signal);
    await downloadDataDirectory(unpacking, manifest, location, signal);
  } catch (error) {
    if (error instanceof ChangedChunkError) {
      // The credentials may only read.
      await markChangedChunk(location.store, { ...error.chunk, epoch: manifest.epoch }, signal)
        .catch((err: unknown) => log.warn("cannot mark the damaged chunk", { err }));
    }
    throw error;
  } finally {
    await location.store.close();
  }
  const time = backupRecoveryPointTime(manifest);
  await writeJsonFile(`${volume}/${RESTORED_BACKUP_INFO_FILE}`, {
    folder,
    gtidExecuted,
    time,
    ...withDistrustWarning(deriveBackupTimeWarning(manifest), doubt),
    beside,
  });
  await writeJsonFile(`${volume}/${RESTORE_REQUEST_FILE}`, request);
  const isFinal = until === "" && target === undefined;
  await rename(unpacking, isFinal ? restoredDataDirectory(volume) : binlogReplayDirectory(volume));
  await syncFolder(volume);
}

/** The caller must still admit the backup before it uses the data. */
export async function fetchManifest(
  options: StorageOptions & { readonly path: string },
  signal: AbortSignal,
): Promise<{ key: EncryptionKey | undefined; manifest: Manifest }> {
  await using store = openBackupStore(options, MANIFEST_RETRY_TIMEOUT_MS);
  const { encryptionDirectory, path } = options;
  const current = await readBackupEncryptionKey(options);
  const data = await store.get(manifestObjectKey(path), signal);
  if (data === undefined) {
    throw new TerminalError(
      `there is no backup at ${path}: set the path to the folder that contains manifest.json`,
    );
  }
  const key = findManifestEncryptionKey(
    data,
    await readEncryptionKeysFromSecret(encryptionDirectory),
  );
  const manifest = await decodeManifest(data, key ?? current).catch((cause: unknown) => {
    throw new TerminalError(`cannot use the backup at ${path}`, { cause });
  });
  return { key, manifest };
}

/**
 * Deletes the volume's previous data if the backup would not fit otherwise. Verifies the backup
 * first.
 */
async function deletePreviousDataIfNeeded(
  options: RestoreOptions,
  manifest: Manifest,
  location: BackupLocation,
  signal: AbortSignal,
): Promise<void> {
  const { freeSpace = readFreeBytes, log, until, volumeDirectory: volume } = options;
  const data = dataDirectoryOn(volume);
  const { batchBytes, logBytes } = until === ""
    ? { batchBytes: 0, logBytes: 0 }
    : await checkRecoveryTarget(options, signal);
  const { total } = computeChunkLayout(manifest);
  const needed = total + batchBytes + SERVER_OVERHEAD_BYTES;
  const unpacking = backupDownloadDirectory(volume);
  const free = await freeSpace(volume) + await diskUsage(unpacking);
  // The data can grow by about the size of the logs.
  if (free > total + logBytes + SERVER_OVERHEAD_BYTES) return;
  const available = free + await diskUsage(data);
  if (available <= needed) {
    const gib = (bytes: number): string => (bytes / 2 ** 30).toFixed(2);
    throw new TerminalError(
      `even without its previous data, the volume would have only ${
        gib(available)
      } GiB free, but ` +
        `the restore needs ${gib(needed)} GiB, of which ${gib(batchBytes)} GiB are binary logs: ` +
        "request a larger volume in volumeClaimTemplate",
    );
  }
  await verifyBackupChunks(manifest, location, signal);
  log.info(
    "deleting the previous data, because the volume cannot hold both that data and the backup",
  );
  await options.reportDeletion?.();
  await discardProgress(unpacking, manifest);
  // Delete the previous data by moving it into the download directory, which
  // downloadDataDirectory() empties next.
  //
  // The move also protects a running member. A member's Pod removes the download directory when it
  // starts. So if the Pod has started in the meantime, the move fails and the data stays in place.
  await rename(data, `${unpacking}/previous`).catch((error: unknown) => {
    throw new TerminalError(`cannot remove the previous data: ${describeError(error)}`);
  });
  await syncFolder(volume);
}

/**
 * Reads the parameters of the last restore to this volume. Returns undefined if there was no
 * restore. Stored data up to 0.2.0: those restores recorded no parameters.
 */
export async function readLastRestoreRequest(volume: string): Promise<unknown> {
  return parseJson(await readFile(`${volume}/${RESTORE_REQUEST_FILE}`, "utf8").catch(() => ""));
}

export async function writeJsonFile(file: string, record: object): Promise<void> {
  const draft = `${file}.new`;
  await rm(draft, { force: true });
  await writeFile(draft, `${JSON.stringify(record)}\n`, { flush: true });
  await rename(draft, file);
}
