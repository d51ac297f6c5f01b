// Allows the first member's claim to be deleted after a restore. Kubernetes keeps a deleted claim
// while any Pod refers to it, even the finished Pod of a restore Job. The operator keeps that Pod
// so that its log can be read, and evicts it only when the claim is being deleted.

import { type Pod, pods } from "../../../api/kinds.ts";
import type { KubeWrite } from "../../write/apply.ts";

export function isFinishedJobPodUsingClaim(
  { metadata, spec, status }: Pod,
  claimName: string,
): boolean {
  const isFinished = status?.phase === "Succeeded" || status?.phase === "Failed";
  const isOfJob = metadata.ownerReferences?.some(({ kind }) => kind === "Job") === true;
  const claims = spec.volumes?.map((volume) => volume.persistentVolumeClaim?.claimName) ?? [];
  return isFinished && isOfJob && claims.includes(claimName);
}

export function planEvictionOfPodsBlockingClaimDeletion(holders: readonly Pod[] = []): KubeWrite[] {
  const reason = "the finished Job Pod blocks the deletion of a volume claim";
  return holders.map((object) => ({ type: "evict", resource: pods, object, reason }));
}
