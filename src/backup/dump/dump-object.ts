// The stored form of a dump: one gzip object, or a series of sealed pieces if it is encrypted.
// src/backup/FORMAT.md describes both.

import { randomBytes } from "node:crypto";
import { createGzip } from "node:zlib";
import { ENCRYPTED_DUMP_SUFFIX } from "../../api/backup/backup.ts";
import { DumpError } from "../../mysql/dump/error.ts";
import { decompress, through } from "../../mysql/dump/source/decode.ts";
import {
  MULTIPART_PART_BYTES,
  type ObjectStore,
  StoreError,
} from "../../objectstore/object-store.ts";
import { compressAndEncrypt, decryptAndDecompress, type EncryptionKey } from "../../base/seal.ts";

type Chunks = AsyncGenerator<Buffer>;

const PIECE_BYTES = 2 ** 20;
const LENGTH_BYTES = 4;
/** The format's version, the key's ID and the dump's ID. */
const HEADER = /^mysql-operator dump 1 ([\da-f]{16}) ([\da-f]{32})\n$/;
const HEADER_BYTES = 72;

/** S3 allows 10,000 parts. A dump that outgrows its estimate gets larger ones from here on. */
const PLANNED_PARTS = 9_000;

/** `index` counts from 0. Some services need equal parts, so the estimate has a wide margin. */
export function decidePartBytes(estimatedBytes: number, index: number): number {
  const planned = Math.ceil(2 * estimatedBytes / PLANNED_PARTS / 2 ** 20) * 2 ** 20;
  const doublings = Math.max(0, Math.ceil((index + 1 - PLANNED_PARTS) / 200));
  return Math.min(Math.max(planned, MULTIPART_PART_BYTES) * 2 ** doublings, 2 ** 30);
}

/** Yields parts of the sizes that `nextSize` asks for, and then the rest. They share a buffer. */
export async function* splitIntoParts(source: Chunks, nextSize: (index: number) => number): Chunks {
  let [index, length] = [0, 0];
  let part = Buffer.alloc(nextSize(index));
  for await (const chunk of source) {
    for (let at = 0; at < chunk.length;) {
      const copied = chunk.copy(part, length, at);
      at += copied;
      length += copied;
      if (length < part.length) continue;
      yield part;
      const size = nextSize(++index);
      [part, length] = [size === part.length ? part : Buffer.alloc(size), 0];
    }
  }
  if (length > 0) yield part.subarray(0, length);
}

export async function* packDump(text: Chunks, key: EncryptionKey | undefined): Chunks {
  if (key === undefined) return yield* through(text, createGzip({ level: 1, chunkSize: 2 ** 19 }));
  const id = randomBytes(16).toString("hex");
  yield Buffer.from(`mysql-operator dump 1 ${key.id} ${id}\n`);
  let index = 0;
  for await (const piece of splitIntoParts(text, () => PIECE_BYTES)) {
    const sealed = await compressAndEncrypt(piece, `${id}/${index++}`, key);
    const length = Buffer.alloc(LENGTH_BYTES);
    length.writeUInt32BE(sealed.length);
    yield* [length, sealed];
  }
}

/** Yields the SQL. A cut between two pieces shows as a missing closing line. @throws DumpError */
export async function* unpackDump(
  stored: Chunks,
  path: string,
  keys: readonly EncryptionKey[],
): Chunks {
  if (!path.endsWith(ENCRYPTED_DUMP_SUFFIX)) return yield* decompress(stored);
  const damaged = new DumpError("the file is truncated or damaged");
  let size = HEADER_BYTES;
  const parts = splitIntoParts(stored, () => size);
  const read = async (bytes: number): Promise<Buffer | undefined> => {
    size = bytes;
    const { value } = await parts.next();
    if (value !== undefined && value.length < bytes) throw damaged;
    return value;
  };
  const [, keyId, id] = HEADER.exec(String(await read(HEADER_BYTES))) ?? [];
  if (id === undefined) throw damaged;
  const key = keys.find((one) => one.id === keyId);
  if (key === undefined) throw new DumpError("the dump is encrypted, and its key was not given");
  for (
    let index = 0, length;
    (length = (await read(LENGTH_BYTES))?.readUInt32BE()) !== undefined;
  ) {
    const sealed = length <= 2 * PIECE_BYTES ? await read(length) : undefined;
    if (sealed === undefined) throw damaged;
    yield await decryptAndDecompress(sealed, `${id}/${index++}`, key).catch(() =>
      Promise.reject(damaged)
    );
  }
}

/** @throws StoreError */
export async function* downloadParts(
  store: ObjectStore,
  path: string,
  signal: AbortSignal,
): Chunks {
  for (let from = 0;; from += MULTIPART_PART_BYTES) {
    signal.throwIfAborted();
    const part = await store.getPart(path, from, signal);
    if (part === undefined) throw new StoreError(`there is no dump at ${path}`);
    yield part;
    if (part.length < MULTIPART_PART_BYTES) return;
  }
}
