// A differential backup has the small, unencrypted object `base`, which names the full backup that
// it needs. Retention and the agents read that, because they may lack the key of the manifest.
// A second object has the name in its key, because an offline tier can still be listed.

import { z } from "zod";
import { siblingFolder } from "../api/backup/log-archive.ts";
import { parseJson } from "../base/json.ts";
import { isUnreadable, listObjectKeys, type ObjectStore } from "../objectstore/object-store.ts";
import { getObjectText } from "../objectstore/records.ts";

/** The name of a backup's folder, without the path that precedes it. */
export const backupFolderNameSchema = z.string().regex(/^[\w-]+$/);
const pointerSchema = z.object({ name: backupFolderNameSchema });

export const basePointerKey = (folder: string): string => `${folder}/base`;
export const baseNameKey = (folder: string, name: string): string => `${folder}/base.${name}`;

/** Undefined for a full backup. @throws StoreError */
export async function readBaseFolder(
  store: ObjectStore,
  folder: string,
  signal: AbortSignal,
): Promise<string | undefined> {
  const text = await getObjectText(store, basePointerKey(folder), signal).catch(async (error) => {
    if (!isUnreadable(error)) throw error;
    const prefix = baseNameKey(folder, "");
    const [key] = await listObjectKeys(store, prefix, signal);
    // Stored data up to 0.6.0: a differential has no such key.
    if (key === undefined) throw error;
    return JSON.stringify({ name: key.slice(prefix.length) });
  });
  const { name } = pointerSchema.safeParse(parseJson(text ?? "")).data ?? {};
  return name && siblingFolder(folder, name);
}
