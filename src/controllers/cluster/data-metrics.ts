// Gauges for each Cluster's last comparison and recovery window, computed from its status at scrape
// time. They are in the core, so that turning a feature off does not resolve their alerts.

import type { Cluster } from "../../api/cluster/cluster.ts";
import { type Verification, verificationOf } from "../../api/cluster/verification.ts";
import { findCondition } from "../../api/conditions.ts";
import { clusters } from "../../api/group.ts";
import { parseTime } from "../../base/clock.ts";
import type { MetricRegistry } from "../../base/metrics.ts";
import type { Stores } from "../../runtime/stores.ts";

/** Computes a gauge's value for one Cluster. Undefined means no sample. */
export type Measure = (cluster: Cluster) => number | undefined;

/** `prepare` is called once per scrape. */
export function registerClusterGauge(
  { metrics, stores }: { readonly metrics: MetricRegistry; readonly stores: Pick<Stores, "of"> },
  name: string,
  help: string,
  prepare: () => Measure,
): void {
  const gauge = metrics.gauge(name, help, ["namespace", "cluster"]);
  metrics.beforeRender(() => {
    const valueOf = prepare();
    for (const cluster of stores.of(clusters).list()) {
      const { name, namespace = "" } = cluster.metadata;
      const value = valueOf(cluster);
      if (value !== undefined) gauge.set({ namespace, cluster: name }, value);
    }
  }, gauge);
}

export function registerDataMetrics(metrics: MetricRegistry, stores: Pick<Stores, "of">): void {
  const report = (name: string, help: string, measure: Measure): void =>
    registerClusterGauge({ metrics, stores }, name, help, () => measure);
  const ofComparison = (valueOf: (of: Verification) => number): Measure => ({ status }) => {
    const verification = verificationOf(status);
    return verification && valueOf(verification);
  };
  report(
    "mysql_operator_cluster_differing_servers",
    "Number of servers whose data a comparison has found different.",
    ofComparison(({ differing, tie }) => differing.length + (tie?.sides.flat().length ?? 0)),
  );
  report(
    "mysql_operator_cluster_data_equal_seconds",
    "Unix time when a comparison last found all data equal, or 0.",
    ofComparison(({ equalAt }) => secondsOf(equalAt) ?? 0),
  );
  report(
    "mysql_operator_archived_until_seconds",
    "Unix time up to which binary logs are archived. Until the first report, the time of " +
      "the group's creation.",
    archivedUntil,
  );
  report(
    "mysql_operator_restorable_from_seconds",
    "Unix time at which the recovery window starts.",
    ({ status }) => secondsOf(status?.recoveryWindow?.earliest),
  );
}

function archivedUntil(cluster: Cluster): number | undefined {
  const { spec, status } = cluster;
  if (spec?.archive === undefined || !isRunning(cluster)) return undefined;
  return secondsOf(status?.recoveryWindow?.latest ?? status?.bootstrap?.at);
}

/** True if the Cluster has a group and is not stopped on purpose. */
export function isRunning({ status }: Cluster): boolean {
  const reason = findCondition(status?.conditions, "Available")?.reason;
  return status?.bootstrap?.at !== undefined && reason !== "Stopped" && reason !== "Restoring";
}

function secondsOf(time: string | undefined): number | undefined {
  const ms = parseTime(time);
  return ms === undefined ? undefined : ms / 1000;
}
