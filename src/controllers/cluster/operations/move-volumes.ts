// The operator's part in a move to another StorageClass or to smaller volumes: it reports the move,
// and keeps Jobs on volumes that work. Only the plugin deletes claims, with the user's permissions.

import type { ClusterStatus } from "../../../api/cluster/cluster.ts";
import type { VolumeClaimTemplate } from "../../../api/cluster/volume-claim.ts";
import {
  describeVolume,
  findVolumeMove,
  isInOtherClass,
  isOnEmptyDir,
  type VolumeMove,
} from "../../../api/cluster/volume-move.ts";
import { claimNamesOf } from "../../pod-problem.ts";
import { hasEphemeralData, listDataClaims } from "../model/claims.ts";
import {
  type ClusterSnapshot,
  ownedStatefulSet,
  type PendingOperation,
} from "../model/snapshot.ts";

export function findPendingVolumeMove(snapshot: ClusterSnapshot): VolumeMove | undefined {
  const { cluster, pods } = snapshot;
  // A Cluster without volumes has only the warning EphemeralStorage until its spec asks for them.
  if (hasEphemeralData(snapshot) && !cluster.spec?.volumeClaimTemplate) return undefined;
  const wanted = wantedVolumeOf(snapshot);
  return wanted &&
    findVolumeMove(wanted, ownedStatefulSet(snapshot), listDataClaims(snapshot), pods);
}

export function pendingVolumeMove(snapshot: ClusterSnapshot): PendingOperation[] {
  const { name, namespace } = snapshot.cluster.metadata;
  const wanted = wantedVolumeOf(snapshot);
  const move = findPendingVolumeMove(withoutRunningReplacements(snapshot));
  if (wanted === undefined || move === undefined) return [];
  const claims = move.claims.map((claim) => {
    const state = claim.metadata.deletionTimestamp
      ? "is deleted, and goes with its Pod"
      : `has ${describeVolume(claim)}`;
    return `${claim.metadata.name} ${state}`;
  });
  const pods = snapshot.pods.filter(isOnEmptyDir).map((pod) =>
    `${pod.metadata.name} has no volume`
  );
  const difference = [...pods.sort(), ...claims].join(", ") ||
    "the StatefulSet has an earlier claim template";
  const message =
    `spec.volumeClaimTemplate asks for ${describeVolume(wanted)}, but ${difference}. ` +
    `Unless it is running, run kubectl mysql move-volumes ${name} -n ${namespace}`;
  return [{ reason: "VolumeMovePending", message }];
}

/** A claim that was deleted together with its Pod needs no move for that reason. */
function withoutRunningReplacements(snapshot: ClusterSnapshot): ClusterSnapshot {
  const leaving = snapshot.pods.filter(({ metadata }) => metadata.deletionTimestamp)
    .flatMap(claimNamesOf);
  const claims = snapshot.claims.map((claim) => {
    const { deletionTimestamp: _deleted, ...metadata } = claim.metadata;
    return leaving.includes(metadata.name) ? { ...claim, metadata } : claim;
  });
  return { ...snapshot, claims };
}

/** Kubernetes gives a claim the default StorageClass as soon as one exists. */
export function pendingStorageClass(snapshot: ClusterSnapshot): PendingOperation[] {
  const { name, namespace } = snapshot.cluster.metadata;
  const isUnserved = listDataClaims(snapshot).some(({ spec, status }) =>
    status?.phase === "Pending" && spec.storageClassName === undefined && !spec.volumeName
  );
  const isUnschedulable = snapshot.pods.some(({ status }) =>
    status?.conditions?.some(({ reason }) => reason === "Unschedulable")
  );
  const namesClass = wantedVolumeOf(snapshot)?.spec.storageClassName !== undefined;
  if (!isUnserved || !isUnschedulable || namesClass) return [];
  const message = "The members get no volumes, because Kubernetes has no default StorageClass. " +
    "Mark one as the default, or name one in spec.volumeClaimTemplate and run " +
    `kubectl mysql move-volumes ${name} -n ${namespace}`;
  return [{ reason: "PodPending", message }];
}

/** The class that Jobs keep until the plugin has shown that the new one provides volumes. */
export function deriveVolumeClass(snapshot: ClusterSnapshot): ClusterStatus["volumeClass"] {
  const wanted = wantedVolumeOf(snapshot);
  if (wanted === undefined || !findPendingVolumeMove(snapshot)?.isTemplateOutdated) {
    return undefined;
  }
  const bound = listDataClaims(snapshot).filter(({ status }) => status?.phase === "Bound");
  const isUnproven = bound.every((claim) => isInOtherClass(claim, wanted));
  return isUnproven ? bound[0]?.spec.storageClassName : undefined;
}

export function wantedVolumeOf({ parsed }: ClusterSnapshot): VolumeClaimTemplate | undefined {
  return parsed.ok ? parsed.spec.volumeClaimTemplate : undefined;
}
