// Downloads a physical backup into a directory, several chunks at a time. For a differential, it
// first downloads the base, and then reads each chunk back, applies the changes and checks the hash.
//
// A download that was interrupted continues where it stopped. A progress file has a byte for each
// chunk, which is set only once that chunk's data is on disk. The file lies in the directory, so
// whatever replaces the directory discards the progress too.

import { mkdir, open, readFile, rm, statfs } from "node:fs/promises";
import { join } from "node:path";
import { admitBackup } from "../archive/distrust.ts";
import { ignoreNotFound } from "../base/errors.ts";
import { sha256 } from "../base/hash.ts";
import { runInParallel } from "../base/parallel.ts";
import { exists, syncFolder } from "../objectstore/folder.ts";
import {
  type BackupLocation,
  DEFAULT_TRANSFERS,
  getUnsealed,
  readBase,
  startByteProgress,
  type StoredBackup,
} from "./chunks.ts";
import { applyChanges, BLOCK_BYTES } from "./differential.ts";
import { chunkName, computeChunkLayout, type FileRangeInChunk, type Manifest } from "./manifest.ts";
import { readPieces } from "./pack.ts";
import { diskUsage } from "./preflight.ts";

/** The chunks of one backup, and what to do with each. */
type Pass = StoredBackup & {
  readonly activity: string;
  readonly write: (data: Buffer, pieces: readonly FileRangeInChunk[]) => Promise<void>;
};

/** Its name ties the progress to one backup's content. */
const progressFileOf = (directory: string, { chunks, files }: Manifest): string =>
  join(directory, `#download-${sha256(JSON.stringify([files, chunks]))}`);

/** Empties `directory`, unless it has an interrupted download of this backup. */
export async function prepareDownload(directory: string, manifest: Manifest): Promise<void> {
  let canResume = await exists(progressFileOf(directory, manifest));
  // A removal of the directory may have been interrupted too.
  for (const { path } of manifest.files) canResume &&= await exists(join(directory, path));
  if (canResume) return;
  await discardProgress(directory, manifest);
  await rm(directory, { recursive: true, force: true });
  await mkdir(directory, { recursive: true });
}

/** Makes the next download start over. Call it before anything else uses the directory. */
export async function discardProgress(directory: string, manifest: Manifest): Promise<void> {
  await rm(progressFileOf(directory, manifest), { force: true });
  await syncFolder(directory).catch(ignoreNotFound);
}

/** Downloads the backup's files that `directory` lacks, and syncs them to disk. */
export async function downloadDataDirectory(
  directory: string,
  manifest: Manifest,
  location: BackupLocation,
  signal: AbortSignal,
): Promise<void> {
  const base = await readBase(manifest, location, signal);
  // The caller has seen the base's mark only if the object that names the base is intact.
  if (base) await admitBackup(location.store, base.folder, signal);
  await prepareDownload(directory, manifest);
  await assertFreeSpace(directory, computeChunkLayout(manifest).total);
  await createFiles(directory, manifest);
  const progressFile = progressFileOf(directory, manifest);
  const progress = await readFile(progressFile).catch(ignoreNotFound);
  const file = await open(progressFile, progress ? "r+" : "wx");
  let firstStep = 0;
  try {
    for (const pass of planPasses(directory, { folder: location.folder, manifest }, base)) {
      const layout = computeChunkLayout(pass.manifest);
      const missing = [...pass.manifest.chunks.keys()].filter((at) => !progress?.[firstStep + at]);
      if (progress) location.log?.info("resuming", { from: pass.folder, chunks: missing.length });
      const missingBytes = missing.reduce((sum, number) => sum + layout.lengthOf(number), 0);
      const count = startByteProgress(location, pass.activity, missingBytes);
      await runInParallel(
        missing.length,
        location.transfers ?? DEFAULT_TRANSFERS,
        async (index) => {
          const number = missing[index]!;
          const wanted = { name: chunkName(number), expected: pass.manifest.chunks[number] };
          const data = await getUnsealed({ ...location, folder: pass.folder }, wanted, signal);
          await pass.write(data, [...layout.piecesOf(number)]);
          await file.write(Buffer.of(1), 0, 1, firstStep + number);
          await file.datasync();
          count(layout.lengthOf(number));
        },
      );
      firstStep += layout.count;
    }
  } finally {
    await file.close();
  }
  await discardProgress(directory, manifest);
}

/** Creates the missing files at their full size. */
async function createFiles(directory: string, { files, folders }: Manifest): Promise<void> {
  for (const path of folders) await mkdir(join(directory, path), { recursive: true });
  for (const { path, bytes } of files) {
    const file = await open(join(directory, path), "a", 0o640);
    await file.truncate(bytes).finally(() => file.close());
  }
  for (const path of ["", ...folders]) await syncFolder(join(directory, path));
}

function planPasses(directory: string, backup: StoredBackup, base?: StoredBackup): Pass[] {
  if (base === undefined) {
    const write: Pass["write"] = (data, pieces) => writePieces(directory, pieces, data);
    return [{ ...backup, activity: "downloading the backup", write }];
  }
  const { manifest } = backup;
  const successors = new Map(
    manifest.files.map((file) => [base.manifest.files[file.from ?? -1]?.path, file]),
  );
  // Since the base, a file may have been renamed, shortened or dropped.
  const writeBase: Pass["write"] = (data, pieces) => {
    const moved = pieces.flatMap((piece) => {
      const { bytes = 0, path = "" } = successors.get(piece.path) ?? {};
      const length = Math.min(piece.length, bytes - piece.position);
      return length > 0 ? [{ ...piece, path, length }] : [];
    });
    return writePieces(directory, moved, data);
  };
  const spare: Buffer[] = [];
  const writeChanges: Pass["write"] = async (changes, pieces) => {
    const buffer = spare.pop() ?? Buffer.allocUnsafe(manifest.chunkBytes);
    const chunk = buffer.subarray(0, pieces.reduce((sum, { length }) => sum + length, 0));
    await readPieces(directory, pieces, chunk);
    const changed = applyChanges(chunk, changes);
    if (changed === undefined) {
      await discardProgress(directory, manifest);
      throw new Error(
        `the rebuilt data near byte ${pieces[0]?.position} of ${
          pieces[0]?.path
        } differs from the ` +
          "copy that was backed up: check the volume, or use another backup",
      );
    }
    await writePieces(directory, pieces.flatMap((one) => selectBlocks(one, changed)), chunk);
    spare.push(buffer);
  };
  return [
    { ...base, activity: "downloading the base of the backup", write: writeBase },
    { ...backup, activity: "applying and verifying the differential", write: writeChanges },
  ];
}

/** The parts of a piece that lie in the given blocks of its chunk. */
function selectBlocks(piece: FileRangeInChunk, blocks: readonly number[]): FileRangeInChunk[] {
  return blocks.flatMap((block) => {
    const offset = Math.max(piece.offset, block * BLOCK_BYTES);
    const length = Math.min(piece.offset + piece.length, (block + 1) * BLOCK_BYTES) - offset;
    const position = piece.position + offset - piece.offset;
    return length > 0 ? [{ ...piece, position, offset, length }] : [];
  });
}

/** Writes these pieces of `chunk` to their files, and syncs them to disk. */
async function writePieces(
  directory: string,
  pieces: readonly FileRangeInChunk[],
  chunk: Buffer,
): Promise<void> {
  for (const [path, ranges] of Map.groupBy(pieces, (piece) => piece.path)) {
    const file = await open(join(directory, path), "r+");
    try {
      for (const { position, offset, length } of ranges) {
        const { bytesWritten } = await file.write(chunk, offset, length, position);
        // The file has its full size already, so unwritten bytes would silently remain zeros.
        if (bytesWritten !== length) {
          throw new Error(`cannot write all of ${path}: is the volume full?`);
        }
      }
      await file.datasync();
    } finally {
      await file.close();
    }
  }
}

/** The free bytes of the volume that holds `directory`. */
export async function readFreeBytes(directory: string): Promise<number> {
  const { bavail, bsize } = await statfs(directory);
  return bavail * bsize;
}

async function assertFreeSpace(directory: string, bytes: number): Promise<void> {
  const freeBytes = await readFreeBytes(directory) + await diskUsage(directory);
  if (freeBytes > bytes) return;
  const gib = (amount: number) => (amount / 2 ** 30).toFixed(2);
  throw new Error(
    `the volume has ${gib(freeBytes)} GiB free, but the backup needs ${gib(bytes)} GiB: ` +
      "request a larger volume in volumeClaimTemplate, or in jobVolume for a restore test or an undo",
  );
}
