// The controller logic that Backups and Restores share: run a Job once and report its outcome in
// the status. Each reconcile observes, plans, acts and writes the status. Only the Job connects to
// the backup storage or to MySQL.

import type { BackupStatus } from "../../api/backup/backup.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import {
  type BackupConditionType,
  type Condition,
  findCondition,
  isConditionTrue,
  setCondition,
} from "../../api/conditions.ts";
import { clusters } from "../../api/group.ts";
import { type Job, jobs, type Pod, pods, type StatefulSet, statefulSets } from "../../api/kinds.ts";
import { RECORD_ANNOTATION } from "../../api/labels.ts";
import { statefulSetName } from "../../api/names.ts";
import { describeError } from "../../base/errors.ts";
import { sameJson } from "../../base/json.ts";
import { isConflict } from "../../kube/api-error.ts";
import type { KubeObject } from "../../kube/object.ts";
import type { ResourceType } from "../../kube/resource.ts";
import { keyOf } from "../../kube/store.ts";
import { Controller, type ReconcileResult, type WatchSource } from "../../runtime/controller.ts";
import {
  createWriteCaches,
  type KubeWrite,
  type KubeWriteResults,
  performWrites,
  type WriteContext,
} from "../write/apply.ts";
import type { ControllerOptions } from "../options.ts";
import { writeStatus } from "../write/status.ts";
import { withServerImageOf } from "./job-pod.ts";
import { withJobResources } from "./job-resources.ts";
import { planRecording } from "./recording.ts";
import { progressOf } from "./storage-job.ts";
import { withoutStoredValues } from "../../mysql/error-text.ts";
import { isOlderStatefulSet } from "../older-release.ts";

const POLL_INTERVAL_MS = 5_000;

type Status = { conditions?: Condition[] | undefined };
type JobOwner = KubeObject & { status?: Status };

/**
 * The effect that one status reason has on a Backup or Restore, as a pair:
 * 1. The condition that becomes True, or "waits" if the operation has not started.
 * 2. The type of the Event to emit.
 */
export type ConditionAndEventForReason = readonly [
  "Running" | "Complete" | "Failed" | "waits",
  "Normal" | "Warning",
];

export type JobPlan<R extends string> = {
  readonly reason: R | "ReconcileFailed";
  readonly message: string;
  /** The work is complete, but the message says how its result differs from the original. */
  readonly hasWarning?: boolean;
  readonly create?: Job;
  /** A patch to apply to the Cluster or the Job in this reconcile. */
  readonly patch?: KubeWrite;
  /** Writes that must succeed before the status reports the result. */
  readonly records?: readonly KubeWrite[];
  /** A finished status to write in place of the derived one. */
  readonly status?: Status;
  /** Requeue after this delay, because the object that blocks progress is not watched. */
  readonly recheckAfterMs?: number;
};

export type BackupOrRestoreControllerDefinition<
  T extends JobOwner,
  S extends ObservedClusterAndJobs,
  P extends JobPlan<R>,
  R extends string,
> = {
  readonly name: string;
  readonly type: ResourceType<T>;
  readonly verdicts: Readonly<Record<R | "ReconcileFailed", ConditionAndEventForReason>>;
  readonly observe: (
    reconciler: JobReconcileContext,
    object: T,
    signal: AbortSignal,
  ) => Promise<S>;
  /** Decides what this reconcile does. Pure. */
  readonly plan: (snapshot: S, now: number) => P;
  /** Derives the status without its conditions. Pure. */
  readonly deriveStatus: (snapshot: S, plan: P | JobPlan<R>) => object;
  /** The part of a status that a copy of the object needs. Pure. */
  readonly recordedStatus?: (object: T) => BackupStatus | undefined;
  /** Reconciles an object that is finished or being deleted. By default nothing is done. */
  readonly reconcileFinished?: (
    reconciler: JobReconcileContext,
    object: T,
    signal: AbortSignal,
  ) => Promise<ReconcileResult>;
  /** What is watched besides the objects and their Jobs. */
  readonly sources?: readonly WatchSource[];
};

export type JobReconcileContext = ControllerOptions & WriteContext;

/** The Cluster and the Jobs that a Backup or Restore reconcile has observed. */
export type ObservedClusterAndJobs = {
  readonly cluster?: Cluster | undefined;
  /** The Cluster's StatefulSet. */
  readonly statefulSet?: StatefulSet | undefined;
  /** The Jobs that the Backup or Restore owns, oldest first. */
  readonly jobs: readonly Job[];
  /** The Pods of the newest Job. */
  readonly pods: readonly Pod[];
};

export const JOBS_BY_OWNER_INDEX = "owner";

/**
 * Returns "KIND NAMESPACE/NAME" of a Job's controlling owner. The Job cache is indexed by this
 * string.
 */
export function ownerIndexKeysOf(
  { metadata: { namespace, ownerReferences = [] } }: KubeObject,
): string[] {
  return ownerReferences.filter(({ controller }) => controller)
    .map(({ kind, name }) => `${kind} ${namespace}/${name}`);
}

/** Maps each Job to the object of this kind that controls it. */
export function ownedJobsSource({ kind }: ResourceType<KubeObject>): WatchSource {
  const prefix = `${kind} `;
  const keys = (job: KubeObject): string[] =>
    ownerIndexKeysOf(job).flatMap((key) => key.startsWith(prefix) ? key.slice(prefix.length) : []);
  return { type: jobs, keys };
}

export function createBackupOrRestoreController<
  T extends JobOwner,
  S extends ObservedClusterAndJobs,
  P extends JobPlan<R>,
  R extends string,
>(kind: BackupOrRestoreControllerDefinition<T, S, P, R>, options: ControllerOptions): Controller {
  const caches = createWriteCaches(options.clock);
  return new Controller({
    ...options,
    name: kind.name,
    sources: [
      ...kind.sources ?? [],
      { type: kind.type, keys: (object) => [keyOf(object)] },
      ownedJobsSource(kind.type),
    ],
    async reconcile(key, { log }, signal) {
      const stored = options.stores.of(kind.type).get(key) as T | undefined;
      if (stored === undefined) return {};
      const reconciler = { ...options, ...caches, log };
      const object = caches.recent.latest(stored);
      const recording = object.metadata.deletionTimestamp === undefined
        ? planRecording(kind.type, object, kind.recordedStatus?.(object))
        : [];
      const { failure } = await performWrites(recording, reconciler, signal);
      if (isConflict(failure?.error)) throw failure?.error;
      const recorded = caches.recent.latest(object);
      const result = await reconcileWithJob(
        kind,
        reconciler,
        { object: recorded, unrecorded: failure },
        signal,
      );
      if (failure !== undefined) throw failure.error;
      return result;
    },
  });
}

/** True if the object is complete, failed or being deleted. */
export function isFinishedOrDeleting({ metadata, status }: JobOwner): boolean {
  return metadata.deletionTimestamp !== undefined ||
    isConditionTrue(status?.conditions, "Complete") ||
    isConditionTrue(status?.conditions, "Failed");
}

async function reconcileWithJob<
  T extends JobOwner,
  S extends ObservedClusterAndJobs,
  P extends JobPlan<R>,
  R extends string,
>(
  { deriveStatus, observe, plan: decide, reconcileFinished, type, verdicts }:
    BackupOrRestoreControllerDefinition<
      T,
      S,
      P,
      R
    >,
  reconciler: JobReconcileContext,
  { object, unrecorded }: { readonly object: T; readonly unrecorded: KubeWriteResults["failure"] },
  signal: AbortSignal,
): Promise<ReconcileResult> {
  const { clock, recorder } = reconciler;
  if (isFinishedOrDeleting(object)) {
    const stored = object.status?.conditions ?? [];
    const conditions = stored.map((one) => ({ ...one, message: withoutStoredValues(one.message) }));
    if (!sameJson(stored, conditions)) {
      const status = { ...object.status, conditions } as T["status"];
      await writeStatus(reconciler, { type, object, status }, signal);
    }
    if (unrecorded !== undefined) {
      const message = `Cannot write the annotation ${RECORD_ANNOTATION}, so a namespace restore ` +
        `would run this ${type.kind} again: ${describeError(unrecorded.error)}`;
      recorder.emit(object, { type: "Warning", reason: "ReconcileFailed", message });
    }
    return await reconcileFinished?.(reconciler, object, signal) ?? {};
  }
  const { generation: observedGeneration } = object.metadata;
  const before = object.status?.conditions;
  const snapshot = await observe(reconciler, object, signal);
  const planned = decide(snapshot, clock.now());
  const { create, patch, records = [] } = planned;
  const how = { type: "create", resource: jobs, mayExist: true, reason: `a ${type.kind}` } as const;
  const writes = [...records];
  if (create) writes.push({ ...how, object: withJobResources(create, snapshot.cluster) });
  if (patch) writes.push(patch);
  // Nothing begins without the record, because a copy of the object would begin it again.
  const failure = unrecorded ?? (await performWrites(writes, reconciler, signal)).failure;
  // Another writer changed the object first. The next reconcile sees the new version.
  if (isConflict(failure?.error)) throw failure?.error;
  const plan: P | JobPlan<R> = failure === undefined
    ? planned
    : { reason: "ReconcileFailed", message: describeError(failure.error) };
  const { hasWarning = false, message, reason } = plan;
  const [active, eventType] = verdicts[reason];
  const conditions = conditionStatuses(active, hasWarning).map((one) => ({
    ...one,
    reason,
    message,
    observedGeneration,
  }));
  const progress = active === "Running" ? progressOf(snapshot.jobs.at(-1)) : undefined;
  const derived = {
    ...deriveStatus(snapshot, plan),
    progress,
    observedGeneration,
    conditions: conditions.reduce(
      (all, condition) => setCondition(all, condition, clock.now()),
      before ?? [],
    ),
  };
  const status = plan.status ? { ...plan.status, observedGeneration } : derived;
  if (!sameJson(object.status ?? {}, status)) {
    await writeStatus(reconciler, { type, object, status: status as T["status"] }, signal);
    const previous = findCondition(before, "Complete");
    if (previous?.reason !== reason || previous.message !== message) {
      recorder.emit(object, { type: hasWarning ? "Warning" : eventType, reason, message });
    }
  }
  if (failure !== undefined) throw failure.error;
  return { requeueAfterMs: planned.recheckAfterMs };
}

/**
 * Returns the status (True or False) of each condition of a Backup or Restore. `active` is the
 * current phase: waiting, running, complete or failed.
 */
function conditionStatuses(
  active: ConditionAndEventForReason[0],
  hasWarning: boolean,
): { type: BackupConditionType; status: Condition["status"] }[] {
  const all: [BackupConditionType, boolean][] = [
    ["Running", active === "Running"],
    ["Complete", active === "Complete"],
    ["Failed", active === "Failed"],
    ["Reconciling", active === "Running" || active === "waits"],
    ["Stalled", active === "Failed"],
  ];
  if (hasWarning) all.push(["Warning", true]);
  return all.map(([type, isActive]) => ({ type, status: isActive ? "True" : "False" }));
}

type ClusterFacts = Pick<ObservedClusterAndJobs, "cluster" | "statefulSet">;

/** Looks up the named Cluster and its StatefulSet in the namespace of the given object. */
export function lookUpClusterAndStatefulSet(
  { stores }: JobReconcileContext,
  { metadata: { namespace } }: KubeObject,
  name: string,
): ClusterFacts {
  const cluster = stores.of(clusters).get(`${namespace}/${name}`) as Cluster | undefined;
  const statefulSet = stores.of(statefulSets).get(`${namespace}/${statefulSetName(name)}`) as
    | StatefulSet
    | undefined;
  if (!statefulSet || cluster?.status?.trial?.message === undefined) {
    return { cluster, statefulSet };
  }
  const primary = stores.of(pods).get(`${namespace}/${cluster.status.primary?.split(",")[0]}`);
  return { cluster, statefulSet: withServerImageOf(primary, statefulSet) };
}

/**
 * Returns the Cluster and its StatefulSet if a Job can start. Otherwise returns a message that says
 * why the Job cannot start. Pure.
 */
export function checkClusterReadyForJob(
  { cluster, statefulSet }: ClusterFacts,
  name: string,
): { readonly cluster: Cluster; readonly statefulSet: StatefulSet } | string {
  if (cluster === undefined) return `Cluster ${name} does not exist`;
  if (statefulSet === undefined || (cluster.status?.onlineMembers ?? 0) === 0) {
    return `Cluster ${name} has no ONLINE member; see its conditions`;
  }
  // A Job runs the image of the StatefulSet's agents.
  if (isOlderStatefulSet(statefulSet)) {
    return `Cluster ${name} is of an older release; see its conditions`;
  }
  return { cluster, statefulSet };
}

/** A plan that is made again after a few seconds. */
export function pollingPlan<R extends string>(reason: R, message: string): JobPlan<R> {
  return { reason, message, recheckAfterMs: POLL_INTERVAL_MS };
}
