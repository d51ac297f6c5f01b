// The gauge that says whether a Cluster has a usable backup, computed at scrape time.

import type { Backup } from "../../api/backup/backup.ts";
import type { BackupSchedule } from "../../api/backup/backup-schedule.ts";
import { snapshotClassOf } from "../../api/backup/volume-snapshot.ts";
import { findCondition, isConditionTrue } from "../../api/conditions.ts";
import { backups, backupSchedules } from "../../api/group.ts";
import type { MetricRegistry } from "../../base/metrics.ts";
import type { Stores } from "../../runtime/stores.ts";
import { isRunning, type Measure, registerClusterGauge } from "../cluster/data-metrics.ts";
import { hasForeignData } from "./stored-data.ts";

type StoreReader = Pick<Stores, "of">;

export function registerPointInTimeRecoveryMetrics(
  metrics: MetricRegistry,
  stores: StoreReader,
): void {
  registerClusterGauge(
    { metrics, stores },
    "mysql_operator_backup_usable",
    "1 if a Cluster with an archive or a BackupSchedule has a usable backup, otherwise 0.",
    () => measureUsable(stores),
  );
}

function measureUsable(stores: StoreReader): Measure {
  const backedUp = new Set(
    (stores.of(backups).list() as readonly Backup[])
      .filter((one) => isConditionTrue(one.status?.conditions, "Complete") && !hasForeignData(one))
      .filter(({ spec }) => snapshotClassOf(spec) === undefined)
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
