// Reads the objects of a running reclone (see operations/restore/reclone.ts) from the API server.

import type { Cluster, ClusterSpec } from "../../../api/cluster/cluster.ts";
import { runningRecloneOf } from "../../../api/cluster/reclone.ts";
import { type Job, jobs } from "../../../api/kinds.ts";
import type { KubeClient } from "../../../kube/client.ts";
import { listPodsOfJobs } from "../../jobs/storage-job.ts";
import { listMemberPods } from "../../member-pods.ts";
import { describeMissingReferences } from "../../references.ts";
import type { RecloneObjects } from "../model/snapshot.ts";
import { copySecretReferences } from "../operations/restore/init-from-server.ts";
import { buildRecloneRequest, recloneJobName } from "../operations/restore/reclone.ts";

export async function fetchObjectsForReclone(
  client: KubeClient,
  { metadata: { name, namespace }, status }: Cluster,
  spec: ClusterSpec,
  signal: AbortSignal,
): Promise<RecloneObjects | undefined> {
  const plan = runningRecloneOf(status)?.plan;
  if (plan === undefined) return undefined;
  const metadata = { name: recloneJobName(name, plan), namespace };
  const job = await client.of(jobs).get(metadata, signal);
  const references = job ? [] : copySecretReferences(buildRecloneRequest(spec, plan));
  const [members, pods, missing] = await Promise.all([
    listMemberPods(client, { name, namespace }, signal),
    // A deleted Job's Pods may still run.
    listPodsOfJobs(client, [{ metadata } as Job], signal),
    describeMissingReferences(client, { namespace, references }, signal),
  ]);
  return { job, pods, missing, hasMembers: members.length > 0 };
}
