// The commands `backup check` and `backup create`. Together they make one attempt at a physical
// Backup, in a Pod with a temporary mysqld. The steps are: check the storage,
// clone a member, upload the copy or what differs from a base, write the manifest.
//
// Each attempt uploads to its own folder. An attempt that dies before writing the manifest leaves
// nothing that looks like a backup. An attempt that dies after writing it leaves a complete backup,
// which the next attempt finds and reports.

import { basename } from "node:path";
import { manifestObjectKey, siblingFolder } from "../../api/backup/log-archive.ts";
import { type BackupResult, isBaseLocation } from "../../api/backup/backup.ts";
import { baseNameKey, basePointerKey } from "../../archive/bases.ts";
import { formatTime } from "../../base/clock.ts";
import {
  deleteObjects,
  listObjectKeys,
  type ObjectStore,
  type StoredObject,
  StoreError,
} from "../../objectstore/object-store.ts";
import { addBackupToCatalog } from "../catalog.ts";
import { type BackupLocation, describeLostData, type StoredBackup } from "../chunks.ts";
import { reportDamagedCopy } from "./catch-up.ts";
import { DamagedCopyError, PageChecker } from "./check-pages.ts";
import { type Base, findDoubtAboutBase, fullIfUnreadable, openBase } from "./choose-base.ts";
import { cloneMember, type CloneOptions, type CloneResult } from "./clone.ts";
import {
  decodeManifest,
  DIFFERENTIAL_FORMAT,
  DONOR_RECORD_NAME,
  encodeManifest,
  type Manifest,
  sumBytes,
} from "../manifest.ts";
import { uploadDataDirectory, type UploadedFileIndex } from "../pack.ts";
import { describeUploadSizeProblem, putAndReadBack } from "./read-back.ts";
import { assertAllFilesInBackup } from "../server-files.ts";
import type { EncryptionKey } from "../../base/seal.ts";
import { openBackupStore, readBackupEncryptionKey, type StorageOptions } from "../storage.ts";

export type CreateBackupOptions = StorageOptions & CloneOptions & {
  /** The Backup's path in the storage. Each attempt uploads to the folder `PATH-ATTEMPT`. */
  readonly path: string;
  /** The unique suffix of this attempt's folder. */
  readonly attempt: string;
  readonly namespace: string;
  readonly clusterName: string;
  readonly backupName: string;
  readonly madeBy: string;
  /**
   * The subfolder of the binary log archive to which the Cluster currently uploads its logs. It is
   * "" if there is no such folder.
   */
  readonly epoch: string;
  /** The folder of the base that is proposed for a differential, or NEW_BASE, or "". */
  readonly base?: string;
};

/** How long the initial storage check retries a request. Short, so that a bad setup fails early. */
const STORAGE_CHECK_TIMEOUT_MS = 20_000;
const STORAGE_RETRY_TIMEOUT_MS = 600_000;

export type BackupAttempt = StorageOptions & Pick<CreateBackupOptions, "attempt" | "path">;
export const attemptFolder = ({ attempt, path }: BackupAttempt): string => `${path}-${attempt}`;

/**
 * `backup check`: verifies that an object can be written, read and listed in the storage. It runs
 * before the temporary mysqld is initialised.
 */
export async function checkBackupStorageAccess(
  options: BackupAttempt,
  signal: AbortSignal,
): Promise<void> {
  await readBackupEncryptionKey(options);
  await using store = openBackupStore(options, STORAGE_CHECK_TIMEOUT_MS);
  // List before writing. If the endpoint URL wrongly includes the bucket, the listing fails
  // before anything is written to the wrong place.
  for await (const _ of store.list(`${options.path}-`, signal)) break;
  const marker = await writeStartMarker(store, options, signal);
  const problem = await describeUploadSizeProblem(store, marker, signal);
  if (problem !== undefined) {
    throw new StoreError(
      `the storage does not list an object that was just uploaded: ${problem}; check that the endpoint contains neither the bucket nor a folder`,
    );
  }
}

const startMarkerKey = (folder: string): string => `${folder}/begun`;

async function writeStartMarker(
  store: ObjectStore,
  options: BackupAttempt,
  signal: AbortSignal,
): Promise<StoredObject> {
  const key = startMarkerKey(attemptFolder(options));
  const data = Buffer.from(JSON.stringify({ at: formatTime(options.clock.now()) }));
  await putAndReadBack(store, { key, data }, signal);
  return { key, bytes: data.length };
}

/** `backup create`. Reuses the complete backup of an earlier attempt if there is one. */
export async function createBackup(
  options: CreateBackupOptions,
  signal: AbortSignal,
): Promise<BackupResult> {
  const key = await readBackupEncryptionKey(options);
  await using store = openBackupStore(options, STORAGE_RETRY_TIMEOUT_MS);
  try {
    const { folder, manifest } = await findCompleteBackup(store, options, { key, signal }) ??
      await copyAndStore(options, { store, key }, signal);
    await removeOtherAttempts(store, { ...options, folder }, signal);
    await addBackupToCatalog({ store, key }, { folder, manifest }, signal);
    return toBackupResult(folder, manifest);
  } catch (error) {
    if (error instanceof DamagedCopyError) await reportDamagedCopy(options, error.donor);
    throw error;
  }
}

async function copyAndStore(
  options: CreateBackupOptions,
  { key, store }: { readonly store: ObjectStore; readonly key: EncryptionKey | undefined },
  signal: AbortSignal,
): Promise<StoredBackup> {
  const { base: proposed = "", clock, dataDirectory, log, transfers } = options;
  const folder = attemptFolder(options);
  const location = { store, folder, key, clock, log, transfers };
  // `backup check` has usually written it, and a bucket's retention policy refuses an overwrite.
  if (await store.get(startMarkerKey(folder), signal) === undefined) {
    await writeStartMarker(store, options, signal);
  }
  const { base, copy, full } = await cloneAndChooseBase(options, location, signal);
  const described = describeCopy(options, copy);
  if (base !== undefined) {
    described.format = DIFFERENTIAL_FORMAT;
    described.base = { name: basename(base.folder), sha256: base.manifestSha256 };
    const data = Buffer.from(JSON.stringify({ name: described.base.name }));
    await putAndReadBack(store, { key: basePointerKey(folder), data }, signal);
    await putAndReadBack(store, { key: baseNameKey(folder, described.base.name), data }, signal);
  }
  log.info("storing", { folder, base: base?.folder, fullBecause: full?.because });
  const pages = await PageChecker.open(dataDirectory, copy);
  const upload = { ...location, pages, base, mayBecomeBase: proposed !== "" };
  const packed = await uploadDataDirectory(dataDirectory, upload, signal);
  assertAllFilesInBackup(copy.files, packed.files);
  const completedAt = formatTime(clock.now());
  const manifest = { ...described, full, uncheckedPages: pages.unchecked, completedAt, ...packed };
  if (await store.get(startMarkerKey(folder), signal) === undefined) {
    throw new Error("another attempt has completed this backup and deleted this attempt's objects");
  }
  const problem = await describeLostData(manifest, location, signal);
  if (problem !== undefined) {
    throw new StoreError(
      `the storage has lost uploaded data: ${problem}; check the bucket's expiry rules and any proxy in front of it`,
    );
  }
  const data = await encodeManifest(manifest, key);
  await putAndReadBack(store, { key: manifestObjectKey(folder), data }, signal);
  return { folder, manifest };
}

/** The base is opened first, because it names the member to clone, and judged after the clone. */
async function cloneAndChooseBase(
  options: CreateBackupOptions,
  location: BackupLocation,
  signal: AbortSignal,
): Promise<{ copy: CloneResult; base?: Base; full?: Manifest["full"] }> {
  const { base: proposed = "" } = options;
  const base = isBaseLocation(proposed)
    ? await openBase(proposed, location, signal).catch(fullIfUnreadable)
    : undefined;
  if (base === undefined || "because" in base) {
    return { copy: await cloneMember(options, signal), full: base };
  }
  const copy = await cloneMember({ ...options, preferredDonor: base.manifest.instance }, signal);
  const subject = { ...location, copy: describeCopy(options, copy) };
  const full = await findDoubtAboutBase(base, subject, signal).catch(fullIfUnreadable);
  return full === undefined ? { copy, base } : { copy, full };
}

export function describeCopy(
  options: CreateBackupOptions,
  copy: CloneResult,
): Omit<Manifest, "completedAt" | keyof UploadedFileIndex> {
  return {
    format: 1,
    madeBy: options.madeBy,
    cluster: `${options.namespace}/${options.clusterName}`,
    backup: options.backupName,
    instance: copy.donor,
    donorChecked: true,
    serverVersion: copy.serverVersion,
    lowerCaseTableNames: copy.lowerCaseTableNames,
    innodbPageSize: copy.innodbPageSize,
    systemZone: [...copy.systemZone],
    gtidExecuted: copy.gtidExecuted,
    ...(options.epoch && { epoch: options.epoch }),
    copiedAt: copy.at,
    completeUntil: copy.completeUntil,
    ...(copy.isStandby && { standby: true }),
  };
}

/**
 * Deletes the objects that other attempts at this Backup have stored. One of those attempts may
 * still be running on an unreachable node, but it will fail: before an attempt writes its manifest,
 * it checks that its start marker (the object `begun`) still exists.
 */
export async function removeOtherAttempts(
  store: ObjectStore,
  { folder, log, path }: Pick<CreateBackupOptions, "log" | "path"> & { readonly folder: string },
  signal: AbortSignal,
): Promise<void> {
  try {
    const keys = (await listObjectKeys(store, `${path}-`, signal))
      .filter((key) => !key.startsWith(`${folder}/`));
    await deleteObjects(store, { keys, first: "/begun" }, signal);
    // On a backup volume, an attempt that died in a write leaves a part, which no listing shows.
    for (const other of await store.folders(`${path}-`, signal)) {
      if (other === folder) continue;
      await store.discardParts(`${other}/${DONOR_RECORD_NAME}`, signal);
      await store.discardParts(startMarkerKey(other), signal);
      await store.delete(startMarkerKey(other), signal);
    }
  } catch (err) {
    if (!(err instanceof StoreError)) throw err;
    log.warn("the objects of failed attempts stay until the backup is removed", { err });
  }
}

async function findCompleteBackup(
  store: ObjectStore,
  { log, path }: CreateBackupOptions,
  { key, signal }: { readonly key: EncryptionKey | undefined; readonly signal: AbortSignal },
): Promise<StoredBackup | undefined> {
  for await (const found of store.list(`${path}-`, signal)) {
    const folder = found.key.slice(0, found.key.lastIndexOf("/"));
    const data = found.key === manifestObjectKey(folder)
      ? await store.get(found.key, signal)
      : undefined;
    if (data === undefined) continue;
    const backup = { folder, manifest: await decodeManifest(data, key) };
    const problem = await describeLostData(backup.manifest, { store, folder, key }, signal);
    if (problem === undefined) return backup;
    log.warn("the backup of an earlier attempt is incomplete and will be replaced", { problem });
  }
  return undefined;
}

export function toBackupResult(location: string, manifest: Manifest): BackupResult {
  const { base, completedAt, donorChecked, full, gtidExecuted, instance, uncheckedPages } =
    manifest;
  const result: BackupResult = {
    location,
    instance,
    ...(donorChecked && { donorChecked }),
    version: manifest.serverVersion,
    gtidExecuted,
    completedAt,
    bytes: manifest.volumeSnapshot?.bytes ?? sumBytes(manifest.files),
    storedBytes: sumBytes(manifest.chunks) + sumBytes(manifest.hashes ?? []),
  };
  if (base) result.base = siblingFolder(location, base.name);
  if (full) result.full = full;
  if (uncheckedPages) {
    result.warnings = [
      `${uncheckedPages.count} pages, such as in ${uncheckedPages.file}, could not be checked for ` +
      "damage. Usually they are encrypted, or were written with innodb_checksum_algorithm=none",
    ];
  }
  return result;
}
