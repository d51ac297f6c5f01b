// Checks that all members can mount the volume claim of spec.archive.

import type { ClusterSpec } from "../../../api/cluster/cluster.ts";
import type { PersistentVolumeClaim, StatefulSet } from "../../../api/kinds.ts";

/**
 * Returns an error message if the claim's access modes do not let every member mount the claim.
 * `statefulSet` is the Cluster's existing StatefulSet.
 */
export function describeArchiveAccessModeProblem(
  { metadata: { name, namespace }, spec: { accessModes = [] } }: PersistentVolumeClaim,
  spec: ClusterSpec,
  statefulSet: StatefulSet | undefined,
): string | undefined {
  if (spec.members === 1 || accessModes.includes("ReadWriteMany")) return undefined;
  const isOneNode = spec.nodeSelector?.["kubernetes.io/hostname"] !== undefined;
  if (isOneNode && accessModes.includes("ReadWriteOnce")) return undefined;
  // Do not block a Cluster whose members already share this claim. That is assumed if the existing
  // StatefulSet mounts the claim and has several replicas, or zero (a stopped Cluster). A single
  // replica does not show that the claim can be shared.
  const { replicas = 0, template } = statefulSet?.spec ?? {};
  const isMounted = template?.spec.volumes
    ?.some(({ persistentVolumeClaim }) => persistentVolumeClaim?.claimName === name);
  if (isMounted && replicas !== 1) return undefined;
  return `PersistentVolumeClaim ${namespace}/${name}, named in spec.archive, has the access mode ` +
    `${accessModes.join(", ")}, but all ${spec.members} members mount it: use a ReadWriteMany ` +
    "claim or S3, or keep the members on one node with kubernetes.io/hostname in spec.nodeSelector";
}
