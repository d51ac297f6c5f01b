// Reads the members' volume claims. They are not watched, so they are read only when needed.

import type { Cluster, ClusterSpec } from "../../../api/cluster/cluster.ts";
import { createsEmptyDirs } from "../../../api/cluster/volume-move.ts";
import { MIN_MEMBERS_FOR_CLONE } from "../../../api/cluster/volume-move.ts";
import { isConditionTrue } from "../../../api/conditions.ts";
import {
  type PersistentVolumeClaim,
  persistentVolumeClaims,
  type Pod,
  pods,
  type StatefulSet,
} from "../../../api/kinds.ts";
import { ALLOWED_CLIENT_LABEL, CLUSTER_LABEL, formatSelector } from "../../../api/labels.ts";
import { dataClaimName, dataClaimNames, MAX_MEMBERS, podName } from "../../../api/names.ts";
import type { KubeClient } from "../../../kube/client.ts";
import { namesOfDataClaims } from "../model/claims.ts";
import type { ClusterSnapshot } from "../model/snapshot.ts";
import { DELETE_VOLUMES_FINALIZER } from "../operations/delete-volumes.ts";
import { namesOfClaimsToExpand } from "../operations/in-place/expand-volumes.ts";
import { isFinishedJobPodUsingClaim } from "../operations/release-claim.ts";
import type { ReferenceCheckContext } from "./references.ts";

/** The claims that may be deleted with the Cluster, including those of removed members. */
export async function fetchClaimsToDelete(
  client: KubeClient,
  { metadata: { name, namespace, finalizers } }: Cluster,
  { spec, signal }: ReferenceCheckContext,
  statefulSet: StatefulSet | undefined,
): Promise<PersistentVolumeClaim[]> {
  if (!finalizers?.includes(DELETE_VOLUMES_FINALIZER)) return [];
  // If the members have no volumes, such claims are those of an earlier Cluster.
  const data = createsEmptyDirs(statefulSet) ? undefined : spec.volumeClaimTemplate;
  const templates = [data, spec.backupVolumeClaimTemplate];
  const names = templates.flatMap((template) =>
    template === undefined ? [] : dataClaimNames(template.metadata.name, name, MAX_MEMBERS)
  );
  const found = await fetchNamedClaims(client, { namespace, names }, signal);
  return found.filter(({ metadata }) => metadata.labels?.[CLUSTER_LABEL] === name);
}

/** A new claim appears only while a member is not ONLINE. */
export async function fetchMemberClaims(
  client: KubeClient,
  { cluster, statefulSet }: { cluster: Cluster; statefulSet: StatefulSet | undefined },
  { spec, signal }: ReferenceCheckContext,
): Promise<Pick<ClusterSnapshot, "claims" | "dataClaims">> {
  const { metadata: { generation, namespace }, status } = cluster;
  const isComplete = status?.onlineMembers === status?.members;
  const isRecorded = isComplete && status?.requiresTls !== undefined;
  // Applied stays False while a claim differs from the spec, so the reads continue until then.
  const isApplied = isComplete && status?.observedGeneration === generation &&
    isConditionTrue(status?.conditions, "Applied");
  const unrecorded = isRecorded ? [] : namesOfDataClaims(cluster, spec, undefined);
  // With so few members, a deleted claim may be the last copy of the data.
  const isSmall = spec.members < MIN_MEMBERS_FOR_CLONE;
  const changing = [
    ...isApplied && !isSmall ? [] : namesOfDataClaims(cluster, spec, statefulSet),
    ...statefulSet ? namesOfClaimsToExpand(cluster, spec, statefulSet) : [],
  ];
  const names = [...new Set([...changing, ...unrecorded])];
  const found = await fetchNamedClaims(client, { namespace, names }, signal);
  return {
    claims: found.filter(({ metadata }) => changing.includes(metadata.name)),
    dataClaims: found.filter(({ metadata }) => unrecorded.includes(metadata.name)),
  };
}

export async function fetchFirstClaim(
  client: KubeClient,
  statefulSet: StatefulSet | undefined,
  signal: AbortSignal,
): Promise<PersistentVolumeClaim | undefined> {
  const volume = statefulSet?.spec.volumeClaimTemplates?.[0]?.metadata?.name;
  if (statefulSet === undefined || volume === undefined) return undefined;
  const { name, namespace } = statefulSet.metadata;
  const ref = { namespace, name: dataClaimName(volume, podName(name, 0)) };
  return await client.of(persistentVolumeClaims).get(ref, signal);
}

export async function fetchNamedClaims(
  client: KubeClient,
  { namespace, names }: { namespace: string | undefined; names: readonly string[] },
  signal: AbortSignal,
): Promise<PersistentVolumeClaim[]> {
  const found = await Promise.all(
    names.map((name) => client.of(persistentVolumeClaims).get({ namespace, name }, signal)),
  );
  return found.flatMap((claim) => claim ?? []);
}

type BlockingPodQuery = {
  readonly cluster: Cluster;
  readonly spec: ClusterSpec;
  readonly members: readonly Pod[];
};

/** Returns the Pods of finished Jobs that block the deletion of member 0's volume claim. */
export async function fetchPodsBlockingClaimDeletion(
  client: KubeClient,
  { cluster: { metadata: { name, namespace }, status }, members, spec }: BlockingPodQuery,
  signal: AbortSignal,
): Promise<Pod[]> {
  const first = podName(name, 0);
  const isScheduled = members.some((pod) => pod.metadata.name === first && pod.spec.nodeName);
  const hadData = status?.bootstrap !== undefined || spec.initFrom !== undefined;
  if (isScheduled || !hadData) return [];
  const claimName = dataClaimName(spec.volumeClaimTemplate.metadata.name, first);
  const claim = await client.of(persistentVolumeClaims).get({ namespace, name: claimName }, signal);
  if (claim?.metadata.deletionTimestamp === undefined) return [];
  const labelSelector = formatSelector({ [ALLOWED_CLIENT_LABEL]: name });
  const { items } = await client.of(pods).list({ namespace, labelSelector }, signal);
  return items.filter((pod) => isFinishedJobPodUsingClaim(pod, claimName));
}
