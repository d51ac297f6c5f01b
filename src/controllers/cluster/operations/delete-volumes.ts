// Volumes follow `spec.deletionPolicy` as it stands when the Cluster is deleted. Pure.
//
// Kubernetes removes a volume claim with the object that owns it. So nothing owns one while the Cluster lives: whoever
// chooses Retain is safe at once, also if the Cluster is paused or no operator runs. A Cluster that says Delete has a
// finalizer: when it is deleted it first becomes the owner of its claims, and goes then.

import { clusters } from "../../../api/group.ts";
import { persistentVolumeClaims, statefulSets } from "../../../api/kinds.ts";
import type { KubeObject } from "../../../kube/object.ts";
import type { Action } from "../../write/apply.ts";
import { type ClusterSnapshot, ownStatefulSet } from "../model/snapshot.ts";

/** Its name is what people see when they ask why a Cluster does not go. */
export const FINALIZER = "mysql.oracle.com/delete-volumes";
/** Of Kubernetes: `kubectl delete --cascade=orphan` leaves everything behind. */
const ORPHAN = "orphan";

/** The few writes that happen in every state of a Cluster, paused or not. */
export function guardVolumes(snapshot: ClusterSnapshot): Action[] {
  const { cluster, parsed, claims } = snapshot;
  const { finalizers = [], deletionTimestamp } = cluster.metadata;
  const isHeld = finalizers.includes(FINALIZER);
  const others = finalizers.filter((one) => one !== FINALIZER);
  // A spec that cannot be read deletes nothing.
  const deletes = parsed.ok && parsed.spec.deletionPolicy === "Delete";
  if (deletionTimestamp === undefined) {
    const disowned = disown(snapshot);
    if (deletes === isHeld) return disowned;
    const next = deletes ? [...others, FINALIZER] : others;
    return [
      ...disowned,
      finalize(cluster, next, `deletionPolicy is ${deletes ? "Delete" : "Retain"}`),
    ];
  }
  if (!isHeld) return [];
  const { apiVersion, kind, metadata: { name, uid = "" } } = cluster;
  const owned = !deletes || finalizers.includes(ORPHAN) ? [] : claims
    .filter(({ metadata }) => !metadata.ownerReferences?.some((owner) => owner.uid === uid))
    .map((claim): Action => {
      const owner = { apiVersion, kind, name, uid };
      const ownerReferences = [...claim.metadata.ownerReferences ?? [], owner];
      const body = { metadata: { ownerReferences } };
      const reason = "deletionPolicy is Delete";
      return { type: "patch", resource: persistentVolumeClaims, object: claim, body, reason };
    });
  return [...owned, { ...finalize(cluster, others, "its volumes go as it says"), needsAll: true }];
}

/** Earlier versions let the StatefulSet own the claims. */
function disown(snapshot: ClusterSnapshot): Action[] {
  const statefulSet = ownStatefulSet(snapshot);
  const { whenDeleted } = statefulSet?.spec.persistentVolumeClaimRetentionPolicy ?? {};
  if (statefulSet === undefined || whenDeleted !== "Delete") return [];
  const body = { spec: { persistentVolumeClaimRetentionPolicy: { whenDeleted: "Retain" } } };
  const reason = "volumes do not go with it";
  return [{ type: "patch", resource: statefulSets, object: statefulSet, body, reason }];
}

function finalize(cluster: KubeObject, finalizers: readonly string[], reason: string): Action {
  return {
    type: "patch",
    resource: clusters,
    object: cluster,
    body: { metadata: { finalizers } },
    reason,
  };
}
