// Creates the Pods that the StatefulSet controller fails to create during a move onto volumes.
//
// That controller tries to add the claim to a Pod that has none. A Pod's volumes are immutable, so
// it fails, and never reaches the higher ordinals until that Pod is replaced.

import { createsEmptyDirs, isOnEmptyDir } from "../../../api/cluster/volume-move.ts";
import { persistentVolumeClaims, pods } from "../../../api/kinds.ts";
import { podName } from "../../../api/names.ts";
import { renderMemberClaims, renderMemberPod } from "../../member-template.ts";
import type { KubeWrite } from "../../write/apply.ts";
import { type ClusterSnapshot, ownedStatefulSet } from "../model/snapshot.ts";

export function planMemberCreation(snapshot: ClusterSnapshot): KubeWrite[] {
  const statefulSet = ownedStatefulSet(snapshot);
  if (statefulSet === undefined || createsEmptyDirs(statefulSet)) return [];
  const { metadata, spec: { replicas = 0 }, status } = statefulSet;
  if (metadata.deletionTimestamp || status?.observedGeneration !== metadata.generation) return [];
  const writes: KubeWrite[] = [];
  const reason = "the StatefulSet controller stops at a Pod without a volume";
  let isBlocked = false;
  for (let ordinal = 0; ordinal < replicas; ordinal++) {
    const name = podName(metadata.name, ordinal);
    const pod = snapshot.pods.find((one) => one.metadata.name === name);
    isBlocked ||= isOnEmptyDir(pod);
    if (!isBlocked || pod?.spec.nodeName || isOnEmptyDir(pod)) continue;
    for (const object of renderMemberClaims(statefulSet, name)) {
      if (snapshot.claims.some((claim) => claim.metadata.name === object.metadata.name)) continue;
      writes.push({ type: "create", resource: persistentVolumeClaims, object, reason });
    }
    const object = renderMemberPod(statefulSet, name);
    if (pod === undefined) writes.push({ type: "create", resource: pods, object, reason });
  }
  return writes;
}
