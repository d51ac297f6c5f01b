// Detects that the Cluster of a recreated Backup still runs, with the same namespace and name, in
// another Kubernetes cluster. Its backups are then not this copy's to remove.

import { isDumpPath } from "../api/backup/backup.ts";
import {
  binlogArchiveFolder,
  parseArchivePosition,
  storageRootOfBackup,
} from "../api/backup/log-archive.ts";
import { originOf } from "../api/backup/origin.ts";
import type { Recreation } from "../api/backup/record.ts";
import { listObjectKeys, type ObjectStore } from "../objectstore/object-store.ts";
import { getObjectText } from "../objectstore/records.ts";

/** Returns an object that the original has stored since the copy was made. @throws StoreError */
export async function findSignOfOriginal(
  store: ObjectStore,
  { at, clusterName, known, path }: Recreation & { clusterName: string; path: string },
  signal: AbortSignal,
): Promise<string | undefined> {
  const since = at.replace(/\D/g, "");
  const isLater = (other: string): boolean => {
    const origin = originOf(other);
    return origin !== undefined && origin.namespace === originOf(path)?.namespace &&
      origin.createdAt > since && !known.includes(origin.uid);
  };
  if (isDumpPath(path)) {
    const folder = path.slice(0, path.lastIndexOf("/") + 1);
    return (await listObjectKeys(store, `${folder}${clusterName}-`, signal)).find(isLater);
  }
  const root = storageRootOfBackup(path);
  for (const epoch of await store.folders(binlogArchiveFolder(root, ""), signal)) {
    const checkpoint = parseArchivePosition(await getObjectText(store, `${epoch}/alive`, signal));
    if (Date.parse(checkpoint?.until ?? "") > Date.parse(at)) return `${epoch}/alive`;
  }
  return (await store.folders(`${root}/backups/`, signal)).find(isLater);
}
