// Pure: the volume claims of a Cluster with `spec.initFrom`, before it has members. The first
// member's claim records which `initFrom` was restored to it, so that a Cluster that is deleted
// and applied again uses its kept volumes instead of restoring over them.

import type { Cluster } from "../../../../api/cluster/cluster.ts";
import { clusters } from "../../../../api/group.ts";
import { type PersistentVolumeClaim, persistentVolumeClaims } from "../../../../api/kinds.ts";
import { INIT_FROM_ANNOTATION, selectorLabels } from "../../../../api/labels.ts";
import { dataClaimName, podName } from "../../../../api/names.ts";
import type { Action } from "../../../write/apply.ts";
import { fingerprint } from "../../../write/fingerprint.ts";
import type { Settled } from "../effective-spec.ts";

export type ClaimsVerdict =
  /** They hold what `spec.initFrom` asks for, and whatever was written since. */
  | { readonly state: "restored" }
  /** The Job may run. It refuses by itself if it finds data on the first volume. */
  | { readonly state: "free" }
  | { readonly state: "deleting" | "occupied"; readonly message: string };

export function classifyClaims(
  cluster: Cluster,
  settled: Settled,
  claims: readonly PersistentVolumeClaim[],
): ClaimsVerdict {
  const deleting = claims.filter((claim) => isBeingDeleted(claim, cluster));
  if (deleting.length > 0) {
    const message = `Waiting until the volume claims ${namesOf(deleting)} are deleted`;
    return { state: "deleting", message };
  }
  const { name } = renderFirstClaim(settled).metadata;
  const first = claims.find(({ metadata }) => metadata.name === name);
  const restored = first?.metadata.annotations?.[INIT_FROM_ANNOTATION];
  if (restored === hashOfInitFrom(settled)) return { state: "restored" };
  // A failed restore leaves only the first claim. Any other one was made for a member.
  const hadMembers = claims.some((claim) => claim !== first && isOlder(claim, cluster));
  if (restored === undefined && !hadMembers) return { state: "free" };
  const message = `The volume claims ${namesOf(claims)} are of an earlier Cluster of this name ` +
    "and are not known to come from this spec.initFrom, so nothing is restored over them. To " +
    "start with their data, remove spec.initFrom; a Restore can replace the data later. To keep " +
    "both, give the Cluster another name";
  return { state: "occupied", message };
}

/** The first member's claim, as the StatefulSet would make it. */
export function renderFirstClaim({ context, statefulSet }: Settled): PersistentVolumeClaim {
  const { name, namespace } = context.cluster.metadata;
  const [template] = statefulSet.spec.volumeClaimTemplates ?? [];
  return {
    ...template,
    apiVersion: "v1",
    kind: "PersistentVolumeClaim",
    metadata: {
      ...template?.metadata,
      ...(namespace !== undefined && { namespace }),
      name: dataClaimName(template?.metadata?.name, podName(name, 0)),
      labels: { ...template?.metadata?.labels, ...selectorLabels(name) },
    },
  } as PersistentVolumeClaim;
}

export function markRestored(claim: PersistentVolumeClaim, settled: Settled): Action {
  return {
    type: "patch",
    resource: persistentVolumeClaims,
    object: claim,
    body: { metadata: { annotations: { [INIT_FROM_ANNOTATION]: hashOfInitFrom(settled) } } },
    reason: "spec.initFrom was restored to it",
    needsAll: true,
  };
}

function hashOfInitFrom({ context }: Settled): string {
  return fingerprint(context.spec.initFrom ?? {});
}

/** With `deletionPolicy: Delete` the garbage collector may not have got to it yet. */
function isBeingDeleted({ metadata }: PersistentVolumeClaim, cluster: Cluster): boolean {
  return metadata.deletionTimestamp !== undefined ||
    (metadata.ownerReferences ?? []).some(({ kind, name, uid }) =>
      kind === clusters.kind && name === cluster.metadata.name && uid !== cluster.metadata.uid
    );
}

function isOlder({ metadata }: PersistentVolumeClaim, cluster: Cluster): boolean {
  return (metadata.creationTimestamp ?? "") < (cluster.metadata.creationTimestamp ?? "");
}

function namesOf(claims: readonly PersistentVolumeClaim[]): string {
  return claims.map(({ metadata }) => metadata.name).join(", ");
}
