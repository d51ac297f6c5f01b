// Stores and fetches the sealed objects of a physical backup, and finds the base of a differential.

import { manifestObjectKey, siblingFolder } from "../api/backup/log-archive.ts";
import { basePointerKey, readBaseFolder } from "../archive/bases.ts";
import { ChangedChunkError, describeChangedChunk } from "../archive/changed-chunks.ts";
import { type Clock, systemClock } from "../base/clock.ts";
import { describeError, TerminalError } from "../base/errors.ts";
import { sha256 } from "../base/hash.ts";
import { type Logger, silentLogger } from "../base/log.ts";
import { createProgressLogger } from "../base/progress.ts";
import { compressAndEncrypt, decryptAndDecompress, type EncryptionKey } from "../base/seal.ts";
import { type ObjectStore, toUploadBody } from "../objectstore/object-store.ts";
import { describeChunkUploadProblem } from "./create/read-back.ts";
import { decodeManifest, type Manifest, type SealedObject } from "./manifest.ts";

export type BackupLocation = {
  readonly store: ObjectStore;
  /** The backup's folder in the storage. */
  readonly folder: string;
  readonly key?: EncryptionKey | undefined;
  /** How many chunks are transferred at once. */
  readonly transfers?: number | undefined;
  /** Receives progress messages. */
  readonly log?: Logger | undefined;
  readonly clock?: Clock | undefined;
};

export type StoredBackup = { readonly folder: string; readonly manifest: Manifest };

export const DEFAULT_TRANSFERS = 4;

/** @throws StoreError */
export async function putSealed(
  { folder, key, store }: BackupLocation,
  { data, name }: { readonly name: string; readonly data: Buffer },
  signal: AbortSignal,
): Promise<SealedObject> {
  const sealed = toUploadBody(await compressAndEncrypt(data, name, key));
  await store.put(`${folder}/${name}`, sealed, signal);
  return { bytes: sealed.data.length, sha256: sealed.sha256 };
}

/** `expected` is the manifest's entry. @throws ChangedChunkError, or if it is missing */
export async function getUnsealed(
  { folder, key, store }: BackupLocation,
  { expected, name }: { readonly name: string; readonly expected: SealedObject | undefined },
  signal: AbortSignal,
): Promise<Buffer> {
  const sealed = await store.get(`${folder}/${name}`, signal);
  if (sealed === undefined) throw new Error(`${folder}/${name} is missing in the storage`);
  if (sha256(sealed) !== expected?.sha256) {
    throw new ChangedChunkError({ folder, name, sha256: expected?.sha256 ?? "" });
  }
  return await decryptAndDecompress(sealed, name, key);
}

/**
 * Returns the base of a differential backup, and undefined for a full one. Both have the same key.
 * @throws StoreError, or TerminalError if the base is gone or is another backup now
 */
export async function readBase(
  { base }: Manifest,
  { folder: own, key, store }: BackupLocation,
  signal: AbortSignal,
): Promise<StoredBackup | undefined> {
  if (base === undefined) return undefined;
  const folder = siblingFolder(own, base.name);
  const data = await store.get(manifestObjectKey(folder), signal);
  const role = `It is the base of ${own}: put it back, or use another backup`;
  if (data === undefined) throw new TerminalError(`there is no backup at ${folder}. ${role}`);
  if (sha256(data) !== base.sha256) {
    throw new TerminalError(
      `cannot use the backup at ${folder}: its manifest.json is damaged. ${role}`,
    );
  }
  return { folder, manifest: await decodeManifest(data, key) };
}

/**
 * Says which object of this backup or of its base is missing or changed. It reads
 * only listings, and the chunks that a restore has marked.
 * @throws StoreError
 */
export async function describeLostData(
  manifest: Manifest,
  location: BackupLocation,
  signal: AbortSignal,
): Promise<string | undefined> {
  const { folder, store } = location;
  try {
    const base = await readBase(manifest, location, signal);
    if (base && await readBaseFolder(store, folder, signal) !== base.folder) {
      const content = JSON.stringify({ name: manifest.base?.name });
      return `${basePointerKey(folder)} must have the content ${content}, which protects the base`;
    }
    return await describeChunkUploadProblem(store, { folder, manifest }, signal) ??
      (base && await describeChunkUploadProblem(store, base, signal)) ??
      await describeChangedChunk(store, folder, signal);
  } catch (error) {
    if (error instanceof TerminalError) return describeError(error);
    throw error;
  }
}

/** Starts logging progress. Call the returned function with the size of each finished chunk. */
export function startByteProgress(
  { clock = systemClock, log = silentLogger }: BackupLocation,
  activity: string,
  total: number,
): (bytes: number) => void {
  const report = createProgressLogger({ clock, log, activity, unit: "bytes", total });
  let done = 0;
  return (bytes) => report(done += bytes);
}
