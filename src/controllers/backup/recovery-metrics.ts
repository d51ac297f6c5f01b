// Gauges for each Cluster's recovery window, the period to which it can be restored. They are
// computed from the Cluster's status at each scrape, so they survive a restart of the agent or the
// operator.

import type { Backup } from "../../api/backup/backup.ts";
import type { BackupSchedule } from "../../api/backup/backup-schedule.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import { findCondition, isConditionTrue } from "../../api/conditions.ts";
import { backups, backupSchedules, clusters } from "../../api/group.ts";
import { parseTime } from "../../base/clock.ts";
import type { MetricRegistry } from "../../base/metrics.ts";
import type { Stores } from "../../runtime/stores.ts";

type StoreReader = Pick<Stores, "of">;

export function registerPointInTimeRecoveryMetrics(
  metrics: MetricRegistry,
  stores: StoreReader,
): void {
  const report = (name: string, help: string, measure: () => Measure): void => {
    const gauge = metrics.gauge(name, help, ["namespace", "cluster"]);
    metrics.beforeRender(() => {
      const valueOf = measure();
      for (const cluster of stores.of(clusters).list()) {
        const { name, namespace = "" } = cluster.metadata;
        const value = valueOf(cluster);
        if (value !== undefined) gauge.set({ namespace, cluster: name }, value);
      }
    }, gauge);
  };
  report(
    "mysql_operator_backup_usable",
    "1 if a Cluster with an archive or a BackupSchedule has a usable backup, otherwise 0.",
    () => measureUsable(stores),
  );
  report(
    "mysql_operator_archived_until_seconds",
    "Unix time up to which binary logs are archived. Until the first report, the time of " +
      "the group's creation.",
    () => archivedUntil,
  );
  report(
    "mysql_operator_restorable_from_seconds",
    "Unix time at which the recovery window starts.",
    () => ({ status }) => secondsOf(status?.recoveryWindow?.earliest),
  );
}

/** Computes a gauge's value for one Cluster. Undefined means no sample. */
type Measure = (cluster: Cluster) => number | undefined;

function archivedUntil(cluster: Cluster): number | undefined {
  const { spec, status } = cluster;
  if (spec?.archive === undefined || !isRunning(cluster)) return undefined;
  return secondsOf(status?.recoveryWindow?.latest ?? status?.bootstrap?.at);
}

function measureUsable(stores: StoreReader): Measure {
  const backedUp = new Set(
    (stores.of(backups).list() as readonly Backup[])
      .filter(({ status }) => isConditionTrue(status?.conditions, "Complete"))
      .map(({ metadata, spec }) => `${metadata.namespace}/${spec?.cluster.name}`),
  );
  const scheduled = new Set(
    (stores.of(backupSchedules).list() as readonly BackupSchedule[])
      .map(({ metadata, spec }) => `${metadata.namespace}/${spec?.backupTemplate.cluster.name}`),
  );
  return (cluster) => {
    const { metadata, spec, status } = cluster;
    const key = `${metadata.namespace}/${metadata.name}`;
    if (!isRunning(cluster) || spec?.archive === undefined && !scheduled.has(key)) return undefined;
    if (findCondition(status?.conditions, "Archiving")?.reason === "NoBackup") return 0;
    const window = status?.recoveryWindow;
    return Number(window === undefined ? backedUp.has(key) : window.earliest !== undefined);
  };
}

/** True if the Cluster has a group and is not stopped on purpose. */
function isRunning({ status }: Cluster): boolean {
  const reason = findCondition(status?.conditions, "Available")?.reason;
  return status?.bootstrap?.at !== undefined && reason !== "Stopped" && reason !== "Restoring";
}

function secondsOf(time: string | undefined): number | undefined {
  const ms = parseTime(time);
  return ms === undefined ? undefined : ms / 1000;
}
