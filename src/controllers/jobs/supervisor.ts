// The controller that observes each running Job for supervision.ts and gate.ts.

import { listDisabledFeatures } from "../../api/disabled-features.ts";
import { API_GROUP, backups, backupSchedules, clusters, restores } from "../../api/group.ts";
import { events, type Job, jobs, type Pod, pods } from "../../api/kinds.ts";
import { CLUSTER_LABEL } from "../../api/labels.ts";
import { isControlledBy } from "../../api/owner.ts";
import { ApiError, isConflict, isNotFound } from "../../kube/api-error.ts";
import type { KubeClient } from "../../kube/client.ts";
import type { KubeObject } from "../../kube/object.ts";
import { resourcePath, type ResourceType } from "../../kube/resource.ts";
import { keyOf } from "../../kube/store.ts";
import { Controller } from "../../runtime/controller.ts";
import type { WatchedKind } from "../../runtime/stores.ts";
import type { ControllerOptions } from "../options.ts";
import { createWriteCaches, type KubeWrite, performWrites } from "../write/apply.ts";
import { isOrphan, planDisarming, planEndOfOrphan, planRelease } from "./gate.ts";
import { isFinishedOrDeleting, JOBS_BY_OWNER_INDEX, ownerIndexKeysOf } from "./job-controller.ts";
import { isRunningOrFailed, jobOutcome, listPodsOfJobs } from "./storage-job.ts";
import {
  findCurrentPod,
  findWorkingContainer,
  type JobObservation,
  planSupervision,
} from "./supervision.ts";

const POLL_INTERVAL_MS = 5_000;
const CONFLICT_DELAY_MS = 200;

export function kindsWatchedForJobs(namespaces: readonly string[]): WatchedKind[] {
  return [{
    namespaces,
    type: jobs,
    labelSelector: CLUSTER_LABEL,
    deferred: true,
    indexes: { [JOBS_BY_OWNER_INDEX]: ownerIndexKeysOf },
  }];
}

export function createJobSupervisor(options: ControllerOptions): Controller {
  const { client, clock, stores } = options;
  const caches = createWriteCaches(clock);
  const isOurs = ({ metadata }: Job): boolean =>
    metadata.ownerReferences?.some(({ apiVersion }) => apiVersion.startsWith(`${API_GROUP}/`)) ===
    true;
  return new Controller({
    ...options,
    name: "jobs",
    sources: [{ type: jobs, keys: (job) => [keyOf(job)] }],
    async reconcile(key, { log }, signal) {
      const stored = stores.of(jobs).get(key);
      if (stored === undefined || !isOurs(stored) && !isOrphan(stored)) return {};
      const job = caches.recent.latest(stored);
      const writes = await planWrites(options, job, signal);
      const { failure } = await performWrites(writes, { ...caches, client, log }, signal);
      if (failure === undefined) return isRunning(job) ? { requeueAfterMs: POLL_INTERVAL_MS } : {};
      if (!isConflict(failure.error) && !isNotFound(failure.error)) throw failure.error;
      return { requeueAfterMs: CONFLICT_DELAY_MS };
    },
  });
}

const isRunning = (job: Job): boolean => jobOutcome(job, [], "").state === "running";

async function planWrites(
  options: ControllerOptions,
  job: Job,
  signal: AbortSignal,
): Promise<KubeWrite[]> {
  if (isOrphan(job)) return isRunning(job) ? planEndOfOrphan(job) : planDisarming(job);
  const disarming = isRunning(job) ? [] : planDisarming(job);
  if (disarming.length > 0 || !isRunningOrFailed(job)) return disarming;
  const observed = { ...await observe(options.client, job, signal), now: options.clock.now() };
  const release = hasLiveOwner(options, job) ? planRelease(job, observed.pods) : [];
  return [...release, ...planSupervision(observed)];
}

/** A copy may have kept its owner reference. A finished Restore has no work left. */
function hasLiveOwner({ features, stores }: ControllerOptions, job: Job): boolean {
  const { namespace, ownerReferences: [reference] = [] } = job.metadata;
  const hasBackups = !listDisabledFeatures(features).includes("backups");
  const watched: ResourceType<KubeObject>[] = hasBackups
    ? [clusters, backups, backupSchedules, restores]
    : [clusters];
  const type = watched.find(({ kind }) => kind === reference?.kind);
  const owner = type && stores.of(type).get(`${namespace}/${reference?.name}`);
  if (owner === undefined || !isControlledBy(job, owner)) return false;
  return type !== restores || !isFinishedOrDeleting(owner);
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

/** Returns "" if the container has just ended or its node is down. */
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
