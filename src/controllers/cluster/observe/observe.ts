// Gathers everything that one pass knows: from the stores, and by GET where no watch sees it, that is
// Secrets (never watched, so that no process holds them all), what the spec names, and any object that
// the stores lack, because one without our label may stand under the name that we need.
//
// Reads only. Of Secrets only names and keys are kept, and while all members run they are not asked for in every pass.

import { type Cluster, parseClusterSpec } from "../../../api/cluster/cluster.ts";
import {
  type InstanceReport,
  markOfTexts,
  parseInstanceReport,
  ROOT_PASSWORD,
} from "../../../api/agent/instance-report.ts";
import { restores } from "../../../api/group.ts";
import { CLUSTER_LABEL, INSTANCE_ANNOTATION, RESTORE_ANNOTATION } from "../../../api/labels.ts";
import {
  configMapName,
  dataClaimName,
  MAX_MEMBERS,
  podName,
  statefulSetName,
  trialPodName,
} from "../../../api/names.ts";
import { isControlledBy } from "../../../api/owner.ts";
import type { Clock } from "../../../base/clock.ts";
import { isForbidden, isUnknownKind } from "../../../kube/api-error.ts";
import type { KubeClient } from "../../../kube/client.ts";
import {
  type ConfigMap,
  configMaps,
  type Node,
  nodes,
  type PersistentVolumeClaim,
  persistentVolumeClaims,
  type Pod,
  pods,
  secrets,
  serviceMonitors,
  type StatefulSet,
  statefulSets,
} from "../../../api/kinds.ts";
import type { ResourceType } from "../../../kube/resource.ts";
import type { Store } from "../../../kube/store.ts";
import type { KubeObject } from "../../../kube/object.ts";
import type { Overruled } from "../../write/overruled.ts";
import type { RecentWrites } from "../../write/recent-writes.ts";
import type { SeenSecrets } from "../../seen-secrets.ts";
import { EXPORTER } from "../render/exporter.ts";
import { SETTINGS_KEY } from "../render/objects.ts";
import { FINALIZER } from "../operations/delete-volumes.ts";
import { grownClaims } from "../operations/expand-volumes.ts";
import { observeReferences, type Reading, type ReadingSecrets } from "./references.ts";
import { observeRestore } from "./init-from.ts";
import {
  formerObjects,
  idOf,
  type Needed,
  neededObjects,
  objectId,
} from "../model/owned-objects.ts";
import { podProblem } from "../../pod-problem.ts";
import type { ClusterSnapshot, ConfigChange } from "../model/snapshot.ts";
import { observeClaimHolders } from "../operations/restore/release-claim.ts";
import { reasonToRestart } from "../operations/rolling-restart.ts";
import { leftBehind } from "../model/stop-proof.ts";
import { isAwaited, observeWarnings } from "../model/pod-warnings.ts";

/** Read access to what is watched. */
export type ClusterStores = {
  readonly clusters: Store<Cluster>;
  readonly pods: Store<Pod>;
  readonly of: (type: ResourceType<KubeObject>) => Store<KubeObject>;
};

export type Observer = {
  readonly clock: Pick<Clock, "now">;
  readonly client: KubeClient;
  readonly stores: ClusterStores;
  readonly recent: RecentWrites;
  readonly overruled: Overruled;
  readonly secrets: SeenSecrets;
};

/** Index of the Pod store: the Cluster's key. */
export const PODS_BY_CLUSTER = "cluster";

/** `namespace/name` of the Cluster whose label an object carries. */
export function labelledCluster({ metadata }: KubeObject): string[] {
  const name = metadata.labels?.[CLUSTER_LABEL];
  return name === undefined ? [] : [`${metadata.namespace}/${name}`];
}

/** With `mayRemember`, Secrets are not asked for that were there a while ago. */
export async function observeCluster(
  observer: Observer,
  { cluster, mayRemember }: { readonly cluster: Cluster; readonly mayRemember: boolean },
  signal: AbortSignal,
): Promise<ClusterSnapshot> {
  const parsed = parseClusterSpec(cluster.spec);
  const pods = observePods(observer, cluster);
  const seen = { now: observer.clock.now(), cluster, parsed, pods, reports: reportsOf(pods) };
  const isLeaving = cluster.metadata.deletionTimestamp !== undefined;
  const { namespace, name } = cluster.metadata;
  const stored = storedStatefulSet(observer, cluster);
  if (!parsed.ok || isLeaving) {
    return {
      ...seen,
      live: new Map(stored && [[objectId(stored), stored]]),
      claims: parsed.ok
        ? await observeOwnClaims(observer.client, cluster, { spec: parsed.spec, signal })
        : [],
      missingReferences: [],
      nodes: new Map(),
      warnings: new Map(),
      configChanges: [],
    };
  }
  // A Pod that is to start needs them as they are now.
  const remembers = mayRemember && stored !== undefined && !isAwaited(pods, stored);
  const getSecret = (name: string) =>
    observer.secrets.get(observer.client, { namespace, name, mustBeNew: !remembers }, signal);
  const reading = { spec: parsed.spec, getSecret, signal };
  const [live, { missingReferences, userText }, nodes, configChanges] = await Promise.all([
    observeLive(observer, cluster, reading),
    observeReferences(observer.client, cluster, { ...reading, running: stored }),
    observeNodes(observer.client, seen, signal),
    observeConfigChanges(observer.client, seen, { spec: parsed.spec, signal }),
  ]);
  const statefulSet = live.get(idOf(statefulSets.kind, statefulSetName(name))) as
    | StatefulSet
    | undefined;
  const reports = withoutStale(seen.reports, {
    settings: (live.get(idOf(configMaps.kind, configMapName(name))) as ConfigMap | undefined)
      ?.data?.[SETTINGS_KEY],
    userText,
  });
  const names = statefulSet === undefined ? [] : [...grownClaims(parsed.spec, statefulSet).keys()];
  const claims = await getClaims(observer.client, { namespace, names }, signal);
  const isToRestore = parsed.spec.initFrom !== undefined && statefulSet === undefined &&
    cluster.status?.bootstrap === undefined;
  const backup = isToRestore
    ? await observeRestore(observer.client, cluster, parsed.spec, signal)
    : undefined;
  const asked = cluster.metadata.annotations?.[RESTORE_ANNOTATION];
  const restoring = asked === undefined
    ? undefined
    : await observer.client.of(restores).get({ namespace, name: asked }, signal);
  const subject = { cluster, spec: parsed.spec, members: pods };
  const claimHolders = await observeClaimHolders(observer.client, subject, signal);
  const late = { pods, statefulSet, now: seen.now };
  const warnings = await observeWarnings(observer.client, late, signal);
  const restart = await observeRestart(observer.client, { ...seen, reports, statefulSet }, signal);
  return {
    ...{ ...seen, reports, live, claims, warnings, missingReferences, userText, configChanges },
    overruled: observer.overruled.intentsOf([...live.values(), ...pods], objectId),
    remembers,
    claimHolders,
    nodes: new Map([...nodes, ...restart.nodes]),
    trialPod: restart.trialPod,
    ...(backup !== undefined && { restore: backup }),
    ...(restoring !== undefined && { restoring }),
  };
}

/** Changes that an agent has found by texts which are no longer the present ones may have been taken back. */
export function withoutStale(
  reports: ReadonlyMap<string, InstanceReport>,
  { settings = "", userText = "" }: {
    settings?: string | undefined;
    userText?: string | undefined;
  },
): Map<string, InstanceReport> {
  const by = markOfTexts(settings, userText);
  return new Map([...reports].map(([pod, report]) => {
    const isStale = report.pendingBy !== undefined && report.pendingBy !== by;
    const pending = report.pending?.filter((one) => one === ROOT_PASSWORD) ?? [];
    return [pod, isStale ? { ...report, pending } : report];
  }));
}

/** What a restart of members needs to know: how the trial goes, and whether their nodes have room. */
async function observeRestart(
  client: KubeClient,
  seen: Pick<ClusterSnapshot, "cluster" | "pods" | "reports"> & {
    statefulSet: StatefulSet | undefined;
  },
  signal: AbortSignal,
): Promise<Pick<ClusterSnapshot, "nodes" | "trialPod">> {
  const { cluster: { metadata, status }, pods: members, reports, statefulSet } = seen;
  const late = members.filter((pod) =>
    statefulSet && reasonToRestart(pod, reports.get(pod.metadata.name), statefulSet)
  );
  if (late.length === 0 && status?.trial === undefined) return { nodes: new Map() };
  const target = { namespace: metadata.namespace, name: trialPodName(metadata.name) };
  const [trialPod, nodes] = await Promise.all([
    client.of(pods).get(target, signal),
    getNodes(client, late.flatMap(({ spec }) => spec.nodeName ?? []), signal),
  ]);
  return { trialPod, nodes };
}

/** What the agents of these Pods reported last, by the Pods' names. */
export function reportsOf(pods: readonly Pod[]): Map<string, InstanceReport> {
  return new Map(pods.flatMap(({ metadata: { name, annotations } }) => {
    const report = parseInstanceReport(annotations?.[INSTANCE_ANNOTATION]);
    return report === undefined ? [] : [[name, report] as const];
  }));
}

/** Those that may go with a Cluster that is being deleted; also of members that left it. */
async function observeOwnClaims(
  client: KubeClient,
  { metadata: { name, namespace, finalizers } }: Cluster,
  { spec, signal }: Reading,
): Promise<PersistentVolumeClaim[]> {
  if (!finalizers?.includes(FINALIZER)) return [];
  const templates = [spec.volumeClaimTemplate, spec.backupVolumeClaimTemplate];
  const names = templates.flatMap((template) =>
    template === undefined ? [] : Array.from(
      { length: MAX_MEMBERS },
      (_, ordinal) => dataClaimName(template.metadata.name, podName(name, ordinal)),
    )
  );
  const found = await getClaims(client, { namespace, names }, signal);
  return found.filter(({ metadata }) => metadata.labels?.[CLUSTER_LABEL] === name);
}

async function getClaims(
  client: KubeClient,
  { namespace, names }: { namespace: string | undefined; names: readonly string[] },
  signal: AbortSignal,
): Promise<PersistentVolumeClaim[]> {
  const found = await Promise.all(
    names.map((name) => client.of(persistentVolumeClaims).get({ namespace, name }, signal)),
  );
  return found.flatMap((claim) => claim ?? []);
}

async function observeNodes(
  client: KubeClient,
  { pods, reports }: Pick<ClusterSnapshot, "pods" | "reports">,
  signal: AbortSignal,
): Promise<Map<string, Node>> {
  const left = leftBehind([...reports.values()]);
  const names = pods.filter(({ metadata }) => left.has(metadata.name))
    .flatMap(({ spec }) => spec.nodeName ?? []);
  return await getNodes(client, names, signal);
}

async function getNodes(
  client: KubeClient,
  names: readonly string[],
  signal: AbortSignal,
): Promise<Map<string, Node>> {
  const found = await Promise.all([...new Set(names)].map(async (name) => {
    try {
      return await client.of(nodes).get({ name }, signal) ?? [];
    } catch (error) {
      if (isForbidden(error)) return []; // limited to namespaces: then nothing is proven
      throw error;
    }
  }));
  return new Map(found.flat().map((node) => [node.metadata.name, node]));
}

async function observeConfigChanges(
  client: KubeClient,
  { cluster: { metadata: { name, namespace } }, pods }: Pick<ClusterSnapshot, "cluster" | "pods">,
  { spec, signal }: Reading,
): Promise<ConfigChange[]> {
  if (!pods.some((pod) => podProblem(pod) !== undefined)) return [];
  const names = [configMapName(name), ...spec.config === undefined ? [] : [spec.config.name]];
  const found = await Promise.all(names.map(async (name) => {
    const configMap = await client.of(configMaps).get({ namespace, name }, signal);
    if (configMap === undefined) return [];
    // Kubernetes keeps no time of the last change, but one for everybody who has made one.
    const { creationTimestamp: created = "", managedFields = [] } = configMap
      .metadata as KubeObject["metadata"] & { managedFields?: { time?: string }[] };
    const changed = managedFields.reduce(
      (last, { time = "" }) => time > last ? time : last,
      created,
    );
    return [{ name, created, changed }];
  }));
  return found.flat();
}

function storedStatefulSet(
  { stores }: Observer,
  { metadata: { name, namespace } }: Cluster,
): StatefulSet | undefined {
  const found = stores.of(statefulSets).get(`${namespace}/${statefulSetName(name)}`);
  return found as StatefulSet | undefined;
}

/** Pods with the label, without those that still run for a deleted Cluster of the same name. */
function observePods(observer: Observer, cluster: Cluster): Pod[] {
  const { recent, stores } = observer;
  const { name, namespace } = cluster.metadata;
  const statefulSet = storedStatefulSet(observer, cluster);
  return stores.pods.byIndex(PODS_BY_CLUSTER, `${namespace}/${name}`).filter((pod) => {
    const controller = pod.metadata.ownerReferences?.find((reference) => reference.controller);
    return controller === undefined || controller.uid === statefulSet?.metadata.uid;
  }).map((pod) => recent.latest(pod));
}

async function observeLive(
  observer: Observer,
  cluster: Cluster,
  { spec, getSecret, signal }: ReadingSecrets,
): Promise<Map<string, KubeObject>> {
  const { client, stores, recent } = observer;
  const { name, namespace } = cluster.metadata;
  // Not watched: where the kind is unknown, that would fail for ever.
  const getMonitor = (name: string) =>
    client.of(serviceMonitors).get({ name, namespace }, signal).catch((error: unknown) => {
      if (isUnknownKind(error) || isForbidden(error)) return undefined;
      throw error;
    });
  const read = async (needed: Needed): Promise<KubeObject | undefined> => {
    const ref = { name: needed.name, ...(namespace !== undefined && { namespace }) };
    if (needed.type.kind === secrets.kind) return await getSecret(needed.name);
    if (needed.type.kind === serviceMonitors.kind) return await getMonitor(needed.name);
    const stored = stores.of(needed.type).get(`${namespace}/${needed.name}`);
    return stored === undefined
      ? await client.of(needed.type).get(ref, signal)
      : recent.latest(stored);
  };
  // Only beside an exporter there was one, and its StatefulSet changes after all else.
  const hadMonitor = storedStatefulSet(observer, cluster)?.spec.template.spec.containers
    .some((container) => container.name === EXPORTER);
  const found = await Promise.all(neededObjects(name, spec).map(read));
  const former = await Promise.all(
    formerObjects(name, spec).map(async ({ type, name }) => {
      if (type.kind === serviceMonitors.kind) return hadMonitor && await getMonitor(name);
      return stores.of(type).get(`${namespace}/${name}`);
    }),
  );
  const own = former.flatMap((object) => object && isControlledBy(object, cluster) ? object : []);
  return new Map(
    [...found, ...own].flatMap((object) =>
      object === undefined ? [] : [[objectId(object), object]]
    ),
  );
}
