// The controller that observes each running Job for supervision.ts.

import { API_GROUP } from "../../api/group.ts";
import { events, type Job, jobs, type Pod, pods } from "../../api/kinds.ts";
import { CLUSTER_LABEL } from "../../api/labels.ts";
import { ApiError, isConflict } from "../../kube/api-error.ts";
import type { KubeClient } from "../../kube/client.ts";
import { resourcePath } from "../../kube/resource.ts";
import { keyOf } from "../../kube/store.ts";
import { Controller } from "../../runtime/controller.ts";
import type { WatchedKind } from "../../runtime/stores.ts";
import type { ControllerOptions } from "../options.ts";
import { performWrites } from "../write/apply.ts";
import { WebhookMutationCache } from "../write/overruled.ts";
import { WriteResponseCache } from "../write/recent-writes.ts";
import { JOBS_BY_OWNER_INDEX, ownerIndexKeysOf } from "./job-controller.ts";
import { isRunningOrFailed, jobOutcome, listPodsOfJobs } from "./storage-job.ts";
import {
  findCurrentPod,
  findWorkingContainer,
  type JobObservation,
  planSupervision,
} from "./supervision.ts";

const POLL_INTERVAL_MS = 5_000;

/** Running Pods up to 0.1.0: the watch is optional, because that release's Role forbids it. */
export function kindsWatchedForJobs(namespaces: readonly string[]): WatchedKind[] {
  return [{
    namespaces,
    isOptional: true,
    type: jobs,
    labelSelector: CLUSTER_LABEL,
    deferred: true,
    indexes: { [JOBS_BY_OWNER_INDEX]: ownerIndexKeysOf },
  }];
}

export function createJobSupervisor(options: ControllerOptions): Controller {
  const { client, clock, stores } = options;
  const caches = {
    recent: new WriteResponseCache(clock),
    overruled: new WebhookMutationCache(clock),
  };
  const isOurs = ({ metadata }: Job): boolean =>
    metadata.ownerReferences?.some(({ apiVersion }) => apiVersion.startsWith(`${API_GROUP}/`)) ===
      true;
  return new Controller({
    ...options,
    name: "jobs",
    sources: [{ type: jobs, keys: (job) => [keyOf(job)] }],
    async reconcile(key, { log }, signal) {
      const stored = stores.of(jobs).get(key);
      if (stored === undefined || !isOurs(stored) || !isRunningOrFailed(stored)) return {};
      const job = caches.recent.latest(stored);
      const writes = planSupervision({ ...await observe(client, job, signal), now: clock.now() });
      const { failure } = await performWrites(writes, { ...caches, client, log }, signal);
      // After a conflict, the changed Job causes another reconcile.
      if (failure !== undefined && !isConflict(failure.error)) throw failure.error;
      return jobOutcome(job, [], "").state === "running"
        ? { requeueAfterMs: POLL_INTERVAL_MS }
        : {};
    },
  });
}

async function observe(
  client: KubeClient,
  job: Job,
  signal: AbortSignal,
): Promise<Omit<JobObservation, "now">> {
  const all = await listPodsOfJobs(client, [job], signal);
  const pod = findCurrentPod(all);
  const container = pod && findWorkingContainer(pod);
  const quiet = { job, pods: all, log: "", events: [] };
  if (pod && container) {
    return { ...quiet, log: await readLogEnd(client, { pod, container }, signal) };
  }
  if (pod && pod.status?.phase !== "Pending") return quiet;
  const { namespace, uid } = (pod ?? job).metadata;
  const fieldSelector = `type=Warning,involvedObject.uid=${uid}`;
  return {
    ...quiet,
    events: (await client.of(events).list({ namespace, fieldSelector }, signal)).items,
  };
}

/**
 * Returns "" if the container has just ended or its node is down.
 * Running Pods up to 0.3.0: also if that release's Role, which forbids this, is still installed.
 */
async function readLogEnd(
  client: KubeClient,
  { container, pod }: { readonly pod: Pod; readonly container: string },
  signal: AbortSignal,
): Promise<string> {
  const { name, namespace } = pod.metadata;
  const request = {
    what: `read the log of Pod ${namespace}/${name}`,
    method: "GET",
    path: resourcePath(pods, { namespace, name, subresource: "log" }),
    query: { container, tailLines: "20", limitBytes: "65536" },
    headers: {},
  } as const;
  return await client.raw<string>(request, signal).catch((error: unknown) => {
    if (error instanceof ApiError) return "";
    throw error;
  });
}
