// Uploads the data directory of a stopped server to the storage, several chunks at a time. It reuses
// its buffers, because leaving them to the garbage collector would double the memory use.

import { open, readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { runInParallel } from "../base/parallel.ts";
import { BaseComparer, BlockHashWriter } from "./block-hashes.ts";
import {
  type BackupLocation,
  DEFAULT_TRANSFERS,
  putSealed,
  startByteProgress,
  type StoredBackup,
} from "./chunks.ts";
import type { PageChecker } from "./create/check-pages.ts";
import { matchFiles } from "./differential.ts";
import { chunkName, computeChunkLayout, type FileRangeInChunk, type Manifest } from "./manifest.ts";

type UploadOptions = BackupLocation & {
  readonly pages?: Pick<PageChecker, "check" | "spaceIdOf">;
  /** Makes the upload a differential. */
  readonly base?: StoredBackup | undefined;
  /** Whether a full backup also stores what a later differential needs. */
  readonly mayBecomeBase?: boolean;
};

export type UploadedFileIndex = Pick<
  Manifest,
  "chunkBytes" | "folders" | "files" | "chunks" | "hashes"
>;

const CHUNK_BYTES = 8 << 20;
const LARGEST_PAGE_BYTES = 64 << 10;
const PARALLEL_FILE_OPERATIONS = 16;
/**
 * Files that are left out of a backup. Some are recreated by the server at startup. The others
 * belong to one server only: its UUID, certificates and logs. A tablespace file is never left out,
 * even if its name starts like that of a log.
 */
const EXCLUDED_FILES =
  /^(auto\.cnf|mysqld-auto\.cnf|[^/]*\.pem|ib_buffer_pool|(binlog\.|relay-bin)[^/]*(?<!\.ib[du])|#innodb_temp\/.*|#clone(\/.*)?)$/;

/** Uploads the files in `directory`. @throws if a page is damaged, or a file shrinks meanwhile */
export async function uploadDataDirectory(
  directory: string,
  options: UploadOptions,
  signal: AbortSignal,
): Promise<UploadedFileIndex> {
  const { base, mayBecomeBase, pages, transfers = DEFAULT_TRANSFERS } = options;
  const content = { chunkBytes: CHUNK_BYTES, ...await listFiles(directory) };
  if (mayBecomeBase || base) {
    for (const file of content.files) file.space = pages?.spaceIdOf(file.path);
  }
  if (base) content.files = matchFiles(content.files, base.manifest);
  const layout = computeChunkLayout(content);
  const comparer = base && new BaseComparer(options, base);
  const hashes = mayBecomeBase && !base ? new BlockHashWriter(options, layout.count) : undefined;
  const chunks: Manifest["chunks"] = [];
  const buffers = Array.from({ length: transfers }, () => Buffer.allocUnsafe(CHUNK_BYTES));
  const count = startByteProgress(options, "uploading the backup", layout.total);
  await runInParallel(layout.count, transfers, async (number, worker) => {
    const chunk = (buffers[worker] as Buffer).subarray(0, layout.lengthOf(number));
    const pieces = [...layout.piecesOf(number)];
    await readPieces(directory, pieces, chunk);
    for (const piece of pieces) pages?.check(chunk, piece);
    await hashes?.add(number, chunk, signal);
    const data = await comparer?.findChanges(chunk, pieces, signal) ?? chunk;
    chunks[number] = await putSealed(options, { name: chunkName(number), data }, signal);
    count(chunk.length);
  });
  return { ...content, chunks, ...(hashes && { hashes: hashes.objects }) };
}

/** Fills `chunk` from the files. @throws if a file is too short */
export async function readPieces(
  directory: string,
  pieces: readonly FileRangeInChunk[],
  chunk: Buffer,
): Promise<void> {
  for (const { path, position, offset, length } of pieces) {
    await using file = await open(join(directory, path));
    const { bytesRead } = await file.read(chunk, offset, length, position);
    if (bytesRead !== length) throw new Error(`${path} became shorter while it was copied`);
  }
}

/**
 * The files are ordered by the largest page size that divides their size, and then by path. Every
 * tablespace thus starts at a multiple of its page size, and no page is split between two chunks.
 */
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
    files: files.sort((a, b) => alignmentOf(b.bytes) - alignmentOf(a.bytes)),
  };
}

function alignmentOf(bytes: number): number {
  let alignment = LARGEST_PAGE_BYTES;
  while (bytes % alignment !== 0) alignment /= 2;
  return alignment;
}
