// Uploads the data directory of a stopped server to the storage, and downloads it again, several
// chunks at a time. The upload reuses its buffers, because leaving them to the garbage collector
// would double the memory use.

import { mkdir, open, readdir, rm, stat, statfs } from "node:fs/promises";
import { dirname, join } from "node:path";
import { ChangedChunkError } from "../archive/changed-chunks.ts";
import { type Clock, systemClock } from "../base/clock.ts";
import { sha256 } from "../base/hash.ts";
import { type Logger, silentLogger } from "../base/log.ts";
import { runInParallel } from "../base/parallel.ts";
import { createProgressLogger } from "../base/progress.ts";
import { syncFolder } from "../objectstore/folder.ts";
import { type ObjectStore, toUploadBody } from "../objectstore/object-store.ts";
import { chunkName, computeChunkLayout, type Manifest } from "./manifest.ts";
import { compressAndEncrypt, decryptAndDecompress, type EncryptionKey } from "../base/seal.ts";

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

export type UploadedFileIndex = Pick<Manifest, "chunkBytes" | "folders" | "files" | "chunks">;

const CHUNK_BYTES = 8 << 20;
export const DEFAULT_TRANSFERS = 4;
const PARALLEL_FILE_OPERATIONS = 16;
/**
 * Files that are left out of a backup. Some are recreated by the server at startup. The others
 * belong to one server only: its UUID, certificates and logs. A tablespace file is never left out,
 * even if its name starts like that of a log.
 */
const EXCLUDED_FILES =
  /^(auto\.cnf|mysqld-auto\.cnf|[^/]*\.pem|ib_buffer_pool|(binlog\.|relay-bin)[^/]*(?<!\.ib[du])|#innodb_temp\/.*|#clone(\/.*)?)$/;

/** Uploads the files in `directory`. @throws if a file shrinks meanwhile */
export async function uploadDataDirectory(
  directory: string,
  location: BackupLocation,
  signal: AbortSignal,
): Promise<UploadedFileIndex> {
  const { folder, key, store, transfers = DEFAULT_TRANSFERS } = location;
  const content = { chunkBytes: CHUNK_BYTES, ...await listFiles(directory) };
  const layout = computeChunkLayout(content);
  const chunks: Manifest["chunks"] = [];
  const buffers = Array.from({ length: transfers }, () => Buffer.allocUnsafe(CHUNK_BYTES));
  const count = startByteProgress(location, "uploading the backup", layout.total);
  await runInParallel(layout.count, transfers, async (number, worker) => {
    const data = (buffers[worker] as Buffer).subarray(0, layout.lengthOf(number));
    for (const { path, position, offset, length } of layout.piecesOf(number)) {
      const file = await open(join(directory, path));
      const { bytesRead } = await file.read(data, offset, length, position)
        .finally(() => file.close());
      if (bytesRead !== length) throw new Error(`${path} became shorter while it was copied`);
    }
    const name = chunkName(number);
    const sealed = toUploadBody(await compressAndEncrypt(data, name, key));
    chunks[number] = { bytes: sealed.data.length, sha256: sealed.sha256 };
    await store.put(`${folder}/${name}`, sealed, signal);
    count(data.length);
  });
  return { ...content, chunks };
}

/** Recreates `directory`, downloads all files of the backup into it, and syncs them to disk. */
export async function downloadDataDirectory(
  directory: string,
  manifest: Manifest,
  location: BackupLocation,
  signal: AbortSignal,
): Promise<void> {
  const { folder, key, store, transfers = DEFAULT_TRANSFERS } = location;
  await rm(directory, { recursive: true, force: true });
  await mkdir(directory, { recursive: true });
  const layout = computeChunkLayout(manifest);
  await assertFreeSpace(directory, layout.total);
  for (const path of manifest.folders) await mkdir(join(directory, path), { recursive: true });
  for (const { path, bytes } of manifest.files) {
    const file = await open(join(directory, path), "wx", 0o640);
    await file.truncate(bytes).finally(() => file.close());
  }
  const count = startByteProgress(location, "downloading the backup", layout.total);
  await runInParallel(layout.count, transfers, async (number) => {
    const name = chunkName(number);
    const sealed = await store.get(`${folder}/${name}`, signal);
    if (sealed === undefined) throw new Error(`${folder}/${name} is missing in the storage`);
    assertChunkUnchanged(sealed, { folder, manifest, number });
    const data = await decryptAndDecompress(sealed, name, key);
    for (const { path, position, offset, length } of layout.piecesOf(number)) {
      const file = await open(join(directory, path), "r+");
      const { bytesWritten } = await file.write(data, offset, length, position)
        .finally(() => file.close());
      // Check for a partial write. The file was created at its full size, so unwritten bytes would
      // silently remain zeros.
      if (bytesWritten !== length) {
        throw new Error(`cannot write all of ${path}: is the volume full?`);
      }
    }
    count(data.length);
  });
  for (const { path } of manifest.files) {
    const file = await open(join(directory, path), "r+");
    await file.datasync().finally(() => file.close());
  }
  for (const path of ["", ...manifest.folders]) await syncFolder(join(directory, path));
}

/** @throws ChangedChunkError */
export function assertChunkUnchanged(
  sealed: Buffer,
  { folder, manifest, number }: { folder: string; manifest: Manifest; number: number },
): void {
  const expected = manifest.chunks[number]?.sha256 ?? "";
  if (sha256(sealed) === expected) return;
  throw new ChangedChunkError({ folder, name: chunkName(number), sha256: expected });
}

/** Starts logging progress. Call the returned function with the size of each finished chunk. */
function startByteProgress(
  { clock = systemClock, log = silentLogger }: BackupLocation,
  activity: string,
  total: number,
): (bytes: number) => void {
  const report = createProgressLogger({ clock, log, activity, unit: "bytes", total });
  let done = 0;
  return (bytes) => report(done += bytes);
}

async function listFiles(directory: string): Promise<Pick<Manifest, "files" | "folders">> {
  const entries = await readdir(directory, { recursive: true, withFileTypes: true });
  const found = entries.map((entry) => ({
    entry,
    path: join(entry.parentPath, entry.name).slice(join(directory, "/").length),
  })).filter(({ path }) => !EXCLUDED_FILES.test(path)).sort((a, b) => a.path < b.path ? -1 : 1);
  const files = found.filter(({ entry }) => entry.isFile()).map(({ path }) => ({ path, bytes: 0 }));
  await runInParallel(files.length, PARALLEL_FILE_OPERATIONS, async (index) => {
    const file = files[index]!;
    file.bytes = (await stat(join(directory, file.path))).size;
  });
  return {
    folders: found.filter(({ entry }) => entry.isDirectory()).map(({ path }) => path),
    files,
  };
}

/** The free bytes of the volume that holds `directory`. */
export async function readFreeBytes(directory: string): Promise<number> {
  const { bavail, bsize } = await statfs(directory);
  return bavail * bsize;
}

async function assertFreeSpace(directory: string, bytes: number): Promise<void> {
  const freeBytes = await readFreeBytes(dirname(directory));
  if (freeBytes > bytes) return;
  const gib = (amount: number) => (amount / 2 ** 30).toFixed(2);
  throw new Error(
    `the volume has ${gib(freeBytes)} GiB free, but the backup needs ${gib(bytes)} GiB: ` +
      "request a larger volume in volumeClaimTemplate",
  );
}
