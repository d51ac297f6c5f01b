// What standbys add to the reconcile of a Cluster: `spec.initFrom` with a running server, and the
// reclone of a damaged standby.

import type { Cluster, ClusterSpec } from "../../api/cluster/cluster.ts";
import { runningRecloneOf } from "../../api/cluster/reclone.ts";
import { clusters } from "../../api/group.ts";
import { type Job, jobs } from "../../api/kinds.ts";
import { APPROVE_PLAN_ANNOTATION } from "../../api/labels.ts";
import type { KubeClient } from "../../kube/client.ts";
import type { FeatureSteps } from "../cluster/feature-steps.ts";
import { fetchRestartObstacle } from "../cluster/observe/replacement.ts";
import { fetchInitialDataJob } from "../jobs/initial-data/observe.ts";
import { observeSkippedRestore } from "../jobs/initial-data/skipped.ts";
import { listPodsOfJobs } from "../jobs/storage-job.ts";
import { listMemberPods } from "../jobs/member-pods.ts";
import { describeMissingReferences } from "../references.ts";
import {
  awaitsInitialData,
  type InitFromBackupObjects,
  ownedStatefulSet,
  type RecloneObjects,
} from "../cluster/model/snapshot.ts";
import {
  buildCopyRequest,
  copySecretReferences,
  planInitFromServer,
  startsFromServer,
} from "./init-from-server.ts";
import { buildRecloneRequest, recloneJobName, withReclone } from "./reclone.ts";

export const STANDBY_STEPS: FeatureSteps = {
  async observe({ client }, { snapshot, spec }, signal) {
    const reclone = await fetchObjectsForReclone(client, snapshot.cluster, spec, signal);
    if (awaitsInitialData(snapshot) && startsFromServer(spec)) {
      const restore = await fetchObjectsForCopy(client, snapshot.cluster, spec, signal);
      return { reclone, restore };
    }
    if (spec.initFrom?.clone && !spec.replica) {
      return observeSkippedRestore(client, snapshot, signal);
    }
    const approval = snapshot.cluster.metadata.annotations?.[APPROVE_PLAN_ANNOTATION];
    if (reclone || !approval || !spec.replica?.enabled) return { reclone };
    const subject = { members: snapshot.pods, statefulSet: ownedStatefulSet(snapshot) };
    return { restartObstacle: await fetchRestartObstacle(client, subject, signal) };
  },
  planInitialData: planInitFromServer,
  amendPlan: withReclone,
};

async function fetchObjectsForCopy(
  client: KubeClient,
  cluster: Cluster,
  spec: ClusterSpec,
  signal: AbortSignal,
): Promise<InitFromBackupObjects> {
  const { namespace } = cluster.metadata;
  const clone = spec.initFrom?.clone;
  const found = await fetchInitialDataJob(client, cluster, spec, signal);
  const sourceCluster = clone && await client.of(clusters).get({ namespace, ...clone }, signal);
  const references = copySecretReferences(buildCopyRequest(spec), sourceCluster);
  const missing = await describeMissingReferences(client, { namespace, references }, signal);
  return { ...found, sourceCluster, missing };
}

async function fetchObjectsForReclone(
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
