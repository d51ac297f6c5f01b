// Warns that a Cluster's backups have been turned off. Without that feature, the operator can neither
// tell whether the Cluster has a BackupSchedule nor correct its status. So every Cluster that ran
// with the feature is warned, until the user acknowledges it.

import type { Cluster, ClusterStatus } from "../../../api/cluster/cluster.ts";
import { describeDisabledFeature } from "../../../api/disabled-features.ts";
import type { Feature } from "../../../api/features.ts";
import { ACKNOWLEDGE_BACKUPS_OFF_ANNOTATION } from "../../../api/labels.ts";
import { formatTime, parseTime } from "../../../base/clock.ts";

export function deriveBackupsTurnedOffAt(
  stored: ClusterStatus | undefined,
  disabled: readonly Feature[],
  now: number,
): string | undefined {
  if (!disabled.includes("backups") || !stored?.conditions?.length) return undefined;
  return stored.disabledFeatures?.includes("backups") ? stored.backupsTurnedOffAt : formatTime(now);
}

/** The acknowledgement is a time, so that it does not cover the next time the feature is off. */
export function describeBackupsTurnedOff({ metadata }: Cluster, at: string | undefined): string[] {
  const acknowledged = parseTime(metadata.annotations?.[ACKNOWLEDGE_BACKUPS_OFF_ANNOTATION]) ?? 0;
  if (acknowledged >= (parseTime(at) ?? 0)) return [];
  return [
    "No more backups are taken, whatever a BackupSchedule's status says. " +
    `${describeDisabledFeature("backups", ["backups"])}. If this Cluster needs none, run: ` +
    `kubectl annotate -n ${metadata.namespace} --overwrite mysqlcluster ${metadata.name} ` +
    `${ACKNOWLEDGE_BACKUPS_OFF_ANNOTATION}=${at}`,
  ];
}
