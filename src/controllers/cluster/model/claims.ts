// Recognises the members' volume claims, and those that an earlier Cluster of the same name has left.

import type { Cluster, ClusterSpec } from "../../../api/cluster/cluster.ts";
import { createsEmptyDirs, isOnEmptyDir } from "../../../api/cluster/volume-move.ts";
import { clusters } from "../../../api/group.ts";
import {
  type PersistentVolumeClaim,
  persistentVolumeClaims,
  type StatefulSet,
} from "../../../api/kinds.ts";
import { dataClaimNames } from "../../../api/names.ts";
import type { KubeWrite } from "../../write/apply.ts";
import { fingerprint } from "../../write/fingerprint.ts";
import { type ClusterSnapshot, ownedStatefulSet } from "./snapshot.ts";

/** True if a member's data would be lost with its Pod, whatever the spec asks for. */
export function hasEphemeralData(snapshot: ClusterSnapshot): boolean {
  return createsEmptyDirs(ownedStatefulSet(snapshot)) || snapshot.pods.some(isOnEmptyDir);
}

/** A deleted claim keeps its data only until its Pod is gone. */
export function hasDeletedClaim(snapshot: ClusterSnapshot): boolean {
  return listDataClaims(snapshot).some(({ metadata }) => metadata.deletionTimestamp !== undefined);
}

/** Also covers the members of a stopped Cluster, and those that a scale-down has yet to remove. */
export function namesOfDataClaims(
  { metadata: { name } }: Cluster,
  { members, volumeClaimTemplate: template }: ClusterSpec,
  statefulSet: StatefulSet | undefined,
): string[] {
  const count = Math.max(members, statefulSet?.spec.replicas ?? 0);
  return dataClaimNames(template.metadata.name, name, count);
}

/** The members' data claims, if they were read. */
export function listDataClaims(snapshot: ClusterSnapshot): PersistentVolumeClaim[] {
  const { claims, cluster, parsed } = snapshot;
  const names = parsed.ok
    ? namesOfDataClaims(cluster, parsed.spec, ownedStatefulSet(snapshot))
    : [];
  return claims.filter(({ metadata }) => names.includes(metadata.name));
}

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

export function annotateClaim(
  object: PersistentVolumeClaim,
  annotations: object,
  reason: string,
): KubeWrite {
  const body = { metadata: { annotations } };
  return { type: "patch", resource: persistentVolumeClaims, object, body, reason };
}
