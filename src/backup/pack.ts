// A data directory that no server uses, to a storage and back. Two chunks are under way at once: one is compressed while
// another is sent. Their buffers are used again, because memory that waits for the collector would double what is needed.

import { mkdir, open, readdir, rm, stat, statfs } from "node:fs/promises";
import { dirname, join } from "node:path";
import { type Clock, systemClock } from "../base/clock.ts";
import { sha256 } from "../base/hash.ts";
import { type Logger, silentLogger } from "../base/log.ts";
import { startProgress } from "../base/progress.ts";
import { syncFolder } from "../objectstore/folder.ts";
import { bodyOf, type ObjectStore } from "../objectstore/object-store.ts";
import { chunkName, layOut, type Manifest } from "./manifest.ts";
import { seal, type SealKey, unseal } from "../objectstore/seal.ts";

export type Place = {
  readonly store: ObjectStore;
  /** Of this backup. */
  readonly folder: string;
  readonly key?: SealKey | undefined;
  /** Gets the progress. */
  readonly log?: Logger | undefined;
  readonly clock?: Clock | undefined;
};

export type Packed = Pick<Manifest, "chunkBytes" | "folders" | "files" | "chunks">;

const CHUNK_BYTES = 8 << 20;
const AT_ONCE = 2;
/** What a server recreates, and what belongs to this one alone: identity, certificates, logs. A tablespace may have any name. */
const LEFT_OUT =
  /^(auto\.cnf|mysqld-auto\.cnf|[^/]*\.pem|ib_buffer_pool|(binlog\.|relay-bin)[^/]*(?<!\.ib[du])|#innodb_temp\/.*|#clone(\/.*)?)$/;

/** Stores everything in `directory`. @throws when a file changes meanwhile */
export async function pack(
  directory: string,
  place: Place,
  signal: AbortSignal,
): Promise<Packed> {
  const { folder, key, store } = place;
  const content = { chunkBytes: CHUNK_BYTES, ...await listFiles(directory) };
  const layout = layOut(content);
  const chunks: Manifest["chunks"] = [];
  const buffers = Array.from({ length: AT_ONCE }, () => Buffer.allocUnsafe(CHUNK_BYTES));
  const count = countBytes(place, "uploading the backup", layout.total);
  await inTurns(layout.count, async (number, turn) => {
    const data = (buffers[turn] as Buffer).subarray(0, layout.lengthOf(number));
    for (const { path, position, offset, length } of layout.piecesOf(number)) {
      const file = await open(join(directory, path));
      const { bytesRead } = await file.read(data, offset, length, position)
        .finally(() => file.close());
      if (bytesRead !== length) throw new Error(`${path} became shorter while it was copied`);
    }
    const name = chunkName(number);
    const sealed = bodyOf(await seal(data, name, key));
    chunks[number] = { bytes: sealed.data.length, sha256: sealed.sha256 };
    await store.put(`${folder}/${name}`, sealed, signal);
    count(data.length);
  });
  return { ...content, chunks };
}

/** Writes all files into `directory`, which is made anew; when it returns, they outlive a power cut. */
export async function unpack(
  directory: string,
  manifest: Manifest,
  place: Place,
  signal: AbortSignal,
): Promise<void> {
  const { folder, key, store } = place;
  await rm(directory, { recursive: true, force: true });
  await mkdir(directory, { recursive: true });
  const layout = layOut(manifest);
  await assertRoom(directory, layout.total);
  for (const path of manifest.folders) await mkdir(join(directory, path), { recursive: true });
  for (const { path, bytes } of manifest.files) {
    const file = await open(join(directory, path), "wx", 0o640);
    await file.truncate(bytes).finally(() => file.close());
  }
  const count = countBytes(place, "downloading the backup", layout.total);
  await inTurns(layout.count, async (number) => {
    const name = chunkName(number);
    const sealed = await store.get(`${folder}/${name}`, signal);
    if (sealed === undefined) throw new Error(`${folder}/${name} is missing in the storage`);
    if (sha256(sealed) !== manifest.chunks[number]?.sha256) {
      throw new Error(
        `${folder}/${name} is damaged: the storage gave other bytes than were stored`,
      );
    }
    const data = await unseal(sealed, name, key);
    for (const { path, position, offset, length } of layout.piecesOf(number)) {
      const file = await open(join(directory, path), "r+");
      const { bytesWritten } = await file.write(data, offset, length, position)
        .finally(() => file.close());
      // The file has its final size already, so a short write would leave zeros in it.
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

/** Returns a function that takes the size of each finished chunk. */
function countBytes(
  { clock = systemClock, log = silentLogger }: Place,
  activity: string,
  total: number,
): (bytes: number) => void {
  const report = startProgress({ clock, log, activity, unit: "bytes", total });
  let done = 0;
  return (bytes) => report(done += bytes);
}

async function listFiles(directory: string): Promise<Pick<Manifest, "files" | "folders">> {
  const entries = await readdir(directory, { recursive: true, withFileTypes: true });
  const found = entries.map((entry) => ({
    entry,
    path: join(entry.parentPath, entry.name).slice(join(directory, "/").length),
  })).filter(({ path }) => !LEFT_OUT.test(path)).sort((a, b) => a.path < b.path ? -1 : 1);
  const files = found.filter(({ entry }) => entry.isFile()).map(async ({ path }) => ({
    path,
    bytes: (await stat(join(directory, path))).size,
  }));
  return {
    folders: found.filter(({ entry }) => entry.isDirectory()).map(({ path }) => path),
    files: await Promise.all(files),
  };
}

/** Bytes that a volume has left. */
export async function roomOn(directory: string): Promise<number> {
  const { bavail, bsize } = await statfs(directory);
  return bavail * bsize;
}

async function assertRoom(directory: string, bytes: number): Promise<void> {
  const room = await roomOn(dirname(directory));
  if (room > bytes) return;
  const gib = (amount: number) => (amount / 2 ** 30).toFixed(2);
  throw new Error(
    `the volume has room for ${gib(room)} GiB, and the backup has ${gib(bytes)} GiB: ` +
      "ask for a larger one in volumeClaimTemplate",
  );
}

/** All of them, some at once; nothing new begins after a failure. */
async function inTurns(
  count: number,
  work: (number: number, turn: number) => Promise<void>,
): Promise<void> {
  let next = 0;
  await Promise.all(Array.from({ length: AT_ONCE }, async (_, turn) => {
    while (next < count) {
      await work(next++, turn).catch((error: unknown) => {
        next = count;
        throw error;
      });
    }
  }));
}
