// A listing cannot show that a chunk has other content, so the restore that finds one leaves a mark.
// The mark only says which chunk to read again: it needs no removal once the chunk is put back,
// and a download that was corrupted in transit condemns no backup.

import {
  type ArchivedLog,
  binlogArchiveFolder,
  type BinlogChunk,
  byChunkOffset,
  parseArchiveCheck,
  parseBinlogChunkKey,
  storageRootOfBackup,
} from "../api/backup/log-archive.ts";
import { sha256 } from "../base/hash.ts";
import { listObjectKeys, type ObjectStore, toUploadBody } from "../objectstore/object-store.ts";
import { getObjectText, putJsonObject } from "../objectstore/records.ts";
import { readBaseFolder } from "./bases.ts";

export type ChangedChunk = {
  readonly folder: string;
  /** For example, data/000000. */
  readonly name: string;
  /** The manifest's hash. The mark repeats it, because an agent may lack the manifest's key. */
  readonly sha256: string;
};

/** A log has no manifest, so its mark has the hash of the wrong content. */
export type ChangedLogChunk = { readonly key: string; readonly sha256: string };

const MARKS = "changed/";
const MARK = /^(data\/\d+)-([0-9a-f]{64})$/;
const LOG_MARK = /^(.*)\.changed\.([0-9a-f]{64})$/;

const describeChange = ({ folder, name }: Omit<ChangedChunk, "sha256">): string =>
  `${folder}/${name} is damaged: its SHA-256 differs from the manifest's`;

export class ChangedChunkError extends Error {
  readonly chunk: ChangedChunk;

  constructor(chunk: ChangedChunk) {
    super(describeChange(chunk));
    this.chunk = chunk;
  }
}

/** Also makes the check of the archive `epoch` due, which corrects the window. @throws StoreError */
export async function markChangedChunk(
  store: ObjectStore,
  { epoch, folder, name, sha256 }: ChangedChunk & { readonly epoch: string | undefined },
  signal: AbortSignal,
): Promise<void> {
  await putMark(store, `${folder}/${MARKS}${name}-${sha256}`, signal);
  if (epoch === undefined) return;
  await requestCheck(store, binlogArchiveFolder(storageRootOfBackup(folder), epoch), signal);
}

/** Also makes the check of the log's archive due. @throws StoreError */
export async function markChangedLogChunk(
  store: ObjectStore,
  { key, sha256 }: ChangedLogChunk,
  signal: AbortSignal,
): Promise<void> {
  await putMark(store, `${key}.changed.${sha256}`, signal);
  await requestCheck(store, key.split("/").slice(0, -2).join("/"), signal);
}

async function putMark(store: ObjectStore, key: string, signal: AbortSignal): Promise<void> {
  // A bucket's retention policy refuses an overwrite.
  if (await store.get(key, signal) !== undefined) return;
  await store.put(key, toUploadBody(Buffer.from("{}")), signal);
}

async function requestCheck(
  store: ObjectStore,
  epochFolder: string,
  signal: AbortSignal,
): Promise<void> {
  const key = `${epochFolder}/check`;
  const check = parseArchiveCheck(await getObjectText(store, key, signal));
  if (check) await putJsonObject(store, { key, record: { ...check, inputs: "" } }, signal);
}

/**
 * Describes the first marked chunk of a backup or its base whose content is still wrong.
 * @throws StoreError
 */
export async function describeChangedChunk(
  store: ObjectStore,
  folder: string,
  signal: AbortSignal,
): Promise<string | undefined> {
  const base = await readBaseFolder(store, folder, signal);
  return await describeOwnChangedChunk(store, folder, signal) ??
    (base && await describeOwnChangedChunk(store, base, signal));
}

async function describeOwnChangedChunk(
  store: ObjectStore,
  folder: string,
  signal: AbortSignal,
): Promise<string | undefined> {
  const prefix = `${folder}/${MARKS}`;
  for (const mark of await listObjectKeys(store, prefix, signal)) {
    const [, name, expected] = MARK.exec(mark.slice(prefix.length)) ?? [];
    if (name === undefined) continue;
    const stored = await store.get(`${folder}/${name}`, signal);
    if (stored !== undefined && sha256(stored) !== expected) {
      return describeChange({ folder, name });
    }
  }
  return undefined;
}

/**
 * Lists a log's chunks by offset. Like a restore, it stops at the first marked chunk whose content is
 * still wrong.
 * @throws StoreError
 */
export async function listUnchangedLogChunks(
  store: ObjectStore,
  { folder }: ArchivedLog,
  signal: AbortSignal,
): Promise<BinlogChunk[]> {
  const keys = await listObjectKeys(store, `${folder}/`, signal);
  const changed: BinlogChunk[] = [];
  for (const mark of keys) {
    const [, key, wrong] = LOG_MARK.exec(mark) ?? [];
    if (key === undefined) continue;
    const stored = await store.get(key, signal);
    const chunk = parseBinlogChunkKey(key);
    if (chunk && stored && sha256(stored) === wrong) changed.push(chunk);
  }
  return keys.flatMap((key) => parseBinlogChunkKey(key) ?? [])
    .filter((chunk) => changed.every((one) => byChunkOffset(chunk, one) < 0))
    .sort(byChunkOffset);
}
