// When a Cluster is deleted, deletes or keeps its volumes according to `spec.deletionPolicy`.
//
// While the Cluster exists, its volume claims have no owner reference, so garbage collection cannot
// delete them. A change of the policy to Retain therefore protects the data at once, even if the
// Cluster is paused or no operator is running.
//
// With the policy Delete, the Cluster has a finalizer. When the Cluster is deleted, the operator
// makes the Cluster the owner of the claims and removes the finalizer. Garbage collection then
// deletes the claims.

import { clusters } from "../../../api/group.ts";
import { persistentVolumeClaims, statefulSets } from "../../../api/kinds.ts";
import type { KubeObject } from "../../../kube/object.ts";
import type { KubeWrite } from "../../write/apply.ts";
import { type ClusterSnapshot, ownedStatefulSet } from "../model/snapshot.ts";

/**
 * The finalizer of a Cluster with `deletionPolicy: Delete`. Users see its name when they check why
 * a deletion is pending.
 */
export const DELETE_VOLUMES_FINALIZER = "mysql.oracle.com/delete-volumes";
/** The finalizer that `kubectl delete --cascade=orphan` adds. All objects are then kept. */
const ORPHAN_FINALIZER = "orphan";

/**
 * Plans the writes to the Cluster's finalizer and to the claims' owner references. This runs even
 * for a paused or invalid Cluster.
 */
export function planVolumeDeletion(snapshot: ClusterSnapshot): KubeWrite[] {
  const { cluster, parsed, claims, specIssues } = snapshot;
  const { finalizers = [], deletionTimestamp } = cluster.metadata;
  const hasFinalizer = finalizers.includes(DELETE_VOLUMES_FINALIZER);
  const others = finalizers.filter((one) => one !== DELETE_VOLUMES_FINALIZER);
  // With an invalid spec, the volumes are kept.
  const deletes = !specIssues && parsed.ok && parsed.spec.deletionPolicy === "Delete";
  if (deletionTimestamp === undefined) {
    const retentionPatches = retainClaimsOfStatefulSet(snapshot);
    if (deletes === hasFinalizer) return retentionPatches;
    const next = deletes ? [...others, DELETE_VOLUMES_FINALIZER] : others;
    return [
      ...retentionPatches,
      setFinalizers(cluster, next, `deletionPolicy is ${deletes ? "Delete" : "Retain"}`),
    ];
  }
  if (!hasFinalizer) return [];
  const { apiVersion, kind, metadata: { name, uid = "" } } = cluster;
  const owned = !deletes || finalizers.includes(ORPHAN_FINALIZER) ? [] : claims
    .filter(({ metadata }) => !metadata.ownerReferences?.some((owner) => owner.uid === uid))
    .map((claim): KubeWrite => {
      const owner = { apiVersion, kind, name, uid };
      const ownerReferences = [...claim.metadata.ownerReferences ?? [], owner];
      const body = { metadata: { ownerReferences } };
      const reason = "deletionPolicy is Delete";
      return { type: "patch", resource: persistentVolumeClaims, object: claim, body, reason };
    });
  return [...owned, {
    ...setFinalizers(cluster, others, "deletionPolicy has been applied"),
    skipAfterFailure: true,
  }];
}

/**
 * Sets the StatefulSet's claim retention policy `whenDeleted` to "Retain".
 * Stored data up to 0.1.0: it may be "Delete", which makes the StatefulSet own the claims.
 */
function retainClaimsOfStatefulSet(snapshot: ClusterSnapshot): KubeWrite[] {
  const statefulSet = ownedStatefulSet(snapshot);
  const { whenDeleted } = statefulSet?.spec.persistentVolumeClaimRetentionPolicy ?? {};
  if (statefulSet === undefined || whenDeleted !== "Delete") return [];
  const body = { spec: { persistentVolumeClaimRetentionPolicy: { whenDeleted: "Retain" } } };
  const reason = "deleting the StatefulSet must not delete the volumes";
  return [{ type: "patch", resource: statefulSets, object: statefulSet, body, reason }];
}

function setFinalizers(
  cluster: KubeObject,
  finalizers: readonly string[],
  reason: string,
): KubeWrite {
  return {
    type: "patch",
    resource: clusters,
    object: cluster,
    body: { metadata: { finalizers } },
    reason,
  };
}
