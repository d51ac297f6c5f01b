// Reads everything that one reconcile needs to know about a Cluster into a ClusterSnapshot.
//
// Most objects come from the watch caches. The API server is asked for Secrets, for objects that
// the spec refers to, and for objects missing from the caches (which hold only labelled objects).
// Secret values are never kept. While all members run, Secret lookups are cached.

import type { Cluster } from "../../../api/cluster/cluster.ts";
import { hashConfigTexts } from "../../../api/agent/instance-report.ts";
import type { Feature } from "../../../api/features.ts";
import { CLUSTER_LABEL } from "../../../api/labels.ts";
import {
  caSecretName,
  configMapName,
  preflightPodName,
  statefulSetName,
} from "../../../api/names.ts";
import { isControlledBy } from "../../../api/owner.ts";
import type { SpecIssue } from "../../../api/parse-spec.ts";
import type { Clock } from "../../../base/clock.ts";
import { isForbidden, isUnknownKindError } from "../../../kube/api-error.ts";
import type { KubeClient } from "../../../kube/client.ts";
import {
  type ConfigMap,
  configMaps,
  type Node,
  type Pod,
  pods,
  secrets,
  serviceMonitors,
  type StatefulSet,
  statefulSets,
} from "../../../api/kinds.ts";
import type { KubeObject } from "../../../kube/object.ts";
import type { Stores } from "../../../runtime/stores.ts";
import type { WebhookMutationCache } from "../../write/overruled.ts";
import type { WriteResponseCache } from "../../write/recent-writes.ts";
import type { SecretKeyNamesCache } from "../../seen-secrets.ts";
import { METRICS_EXPORTER_NAME } from "../render/exporter.ts";
import { AGENT_SETTINGS_CONFIG_MAP_KEY } from "../render/objects.ts";
import {
  checkReferencedObjects,
  fetchReplacedCertificateExpiry,
  type ReferenceCheckContext,
  type SecretReferenceCheckContext,
} from "./references.ts";
import { hasCertificateAuthority } from "../model/certificate-authority.ts";
import {
  disabledOptionalObjects,
  kindAndNameKey,
  kindAndNameOf,
  type ObjectIdentity,
  requiredOwnedObjects,
} from "../model/owned-objects.ts";
import { hasPublished } from "../../published.ts";
import { describePodProblem } from "../../pod-problem.ts";
import { type ClusterSnapshot, type ConfigMapTimestamps, parseSpecOf } from "../model/snapshot.ts";
import {
  fetchClaimsToDelete,
  fetchMemberClaims,
  fetchPodsBlockingClaimDeletion,
} from "./claims.ts";
import { reasonToRestart } from "../operations/rolling-restart.ts";
import { lastNodeOf, listMembersToProve } from "../model/stop-proof.ts";
import { hasUnstartedPods } from "../model/pod-warnings.ts";
import { getNodes, type NodeZoneCache } from "./nodes.ts";
import { fetchPodWarningEvents } from "./pod-warnings.ts";
import { agentReportsByPod, dropPendingSettingsOfOutdatedConfig } from "./reports.ts";

export type ClusterSnapshotSources = {
  readonly clock: Pick<Clock, "now">;
  readonly features: ReadonlySet<Feature>;
  readonly client: KubeClient;
  readonly stores: Pick<Stores, "of">;
  readonly recent: WriteResponseCache;
  readonly overruled: WebhookMutationCache;
  readonly secrets: SecretKeyNamesCache;
  readonly zones: NodeZoneCache;
};

/** The name of the Pod cache index that finds Pods by their Cluster's `namespace/name`. */
export const PODS_BY_CLUSTER_INDEX = "cluster";

/** Returns the `namespace/name` of the Cluster that is named in the object's Cluster label. */
export function clusterKeyFromLabel({ metadata }: KubeObject): string[] {
  const name = metadata.labels?.[CLUSTER_LABEL];
  return name === undefined ? [] : [`${metadata.namespace}/${name}`];
}

/**
 * Builds the snapshot. If `mayUseSecretCache` is true, recently seen Secrets are not read again.
 */
export async function readClusterSnapshot(
  observer: ClusterSnapshotSources,
  { cluster, issues, mayUseSecretCache }: {
    readonly cluster: Cluster;
    readonly issues?: SpecIssue[];
    readonly mayUseSecretCache: boolean;
  },
  signal: AbortSignal,
): Promise<ClusterSnapshot> {
  const { parsed, specIssues } = parseSpecOf(cluster, issues);
  const pods = observePods(observer, cluster);
  const seen = {
    now: observer.clock.now(),
    features: observer.features,
    hasApplications: !observer.features.has("applications") &&
      hasPublished(["databases", "users"], cluster, observer.stores.of(configMaps)),
    cluster,
    parsed,
    specIssues,
    pods,
    reports: agentReportsByPod(pods, cluster),
  };
  const isDeleting = cluster.metadata.deletionTimestamp !== undefined;
  const { namespace, name } = cluster.metadata;
  const stored = storedStatefulSet(observer, cluster);
  if (!parsed.ok || isDeleting) {
    return {
      ...seen,
      live: new Map(stored && [[kindAndNameOf(stored), stored]]),
      claims: parsed.ok
        ? await fetchClaimsToDelete(observer.client, cluster, { spec: parsed.spec, signal }, stored)
        : [],
      missingReferences: [],
      nodes: isDeleting ? new Map() : await observeNodes(observer.client, seen, signal),
      warnings: new Map(),
      configChanges: [],
    };
  }
  // Bypass the Secret cache while a Pod is starting, because a missing Secret may be the cause.
  const usedSecretCache = mayUseSecretCache && stored !== undefined &&
    !hasUnstartedPods(pods, stored);
  let secretsExpireInMs = Infinity;
  const getSecret = async (name: string) => {
    const ref = { namespace, name, bypassCache: !usedSecretCache };
    const secret = await observer.secrets.get(observer.client, ref, signal);
    secretsExpireInMs = Math.min(secretsExpireInMs, observer.secrets.expiresInMs(ref));
    return secret;
  };
  const reading = { spec: parsed.spec, getSecret, signal };
  const members = [...pods.map(({ metadata }) => metadata), ...cluster.status?.instances ?? []];
  const lastNodes = members.flatMap((member) => lastNodeOf(member.name, seen) ?? []);
  const [live, { missingReferences, userText }, nodes, zones, configChanges] = await Promise.all([
    observeExistingObjects(observer, cluster, reading),
    checkReferencedObjects(observer.client, cluster, { ...reading, running: stored }),
    observeNodes(observer.client, seen, signal),
    observer.zones.get(observer.client, lastNodes, signal),
    observeConfigChanges(observer.client, seen, { spec: parsed.spec, signal }),
  ]);
  const statefulSet = live.get(kindAndNameKey(statefulSets.kind, statefulSetName(name))) as
    | StatefulSet
    | undefined;
  const configMap = live.get(kindAndNameKey(configMaps.kind, configMapName(name))) as
    | ConfigMap
    | undefined;
  const settings = configMap?.data?.[AGENT_SETTINGS_CONFIG_MAP_KEY];
  const configHash = hashConfigTexts(settings ?? "", userText ?? "");
  const reports = dropPendingSettingsOfOutdatedConfig(seen.reports, configHash);
  const claims = await fetchMemberClaims(observer.client, { cluster, statefulSet }, reading);
  const subject = { cluster, spec: parsed.spec, members: pods };
  const podsBlockingClaimDeletion = await fetchPodsBlockingClaimDeletion(
    observer.client,
    subject,
    signal,
  );
  const starting = { pods, statefulSet, now: seen.now };
  const warnings = await fetchPodWarningEvents(observer.client, starting, signal);
  const restart = await observeRestartInputs(
    observer.client,
    { ...seen, reports, statefulSet },
    signal,
  );
  return {
    ...seen,
    reports,
    live,
    ...claims,
    warnings,
    missingReferences,
    userText,
    configHash,
    configChanges,
    overruled: observer.overruled.intentsOf([...live.values(), ...pods], kindAndNameOf),
    usedSecretCache,
    secretsExpireInMs,
    podsBlockingClaimDeletion,
    nodes: new Map([...nodes, ...restart.nodes]),
    zones,
    preflightPod: restart.preflightPod,
    replacedCertificateExpiry: await fetchReplacedCertificateExpiry(observer.client, pods, reading),
  };
}

/** Reads the preflight Pod and the members' Nodes, if a rolling restart may be needed. */
async function observeRestartInputs(
  client: KubeClient,
  seen: Pick<ClusterSnapshot, "cluster" | "pods" | "reports"> & {
    statefulSet: StatefulSet | undefined;
  },
  signal: AbortSignal,
): Promise<Pick<ClusterSnapshot, "nodes" | "preflightPod">> {
  const { cluster: { metadata, status }, pods: members, reports, statefulSet } = seen;
  const outdated = members.filter((pod) =>
    statefulSet && reasonToRestart(pod, reports.get(pod.metadata.name), statefulSet)
  );
  if (outdated.length === 0 && status?.trial === undefined) return { nodes: new Map() };
  const target = { namespace: metadata.namespace, name: preflightPodName(metadata.name) };
  const [preflightPod, nodes] = await Promise.all([
    client.of(pods).get(target, signal),
    getNodes(client, outdated.flatMap(({ spec }) => spec.nodeName ?? []), signal),
  ]);
  return { preflightPod, nodes };
}

async function observeNodes(
  client: KubeClient,
  seen: Pick<ClusterSnapshot, "cluster" | "pods" | "reports">,
  signal: AbortSignal,
): Promise<Map<string, Node>> {
  const absent = listMembersToProve(seen.reports.values(), seen.cluster.status);
  return await getNodes(
    client,
    [...absent].flatMap((name) => lastNodeOf(name, seen) ?? []),
    signal,
  );
}

async function observeConfigChanges(
  client: KubeClient,
  { cluster: { metadata: { name, namespace } }, pods }: Pick<ClusterSnapshot, "cluster" | "pods">,
  { spec, signal }: ReferenceCheckContext,
): Promise<ConfigMapTimestamps[]> {
  if (!pods.some((pod) => describePodProblem(pod) !== undefined)) return [];
  const names = [configMapName(name), ...spec.config === undefined ? [] : [spec.config.name]];
  const found = await Promise.all(names.map(async (name) => {
    const configMap = await client.of(configMaps).get({ namespace, name }, signal);
    if (configMap === undefined) return [];
    // Kubernetes records no modification time, so use the newest time in `managedFields`.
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
  { stores }: ClusterSnapshotSources,
  { metadata: { name, namespace } }: Cluster,
): StatefulSet | undefined {
  const found = stores.of(statefulSets).get(`${namespace}/${statefulSetName(name)}`);
  return found as StatefulSet | undefined;
}

/** The Pods with the Cluster's label, except those of a deleted Cluster with the same name. */
function observePods(observer: ClusterSnapshotSources, cluster: Cluster): Pod[] {
  const { recent, stores } = observer;
  const { name, namespace } = cluster.metadata;
  const statefulSet = storedStatefulSet(observer, cluster);
  return stores.of(pods).byIndex(PODS_BY_CLUSTER_INDEX, `${namespace}/${name}`).filter((pod) => {
    const controller = pod.metadata.ownerReferences?.find((reference) => reference.controller);
    return controller === undefined || controller.uid === statefulSet?.metadata.uid;
  }).map((pod) => recent.latest(pod));
}

async function observeExistingObjects(
  observer: ClusterSnapshotSources,
  cluster: Cluster,
  { spec, getSecret, signal }: SecretReferenceCheckContext,
): Promise<Map<string, KubeObject>> {
  const { client, stores, recent } = observer;
  const { name, namespace } = cluster.metadata;
  // ServiceMonitors are not watched, because the watch would fail forever if the ServiceMonitor CRD
  // is not installed.
  const getMonitor = (name: string) =>
    client.of(serviceMonitors).get({ name, namespace }, signal).catch((error: unknown) => {
      if (isUnknownKindError(error) || isForbidden(error)) return undefined;
      throw error;
    });
  const read = async (needed: ObjectIdentity): Promise<KubeObject | undefined> => {
    const ref = { name: needed.name, namespace };
    if (needed.type.kind === secrets.kind) return await getSecret(needed.name);
    if (needed.type.kind === serviceMonitors.kind) return await getMonitor(needed.name);
    const stored = stores.of(needed.type).get(`${namespace}/${needed.name}`);
    return stored === undefined
      ? await client.of(needed.type).get(ref, signal)
      : recent.latest(stored);
  };
  // Look for an obsolete ServiceMonitor only if the StatefulSet still has an exporter container.
  // When metrics are turned off, the operator deletes the ServiceMonitor before that container.
  const hadMonitor = storedStatefulSet(observer, cluster)?.spec.template.spec.containers
    .some((container) => container.name === METRICS_EXPORTER_NAME);
  const found = await Promise.all(requiredOwnedObjects(name, spec).map(read));
  const statefulSet = found.find((one) => one?.kind === statefulSets.kind) as
    | StatefulSet
    | undefined;
  if (hasCertificateAuthority(cluster, spec, statefulSet)) {
    found.push(await getSecret(caSecretName(name)));
  }
  const former = await Promise.all(
    disabledOptionalObjects(name, spec).map(async ({ type, name }) => {
      if (type.kind === serviceMonitors.kind) return hadMonitor && await getMonitor(name);
      return stores.of(type).get(`${namespace}/${name}`);
    }),
  );
  const own = former.flatMap((object) => object && isControlledBy(object, cluster) ? object : []);
  return new Map(
    [...found, ...own].flatMap((object) =>
      object === undefined ? [] : [[kindAndNameOf(object), object]]
    ),
  );
}
