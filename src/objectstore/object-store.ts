// The interface of backup storage (S3, Azure or a folder). It stores objects under keys, and writes
// each object completely or not at all. A logical dump is one object that is too large for memory,
// so it is written and read in parts.

import { sha256 } from "../base/hash.ts";
import { prefetch } from "../base/prefetch.ts";

/**
 * The content of an object to upload. It carries its SHA-256, so that the hash is computed only
 * once.
 */
export type UploadBody = { readonly data: Buffer; readonly sha256: string };

export const toUploadBody = (data: Buffer): UploadBody => ({ data, sha256: sha256(data) });

export type StoredObject = { readonly key: string; readonly bytes: number };

export interface ObjectStore extends AsyncDisposable {
  /** Stores the object atomically. @throws StoreError */
  put(key: string, body: UploadBody, signal: AbortSignal): Promise<void>;
  /** Returns the object's content, or undefined if it does not exist. @throws StoreError */
  get(key: string, signal: AbortSignal): Promise<Buffer | undefined>;
  /**
   * Stores the parts atomically as one object. Every part except the last has at least
   * MULTIPART_PART_BYTES.
   * @throws StoreError
   */
  putParts(key: string, parts: AsyncIterable<Buffer>, signal: AbortSignal): Promise<void>;
  /** Deletes the parts that an interrupted putParts() has already stored. @throws StoreError */
  discardParts(key: string, signal: AbortSignal): Promise<void>;
  /**
   * Reads up to MULTIPART_PART_BYTES from the offset `from`. Returns undefined if the object does not exist.
   * @throws StoreError
   */
  getPart(key: string, from: number, signal: AbortSignal): Promise<Buffer | undefined>;
  /** Deletes the object. A missing object is not an error. @throws StoreError */
  delete(key: string, signal: AbortSignal): Promise<void>;
  /**
   * Lists the objects whose keys start with the prefix, in any order. The storage may leave out the
   * keys that sort before or equal `after`, but not every S3 service does.
   * @throws StoreError
   */
  list(prefix: string, signal: AbortSignal, after?: string): AsyncIterable<StoredObject>;
  /**
   * Lists the folders whose paths start with the prefix, without descending into them. The paths
   * have no trailing slash and are in any order. `after` works as in list(). A folder can be empty.
   * @throws StoreError
   */
  folders(prefix: string, signal: AbortSignal, after?: string): Promise<string[]>;
  /** Never fails, so `await using` cannot wrap a StoreError in a SuppressedError. */
  close(): Promise<void>;
}

/** The size of the parts in which a large object is uploaded and downloaded. */
export const MULTIPART_PART_BYTES = 16 * 2 ** 20;

/** How many small requests run at once, to hide the storage's latency. */
const PARALLEL_REQUESTS = 8;

/**
 * A storage operation failed. The message names the storage, the object, the cause and a remedy.
 */
export class StoreError extends Error {
  override readonly name = "StoreError";
  readonly code = "OBJECT_STORE";
  /** True if the retries ran out, as in an outage. Otherwise the storage has refused the request. */
  isTransient = false;
}

/** For a read: true if it will keep failing, as for an object in an offline tier. */
export const isUnreadable = (error: unknown): error is StoreError =>
  error instanceof StoreError && !error.isTransient;

/** Makes a handler for a failed read. It returns `fallback` if the object is unreadable. */
export const ifUnreadable = <T>(fallback: T) => (error: unknown): T => {
  if (!isUnreadable(error)) throw error;
  return fallback;
};

/** For a cleanup that a retention policy may refuse. @throws any error but a StoreError */
export function ignoreStoreError(error: unknown): void {
  if (!(error instanceof StoreError)) throw error;
}

/** Matches the object keys that all kinds of storage accept without quoting or escaping. */
const VALID_KEY = /^[A-Za-z0-9_-][A-Za-z0-9._-]*(\/[A-Za-z0-9_-][A-Za-z0-9._-]*)*$/;

/** @throws if the key is unsafe, for example if it has `..`, an empty segment or a space */
export function assertValidObjectKey(key: string): void {
  if (!VALID_KEY.test(key)) {
    throw new StoreError(
      `${
        JSON.stringify(key)
      } is not a valid object key: use only letters, digits, ".", "_" and "-" between slashes, and do not start a segment with "."`,
    );
  }
}

/** Sends a small request for each item, several at a time, and returns the results in order. */
export async function requestEach<T, R>(
  items: readonly T[],
  request: (item: T) => Promise<R>,
): Promise<R[]> {
  const results: R[] = [];
  for await (const one of prefetch(items, request, { limit: PARALLEL_REQUESTS })) results.push(one);
  return results;
}

/**
 * Collects what `parse` makes of each key of a listing. A key that is kept holds its entire page of
 * the listing in memory, so use this for long listings.
 * @throws StoreError
 */
export async function parseListing<T>(
  listing: AsyncIterable<StoredObject>,
  parse: (key: string) => T | undefined,
): Promise<T[]> {
  const results: T[] = [];
  for await (const { key } of listing) {
    const parsed = parse(key);
    if (parsed !== undefined) results.push(parsed);
  }
  return results;
}

/** Lists all keys that start with the prefix. @throws StoreError */
export function listObjectKeys(
  store: ObjectStore,
  prefix: string,
  signal: AbortSignal,
): Promise<string[]> {
  return parseListing(store.list(prefix, signal), (key) => key);
}

/** Also finds an object that cannot be read. @throws StoreError */
export async function hasObject(
  store: ObjectStore,
  key: string,
  signal: AbortSignal,
): Promise<boolean> {
  return (await listObjectKeys(store, key, signal)).includes(key);
}

/**
 * Deletes the objects with these keys. `first` is a key suffix: the objects whose keys end in it
 * are deleted before all others. Callers use it to delete a backup's manifest first, so that a
 * partly deleted backup does not look complete.
 * @throws StoreError
 */
export async function deleteObjects(
  store: ObjectStore,
  { keys, first }: { readonly keys: readonly string[]; readonly first: string },
  signal: AbortSignal,
): Promise<void> {
  const isFirst = (key: string) => key.endsWith(first);
  const remove = (key: string) => store.delete(key, signal);
  for (const batch of [keys.filter(isFirst), keys.filter((key) => !isFirst(key))]) {
    await requestEach(batch, remove);
  }
}
