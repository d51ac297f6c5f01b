// `kubectl mysql backup now`: creates a Backup from the template of a BackupSchedule.

import type { Backup } from "../api/backup/backup.ts";
import type { BackupSchedule } from "../api/backup/backup-schedule.ts";
import { describeDisabledFeature, featureOfBackup } from "../api/disabled-features.ts";
import type { Feature } from "../api/features.ts";
import type { PluginCommandResult } from "./cli/command.ts";
import { getCluster } from "./cluster-commands.ts";
import { type Kubectl, KubectlError } from "./kubectl.ts";

export function backUp(
  kubectl: Kubectl,
  [name = ""]: readonly string[],
  options: { readonly schedule?: string | undefined },
): PluginCommandResult {
  const disabled = readDisabledFeatures(kubectl, name);
  const requireFeature = (feature: Feature): void => {
    const refusal = describeDisabledFeature(feature, disabled);
    if (refusal !== undefined) throw new KubectlError(refusal);
  };
  requireFeature("backups");
  const kind = "mysqlbackupschedules.mysql.oracle.com";
  const all = kubectl.get<{ items: BackupSchedule[] }>(kind).items;
  const matching = all.filter(({ metadata, spec }) =>
    spec?.backupTemplate.cluster.name === name &&
    metadata.name === (options.schedule ?? metadata.name)
  );
  const [schedule] = matching;
  if (schedule === undefined || matching.length > 1) {
    const names = matching.map(({ metadata }) => metadata.name).join(", ");
    const why = schedule === undefined
      ? `Cluster ${name} has no BackupSchedule: create one, or create a Backup ` +
        "(deploy/docs/backup-restore.md)"
      : `Cluster ${name} has several BackupSchedules: use --schedule with one of ${names}`;
    return { text: `${why}\n`, code: 1 };
  }
  requireFeature(featureOfBackup(schedule.spec?.backupTemplate));
  const { apiVersion, metadata: { namespace } } = schedule;
  const backup = {
    apiVersion,
    kind: "Backup",
    metadata: { generateName: `${name}-`, namespace },
    spec: schedule.spec?.backupTemplate,
  };
  const args = ["create", "--filename=-", "--output=json"];
  const created: Backup = JSON.parse(kubectl.run(args, JSON.stringify(backup)));
  return {
    text: `Backup created; follow it with kubectl get mysqlbackup ${created.metadata.name}\n`,
  };
}

/** A user may be allowed to create Backups, but not to read the Cluster. */
function readDisabledFeatures(kubectl: Kubectl, name: string): string[] | undefined {
  try {
    return getCluster(kubectl, name).status?.disabledFeatures;
  } catch (error) {
    if (error instanceof KubectlError) return undefined;
    throw error;
  }
}
