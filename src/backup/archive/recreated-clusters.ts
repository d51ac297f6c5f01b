// Detects that a Cluster was deleted after a backup, and then re-created with the same name and
// data. The new Cluster has a new UID, so it archives its binary logs in a different folder. A
// recovery from the older backup does not read that folder, and so cannot reach the latest writes.

import { binlogArchiveFolder, parseArchiveCheckpoint } from "../../api/backup/log-archive.ts";
import type { BinaryLogArchiveIndex } from "../../archive/archive-index.ts";
import { GtidSet } from "../../mysql/replication/gtid.ts";
import type { ObjectStore } from "../../objectstore/object-store.ts";
import { getObjectText } from "../../objectstore/records.ts";

/**
 * One folder (epoch) of archived binary logs. The Cluster that wrote it has the same namespace and
 * name as the backed-up Cluster, but may have a different UID.
 */
export type SameNameClusterArchiveFolder = {
  readonly root: string;
  /** When the upload of the oldest log in this folder began, as YYYYMMDDhhmmss. */
  readonly startedAt: string;
  /** The GTID set of the newest checkpoint in this folder. */
  readonly gtids: GtidSet;
};

/** Removes the UID from a Cluster's root folder, which leaves `PREFIX/NAMESPACE.CLUSTER.` */
export const clusterFolderWithoutUid = (root: string): string =>
  root.slice(0, root.lastIndexOf(".") + 1);

/**
 * Reads the binary log archive folders of all Clusters that share one namespace and name, such as a
 * deleted Cluster and its re-creation. `root` is the storage folder of one of these Clusters.
 * @throws StoreError
 */
export async function readArchivesOfSameNameClusters(
  store: ObjectStore,
  root: string,
  signal: AbortSignal,
): Promise<SameNameClusterArchiveFolder[]> {
  const found: SameNameClusterArchiveFolder[] = [];
  for (const other of await store.folders(clusterFolderWithoutUid(root), signal)) {
    for (const epoch of await store.folders(binlogArchiveFolder(other, ""), signal)) {
      const checkpoint = parseArchiveCheckpoint(
        await getObjectText(store, `${epoch}/alive`, signal),
      );
      const [oldest] = (await store.folders(`${epoch}/`, signal)).sort();
      if (checkpoint === undefined || oldest === undefined) continue;
      const [startedAt = ""] = oldest.slice(epoch.length + 1).split("-");
      found.push({ root: other, startedAt, gtids: new GtidSet(checkpoint.gtids) });
    }
  }
  return found;
}

/**
 * Pure: sets `isSuperseded` if the backed-up Cluster was later re-created with its data. Another
 * Cluster counts as such a re-creation if both of these hold:
 *   - It has some of the backup's transactions. This rules out a Cluster that was re-created empty.
 *   - It started archiving after the backed-up Cluster's archive ended. This rules out a copy that
 *     runs at the same time in another Kubernetes cluster.
 */
export function markArchiveIfClusterRecreated<Log>(
  index: BinaryLogArchiveIndex<Log>,
  sameNameEpochs: readonly SameNameClusterArchiveFolder[],
  { gtidExecuted, root }: { readonly root: string; readonly gtidExecuted: string },
): BinaryLogArchiveIndex<Log> {
  if (index.head === undefined) return index;
  const endedAt = index.head.until.replace(/\D/g, "").slice(0, "YYYYMMDDhhmmss".length);
  const backup = new GtidSet(gtidExecuted);
  const isContinued = sameNameEpochs.some(({ gtids, root: other, startedAt }) =>
    other !== root && startedAt >= endedAt && backup.minus(gtids).size < backup.size
  );
  return isContinued ? { ...index, isSuperseded: true } : index;
}
