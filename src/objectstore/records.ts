// Writes and reads small JSON documents ("records") in backup storage.

import { type ObjectStore, toUploadBody } from "./object-store.ts";

/** Stores `record` as JSON under the key. @throws StoreError */
export async function putJsonObject(
  store: ObjectStore,
  { key, record }: { readonly key: string; readonly record: object },
  signal: AbortSignal,
): Promise<void> {
  await store.put(key, toUploadBody(Buffer.from(JSON.stringify(record))), signal);
}

/** Returns the object's content as text, or undefined if it does not exist. @throws StoreError */
export async function getObjectText(
  store: ObjectStore,
  key: string,
  signal: AbortSignal,
): Promise<string | undefined> {
  return (await store.get(key, signal))?.toString();
}
