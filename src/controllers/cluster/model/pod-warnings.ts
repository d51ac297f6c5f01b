// Finds the warning Event that explains why a Pod does not start. Some causes appear only in Events
// and in no status: an exceeded quota, an admission rule, or a missing StorageClass or Secret.
// Those Events belong to the StatefulSet, the Pod or its volume claim.

import { type Pod, type StatefulSet, statefulSets } from "../../../api/kinds.ts";
import { kindAndNameKey } from "./owned-objects.ts";
import { claimNamesOf, hasMysqlContainerStarted } from "../../pod-problem.ts";

/** The message of each object's latest warning Event. Keys have the form "Pod main-0". */
export type PodWarnings = ReadonlyMap<string, string>;

/** True if one of the StatefulSet's Pods does not exist or has not started. */
export function hasUnstartedPods(
  pods: readonly Pod[],
  statefulSet: StatefulSet | undefined,
): boolean {
  const { replicas = 0 } = statefulSet?.spec ?? {};
  return pods.length < replicas || !pods.every(hasMysqlContainerStarted);
}

/** The warning that explains why a Pod does not exist or has not started. */
export function findPodStartWarning(
  { name, pod }: { readonly name: string; readonly pod: Pod | undefined },
  clusterName: string,
  warnings: PodWarnings,
): string | undefined {
  if (pod === undefined) return warnings.get(kindAndNameKey(statefulSets.kind, clusterName));
  if (hasMysqlContainerStarted(pod)) return undefined;
  const found = [
    kindAndNameKey("Pod", name),
    ...claimNamesOf(pod).map((claim) => kindAndNameKey("PersistentVolumeClaim", claim)),
  ]
    .flatMap((id) => warnings.get(id) ?? []);
  return found.length === 0 ? undefined : found.join("; ");
}
