// Where backups are kept: whole objects under keys, whatever the place is made of. Nothing is ever changed in part. Only a
// dump is one long object, which nobody has in memory: it comes and goes in parts.

import { sha256 } from "../base/hash.ts";

/** Bytes with their SHA-256, which is computed once for whoever needs it. */
export type Body = { readonly data: Buffer; readonly sha256: string };

export const bodyOf = (data: Buffer): Body => ({ data, sha256: sha256(data) });

export type StoredObject = { readonly key: string; readonly bytes: number };

export interface ObjectStore {
  /** Stores all of it, or nothing. @throws StoreError */
  put(key: string, body: Body, signal: AbortSignal): Promise<void>;
  /** Undefined if there is no such object. @throws StoreError */
  get(key: string, signal: AbortSignal): Promise<Buffer | undefined>;
  /** Stores all parts as one object, or nothing; each but the last one has PART_BYTES. @throws StoreError */
  putParts(key: string, parts: AsyncIterable<Buffer>, signal: AbortSignal): Promise<void>;
  /** Removes what such a call has left whose process died. @throws StoreError */
  discardParts(key: string, signal: AbortSignal): Promise<void>;
  /** PART_BYTES from there on, or fewer at its end; undefined if there is no such object. @throws StoreError */
  getPart(key: string, from: number, signal: AbortSignal): Promise<Buffer | undefined>;
  /** Also if it is not there. @throws StoreError */
  delete(key: string, signal: AbortSignal): Promise<void>;
  /** Everything whose key begins so, in no order. @throws StoreError */
  list(prefix: string, signal: AbortSignal): AsyncIterable<StoredObject>;
  /** The folders directly at this prefix, without their last slash and in no order. @throws StoreError */
  folders(prefix: string, signal: AbortSignal): Promise<string[]>;
  close(): Promise<void>;
}

export const PART_BYTES = 16 * 2 ** 20;

/** The place did not do it. The message names place, object and cause, and what to do. */
export class StoreError extends Error {
  override readonly name = "StoreError";
  readonly code = "OBJECT_STORE";
}

/** Every place takes these as they are, and no tool has to quote them. */
const KEY = /^[A-Za-z0-9_-][A-Za-z0-9._-]*(\/[A-Za-z0-9_-][A-Za-z0-9._-]*)*$/;

/** @throws when a key could mean something else at some place: `..`, an empty part, a blank */
export function assertKey(key: string): void {
  if (!KEY.test(key)) throw new StoreError(`${JSON.stringify(key)} cannot be the key of an object`);
}

/** All keys that begin so. @throws StoreError */
export async function listKeys(
  store: ObjectStore,
  prefix: string,
  signal: AbortSignal,
): Promise<string[]> {
  const keys: string[] = [];
  for await (const { key } of store.list(prefix, signal)) keys.push(key);
  return keys;
}

/** First those that end in `first`, without which nobody takes the others for something whole. @throws StoreError */
export async function deleteKeys(
  store: ObjectStore,
  { keys, first }: { readonly keys: readonly string[]; readonly first: string },
  signal: AbortSignal,
): Promise<void> {
  const isFirst = (key: string) => key.endsWith(first);
  for (const key of keys.filter(isFirst)) await store.delete(key, signal);
  for (const key of keys) if (!isFirst(key)) await store.delete(key, signal);
}
