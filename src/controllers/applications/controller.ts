// The controller for Databases and Users. Its key is their Cluster, because the agents need the
// complete list in order to tell a deleted User from an unknown one. The protocol is described in
// api/agent/applications.ts.

import {
  APPLICATIONS_KEY,
  type ApplicationsReport,
  parseWantedApplications,
  type WantedApplications,
} from "../../api/agent/applications.ts";
import { readInstanceReport } from "../../api/agent/instance-report.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import { hasPrimary } from "../../api/agent/writes.ts";
import { clusters, databases, users } from "../../api/group.ts";
import { configMaps, pods, roleBindings, roles } from "../../api/kinds.ts";
import { runningRecloneOf } from "../../api/cluster/reclone.ts";
import { DROP_FINALIZER, RESTORE_ANNOTATION } from "../../api/labels.ts";
import { applicationsName } from "../../api/names.ts";
import { describeError } from "../../base/errors.ts";
import { sameJson } from "../../base/json.ts";
import type { KubeObject } from "../../kube/object.ts";
import type { ResourceType } from "../../kube/resource.ts";
import { keyOf } from "../../kube/store.ts";
import { Controller } from "../../runtime/controller.ts";
import type { Stores, WatchedKind } from "../../runtime/stores.ts";
import { clusterKeyFromLabel } from "../cluster/observe/observe.ts";
import type { RenderSettings } from "../cluster/render/context.ts";
import type { ControllerOptions } from "../options.ts";
import { createWriteCaches, performWrites, type WriteContext } from "../write/apply.ts";
import { writeStatus } from "../write/status.ts";
import { publishToAgents } from "./publish.ts";
import { type ApplicationObject, type ApplicationsSnapshot, isDeleting } from "./snapshot.ts";
import {
  classifyCluster,
  type ObjectPlan,
  planAnnotations,
  planObjects,
  type Publication,
} from "./status.ts";
import { POLL_INTERVAL_MS, UserSecretTracker } from "./user-secrets.ts";

type Options = ControllerOptions & { readonly settings: RenderSettings };
type Context = Options & WriteContext & { readonly signal: AbortSignal };
/** What the controller remembers about one Cluster. Losing it costs only a few reads. */
type Memory = {
  readonly tracker: UserSecretTracker;
  reportMissingSince?: number | undefined;
  published?: WantedApplications | undefined;
};

const APPLICATIONS_BY_CLUSTER = "cluster";
/** A switchover or failover takes less, so it does not change the status of every object. */
const REPORT_GRACE_MS = 30_000;

const clusterKeyOf = ({ metadata, spec }: ApplicationObject): string[] =>
  spec === undefined ? [] : [`${metadata.namespace}/${spec.cluster.name}`];

export function kindsWatchedForApplications(namespaces: readonly string[]): WatchedKind[] {
  const indexes = { [APPLICATIONS_BY_CLUSTER]: clusterKeyOf };
  return [databases, users].map((type) => ({ namespaces, type, indexes }));
}

/** By name, the hash of the ca.crt in the connection Secret of each of the Cluster's Users. */
export function findUserAuthorities(
  cluster: Cluster,
  stores: Stores,
): Map<string, string | undefined> {
  const bound = stores.of(users).byIndex(APPLICATIONS_BY_CLUSTER, keyOf(cluster)).filter((user) =>
    user.status?.binding && !isDeleting(user)
  );
  return new Map(bound.map((user) => [user.metadata.name, user.status?.caHash]));
}

export function createApplicationsController(options: Options): Controller {
  const { clock } = options;
  const caches = createWriteCaches(clock);
  const memories = new Map<string, Memory>();
  const isUsed = (key: string): boolean => memories.has(key);
  const ofList = (object: KubeObject): string[] =>
    clusterKeyFromLabel(object).filter((key) => applicationsName(key) === keyOf(object));
  return new Controller({
    ...options,
    name: "applications",
    debounceMs: 200,
    sources: [
      ...[databases, users].map((type) => ({ type, keys: clusterKeyOf })),
      ...[configMaps, roles, roleBindings].map((type) => ({ type, keys: ofList })),
      { type: clusters, keys: (cluster) => [keyOf(cluster)].filter(isUsed) },
      { type: pods, keys: (pod) => clusterKeyFromLabel(pod).filter(isUsed) },
    ],
    async reconcile(key, { log, retryWithin }, signal) {
      const context = { ...options, ...caches, log, signal };
      const memory = memories.get(key) ?? { tracker: new UserSecretTracker(options) };
      memories.set(key, memory);
      const snapshot = observe(key, memory, context);
      const hasObjects = snapshot.databases.length + snapshot.users.length > 0;
      if (!hasObjects && snapshot.configMap === undefined) {
        memories.delete(key);
        return {};
      }
      if (hasObjects) retryWithin(POLL_INTERVAL_MS);
      await reconcileApplications(snapshot, memory, context);
      return {};
    },
  });
}

function observe(key: string, memory: Memory, context: Context): ApplicationsSnapshot {
  const { clock, recent, stores } = context;
  const get = <T extends KubeObject>(type: ResourceType<T>, name: string): T | undefined => {
    const stored = stores.of(type).get(name);
    return stored && recent.latest(stored);
  };
  const list = <T extends KubeObject>(type: ResourceType<T>): T[] =>
    stores.of(type).byIndex(APPLICATIONS_BY_CLUSTER, key).map((one) => recent.latest(one));
  const cluster = get(clusters, key);
  // A Restore or reclone replaces the accounts, so nothing that was verified before it still holds.
  const isRestoring = cluster?.metadata.annotations?.[RESTORE_ANNOTATION] !== undefined ||
    runningRecloneOf(cluster?.status) !== undefined;
  const report = cluster && !isRestoring ? findPrimaryReport(cluster, stores) : undefined;
  const since = memory.reportMissingSince ?? clock.monotonic();
  memory.reportMissingSince = report === undefined ? since : undefined;
  return {
    clusterName: key.slice(key.indexOf("/") + 1),
    cluster,
    databases: list(databases),
    users: list(users),
    configMap: get(configMaps, applicationsName(key)),
    report,
    isReportDue: !report && !isRestoring && clock.monotonic() - since < REPORT_GRACE_MS,
    now: clock.now(),
  };
}

/** The Cluster's status decides which Pod is the primary, because a dead Pod keeps its report. */
function findPrimaryReport(
  { metadata, status }: Cluster,
  stores: Stores,
): ApplicationsReport | undefined {
  if (!hasPrimary(status?.conditions)) return undefined;
  return status?.instances?.filter(({ role }) => role === "primary").flatMap(({ name }) => {
    const pod = stores.of(pods).get(`${metadata.namespace}/${name}`);
    const report = readInstanceReport(pod);
    return report?.applications ?? [];
  })[0];
}

async function reconcileApplications(
  snapshot: ApplicationsSnapshot,
  memory: Memory,
  context: Context,
): Promise<void> {
  const { cluster, configMap } = snapshot;
  const { tracker } = memory;
  const published = parseWantedApplications(configMap?.data?.[APPLICATIONS_KEY], memory.published);
  memory.published = published;
  const errors: unknown[] = [];
  const failure = classifyCluster(snapshot);
  const publication: Publication = failure !== undefined || cluster === undefined
    ? { failure }
    : await publishToAgents({ ...snapshot, cluster }, published, { ...context, tracker }).catch(
      (error: unknown) => {
        errors.push(error);
        return { failure: { reason: "ReconcileFailed", message: describeError(error) } } as const;
      },
    );
  for (const plan of planObjects(snapshot, publication)) {
    await writeObject(plan, context).catch((error: unknown) => errors.push(error));
  }
  if (errors.length > 0) throw errors[0];
}

async function writeObject(plan: ObjectPlan, context: Context): Promise<void> {
  const { events, needsFinalizer, object, status } = plan;
  const { recorder, signal } = context;
  const type: ResourceType<ApplicationObject> = object.kind === users.kind ? users : databases;
  const { finalizers: present = [] } = object.metadata;
  const annotations = planAnnotations(plan);
  // The metadata comes first, so that an object which is Ready is certain to have it.
  if (needsFinalizer !== present.includes(DROP_FINALIZER) || Object.keys(annotations).length > 0) {
    const others = present.filter((name) => name !== DROP_FINALIZER);
    const body = {
      metadata: { annotations, finalizers: needsFinalizer ? [...others, DROP_FINALIZER] : others },
    };
    const reason = "finalizer and annotations";
    const write = { type: "patch", resource: type, object, body, reason } as const;
    const { failure } = await performWrites([write], context, signal);
    if (failure !== undefined) throw failure.error;
  }
  if (!sameJson(object.status, status)) {
    await writeStatus(context, { type, object, status }, signal);
  }
  for (const event of events) recorder.emit(object, event);
}
