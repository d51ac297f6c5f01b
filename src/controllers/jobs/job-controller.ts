// What a Backup and a Restore have in common: something is done once, by a Job, and its status tells how it went. Observe →
// plan → act → status. The operator itself speaks to no storage and to no server: the Job does.

import type { Cluster } from "../../api/cluster/cluster.ts";
import {
  type BackupConditionType,
  type Condition,
  findCondition,
  isTrue,
  setCondition,
} from "../../api/conditions.ts";
import { clusters } from "../../api/group.ts";
import { type Job, jobs, type Pod, type StatefulSet, statefulSets } from "../../api/kinds.ts";
import { statefulSetName } from "../../api/names.ts";
import { describeError } from "../../base/errors.ts";
import { sameJson } from "../../base/json.ts";
import { isConflict } from "../../kube/api-error.ts";
import type { KubeObject } from "../../kube/object.ts";
import type { ResourceType } from "../../kube/resource.ts";
import { keyOf } from "../../kube/store.ts";
import { Controller, type ReconcileResult } from "../../runtime/controller.ts";
import { type Action, perform, type Performer } from "../write/apply.ts";
import { Overruled } from "../write/overruled.ts";
import type { ControllerOptions } from "../options.ts";
import { RecentWrites } from "../write/recent-writes.ts";
import { writeStatus } from "../write/status.ts";

type Status = { conditions?: Condition[] | undefined };
type Request = KubeObject & { status?: Status };

/** Which condition a reason makes True, and the type of its Event. */
export type Verdict = readonly ["Running" | "Complete" | "Failed" | "waits", "Normal" | "Warning"];

export type OncePlan<R extends string> = {
  readonly reason: R | "ReconcileFailed";
  readonly message: string;
  readonly create?: Job;
  /** Of the Cluster. */
  readonly patch?: Action;
  /** Look again after this time, because what we wait for is not watched. */
  readonly recheckAfterMs?: number;
};

export type OnceKind<T extends Request, S, P extends OncePlan<R>, R extends string> = {
  readonly name: string;
  readonly type: ResourceType<T>;
  readonly verdicts: Readonly<Record<R | "ReconcileFailed", Verdict>>;
  readonly observe: (reconciler: OnceReconciler, object: T, signal: AbortSignal) => Promise<S>;
  /** Pure. */
  readonly plan: (snapshot: S, now: number) => P;
  /** Pure: the status but for its conditions. */
  readonly deriveStatus: (snapshot: S, plan: P | OncePlan<R>) => object;
};

export type OnceReconciler = ControllerOptions & Performer;

/** What both know of the Cluster and of their own Job. */
export type OnceFacts = {
  readonly cluster?: Cluster | undefined;
  /** The Cluster's. */
  readonly statefulSet?: StatefulSet | undefined;
  /** Of this object, in the order in which they were made. */
  readonly jobs: readonly Job[];
  /** Of the last Job. */
  readonly pods: readonly Pod[];
};

export const JOBS_BY_OWNER = "owner";

/** For an index of Jobs: the object that has made it. */
export function ownersOf({ metadata: { namespace, ownerReferences = [] } }: KubeObject): string[] {
  return ownerReferences.filter(({ controller }) => controller)
    .map(({ kind, name }) => `${kind} ${namespace}/${name}`);
}

export function createOnceController<
  T extends Request,
  S,
  P extends OncePlan<R>,
  R extends string,
>(kind: OnceKind<T, S, P, R>, options: ControllerOptions): Controller {
  const more = {
    recent: new RecentWrites(options.clock),
    overruled: new Overruled(options.clock),
  };
  const owner = `${kind.type.kind} `;
  return new Controller({
    ...options,
    name: kind.name,
    sources: [
      { type: kind.type, keys: (object) => [keyOf(object)] },
      {
        type: jobs,
        keys: (job) =>
          ownersOf(job).filter((one) => one.startsWith(owner)).map((one) =>
            one.slice(owner.length)
          ),
      },
    ],
    async reconcile(key, { log }, signal) {
      const stored = options.stores.of(kind.type).get(key) as T | undefined;
      if (stored === undefined) return {};
      return await reconcileOnce(
        kind,
        { ...options, ...more, log },
        more.recent.latest(stored),
        signal,
      );
    },
  });
}

/** Done, given up, or on its way out: then nothing is done, ever. */
export function isOver({ metadata, status }: Request): boolean {
  return metadata.deletionTimestamp !== undefined || isTrue(status?.conditions, "Complete") ||
    isTrue(status?.conditions, "Failed");
}

async function reconcileOnce<T extends Request, S, P extends OncePlan<R>, R extends string>(
  { deriveStatus, observe, plan: decide, type, verdicts }: OnceKind<T, S, P, R>,
  reconciler: OnceReconciler,
  object: T,
  signal: AbortSignal,
): Promise<ReconcileResult> {
  const { clock, recorder } = reconciler;
  if (isOver(object)) return {};
  const { generation } = object.metadata;
  const before = object.status?.conditions;
  const snapshot = await observe(reconciler, object, signal);
  const planned = decide(snapshot, clock.now());
  const { create, patch } = planned;
  const how = { type: "create", resource: jobs, mayExist: true, reason: `a ${type.kind}` } as const;
  const { failure } = await perform(
    [
      ...create === undefined ? [] : [{ ...how, object: create }],
      ...patch === undefined ? [] : [patch],
    ],
    reconciler,
    signal,
  );
  // Somebody else was quicker: the next pass looks at what is there now.
  if (isConflict(failure?.error)) throw failure?.error;
  const plan: P | OncePlan<R> = failure === undefined
    ? planned
    : { reason: "ReconcileFailed", message: describeError(failure.error) };
  const { message, reason } = plan;
  const [holds, eventType] = verdicts[reason];
  const observed = generation === undefined ? {} : { observedGeneration: generation };
  const conditions = trueAndFalse(holds).map((one) => ({ ...one, reason, message, ...observed }));
  const status = {
    ...deriveStatus(snapshot, plan),
    ...observed,
    conditions: conditions.reduce(
      (all, condition) => setCondition(all, condition, clock.now()),
      before ?? [],
    ),
  };
  if (!sameJson(object.status ?? {}, status)) {
    await writeStatus(reconciler, { type, object, status: status as T["status"] }, signal);
    const told = findCondition(before, "Complete");
    if (told?.reason !== reason || told.message !== message) {
      recorder.emit(object, { type: eventType, reason, message });
    }
  }
  if (failure !== undefined) throw failure.error;
  const { recheckAfterMs: requeueAfterMs } = planned;
  return requeueAfterMs === undefined ? {} : { requeueAfterMs };
}

/** The status of each condition type, given the one that the reason makes True. */
function trueAndFalse(
  holds: Verdict[0],
): { type: BackupConditionType; status: Condition["status"] }[] {
  const all: [BackupConditionType, boolean][] = [
    ["Running", holds === "Running"],
    ["Complete", holds === "Complete"],
    ["Failed", holds === "Failed"],
    ["Reconciling", holds === "Running" || holds === "waits"],
    ["Stalled", holds === "Failed"],
  ];
  return all.map(([type, isSo]) => ({ type, status: isSo ? "True" : "False" }));
}

type ClusterFacts = Pick<OnceFacts, "cluster" | "statefulSet">;

/** The Cluster that an object names, in its namespace. */
export function clusterFacts(
  { stores }: OnceReconciler,
  { metadata: { namespace } }: KubeObject,
  name: string,
): ClusterFacts {
  return {
    cluster: stores.of(clusters).get(`${namespace}/${name}`) as Cluster | undefined,
    statefulSet: stores.of(statefulSets).get(`${namespace}/${statefulSetName(name)}`) as
      | StatefulSet
      | undefined,
  };
}

/** Pure: what a Job needs of the Cluster, or why it cannot begin. */
export function readyCluster(
  { cluster, statefulSet }: ClusterFacts,
  name: string,
): { readonly cluster: Cluster; readonly statefulSet: StatefulSet } | string {
  if (cluster === undefined) return `Cluster ${name} does not exist`;
  if (statefulSet === undefined || (cluster.status?.onlineMembers ?? 0) === 0) {
    return `Cluster ${name} has no ONLINE member; its own conditions say why`;
  }
  return { cluster, statefulSet };
}
