// Lets the first member's volume be replaced after a restore. Kubernetes keeps a deleted claim as long as any Pod names it,
// also the finished Pod of a restore Job. Such a Pod stays for its log until the claim is deleted, and is evicted then.

import type { Cluster, ClusterSpec } from "../../../../api/cluster/cluster.ts";
import { persistentVolumeClaims, type Pod, pods } from "../../../../api/kinds.ts";
import { CLIENT_LABEL, formatSelector } from "../../../../api/labels.ts";
import { dataClaimName, podName } from "../../../../api/names.ts";
import type { KubeClient } from "../../../../kube/client.ts";
import type { Action } from "../../../write/apply.ts";

type Subject = {
  readonly cluster: Cluster;
  readonly spec: ClusterSpec;
  readonly members: readonly Pod[];
};

/** The finished Job Pods that name the first member's claim while it is being deleted. */
export async function observeClaimHolders(
  client: KubeClient,
  { cluster: { metadata: { name, namespace }, status }, members, spec }: Subject,
  signal: AbortSignal,
): Promise<Pod[]> {
  const first = podName(name, 0);
  const isScheduled = members.some((pod) => pod.metadata.name === first && pod.spec.nodeName);
  const hadData = status?.bootstrap !== undefined || spec.initFrom !== undefined;
  if (isScheduled || !hadData || spec.volumeClaimTemplate === undefined) return [];
  const claimName = dataClaimName(spec.volumeClaimTemplate.metadata.name, first);
  const claim = await client.of(persistentVolumeClaims).get({ namespace, name: claimName }, signal);
  if (claim?.metadata.deletionTimestamp === undefined) return [];
  const labelSelector = formatSelector({ [CLIENT_LABEL]: name });
  const { items } = await client.of(pods).list({ namespace, labelSelector }, signal);
  return items.filter((pod) => isFinishedJobOn(pod, claimName));
}

/** Pure. */
export function isFinishedJobOn({ metadata, spec, status }: Pod, claimName: string): boolean {
  const isFinished = status?.phase === "Succeeded" || status?.phase === "Failed";
  const isOfJob = metadata.ownerReferences?.some(({ kind }) => kind === "Job") === true;
  const claims = spec.volumes?.map((volume) => volume.persistentVolumeClaim?.claimName) ?? [];
  return isFinished && isOfJob && claims.includes(claimName);
}

/** Pure. */
export function releaseClaim(holders: readonly Pod[] = []): Action[] {
  const reason = "it has finished, and keeps a deleted volume claim from being removed";
  return holders.map((object) => ({ type: "evict", resource: pods, object, reason }));
}
