// Detects whether a re-created Cluster has continued a backup's history. Such a Cluster has a new
// UID, so it archives under another root folder, which a replay of the older backup does not read.

import { logsFolder, parseCheckpoint } from "../../api/backup/log-archive.ts";
import { GtidSet } from "../../mysql/replication/gtid-set.ts";
import type { ObjectStore } from "../../objectstore/object-store.ts";
import { getText } from "../../objectstore/records.ts";
import type { ArchiveIndex } from "./archive-index.ts";

/** One epoch in the archive of a Cluster with the same namespace and name. */
export type SameNameEpoch = {
  readonly root: string;
  /** When the upload of its oldest log began, as YYYYMMDDhhmmss. */
  readonly startedAt: string;
  /** The GTID set of its newest checkpoint. */
  readonly gtids: GtidSet;
};

/** A root folder without its UID: `PREFIX/NAMESPACE.CLUSTER.` */
export const namePrefixOf = (root: string): string => root.slice(0, root.lastIndexOf(".") + 1);

/**
 * Reads the epochs of all Clusters of this name, including those under `root`.
 * @throws StoreError
 */
export async function readSameNameEpochs(
  store: ObjectStore,
  root: string,
  signal: AbortSignal,
): Promise<SameNameEpoch[]> {
  const found: SameNameEpoch[] = [];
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
 * Pure: marks the archive as superseded if a Cluster of the same name has transactions of the
 * backup and started archiving after this archive ended. A Cluster that was re-created empty has
 * none of those transactions, and a copy in another Kubernetes cluster starts while its source is
 * still archiving.
 */
export function withSuccessors(
  index: ArchiveIndex,
  sameNameEpochs: readonly SameNameEpoch[],
  { gtidExecuted, root }: { readonly root: string; readonly gtidExecuted: string },
): ArchiveIndex {
  if (index.head === undefined) return index;
  const endedAt = index.head.until.replace(/\D/g, "").slice(0, "YYYYMMDDhhmmss".length);
  const backup = new GtidSet(gtidExecuted);
  const isContinued = sameNameEpochs.some(({ gtids, root: other, startedAt }) =>
    other !== root && startedAt >= endedAt && backup.minus(gtids).size < backup.size
  );
  return isContinued ? { ...index, isSuperseded: true } : index;
}
