// Verifies uploads, because a storage's "200 OK" does not prove that it has the object. A Backup is
// reported as complete only after these checks.

import {
  bodyOf,
  type ObjectStore,
  type StoredObject,
  StoreError,
} from "../../objectstore/object-store.ts";
import { chunkName, type Manifest } from "../manifest.ts";

/** Stores a small object, reads it back and compares the content. @throws StoreError */
export async function putAndReadBack(
  store: ObjectStore,
  { data, key }: { readonly key: string; readonly data: Buffer },
  signal: AbortSignal,
): Promise<void> {
  await store.put(key, bodyOf(data), signal);
  const stored = await store.get(key, signal);
  if (stored?.equals(data)) return;
  const seen = stored === undefined ? "does not have it" : "returns different content";
  throw new StoreError(
    `the storage accepted ${key} but ${seen}; check the storage and any proxy in front of it`,
  );
}

/**
 * Describes the problem if the storage does not list the object with the expected size.
 * @throws StoreError
 */
export function findSizeProblem(
  store: ObjectStore,
  object: StoredObject,
  signal: AbortSignal,
): Promise<string | undefined> {
  return findListingProblem(store, { prefix: object.key, expected: [object] }, signal);
}

/** Like `findSizeProblem`, for all chunks of a backup. @throws StoreError */
export function findChunksProblem(
  store: ObjectStore,
  { folder, manifest }: { readonly folder: string; readonly manifest: Pick<Manifest, "chunks"> },
  signal: AbortSignal,
): Promise<string | undefined> {
  const expected = manifest.chunks.map(({ bytes }, number) => ({
    key: `${folder}/${chunkName(number)}`,
    bytes,
  }));
  return findListingProblem(store, { prefix: `${folder}/`, expected }, signal);
}

async function findListingProblem(
  store: ObjectStore,
  { expected, prefix }: { readonly prefix: string; readonly expected: readonly StoredObject[] },
  signal: AbortSignal,
): Promise<string | undefined> {
  const sizes = new Map<string, number>();
  for await (const { bytes, key } of store.list(prefix, signal)) sizes.set(key, bytes);
  const [first, ...others] = expected.filter(({ bytes, key }) => sizes.get(key) !== bytes);
  if (first === undefined) return undefined;
  const size = sizes.get(first.key);
  const seen = size === undefined ? "is missing" : `has ${size} bytes instead of ${first.bytes}`;
  const more = others.length === 0 ? "" : `, and ${others.length} more are missing or differ`;
  return `${first.key} ${seen}${more}`;
}
