// One reconcile of one Cluster: observe, plan, write, update the status.
//
// Reconciles are level-triggered and stateless, so an interrupted reconcile is completed by the
// next reconcile. plan.ts decides the writes and status/status.ts derives the status.

import type { Cluster } from "../../api/cluster/cluster.ts";
import { clusters } from "../../api/group.ts";
import type { Clock } from "../../base/clock.ts";
import { describeError } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import { isAlreadyExists, isConflict } from "../../kube/api-error.ts";
import type { EventRecorder } from "../write/recorder.ts";
import type { ReconcileResult } from "../../runtime/controller.ts";
import { perform, type WriteResults } from "../write/apply.ts";
import { writeStatus } from "../write/status.ts";
import { eventsOf } from "./status/events.ts";
import { findPendingChanges } from "./status/pending-changes.ts";
import { observeCluster, type ObserveContext } from "./observe/observe.ts";
import { observeAdmittedAgentImage } from "./observe/admission.ts";
import { generatePassword } from "./passwords.ts";
import { planCluster, type PlanOptions } from "./plan.ts";
import { ownedStatefulSet } from "./model/snapshot.ts";
import { deriveClusterStatus, type OperatorStatus, statusDiffers } from "./status/status.ts";

export type ClusterReconcileContext = ObserveContext & {
  readonly clock: Clock;
  readonly recorder: Pick<EventRecorder, "emit">;
  readonly options: Omit<PlanOptions, "passwords">;
};

/**
 * The longest delay before a failed write is retried. It is short because no watch event arrives
 * when the user fixes the cause, such as a StorageClass or a quota.
 */
const MAX_RETRY_DELAY_MS = 30_000;

type ReconcileRequest = {
  readonly stored: Cluster;
  readonly log: Logger;
  readonly retryWithin: (ms: number) => void;
};

export async function reconcileCluster(
  reconciler: ClusterReconcileContext,
  { stored, log, retryWithin }: ReconcileRequest,
  signal: AbortSignal,
): Promise<ReconcileResult> {
  const { clock, options, recent } = reconciler;
  const cluster = recent.latest(stored);
  const observeAndPlan = async (mayUseSecretCache: boolean) => {
    const snapshot = await observeCluster(reconciler, { cluster, mayUseSecretCache }, signal);
    const passwords = {
      root: generatePassword(),
      agent: generatePassword(),
      exporter: generatePassword(),
    };
    const plan = planCluster(snapshot, { ...options, passwords });
    const statefulSet = ownedStatefulSet(snapshot);
    const replacesAgent = plan.actions.some(({ event }) => event === "AgentReplaced");
    const isFresh = !snapshot.usedSecretCache;
    if (!replacesAgent || !isFresh || statefulSet === undefined) return { snapshot, plan };
    const image = await observeAdmittedAgentImage(reconciler.client, statefulSet, signal);
    const admitted = { ...snapshot, admittedAgentImage: image };
    return { snapshot: admitted, plan: planCluster(admitted, { ...options, passwords }) };
  };
  const first = await observeAndPlan(true);
  // A plan that is based on cached Secrets is used only if the Cluster needs no change. Otherwise,
  // read the Secrets from the API server and plan again. The plan may restart a member, and that
  // member could not start if one of its Secrets has been deleted.
  const isSteady = first.plan.verdict.state === "free" && first.plan.actions.length === 0;
  const { plan, snapshot } = first.snapshot.usedSecretCache && !isSteady
    ? await observeAndPlan(false)
    : first;
  const performed = await perform(plan.actions, { ...reconciler, log }, signal);
  const failure = describeFailure(performed);
  const status = deriveClusterStatus({
    snapshot,
    plan,
    ...(failure !== undefined && { failure }),
    now: clock.now(),
  });
  if (statusDiffers(cluster, status)) {
    const written = { type: clusters, object: cluster, status };
    if (await writeStatus(reconciler, written, signal)) logTransitions(cluster, status, log);
  }
  const events = eventsOf({
    before: cluster.status,
    after: status,
    verdict: plan.verdict,
    performed,
    pending: findPendingChanges(snapshot),
  });
  for (const event of events) reconciler.recorder.emit(cluster, event);
  if (performed.failure !== undefined) {
    // Retry the failed write no later than the next planned reconcile. Otherwise, the growing retry
    // backoff would also delay the polling of unwatched objects, such as the preflight Pod.
    retryWithin(Math.min(plan.recheckAfterMs ?? Infinity, MAX_RETRY_DELAY_MS));
    throw performed.failure.error;
  }
  return plan.recheckAfterMs === undefined ? {} : { requeueAfterMs: plan.recheckAfterMs };
}

/**
 * Returns the message of a failed write, for the Cluster's status. Returns undefined for an update
 * conflict, because a retry resolves the conflict.
 */
function describeFailure({ failure }: WriteResults): string | undefined {
  if (failure === undefined || isConflict(failure.error) || isAlreadyExists(failure.error)) {
    return undefined;
  }
  const { action: { remedy }, error } = failure;
  return remedy === undefined ? describeError(error) : `${describeError(error)}; ${remedy}`;
}

function logTransitions(cluster: Cluster, status: OperatorStatus, log: Logger): void {
  for (const { type, status: to, reason, message } of status.conditions) {
    const before = cluster.status?.conditions?.find((condition) => condition.type === type);
    if (before?.status === to && before.reason === reason) continue;
    const from = before === undefined ? "none" : `${before.status} ${before.reason}`;
    log.info("status changed", { condition: type, from, to: `${to} ${reason}`, message });
  }
}
