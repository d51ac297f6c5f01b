// The Cluster controller: defines the watches, maps each watched object to its Cluster, and calls
// the reconciler. It also exports Cluster counts, using the same metric names as
// oracle/mysql-operator.
//
// Every object that the operator creates has the Cluster label, so the watches select by that
// label. An object is mapped to a Cluster both by its label and by its owner reference, so the
// Cluster is still reconciled if one of the two is removed. Secrets are not watched.

import type { Cluster } from "../../api/cluster/cluster.ts";
import { clusters } from "../../api/group.ts";
import { CLUSTER_LABEL } from "../../api/labels.ts";
import { TerminalError } from "../../base/errors.ts";
import type { MetricRegistry } from "../../base/metrics.ts";
import type { ControllerOptions } from "../options.ts";
import { pods } from "../../api/kinds.ts";
import { keyOf } from "../../kube/store.ts";
import type { KubeObject } from "../../kube/object.ts";
import { Controller } from "../../runtime/controller.ts";
import type { WatchedKind } from "../../runtime/stores.ts";
import { createWriteCaches } from "../write/apply.ts";
import { SecretKeyNamesCache } from "../seen-secrets.ts";
import { WATCHED_OWNED_KINDS } from "./model/owned-objects.ts";
import { NodeZoneCache } from "./observe/nodes.ts";
import { clusterKeyFromLabel, PODS_BY_CLUSTER_INDEX } from "./observe/observe.ts";
import type { ClusterPlanOptions } from "./plan.ts";
import { type ClusterReconcileContext, reconcileCluster } from "./reconcile.ts";
import { SettledClusters } from "./settled.ts";

/**
 * The minimum time between two reconciles of one Cluster. A starting Cluster causes dozens of watch
 * events a second, and each reconcile reads the unwatched objects from the API server.
 */
const MIN_RECONCILE_INTERVAL_MS = 500;

export type ClusterControllerOptions = ControllerOptions & {
  readonly plan: Omit<ClusterPlanOptions, "passwords">;
  readonly counter: ClusterCountMetrics;
};

export function createClusterController(options: ClusterControllerOptions): Controller {
  const { availability, client, recorder, clock, plan, counter, stores } = options;
  const reconciler: ClusterReconcileContext = {
    client,
    recorder,
    clock,
    options: plan,
    features: options.features,
    stores,
    ...createWriteCaches(clock),
    secrets: new SecretKeyNamesCache(clock, plan.resyncMs),
    settled: new SettledClusters(),
    zones: new NodeZoneCache(clock, plan.resyncMs),
  };
  const controller = new Controller({
    ...options,
    name: "cluster",
    debounceMs: MIN_RECONCILE_INTERVAL_MS,
    sources: [
      {
        type: clusters,
        keys: (cluster) => [keyOf(cluster)],
        ignores: (change) => reconciler.settled.takeOwnWrite(change),
      },
      ...[pods, ...WATCHED_OWNED_KINDS].map((type) => ({ type, keys: owningClusterKeys })),
    ],
    async reconcile(key, { log, retryWithin }, signal) {
      const why = stores.of(clusters).unreadable(key);
      if (why !== undefined) {
        // The Cluster's latest version could not be parsed. Do not act on the older, cached
        // version, which may be out of date.
        const remedy =
          "the operator does not reconcile the Cluster until the Cluster object is updated";
        throw new TerminalError(`Cluster ${key} cannot be read (${why}): ${remedy}`);
      }
      const stored = stores.of(clusters).get(key);
      if (stored === undefined) {
        counter.gone(key);
        reconciler.settled.forget(key);
        return {};
      }
      counter.seen(stored);
      const subject = { stored, retryWithin, log: log.with({ cluster: key }) };
      const settings = { ...plan.settings, areBackupsDisabled: availability.isDisabled };
      const current = { ...reconciler, options: { ...plan, settings } };
      return await reconcileCluster(current, subject, signal);
    },
  });
  for (const source of plan.featureSteps.flatMap(({ sources }) => sources ?? [])) {
    controller.follow(source);
  }
  availability.onChange(() => {
    for (const cluster of stores.of(clusters).list()) {
      controller.enqueue(keyOf(cluster), "backups were turned on or off");
    }
  });
  return controller;
}

/**
 * The watches for Clusters and for all objects with the Cluster label. An empty `namespaces` list
 * means all namespaces.
 */
export function clusterWatches(namespaces: readonly string[]): WatchedKind[] {
  const labelled = { namespaces, labelSelector: CLUSTER_LABEL, deferred: true, compressed: true };
  return [
    { namespaces, type: clusters, compressed: true },
    { ...labelled, type: pods, indexes: { [PODS_BY_CLUSTER_INDEX]: clusterKeyFromLabel } },
    ...WATCHED_OWNED_KINDS.map((type) => ({ ...labelled, type })),
  ];
}

/** The keys of the Clusters that an object belongs to, by label and by owner reference. */
export function owningClusterKeys(object: KubeObject): string[] {
  const controller = object.metadata.ownerReferences?.find((reference) => reference.controller);
  const owned = controller?.kind === clusters.kind &&
    controller.apiVersion.startsWith(`${clusters.group}/`);
  const owner = owned ? [`${object.metadata.namespace}/${controller.name}`] : [];
  return [...new Set([...clusterKeyFromLabel(object), ...owner])];
}

/**
 * Maintains the metrics that count managed, created and deleted Clusters. Clusters that were
 * already running when the operator started are counted as managed, but not as created.
 */
export class ClusterCountMetrics {
  readonly #known = new Map<string, { ready: boolean }>();
  readonly #managed: (count: number) => void;
  readonly #created: () => void;
  readonly #deleted: () => void;

  constructor(metrics: MetricRegistry, podName: string) {
    const { counter, gauge } = metrics.labelled({ podName });
    const count = (what: string): string => `Total number of clusters ${what}`;
    this.#managed = gauge("mysql_operator_cluster_clusters", count("managed"));
    this.#created = counter("mysql_operator_cluster_clusters_created", count("created"));
    this.#deleted = counter("mysql_operator_cluster_clusters_deleted", count("deleted"));
    this.#managed(0);
  }

  /**
   * Adds the Cluster to the count of managed Clusters. Increments the `clusters_created` metric if
   * the Cluster's replication group has been bootstrapped since the previous call for this Cluster.
   */
  seen(cluster: Cluster): void {
    const key = keyOf(cluster);
    const ready = cluster.status?.bootstrap?.at !== undefined;
    const before = this.#known.get(key);
    this.#known.set(key, { ready });
    if (before !== undefined && !before.ready && ready) this.#created();
    this.#managed(this.#known.size);
  }

  gone(key: string): void {
    if (this.#known.delete(key)) this.#deleted();
    this.#managed(this.#known.size);
  }
}
