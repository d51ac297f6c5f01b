// What is watched for Clusters, which Cluster each watched object concerns, and how a key becomes a pass.
//
// Everything that we make carries the Cluster's label, so the watches are limited to objects with it; an
// object is mapped to its Cluster by that label and by its controller, so that the loss of either is seen.
// Secrets are not watched. Also counts Clusters, under the original operator's metric names.

import type { Cluster } from "../../api/cluster/cluster.ts";
import { clusters } from "../../api/group.ts";
import { CLUSTER_LABEL } from "../../api/labels.ts";
import { TerminalError } from "../../base/errors.ts";
import type { MetricRegistry } from "../../base/metrics.ts";
import type { ControllerOptions } from "../options.ts";
import { pods } from "../../api/kinds.ts";
import type { ResourceType } from "../../kube/resource.ts";
import { keyOf } from "../../kube/store.ts";
import type { KubeObject } from "../../kube/object.ts";
import { Controller, type Source } from "../../runtime/controller.ts";
import type { Watched } from "../../runtime/stores.ts";
import { Overruled } from "../write/overruled.ts";
import { RecentWrites } from "../write/recent-writes.ts";
import { SeenSecrets } from "../seen-secrets.ts";
import { WATCHED_KINDS } from "./model/owned-objects.ts";
import { labelledCluster, PODS_BY_CLUSTER } from "./observe/observe.ts";
import type { PlanOptions } from "./plan.ts";
import { type ClusterReconciler, reconcileCluster } from "./reconcile.ts";

/**
 * Between two passes over one Cluster: while one comes up, there are dozens of changes a second, and every pass asks the API
 * server anew for what is not watched.
 */
const REST_MS = 500;

export type ClusterControllerOptions = ControllerOptions & {
  readonly plan: Omit<PlanOptions, "passwords">;
  readonly census: ClusterCensus;
};

/** The controller for the Clusters that are watched. */
export function createClusterController(options: ClusterControllerOptions): Controller {
  const { availability, client, recorder, clock, plan, census } = options;
  const stores = {
    clusters: options.stores.of(clusters),
    pods: options.stores.of(pods),
    of: (type: ResourceType<KubeObject>) => options.stores.of(type),
  };
  const reconciler: ClusterReconciler = {
    ...{ client, recorder, clock, options: plan, stores },
    recent: new RecentWrites(clock),
    overruled: new Overruled(clock),
    secrets: new SeenSecrets(clock, plan.resyncMs),
  };
  const controller = new Controller({
    ...options,
    name: "cluster",
    restMs: REST_MS,
    sources: SOURCES,
    async reconcile(key, { log, retryWithin }, signal) {
      const why = stores.clusters.unreadable(key);
      if (why !== undefined) {
        // The state that was last read may be just what somebody has changed.
        const remedy = "nothing is done about it until it is written again";
        throw new TerminalError(`Cluster ${key} cannot be read (${why}): ${remedy}`);
      }
      const stored = stores.clusters.get(key);
      if (stored === undefined) {
        census.gone(key);
        return {};
      }
      census.seen(stored);
      const subject = { stored, retryWithin, log: log.with({ cluster: key }) };
      const settings = { ...plan.settings, areBackupsDisabled: availability.isDisabled };
      const current = { ...reconciler, options: { ...plan, settings } };
      return await reconcileCluster(current, subject, signal);
    },
  });
  availability.onChange(() => {
    for (const cluster of stores.clusters.list()) {
      controller.enqueue(keyOf(cluster), "backups were turned on or off");
    }
  });
  return controller;
}

/** Clusters themselves, and everything with the Cluster's label; of all namespaces if none is named. */
export function clusterWatches(namespaces: readonly string[]): Watched[] {
  const labelled = { namespaces, labelSelector: CLUSTER_LABEL, deferred: true, compressed: true };
  return [
    { namespaces, type: clusters, compressed: true },
    { ...labelled, type: pods, indexes: { [PODS_BY_CLUSTER]: labelledCluster } },
    ...WATCHED_KINDS.map((type) => ({ ...labelled, type })),
  ];
}

const SOURCES: readonly Source[] = [
  { type: clusters, keys: (cluster) => [keyOf(cluster)] },
  ...[pods, ...WATCHED_KINDS].map((type) => ({ type, keys: concernedClusters })),
];

/** Keys of the Clusters that an object belongs to, by its label and by its controller. */
export function concernedClusters(object: KubeObject): string[] {
  const controller = object.metadata.ownerReferences?.find((reference) => reference.controller);
  const owned = controller?.kind === clusters.kind &&
    controller.apiVersion.startsWith(`${clusters.group}/`);
  const owner = owned ? [`${object.metadata.namespace}/${controller.name}`] : [];
  return [...new Set([...labelledCluster(object), ...owner])];
}

/** Counts Clusters across namespaces; a restarted operator counts what it finds as managed, not as created. */
export class ClusterCensus {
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

  /** A Cluster counts as created when its group has come into being while we looked. */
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
