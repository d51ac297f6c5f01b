// Delays a scale-up while an existing member's Pod is being replaced. In a quota, a new member could
// otherwise take the room that the old Pod has freed.

import { podName } from "../../../api/names.ts";
import {
  type ClusterSnapshot,
  ownedStatefulSet,
  type PendingOperation,
} from "../model/snapshot.ts";

export function findMemberBlockingScaleUp(snapshot: ClusterSnapshot): string | undefined {
  const { cluster: { metadata, status }, parsed, pods } = snapshot;
  const replicas = ownedStatefulSet(snapshot)?.spec.replicas ?? 0;
  // A Cluster that starts after a stop or a restore gets its known members back at once.
  const grows = parsed.ok && parsed.spec.members > replicas && status?.members === replicas;
  if (!grows || status.bootstrap?.at === undefined) return undefined;
  const present = pods.filter((pod) => pod.metadata.deletionTimestamp === undefined);
  return Array.from({ length: replicas }, (_, ordinal) => podName(metadata.name, ordinal))
    .find((name) => !present.some((pod) => pod.metadata.name === name));
}

export function pendingScaleUp(snapshot: ClusterSnapshot): PendingOperation[] {
  const name = findMemberBlockingScaleUp(snapshot);
  if (name === undefined) return [];
  const message = `Members are added once ${name} has a new Pod, ` +
    "so that they cannot take its room in a quota";
  return [{ reason: "PodPending", message }];
}
