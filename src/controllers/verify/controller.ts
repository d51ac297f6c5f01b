// The controller that starts the Job which compares a Cluster's data, and turns the Job's report
// into `status.verification`.

import { readInstanceReport } from "../../api/agent/instance-report.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import {
  noticesOf,
  type Verification,
  verificationOf,
  withoutStoredKeys,
} from "../../api/cluster/verification.ts";
import { clusters } from "../../api/group.ts";
import { jobs, pods } from "../../api/kinds.ts";
import { VERIFY_ANNOTATION, VERIFY_KEEP_ANNOTATION } from "../../api/labels.ts";
import { describeError } from "../../base/errors.ts";
import { sameJson } from "../../base/json.ts";
import { keyOf } from "../../kube/store.ts";
import { Controller, type ReconcileResult } from "../../runtime/controller.ts";
import { fetchNamedClaims } from "../cluster/observe/claims.ts";
import {
  type JobReconcileContext,
  lookUpClusterAndStatefulSet,
  ownedJobsSource,
} from "../jobs/job-controller.ts";
import { listPodsOfJobs } from "../jobs/storage-job.ts";
import type { ControllerOptions } from "../options.ts";
import {
  createWriteCaches,
  isRefusedWrite,
  type KubeWrite,
  performWrites,
} from "../write/apply.ts";
import {
  deriveInheritedResult,
  listDifferencesToRecord,
  mayInheritResult,
  namesOfDataClaims,
  planClaimRecords,
} from "./claim-record.ts";
import { finish, planVerification, type VerificationPlan } from "./plan.ts";
import { listMembers } from "./verdict.ts";

export function createVerificationController(options: ControllerOptions): Controller {
  const { clock, stores } = options;
  const caches = createWriteCaches(clock);
  const withoutInheritance = new Set<string | undefined>();
  return new Controller({
    ...options,
    name: "verification",
    sources: [
      { type: clusters, keys: (cluster) => [keyOf(cluster)] },
      ownedJobsSource(clusters),
    ],
    async reconcile(key, { log }, signal) {
      const stored = stores.of(clusters).get(key);
      if (stored === undefined || stored.metadata.deletionTimestamp !== undefined) return {};
      const context = { ...options, ...caches, log, withoutInheritance };
      return await reconcile(context, caches.recent.latest(stored), signal);
    },
  });
}

type Context = JobReconcileContext & {
  /** The UIDs of the Clusters with a group whose claims recorded no difference. */
  readonly withoutInheritance: Set<string | undefined>;
};

async function reconcile(
  context: Context,
  cluster: Cluster,
  signal: AbortSignal,
): Promise<ReconcileResult> {
  const { client, clock, recorder, stores, withoutInheritance } = context;
  const { annotations, name, namespace, uid } = cluster.metadata;
  const stored = verificationOf(cluster.status);
  // The cache may not have a new Job yet, which would then count as deleted.
  const job = stored?.state === "Running" && stored.job !== undefined
    ? await client.of(jobs).get({ name: stored.job, namespace }, signal)
    : undefined;
  const own = job === undefined ? [] : [job];
  const readClaims = () =>
    fetchNamedClaims(client, { namespace, names: namesOfDataClaims(cluster) }, signal);
  let inherited: Verification | undefined;
  if (mayInheritResult(cluster) && !withoutInheritance.has(uid)) {
    inherited = deriveInheritedResult(await readClaims(), annotations?.[VERIFY_ANNOTATION]);
    if (!inherited && cluster.status?.bootstrap?.at) withoutInheritance.add(uid);
  }
  const planned = inherited ? { next: inherited } : planVerification({
    ...lookUpClusterAndStatefulSet(context, cluster, name),
    cluster,
    reports: listMembers(cluster)
      .map((pod) => readInstanceReport(stores.of(pods).get(`${namespace}/${pod}`))),
    jobs: own,
    pods: await listPodsOfJobs(client, own, signal),
  }, clock.now());
  const { event, next, notices, recheckAfterMs } = await createJob(context, planned, signal);
  const differing = listDifferencesToRecord(cluster, next);
  // The claims come first, because only the stored status shows that they need to be cleared.
  const { failure } = differing.length > 0 || stored?.differing.length || next?.tie || stored?.tie
    ? await performWrites(
      planClaimRecords(await readClaims(), differing, next?.tie),
      context,
      signal,
    )
    : {};
  const before = { ...stored, ...noticesOf(cluster.status) };
  const after = { ...withoutStoredKeys(next), ...noticesOf(cluster.status), ...notices };
  if (!sameJson(before, after)) {
    // In a merge patch, null removes a field. The patch fails if the Cluster has changed.
    const fields = Object.entries({ ...before, ...after })
      .map(([field]) => [field, Reflect.get(after, field) ?? null]);
    const body = { status: { verification: { report: null, ...Object.fromEntries(fields) } } };
    const how = { type: "patch", resource: clusters, subresource: "status" } as const;
    await write(context, { ...how, object: cluster, body, reason: "a comparison" }, signal);
    if (event !== undefined) recorder.emit(cluster, event);
  } else if (cluster.metadata.annotations?.[VERIFY_KEEP_ANNOTATION] !== undefined) {
    // The status holds the answer. A refused choice must not take effect later.
    const body = { metadata: { annotations: { [VERIFY_KEEP_ANNOTATION]: null } } };
    const how = { type: "patch", resource: clusters, reason: "the choice is answered" } as const;
    await write(context, { ...how, object: cluster, body }, signal);
  }
  if (failure !== undefined) throw failure.error;
  return recheckAfterMs === undefined ? {} : { requeueAfterMs: recheckAfterMs };
}

/** Returns the plan to record, which ends the comparison if its Job is refused. */
async function createJob(
  context: JobReconcileContext,
  plan: VerificationPlan,
  signal: AbortSignal,
): Promise<VerificationPlan> {
  const { create: object, next } = plan;
  if (object === undefined || next === undefined) return plan;
  try {
    const how = { type: "create", resource: jobs, mayExist: true } as const;
    await write(context, { ...how, object, reason: "a comparison" }, signal);
    return plan;
  } catch (error) {
    if (!isRefusedWrite(error)) throw error;
    const refused = finish({ ...next, job: undefined }, describeError(error), context.clock.now());
    return { ...plan, ...refused };
  }
}

async function write(
  context: JobReconcileContext,
  action: KubeWrite,
  signal: AbortSignal,
): Promise<void> {
  const { failure } = await performWrites([action], context, signal);
  if (failure !== undefined) throw failure.error;
}
