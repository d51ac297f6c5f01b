// A differential backup has the small, unencrypted object `base`, which names the full backup that
// it needs. Retention and the agents read that, because they may lack the key of the manifest.

import { z } from "zod";
import { siblingFolder } from "../api/backup/log-archive.ts";
import { parseJson } from "../base/json.ts";
import type { ObjectStore } from "../objectstore/object-store.ts";
import { getObjectText } from "../objectstore/records.ts";

/** The name of a backup's folder, without the path that precedes it. */
export const backupFolderNameSchema = z.string().regex(/^[\w-]+$/);
const pointerSchema = z.object({ name: backupFolderNameSchema });

export const basePointerKey = (folder: string): string => `${folder}/base`;

/** Undefined for a full backup. @throws StoreError */
export async function readBaseFolder(
  store: ObjectStore,
  folder: string,
  signal: AbortSignal,
): Promise<string | undefined> {
  const text = await getObjectText(store, basePointerKey(folder), signal);
  const { name } = pointerSchema.safeParse(parseJson(text ?? "")).data ?? {};
  return name && siblingFolder(folder, name);
}
