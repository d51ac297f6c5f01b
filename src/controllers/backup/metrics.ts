// Metrics for alerts: each Cluster's last backup and last passed restore test. Computed per scrape.
// Volume snapshots do not count, because they would hide that uploads are overdue or untested.

import type { Backup } from "../../api/backup/backup.ts";
import type { BackupSchedule } from "../../api/backup/backup-schedule.ts";
import { damageOf } from "../../api/backup/damage.ts";
import { snapshotClassOf } from "../../api/backup/volume-snapshot.ts";
import { backups, backupSchedules, clusters } from "../../api/group.ts";
import { parseTime } from "../../base/clock.ts";
import type { Labels, MetricRegistry } from "../../base/metrics.ts";
import type { Stores } from "../../runtime/stores.ts";
import { hasForeignData } from "./stored-data.ts";

/**
 * Registers the gauges for each Cluster's last backup and last restore test. While the Cluster
 * exists, the first keeps its value when all Backups are deleted, so that alerts on the age still fire.
 */
export function registerBackupMetrics(metrics: MetricRegistry, stores: Pick<Stores, "of">): void {
  const labels = ["namespace", "cluster"];
  const complete = metrics.gauge(
    "mysql_operator_backup_complete_seconds",
    "Unix time when the newest complete backup was stored.",
    labels,
  );
  const verified = metrics.gauge(
    "mysql_operator_backup_verified_seconds",
    "Unix time when a restore test last passed.",
    labels,
  );
  const lastTimes = new Map<string, number>();
  const exists = (key: string): boolean => stores.of(clusters).get(key) !== undefined;
  metrics.beforeRender(() => {
    const completed = (stores.of(backups).list() as readonly Backup[])
      .filter((one) => one.status?.timeCompleted !== undefined && damageOf(one) === undefined)
      .filter((one) => !hasForeignData(one) && snapshotClassOf(one.spec) === undefined)
      .toSorted((a, b) => timeOf(a.status?.timeCompleted) - timeOf(b.status?.timeCompleted));
    for (const { metadata, spec, status } of completed) {
      lastTimes.set(`${metadata.namespace}/${spec?.cluster.name}`, timeOf(status?.timeCompleted));
    }
    for (const [key, time] of lastTimes) {
      if (exists(key)) complete.set(labelsOf(key), time / 1000);
      else lastTimes.delete(key);
    }
  }, complete);
  metrics.beforeRender(() => {
    for (const schedule of stores.of(backupSchedules).list() as readonly BackupSchedule[]) {
      if (snapshotClassOf(schedule.spec?.backupTemplate) !== undefined) continue;
      const at = schedule.status?.lastVerified;
      const key = `${schedule.metadata.namespace}/${schedule.spec?.backupTemplate.cluster.name}`;
      if (at !== undefined && exists(key)) verified.set(labelsOf(key), timeOf(at) / 1000);
    }
  }, verified);
}

const timeOf = (text: string | undefined): number => parseTime(text) ?? 0;

function labelsOf(key: string): Labels {
  const [namespace = "", cluster = ""] = key.split("/");
  return { namespace, cluster };
}
