// The stored form of a differential backup. Pure.
//
// Chunks are compared in blocks of 16 KiB, InnoDB's default page size. A differential has a chunk
// wherever a full backup would have one, but that chunk holds only the blocks that the base lacks:
//
//   32 bytes            the SHA-256 of the hashes of all blocks of the complete chunk
//   a byte per block    1 if the block follows, 0 if it comes from the base
//   the blocks          in their order

import { hash } from "node:crypto";
import { computeChunkLayout, type Manifest } from "./manifest.ts";

export const BLOCK_BYTES = 16 << 10;
export const HASH_BYTES = 16;
/** The hashes of this many chunks are one object, which is 1 MiB for each GiB of data. */
export const CHUNKS_PER_HASH_OBJECT = 128;
const PROOF_BYTES = 32;

export const blockOf = (chunk: Buffer, index: number): Buffer =>
  chunk.subarray(index * BLOCK_BYTES, (index + 1) * BLOCK_BYTES);

/** The first 16 bytes of each block's SHA-256, concatenated. */
export function hashBlocks(chunk: Buffer): Buffer {
  const count = Math.ceil(chunk.length / BLOCK_BYTES);
  const hashes = Buffer.allocUnsafe(count * HASH_BYTES);
  for (let index = 0; index < count; index++) {
    hash("sha256", blockOf(chunk, index), "buffer").copy(hashes, index * HASH_BYTES, 0, HASH_BYTES);
  }
  return hashes;
}

/**
 * Gives each file the index of the base's file to compare it with: that of the same tablespace, or
 * else of the same path. Only files that consist of whole blocks of their chunks are compared.
 */
export function matchFiles(files: Manifest["files"], base: Manifest): Manifest["files"] {
  const listAligned = (all: Manifest["files"]): [string | number, number][] => {
    const { starts } = computeChunkLayout({ ...base, files: all });
    return all.flatMap(({ bytes, path, space }, index) =>
      starts[index]! % BLOCK_BYTES === 0 && bytes % BLOCK_BYTES === 0
        ? [[space ?? path, index]]
        : []
    );
  };
  const unmatched = new Map(listAligned(base.files));
  const matched = files.map(({ bytes, path }): Manifest["files"][number] => ({ path, bytes }));
  for (const [identity, index] of listAligned(files)) {
    matched[index]!.from = unmatched.get(identity);
    unmatched.delete(identity);
  }
  return matched;
}

/** `isChanged` has a 1 or a 0 for each block of the chunk. */
export function encodeChanges(chunk: Buffer, hashes: Buffer, isChanged: Buffer): Buffer {
  const blocks = listChanged(isChanged).map((index) => blockOf(chunk, index));
  return Buffer.concat([hash("sha256", hashes, "buffer"), isChanged, ...blocks]);
}

/**
 * Writes the changed blocks into `chunk`, which has the base's blocks. Returns the indexes of the
 * changed blocks, or undefined if the result is not the chunk that was backed up.
 */
export function applyChanges(chunk: Buffer, changes: Buffer): number[] | undefined {
  const blocksAt = PROOF_BYTES + Math.ceil(chunk.length / BLOCK_BYTES);
  const changed = listChanged(changes.subarray(PROOF_BYTES, blocksAt));
  const blocks = changes.subarray(blocksAt);
  for (const [at, index] of changed.entries()) blockOf(blocks, at).copy(blockOf(chunk, index));
  const proof = hash("sha256", hashBlocks(chunk), "buffer");
  return proof.equals(changes.subarray(0, PROOF_BYTES)) ? changed : undefined;
}

const listChanged = (isChanged: Buffer): number[] =>
  [...isChanged.keys()].filter((index) => isChanged[index] === 1);
