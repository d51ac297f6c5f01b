// Finds out whether a re-created Cluster has continued a backup's history. It has a new UID, so it
// archives to another root, where a replay of the older backup does not look.

import { logsFolder, parseCheckpoint } from "../../api/backup/log-archive.ts";
import { GtidSet } from "../../mysql/replication/gtid-set.ts";
import type { ObjectStore } from "../../objectstore/object-store.ts";
import { getText } from "../../objectstore/records.ts";
import type { ArchiveIndex } from "./archive-index.ts";

/** One epoch in the archive of a Cluster with the same namespace and name. */
export type Namesake = {
  readonly root: string;
  /** When the upload of its oldest log began, as YYYYMMDDhhmmss. */
  readonly startedAt: string;
  /** Of its newest checkpoint. */
  readonly gtids: GtidSet;
};

/** PREFIX/NAMESPACE.CLUSTER. of a root. */
export const namePrefixOf = (root: string): string => root.slice(0, root.lastIndexOf(".") + 1);

/** Includes the epochs of `root` itself. @throws StoreError */
export async function readNamesakes(
  store: ObjectStore,
  root: string,
  signal: AbortSignal,
): Promise<Namesake[]> {
  const found: Namesake[] = [];
  for (const other of await store.folders(namePrefixOf(root), signal)) {
    for (const epoch of await store.folders(logsFolder(other, ""), signal)) {
      const checkpoint = parseCheckpoint(await getText(store, `${epoch}/alive`, signal));
      const [oldest] = (await store.folders(`${epoch}/`, signal)).sort();
      if (checkpoint === undefined || oldest === undefined) continue;
      const [startedAt = ""] = oldest.slice(epoch.length + 1).split("-");
      found.push({ root: other, startedAt, gtids: new GtidSet(checkpoint.gtids) });
    }
  }
  return found;
}

/**
 * Pure: marks the archive as superseded if a namesake has transactions of the backup and started
 * after this archive ended. A Cluster that was re-created empty has none of them, and a copy in
 * another Kubernetes cluster starts while its source is still archiving.
 */
export function withSuccessors(
  index: ArchiveIndex,
  namesakes: readonly Namesake[],
  { gtidExecuted, root }: { readonly root: string; readonly gtidExecuted: string },
): ArchiveIndex {
  if (index.head === undefined) return index;
  const endedAt = index.head.until.replace(/\D/g, "").slice(0, "YYYYMMDDhhmmss".length);
  const backup = new GtidSet(gtidExecuted);
  const isContinued = namesakes.some(({ gtids, root: other, startedAt }) =>
    other !== root && startedAt >= endedAt && backup.minus(gtids).size < backup.size
  );
  return isContinued ? { ...index, isSuperseded: true } : index;
}
