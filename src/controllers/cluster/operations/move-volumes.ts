// The operator's part in a move to another StorageClass or to smaller volumes: it reports the move,
// and keeps Jobs on volumes that work. Only the plugin deletes claims, with the user's permissions.

import type { ClusterStatus } from "../../../api/cluster/cluster.ts";
import type { VolumeClaimTemplate } from "../../../api/cluster/volume-claim.ts";
import {
  describeVolume,
  findVolumeMove,
  isInOtherClass,
  type VolumeMove,
} from "../../../api/cluster/volume-move.ts";
import { listDataClaims } from "../model/claims.ts";
import {
  type ClusterSnapshot,
  ownedStatefulSet,
  type PendingOperation,
} from "../model/snapshot.ts";

export function findPendingVolumeMove(snapshot: ClusterSnapshot): VolumeMove | undefined {
  const wanted = wantedVolumeOf(snapshot);
  return wanted && findVolumeMove(wanted, ownedStatefulSet(snapshot), listDataClaims(snapshot));
}

export function pendingVolumeMove(snapshot: ClusterSnapshot): PendingOperation[] {
  const { name, namespace } = snapshot.cluster.metadata;
  const wanted = wantedVolumeOf(snapshot);
  const move = findPendingVolumeMove(snapshot);
  if (wanted === undefined || move === undefined) return [];
  const claims = move.claims.map((claim) => {
    const state = claim.metadata.deletionTimestamp
      ? "is deleted, and goes with its Pod"
      : `has ${describeVolume(claim)}`;
    return `${claim.metadata.name} ${state}`;
  });
  const difference = claims.join(", ") || "the StatefulSet has an earlier claim template";
  const message =
    `spec.volumeClaimTemplate asks for ${describeVolume(wanted)}, but ${difference}. ` +
    `Unless it is running, run kubectl mysql move-volumes ${name} -n ${namespace}`;
  return [{ reason: "VolumeMovePending", message }];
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
