// `backup remove`: everything that the tries of one Backup have stored, and the archived logs that only it needed. The
// manifests go first, so that a partly removed backup is never taken for a complete one.

import { rootOf } from "../api/backup/log-archive.ts";
import type { Logger } from "../base/log.ts";
import { deleteKeys, listKeys } from "../objectstore/object-store.ts";
import { pruneLogs } from "./prune.ts";
import { openStore, readSealKey, type StorageOptions } from "./storage.ts";

export type RemoveOptions = StorageOptions & {
  /** Every try's folder begins so; or the key of a dump. */
  readonly path: string;
  readonly log: Logger;
};

const PATIENCE_MS = 60_000;

/** Also if some of it is gone already. @throws StoreError */
export async function removeBackup(options: RemoveOptions, signal: AbortSignal): Promise<void> {
  const { clock, log, path } = options;
  const store = openStore(options, PATIENCE_MS);
  try {
    const keys = await listKeys(store, `${path}-`, signal);
    await deleteKeys(store, { keys, first: "/manifest.json" }, signal);
    await store.discardParts(path, signal);
    await store.delete(path, signal);
    const root = rootOf(path);
    const isDump = path.endsWith(".sql.gz") || root === path;
    const key = await readSealKey(options).catch(() => undefined); // its Secret may be gone
    const place = { root, store, key, clock, log };
    const logs = isDump ? 0 : await pruneLogs(place, signal);
    log.info("removed", { path, objects: keys.length, logs });
  } finally {
    await store.close();
  }
}
