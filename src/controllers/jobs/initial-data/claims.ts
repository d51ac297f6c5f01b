// Checks the existing volume claims before the backup in `spec.initFrom` is restored. Pure.
//
// After a restore, an annotation on the first member's claim records which backup was restored. If
// the Cluster is deleted and created again, the operator finds that annotation and reuses the
// volumes instead of overwriting them.

import type { Cluster } from "../../../api/cluster/cluster.ts";
import type { PersistentVolumeClaim } from "../../../api/kinds.ts";
import {
  HOLDS_EVENTS_ANNOTATION,
  INIT_FROM_ANNOTATION,
  RESTORED_TO_ANNOTATION,
} from "../../../api/labels.ts";
import { podName } from "../../../api/names.ts";
import { renderMemberClaims } from "../../member-template.ts";
import type { RestoreDestination } from "../restore-job.ts";
import type { KubeWrite } from "../../write/apply.ts";
import {
  annotateClaim,
  hashOfInitFrom,
  isBeingDeleted,
  isOlderThanCluster,
} from "../../cluster/model/claims.ts";
import type { EffectiveSpec } from "../../cluster/operations/effective-spec.ts";
import { isIndependentCopy } from "../../cluster/operations/held-events.ts";

export type InitFromVolumeClaimsState =
  /** The backup in `spec.initFrom` is already restored. The volumes may also hold later writes. */
  | { readonly state: "restored" }
  /**
   * No earlier use of the volumes was detected, so the restore Job may run. As a safeguard, the Job
   * still refuses to overwrite any data that it finds on the first member's volume.
   */
  | { readonly state: "free" }
  | { readonly state: "deleting" | "occupied"; readonly message: string };

export function classifyVolumeClaimsForRestore(
  cluster: Cluster,
  effective: EffectiveSpec,
  claims: readonly PersistentVolumeClaim[],
): InitFromVolumeClaimsState {
  const deleting = claims.filter((claim) => isBeingDeleted(claim, cluster));
  if (deleting.length > 0) {
    const message = `Waiting until the volume claims ${namesOf(deleting)} are deleted`;
    return { state: "deleting", message };
  }
  const { name } = renderFirstMemberVolumeClaim(effective).metadata;
  const first = claims.find(({ metadata }) => metadata.name === name);
  const restored = first?.metadata.annotations?.[INIT_FROM_ANNOTATION];
  if (restored === hashOfInitFrom(effective.context.spec)) return { state: "restored" };
  // An earlier Cluster of this name may have left data on these volumes. To detect that, look for a
  // claim that is older than this Cluster. Skip member 0's claim, because a failed restore leaves
  // that claim behind even if no member ever ran.
  const hadMembers = claims.some((claim) => claim !== first && isOlderThanCluster(claim, cluster));
  if (restored === undefined && !hadMembers) return { state: "free" };
  const message =
    `The volume claims ${namesOf(claims)} belong to an earlier Cluster of this name ` +
    "and may hold data that is not in the backup in spec.initFrom, so the operator does not " +
    "overwrite them. To start with their data, remove spec.initFrom; a Restore can replace the data later. " +
    "To keep the old volumes and also restore the backup, give the Cluster another name";
  return { state: "occupied", message };
}

/** The first member's claim, as the StatefulSet would create it. */
export function renderFirstMemberVolumeClaim(
  { statefulSet }: EffectiveSpec,
): PersistentVolumeClaim {
  const [data] = renderMemberClaims(statefulSet, podName(statefulSet.metadata.name, 0));
  return data as PersistentVolumeClaim;
}

/** Where a Job puts the data that the first member starts on. */
export function firstMemberDestination(effective: EffectiveSpec): RestoreDestination {
  const { template, volumeClaimTemplates } = effective.statefulSet.spec;
  return {
    clusterName: effective.context.cluster.metadata.name,
    template,
    volume: volumeClaimTemplates?.[0]?.metadata?.name ?? "",
    claimName: renderFirstMemberVolumeClaim(effective).metadata.name,
  };
}

export function planMarkingClaimAsRestored(
  claim: PersistentVolumeClaim,
  effective: EffectiveSpec,
  time: string | undefined,
): KubeWrite {
  const annotations = {
    [INIT_FROM_ANNOTATION]: hashOfInitFrom(effective.context.spec),
    [RESTORED_TO_ANNOTATION]: time,
    ...(isIndependentCopy(effective.context.spec) && { [HOLDS_EVENTS_ANNOTATION]: "true" }),
  };
  const reason = "the backup in spec.initFrom was restored to this claim";
  return { ...annotateClaim(claim, annotations, reason), skipAfterFailure: true };
}

function namesOf(claims: readonly PersistentVolumeClaim[]): string {
  return claims.map(({ metadata }) => metadata.name).join(", ");
}
