// Stores the block hashes of a full backup, and compares a later copy with them. They are 1 GiB for
// each TiB of data, so only a few of their objects are in memory at a time.

import { type BackupLocation, getUnsealed, putSealed, type StoredBackup } from "./chunks.ts";
import {
  BLOCK_BYTES,
  CHUNKS_PER_HASH_OBJECT,
  encodeChanges,
  HASH_BYTES,
  hashBlocks,
} from "./differential.ts";
import {
  computeChunkLayout,
  type FileRangeInChunk,
  hashObjectName,
  type Manifest,
  type SealedObject,
} from "./manifest.ts";

const CACHED_OBJECTS = 16;

export class BlockHashWriter {
  readonly objects: SealedObject[] = [];
  readonly #location: BackupLocation;
  readonly #chunkCount: number;
  /** The hashes of each unfinished object, by their chunk's number. */
  readonly #pending = new Map<number, Map<number, Buffer>>();

  constructor(location: BackupLocation, chunkCount: number) {
    this.#location = location;
    this.#chunkCount = chunkCount;
  }

  /** Chunks may come in any order. @throws StoreError */
  async add(number: number, chunk: Buffer, signal: AbortSignal): Promise<void> {
    const index = Math.floor(number / CHUNKS_PER_HASH_OBJECT);
    const first = index * CHUNKS_PER_HASH_OBJECT;
    const parts = this.#pending.get(index) ?? new Map<number, Buffer>();
    this.#pending.set(index, parts.set(number, hashBlocks(chunk)));
    if (parts.size < Math.min(CHUNKS_PER_HASH_OBJECT, this.#chunkCount - first)) return;
    this.#pending.delete(index);
    const data = Buffer.concat(
      Array.from({ length: parts.size }, (_, at) => parts.get(first + at)!),
    );
    const name = hashObjectName(index);
    this.objects[index] = await putSealed(this.#location, { name, data }, signal);
  }
}

export class BaseComparer {
  readonly #location: BackupLocation;
  readonly #base: Manifest;
  readonly #starts: readonly number[];
  /** By the object's number, the least recently used first. */
  readonly #cache = new Map<number, Promise<Buffer>>();

  constructor(location: BackupLocation, { folder, manifest }: StoredBackup) {
    this.#location = { ...location, folder };
    this.#base = manifest;
    this.#starts = computeChunkLayout(manifest).starts;
  }

  /** Returns what a differential stores for a chunk. @throws if the base's hashes are unreadable */
  async findChanges(
    chunk: Buffer,
    pieces: readonly FileRangeInChunk[],
    signal: AbortSignal,
  ): Promise<Buffer> {
    const hashes = hashBlocks(chunk);
    const isChanged = Buffer.alloc(hashes.length / HASH_BYTES, 1);
    const hashOf = (all: Buffer, index: number): Buffer =>
      all.subarray(index * HASH_BYTES, (index + 1) * HASH_BYTES);
    const blocksPerObject = CHUNKS_PER_HASH_OBJECT * this.#base.chunkBytes / BLOCK_BYTES;
    for (const { from, length, offset, position } of pieces) {
      if (from === undefined) continue;
      const sharedBytes = Math.min(length, this.#base.files[from]!.bytes - position);
      for (let at = 0; at < sharedBytes; at += BLOCK_BYTES) {
        const own = (offset + at) / BLOCK_BYTES;
        const former = (this.#starts[from]! + position + at) / BLOCK_BYTES;
        const object = await this.#fetch(Math.floor(former / blocksPerObject), signal);
        if (hashOf(hashes, own).equals(hashOf(object, former % blocksPerObject))) {
          isChanged[own] = 0;
        }
      }
    }
    return encodeChanges(chunk, hashes, isChanged);
  }

  #fetch(number: number, signal: AbortSignal): Promise<Buffer> {
    const wanted = { name: hashObjectName(number), expected: this.#base.hashes?.[number] };
    const object = this.#cache.get(number) ?? getUnsealed(this.#location, wanted, signal);
    this.#cache.delete(number);
    this.#cache.set(number, object);
    if (this.#cache.size > CACHED_OBJECTS) this.#cache.delete(this.#cache.keys().next().value!);
    return object;
  }
}
