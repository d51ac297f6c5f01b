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
import { generateAuthority } from "../../pki/certificates.ts";
import type { EventRecorder } from "../write/recorder.ts";
import type { ReconcileResult } from "../../runtime/controller.ts";
import { type KubeWriteResults, performWrites } from "../write/apply.ts";
import { describeWayPastRefusal } from "../write/refusal.ts";
import { writeStatus } from "../write/status.ts";
import { withFeatureFacts } from "./feature-steps.ts";
import type { SettledClusters } from "./settled.ts";
import { eventsForStatusChange } from "./status/events.ts";
import { findPendingChanges } from "./status/pending-changes.ts";
import { type ClusterSnapshotSources, readClusterSnapshot } from "./observe/observe.ts";
import { fetchAgentImageAfterAdmissionControl } from "./observe/admission.ts";
import { fetchPlatformRefusals } from "./observe/replacement.ts";
import { isSpecRefused, planRecreation } from "./healing.ts";
import { generatePassword } from "./passwords.ts";
import { type ClusterPlanOptions, planCluster } from "./plan.ts";
import { ownedStatefulSet } from "./model/snapshot.ts";
import {
  deriveClusterStatus,
  differsFromStoredStatus,
  type OperatorOwnedStatus,
} from "./status/status.ts";

export type ClusterReconcileContext = ClusterSnapshotSources & {
  readonly clock: Clock;
  readonly settled: SettledClusters;
  readonly recorder: Pick<EventRecorder, "emit">;
  readonly options: Omit<ClusterPlanOptions, "passwords">;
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
  const { clock, options, recent, settled } = reconciler;
  const cluster = recent.latest(stored);
  const passwords = {
    root: generatePassword(),
    agent: generatePassword(),
    exporter: generatePassword(),
    authority: () => generateAuthority(clock.now()),
  };
  const issues = (await Promise.all(
    options.featureSteps.map((step) =>
      step.fetchSpecIssues?.(reconciler.client, cluster, signal) ?? []
    ),
  )).flat();
  const observeAndPlan = async (mayUseSecretCache: boolean) => {
    const request = { cluster, issues, mayUseSecretCache };
    const read = await readClusterSnapshot(reconciler, request, signal);
    const snapshot = {
      ...await withFeatureFacts(read, { sources: reconciler, steps: options.featureSteps }, signal),
      settledInputs: settled.renderInputsOf(cluster),
    };
    const plan = planCluster(snapshot, { ...options, passwords });
    const statefulSet = ownedStatefulSet(snapshot);
    const replacesAgent = plan.actions.some(({ event }) => event === "AgentReplaced");
    const isFresh = !snapshot.usedSecretCache;
    if (!isFresh || statefulSet === undefined) return { snapshot, plan };
    const refusals = await fetchPlatformRefusals(reconciler.client, { plan, snapshot }, signal);
    if (refusals !== undefined) {
      const refused = { ...snapshot, platformRefusals: refusals };
      return { snapshot: refused, plan: planCluster(refused, { ...options, passwords }) };
    }
    if (!replacesAgent) return { snapshot, plan };
    const image = await fetchAgentImageAfterAdmissionControl(
      reconciler.client,
      statefulSet,
      signal,
    );
    const admitted = { ...snapshot, admittedAgentImage: image };
    return { snapshot: admitted, plan: planCluster(admitted, { ...options, passwords }) };
  };
  const first = await observeAndPlan(true);
  // The first plan may be based on cached Secrets. Unless the Cluster is already in its desired
  // state, read the Secrets from the API server and plan again. A stale cache could hide a deleted
  // Secret, and a member that is restarted without its Secret cannot start.
  const isSteady = first.plan.verdict.state === "free" && first.plan.actions.length === 0;
  const { plan, snapshot } = first.snapshot.usedSecretCache && !isSteady
    ? await observeAndPlan(false)
    : first;
  const performed = await performWrites(plan.actions, { ...reconciler, log }, signal);
  const isRefused = isSpecRefused(performed);
  const failed = isRefused ? plan.actions.filter((action) => !performed.done.includes(action)) : [];
  const recreation = planRecreation(snapshot, failed, { ...options, passwords });
  const recreated = await performWrites(recreation, { ...reconciler, log }, signal);
  const failure = describeFailures(performed, recreated);
  const status = deriveClusterStatus({ snapshot, plan, failure, isRefused, now: clock.now() });
  const isChanged = differsFromStoredStatus(cluster, status);
  settled.note(cluster, plan, isChanged ? status : undefined);
  if (isChanged) {
    const written = { type: clusters, object: cluster, status };
    if (await writeStatus(reconciler, written, signal)) logTransitions(cluster, status, log);
  }
  const events = eventsForStatusChange({
    before: cluster.status,
    after: status,
    verdict: plan.verdict,
    performed: { ...performed, done: [...performed.done, ...recreated.done] },
    pending: findPendingChanges(snapshot),
  });
  for (const event of events) reconciler.recorder.emit(cluster, event);
  if (performed.failure !== undefined) {
    // Limit the exponential backoff to the plan's polling interval, so that objects that are not
    // watched are still polled on time while a write keeps failing.
    retryWithin(Math.min(plan.recheckAfterMs ?? Infinity, MAX_RETRY_DELAY_MS));
    throw performed.failure.error;
  }
  if (plan.recheckAfterMs === undefined) return {};
  return { requeueAfterMs: Math.min(plan.recheckAfterMs, snapshot.secretsExpireInMs ?? Infinity) };
}

/** A missing object comes first, because an Event shows only the start of a long message. */
function describeFailures(
  performed: KubeWriteResults,
  recreated: KubeWriteResults,
): string | undefined {
  const [refusal, missing] = [performed, recreated].map(describeFailure);
  if (missing === undefined || missing === refusal) return refusal;
  return `A missing object cannot be recreated from the last valid spec: ${missing}. ` +
    `The current spec is refused: ${refusal}`;
}

/**
 * Returns the message of a failed write, for the Cluster's status. Returns undefined for an update
 * conflict, because a retry resolves the conflict.
 */
function describeFailure({ failure }: KubeWriteResults): string | undefined {
  if (failure === undefined || isConflict(failure.error) || isAlreadyExists(failure.error)) {
    return undefined;
  }
  const { action, error } = failure;
  const way = action.undo && describeWayPastRefusal(error);
  const remedy = way ? `${way}, or ${action.undo}` : action.remedy;
  return remedy === undefined ? describeError(error) : `${describeError(error)}; ${remedy}`;
}

function logTransitions(cluster: Cluster, status: OperatorOwnedStatus, log: Logger): void {
  for (const { type, status: to, reason, message } of status.conditions) {
    const before = cluster.status?.conditions?.find((condition) => condition.type === type);
    if (before?.status === to && before.reason === reason) continue;
    const from = before === undefined ? "none" : `${before.status} ${before.reason}`;
    log.info("status changed", { condition: type, from, to: `${to} ${reason}`, message });
  }
}
