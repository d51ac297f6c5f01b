// Metrics for alerts: each Cluster's last backup and last passed restore test. Computed per scrape.

import type { Backup } from "../../api/backup/backup.ts";
import type { BackupSchedule } from "../../api/backup/backup-schedule.ts";
import { damageOf } from "../../api/backup/damage.ts";
import { backups, backupSchedules } from "../../api/group.ts";
import { parseTime } from "../../base/clock.ts";
import type { MetricRegistry } from "../../base/metrics.ts";
import type { Stores } from "../../runtime/stores.ts";

/**
 * Registers the gauges for each Cluster's last backup and last restore test. A gauge keeps its last
 * value when all Backups are deleted, so that alerts on the backup's age still fire.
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
  metrics.beforeRender(() => {
    const completed = (stores.of(backups).list() as readonly Backup[])
      .filter((one) => one.status?.timeCompleted !== undefined && damageOf(one) === undefined)
      .toSorted((a, b) => timeOf(a.status?.timeCompleted) - timeOf(b.status?.timeCompleted));
    for (const backup of completed) {
      const labels = labelsOf(backup, backup.spec?.cluster.name);
      complete.set(labels, timeOf(backup.status?.timeCompleted) / 1000);
    }
    for (const schedule of stores.of(backupSchedules).list() as readonly BackupSchedule[]) {
      const at = schedule.status?.lastVerified;
      const name = schedule.spec?.backupTemplate.cluster.name;
      if (at !== undefined) verified.set(labelsOf(schedule, name), timeOf(at) / 1000);
    }
  });
}

const timeOf = (text: string | undefined): number => parseTime(text) ?? 0;

const labelsOf = ({ metadata: { namespace = "" } }: Backup | BackupSchedule, cluster = "") => (
  { namespace, cluster }
);
