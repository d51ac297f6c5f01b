// One pass over one Cluster, as a story: observe → plan → act → status.
//
// Level-triggered and stateless: everything is looked at anew, and a pass that was cut off anywhere is
// completed by the next one. What may be done is decided in plan.ts, how it looks in status/status.ts; this file
// only puts the steps in their order and is the only one that writes the status.

import type { Cluster } from "../../api/cluster/cluster.ts";
import { clusters } from "../../api/group.ts";
import type { Clock } from "../../base/clock.ts";
import { describeError } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import { isAlreadyExists, isConflict } from "../../kube/api-error.ts";
import type { EventRecorder } from "../write/recorder.ts";
import type { ReconcileResult } from "../../runtime/controller.ts";
import { perform, type Performed } from "../write/apply.ts";
import { writeStatus } from "../write/status.ts";
import { eventsOf } from "./status/events.ts";
import { observeCluster, type Observer } from "./observe/observe.ts";
import { observeAdmittedAgentImage } from "./observe/admission.ts";
import { drawPassword } from "./passwords.ts";
import { planCluster, type PlanOptions } from "./plan.ts";
import { ownStatefulSet } from "./model/snapshot.ts";
import { deriveClusterStatus, type OwnStatus, statusDiffers } from "./status/status.ts";

export type ClusterReconciler = Observer & {
  readonly clock: Clock;
  readonly recorder: Pick<EventRecorder, "emit">;
  readonly options: Omit<PlanOptions, "passwords">;
};

/** Nothing tells of a StorageClass or a quota that somebody has put right. */
const LONGEST_RETRY_MS = 30_000;

type Subject = {
  readonly stored: Cluster;
  readonly log: Logger;
  readonly retryWithin: (ms: number) => void;
};

export async function reconcileCluster(
  reconciler: ClusterReconciler,
  { stored, log, retryWithin }: Subject,
  signal: AbortSignal,
): Promise<ReconcileResult> {
  const { clock, options, recent } = reconciler;
  const cluster = recent.latest(stored);
  const look = async (mayRemember: boolean) => {
    const snapshot = await observeCluster(reconciler, { cluster, mayRemember }, signal);
    const passwords = {
      root: drawPassword(),
      agent: drawPassword(),
      exporter: drawPassword(),
    };
    const plan = planCluster(snapshot, { ...options, passwords });
    const statefulSet = ownStatefulSet(snapshot);
    const replacesAgent = plan.actions.some(({ event }) => event === "AgentReplaced");
    const isFinal = !snapshot.remembers;
    if (!replacesAgent || !isFinal || statefulSet === undefined) return { snapshot, plan };
    const image = await observeAdmittedAgentImage(reconciler.client, statefulSet, signal);
    const admitted = { ...snapshot, admittedAgentImage: image };
    return { snapshot: admitted, plan: planCluster(admitted, { ...options, passwords }) };
  };
  const first = await look(true);
  // Nothing is written, and nobody is told to wait, upon what was only remembered: a member that is restarted needs its Secrets.
  const isSteady = first.plan.verdict.state === "free" && first.plan.actions.length === 0;
  const { plan, snapshot } = first.snapshot.remembers && !isSteady ? await look(false) : first;
  const performed = await perform(plan.actions, { ...reconciler, log }, signal);
  const failure = failureOf(performed);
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
  for (
    const event of eventsOf({
      before: cluster.status,
      after: status,
      verdict: plan.verdict,
      performed,
    })
  ) {
    reconciler.recorder.emit(cluster, event);
  }
  if (performed.failure !== undefined) {
    // A write that is refused for good must not hold up what no watch tells of, such as the end of a trial.
    retryWithin(Math.min(plan.recheckAfterMs ?? Infinity, LONGEST_RETRY_MS));
    throw performed.failure.error;
  }
  return plan.recheckAfterMs === undefined ? {} : { requeueAfterMs: plan.recheckAfterMs };
}

/** For people; undefined also for a lost race, which the next pass settles at once. */
function failureOf({ failure }: Performed): string | undefined {
  if (failure === undefined || isConflict(failure.error) || isAlreadyExists(failure.error)) {
    return undefined;
  }
  const { action: { remedy }, error } = failure;
  return remedy === undefined ? describeError(error) : `${describeError(error)}; ${remedy}`;
}

function logTransitions(cluster: Cluster, status: OwnStatus, log: Logger): void {
  for (const { type, status: to, reason, message } of status.conditions) {
    const before = cluster.status?.conditions?.find((condition) => condition.type === type);
    if (before?.status === to && before.reason === reason) continue;
    const from = before === undefined ? "none" : `${before.status} ${before.reason}`;
    log.info("status changed", { condition: type, from, to: `${to} ${reason}`, message });
  }
}
