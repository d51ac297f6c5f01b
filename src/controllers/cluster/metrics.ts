// Exports each Cluster's conditions, warnings and disabled features as metrics, computed at scrape time.

import { clusters } from "../../api/group.ts";
import type { MetricRegistry } from "../../base/metrics.ts";
import type { Stores } from "../../runtime/stores.ts";

export function registerConditionMetrics(
  metrics: MetricRegistry,
  stores: Pick<Stores, "of">,
): void {
  const gauge = metrics.gauge(
    "mysql_operator_cluster_condition",
    "1 if the Cluster's condition is True, otherwise 0.",
    ["namespace", "cluster", "type", "reason"],
  );
  metrics.beforeRender(() => {
    for (const { metadata, status } of stores.of(clusters).list()) {
      const { name: cluster, namespace = "" } = metadata;
      for (const { type, status: is, reason } of status?.conditions ?? []) {
        gauge.set({ namespace, cluster, type, reason }, is === "True" ? 1 : 0);
      }
    }
  }, gauge);
  const warnings = metrics.gauge(
    "mysql_operator_cluster_warning",
    "1 for each reason in a Cluster's status.warnings.",
    ["namespace", "cluster", "reason"],
  );
  metrics.beforeRender(() => {
    for (const { metadata, status } of stores.of(clusters).list()) {
      const { name: cluster, namespace = "" } = metadata;
      for (const { reason } of status?.warnings ?? []) {
        warnings.set({ namespace, cluster, reason }, 1);
      }
    }
  }, warnings);
  const disabled = metrics.gauge(
    "mysql_operator_cluster_feature_disabled",
    "1 for each feature in a Cluster's status.disabledFeatures.",
    ["namespace", "cluster", "feature"],
  );
  metrics.beforeRender(() => {
    for (const { metadata, status } of stores.of(clusters).list()) {
      const { name: cluster, namespace = "" } = metadata;
      for (const feature of status?.disabledFeatures ?? []) {
        disabled.set({ namespace, cluster, feature }, 1);
      }
    }
  }, disabled);
}
