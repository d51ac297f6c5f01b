// Whether all members can mount the volume claim of spec.archive. Pure.

import type { ClusterSpec } from "../../../api/cluster/cluster.ts";
import type { PersistentVolumeClaim, StatefulSet } from "../../../api/kinds.ts";

/** A sentence with the remedy if a member could be stranded; `running` is the live StatefulSet. */
export function describeUnsharedClaim(
  { metadata: { name, namespace }, spec: { accessModes = [] } }: PersistentVolumeClaim,
  spec: ClusterSpec,
  running: StatefulSet | undefined,
): string | undefined {
  if (spec.members === 1 || accessModes.includes("ReadWriteMany")) return undefined;
  const isOneNode = spec.nodeSelector?.["kubernetes.io/hostname"] !== undefined;
  if (isOneNode && accessModes.includes("ReadWriteOnce")) return undefined;
  // Members that mount it already are not refused afterwards. A stopped Cluster has no replicas.
  const { replicas = 0, template } = running?.spec ?? {};
  const isMounted = template?.spec.volumes
    ?.some(({ persistentVolumeClaim }) => persistentVolumeClaim?.claimName === name);
  if (isMounted && replicas !== 1) return undefined;
  return `PersistentVolumeClaim ${namespace}/${name}, which spec.archive names, is ` +
    `${accessModes.join(", ")}, but all ${spec.members} members mount it: use a ReadWriteMany ` +
    "claim or S3, or keep the members on one node with kubernetes.io/hostname in spec.nodeSelector";
}
