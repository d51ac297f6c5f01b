// Small JSON objects in a store.

import { bodyOf, type ObjectStore } from "./object-store.ts";

/** @throws StoreError */
export async function putRecord(
  store: ObjectStore,
  { key, record }: { readonly key: string; readonly record: object },
  signal: AbortSignal,
): Promise<void> {
  await store.put(key, bodyOf(Buffer.from(JSON.stringify(record))), signal);
}

/** Undefined if there is no such object. @throws StoreError */
export async function getText(
  store: ObjectStore,
  key: string,
  signal: AbortSignal,
): Promise<string | undefined> {
  return (await store.get(key, signal))?.toString();
}
