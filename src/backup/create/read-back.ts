// Verifies uploads, because an HTTP 200 response does not prove that the storage has kept the
// object. A Backup is reported as complete only after these checks.

import {
  type ObjectStore,
  type StoredObject,
  StoreError,
  toUploadBody,
} from "../../objectstore/object-store.ts";
import { chunkName, type Manifest } from "../manifest.ts";

/** Stores a small object, reads it back and compares the content. @throws StoreError */
export async function putAndReadBack(
  store: ObjectStore,
  { data, key }: { readonly key: string; readonly data: Buffer },
  signal: AbortSignal,
): Promise<void> {
  await store.put(key, toUploadBody(data), signal);
  const stored = await store.get(key, signal);
  if (stored?.equals(data)) return;
  const seen = stored === undefined ? "does not have it" : "returns different content";
  throw new StoreError(
    `the storage accepted ${key} but ${seen}; check the storage and any proxy in front of it`,
  );
}

/**
 * Checks that the storage lists the object with the expected size. Returns an error message if it
 * does not, and undefined otherwise.
 * @throws StoreError
 */
export function describeUploadSizeProblem(
  store: ObjectStore,
  object: StoredObject,
  signal: AbortSignal,
): Promise<string | undefined> {
  return findListingProblem(store, { prefix: object.key, expected: [object] }, signal);
}

/**
 * Checks that the storage lists every chunk of a backup with the expected size. Returns an error
 * message if it does not, and undefined otherwise.
 * @throws StoreError
 */
export function describeChunkUploadProblem(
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
