// Runs an approved plan RecloneStandby: an in-place restore (controllers/restore/in-place.ts) whose
// Job is the copy Job of `spec.initFrom.source`. `status.reclone` records how far it is. Pure.
//
//   Running  The members stop (cluster/operations/stop.ts). The Job then copies the source beside
//            the first member's data.
//   Copied   Written together with `status.bootstrap.restore`, so the members move their previous
//            data aside when they start, and create a new group on the copy.
//   Failed   The members start on their previous data.
//
// Only the step to Copied replaces data. Each step is a patch of the Cluster, which fails if the
// Cluster has changed since it was read.

import { withKnownSource } from "../../api/agent/replica.ts";
import { parseRecoveryPoint } from "../../api/backup/recovery-point.ts";
import type { SourceRequest } from "../../api/backup/initial-copy.ts";
import type { Cluster, ClusterSpec } from "../../api/cluster/cluster.ts";
import { type RecloneStatus, runningRecloneOf } from "../../api/cluster/reclone.ts";
import { type Job, jobs } from "../../api/kinds.ts";
import { APPROVE_PLAN_ANNOTATION, RESTORE_ANNOTATION } from "../../api/labels.ts";
import { unionGtidSets } from "../../mysql/replication/gtid.ts";
import type { FullPlan } from "../cluster/feature-steps.ts";
import { POLL_INTERVAL_MS } from "../cluster/plan.ts";
import { clusterStatusPatch } from "../write/status.ts";
import { renderCopyJob } from "./copy-job.ts";
import { withJobResources } from "../jobs/job-resources.ts";
import { renderRestartOnRestoredData, RESTORE_CONTAINER } from "../jobs/restore-job.ts";
import { describeJobProblems, jobMetadata, jobOutcome } from "../jobs/storage-job.ts";
import type { KubeWrite } from "../write/apply.ts";
import { type ClusterSnapshot, ownedStatefulSet } from "../cluster/model/snapshot.ts";
import type { RecloneOffer } from "../cluster/operations/cluster-plan.ts";
import type { EffectiveSpec } from "../cluster/operations/effective-spec.ts";
import { firstMemberDestination } from "../jobs/initial-data/claims.ts";
import { copySecretReferences, describeCopy, findCopyReport } from "./init-from-server.ts";
import {
  hashJobInputs,
  INPUTS_HASH_ANNOTATION,
  planJobTermination,
} from "../jobs/initial-data/job-inputs.ts";
import { deriveRecloneOffer } from "./reclone-offer.ts";

type RecloneStep =
  /** The reconcile must write nothing else, because its other writes assume the old state. */
  | { readonly transition: KubeWrite }
  | { readonly message: string; readonly actions: readonly KubeWrite[] };

/** The Job's name has at most 63 characters. */
export const recloneJobName = (clusterName: string, plan: string): string =>
  `${clusterName.slice(0, 46)}-reclone-${plan.slice(0, 8)}`;

/**
 * Undefined unless the spec asks for a standby. A replica in `initFrom.source.host` is not used,
 * because it may have the fault that is being repaired.
 */
export function buildRecloneRequest(
  { initFrom, replica }: ClusterSpec,
  plan: string,
): SourceRequest | undefined {
  if (!replica?.enabled) return undefined;
  const { enabled: _enabled, ...settings } = replica;
  return { replica: settings, from: { method: initFrom?.source?.method ?? "Auto" }, beside: plan };
}

/** Adds the offer to reclone a standby, or the next step of an approved reclone. */
export function withReclone(snapshot: ClusterSnapshot, plan: FullPlan): FullPlan {
  const { actions, effective } = plan;
  const offer = deriveRecloneOffer(snapshot, effective);
  const step = planReclone(snapshot, effective, offer);
  if (step === undefined) return offer === undefined ? plan : { ...plan, reclone: offer };
  if (offer !== undefined && snapshot.restartObstacle !== undefined) {
    const message = "The reclone is approved, but the members keep running, because " +
      snapshot.restartObstacle;
    return { ...plan, reclone: { ...offer, message }, recheckAfterMs: POLL_INTERVAL_MS };
  }
  if ("transition" in step) {
    return { ...plan, actions: [step.transition], recheckAfterMs: POLL_INTERVAL_MS };
  }
  const stopping = { reason: "Restoring", message: step.message } as const;
  return { ...plan, actions: [...actions, ...step.actions], effective: { ...effective, stopping } };
}

function planReclone(
  snapshot: ClusterSnapshot,
  effective: EffectiveSpec,
  offer: RecloneOffer | undefined,
): RecloneStep | undefined {
  const { cluster } = snapshot;
  const running = runningRecloneOf(cluster.status);
  if (running !== undefined) return planProgress(snapshot, effective, running);
  const { annotations = {}, generation } = cluster.metadata;
  const plan = offer?.plan?.hash;
  if (plan === undefined || annotations[APPROVE_PLAN_ANNOTATION] !== plan) return undefined;
  if (annotations[RESTORE_ANNOTATION] !== undefined) return undefined;
  const errant = offer?.errant ?? null;
  const reclone = { plan, generation, errant, state: "Running", message: null };
  return { transition: clusterStatusPatch(cluster, { reclone }, `the plan ${plan} is approved`) };
}

function planProgress(
  snapshot: ClusterSnapshot,
  effective: EffectiveSpec,
  running: RecloneStatus,
): RecloneStep {
  const { cluster, reclone: { hasMembers = true, job, missing = [], pods = [] } = {} } = snapshot;
  const progress = (what: string, actions: readonly KubeWrite[] = []): RecloneStep => ({
    message: `The standby is being recloned: ${what}. To cancel and keep the previous data, ` +
      `remove the annotation ${APPROVE_PLAN_ANNOTATION}`,
    actions,
  });
  const outcome = job && jobOutcome(job, pods, RESTORE_CONTAINER);
  const termination = planJobTermination(job, pods, "the reclone no longer needs it");
  const cancel = (why: string): RecloneStep => {
    // No member may start while a Job can still write to the first member's volume.
    if (termination === undefined) return fail(cluster, why);
    return { message: `The reclone is being cancelled: ${why}`, actions: termination };
  };
  const request = buildRecloneRequest(effective.context.spec, running.plan);
  if (request === undefined) return cancel("the spec no longer asks for a standby");
  const inputs = hashJobInputs(snapshot, effective, request);
  const change = describeChangeSinceApproval(snapshot, running, inputs);
  if (change !== undefined) return cancel(change);
  if (missing.length > 0) return cancel(missing.join(". "));
  if (hasMembers || snapshot.pods.length > 0 || ownedStatefulSet(snapshot)?.spec.replicas !== 0) {
    // Only a user can have started a member since the Job was created, which removes the copy.
    return job ? cancel("a member was started during the copy") : progress("its members stop");
  }
  if (job === undefined || outcome === undefined) {
    if (termination !== undefined) return progress("a deleted Job's Pod stops", termination);
    const replica = withKnownSource(request.replica, snapshot.cluster.status);
    const object = withJobResources(
      renderRecloneJob(effective, { request: { ...request, replica }, inputs, plan: running.plan }),
      snapshot.cluster,
    );
    const reason = `the plan ${running.plan} copies the source again`;
    return progress(`Job ${object.metadata.name} ${describeCopy(request)}`, [
      { type: "create", resource: jobs, object, reason, skipAfterFailure: true },
    ]);
  }
  const what = `Job ${job.metadata.name}`;
  const report = findCopyReport(cluster, pods);
  if (outcome.state === "running") {
    return progress(`${what} ${describeCopy(request, report)}${describeJobProblems(outcome)}`);
  }
  if (outcome.state === "failed") {
    const obstacles = report?.obstacles.map((one, index) => `(${index + 1}) ${one}`).join(" ");
    return cancel(
      obstacles
        ? `the source cannot be copied: ${obstacles.replace(/\.$/, "")}`
        : `${what} has failed: ${outcome.failure}`,
    );
  }
  const point = parseRecoveryPoint(outcome.message);
  if (point === undefined) return cancel(`${what} has ended without a result`);
  const restore = { uid: running.plan, previousData: "Keep", isStandby: true } as const;
  const status = {
    ...renderRestartOnRestoredData(cluster, restore, point),
    reclone: { state: "Copied" },
  };
  return {
    transition: clusterStatusPatch(cluster, status, "the standby restarts on its new copy"),
  };
}

/** Returns why the approval no longer holds. */
function describeChangeSinceApproval(
  { cluster: { metadata }, reclone, reports }: ClusterSnapshot,
  { errant = "", generation, plan }: RecloneStatus,
  inputs: string,
): string | undefined {
  if (metadata.annotations?.[APPROVE_PLAN_ANNOTATION] !== plan) return "its approval was removed";
  // While a member runs, a change that was already reverted may have made this site active.
  const isSpecSame = reclone?.job === undefined
    ? metadata.generation === generation
    : reclone.job.metadata.annotations?.[INPUTS_HASH_ANNOTATION] === inputs;
  if (!isSpecSame) return "the spec has changed since the approval";
  const reported = [...reports.values()].flatMap(({ replica }) => replica ?? []);
  if (reported.some(({ role }) => role === "Active")) return "the Cluster has become active";
  const found = reported.flatMap((report) => report.errant ?? []);
  return unionGtidSets(errant, ...found) === unionGtidSets(errant)
    ? undefined
    : "the standby has more transactions that the source lacks than the plan names";
}

function renderRecloneJob(
  effective: EffectiveSpec,
  { inputs, plan, request }: {
    readonly inputs: string;
    readonly plan: string;
    readonly request: SourceRequest;
  },
): Job {
  const { cluster } = effective.context;
  const { name } = cluster.metadata;
  const metadata = {
    ...jobMetadata(recloneJobName(name, plan), cluster, name),
    annotations: { [INPUTS_HASH_ANNOTATION]: inputs },
  };
  const inPlace = { uid: plan, previousData: "Keep" } as const;
  const source = { request, requestId: inputs, secrets: copySecretReferences(request) };
  const job = renderCopyJob(metadata, { ...firstMemberDestination(effective), inPlace }, source);
  // Allow only one retry, because the Cluster is down while the Job runs.
  return { ...job, spec: { ...job.spec, backoffLimit: 1 } };
}

function fail(cluster: Cluster, message: string): RecloneStep {
  const reason = `The reclone has failed, and the Cluster keeps its previous data: ${message}`;
  const patch = clusterStatusPatch(cluster, { reclone: { state: "Failed", message } }, reason);
  return { transition: { ...patch, event: "RestoreFailed" } };
}
