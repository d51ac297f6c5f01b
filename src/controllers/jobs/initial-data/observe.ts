// Reads the newest Job for `spec.initFrom`, its Pods and the members' claims. They come from the API
// server, because a stale cache could start a second Job.

import type { Cluster, ClusterSpec } from "../../../api/cluster/cluster.ts";
import { type Job, jobs } from "../../../api/kinds.ts";
import { formatSelector, selectorLabels } from "../../../api/labels.ts";
import { dataClaimNames } from "../../../api/names.ts";
import type { KubeClient } from "../../../kube/client.ts";
import type { InitFromBackupObjects } from "../../cluster/model/snapshot.ts";
import { fetchNamedClaims } from "../../cluster/observe/claims.ts";
import { listPodsOfJobs } from "../storage-job.ts";
import { restoreJobSequenceNumber } from "./plan.ts";

export async function fetchInitialDataJob(
  client: KubeClient,
  { metadata: { name, namespace } }: Cluster,
  { members, volumeClaimTemplate }: ClusterSpec,
  signal: AbortSignal,
): Promise<Pick<InitFromBackupObjects, "job" | "pods" | "claims">> {
  const labelSelector = formatSelector(selectorLabels(name));
  const names = dataClaimNames(volumeClaimTemplate.metadata.name, name, members);
  const [{ items }, claims] = await Promise.all([
    client.of(jobs).list({ namespace, labelSelector }, signal),
    fetchNamedClaims(client, { namespace, names }, signal),
  ]);
  const numberOf = (job: Job): number => restoreJobSequenceNumber(name, job);
  const newest = items.filter((job) => numberOf(job) > 0)
    .toSorted((a, b) => numberOf(a) - numberOf(b)).slice(-1);
  return { job: newest[0], pods: await listPodsOfJobs(client, newest, signal), claims };
}
