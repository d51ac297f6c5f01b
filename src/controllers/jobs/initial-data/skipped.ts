// Reports a Cluster that asked for another Cluster's current data, but has started on the volumes of
// an earlier Cluster of its name. Only the user knows whether that data is wanted.

import type { PersistentVolumeClaim } from "../../../api/kinds.ts";
import { RESTORED_TO_ANNOTATION } from "../../../api/labels.ts";
import type { Cluster } from "../../../api/cluster/cluster.ts";
import { parseTime } from "../../../base/clock.ts";
import type { KubeClient } from "../../../kube/client.ts";
import { isOlderThanCluster } from "../../cluster/model/claims.ts";
import {
  type ClusterSnapshot,
  type FeatureFacts,
  ownedStatefulSet,
} from "../../cluster/model/snapshot.ts";
import { fetchFirstClaim } from "../../cluster/observe/claims.ts";

const HOUR_MS = 3_600_000;

export async function observeSkippedRestore(
  client: KubeClient,
  snapshot: ClusterSnapshot,
  signal: AbortSignal,
): Promise<FeatureFacts> {
  const { cluster } = snapshot;
  if (cluster.status?.restoredTo !== undefined) return {};
  const claim = await fetchFirstClaim(client, ownedStatefulSet(snapshot), signal);
  if (claim === undefined || !isOlderThanCluster(claim, cluster)) return {};
  return { skippedRestore: describeSkippedRestore(cluster, claim) };
}

export function describeSkippedRestore(cluster: Cluster, claim: PersistentVolumeClaim): string {
  const { creationTimestamp, name } = cluster.metadata;
  // Stored data up to 0.6.0: a claim lacks the annotation, but was created for that restore.
  const time = claim.metadata.annotations?.[RESTORED_TO_ANNOTATION] ??
    claim.metadata.creationTimestamp;
  const hours = ((parseTime(creationTimestamp) ?? 0) - (parseTime(time) ?? 0)) / HOUR_MS;
  const age = hours < 48 ? `${hours.toFixed(1)} hours` : `${Math.floor(hours / 24)} days`;
  return `spec.initFrom was skipped, because the volumes of an earlier Cluster ${name} exist. ` +
    `They have the original's data of ${time}, ${age} before this Cluster was created, and their ` +
    "own later writes. To keep this data, remove spec.initFrom. To discard it for a new copy, " +
    "delete the Cluster and its volume claims, and create it again";
}
