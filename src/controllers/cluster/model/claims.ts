// Recognises the volume claims that an earlier Cluster of the same name has left.

import type { Cluster, ClusterSpec } from "../../../api/cluster/cluster.ts";
import { clusters } from "../../../api/group.ts";
import type { PersistentVolumeClaim } from "../../../api/kinds.ts";
import { fingerprint } from "../../write/fingerprint.ts";

/**
 * True if the claim is terminating, or if it belongs to a deleted Cluster of the same name and
 * awaits garbage collection.
 */
export function isBeingDeleted({ metadata }: PersistentVolumeClaim, cluster: Cluster): boolean {
  return metadata.deletionTimestamp !== undefined ||
    (metadata.ownerReferences ?? []).some(({ kind, name, uid }) =>
      kind === clusters.kind && name === cluster.metadata.name && uid !== cluster.metadata.uid
    );
}

export function isOlderThanCluster({ metadata }: PersistentVolumeClaim, cluster: Cluster): boolean {
  return (metadata.creationTimestamp ?? "") < (cluster.metadata.creationTimestamp ?? "");
}

/** Recorded on the first member's claim once the data in `spec.initFrom` is complete on it. */
export function hashOfInitFrom({ initFrom }: ClusterSpec): string {
  return fingerprint(initFrom ?? {});
}
