// `kubectl mysql backup now`: creates a Backup from the template of a BackupSchedule, or else in
// the storage of the archive.

import type { Backup } from "../../api/backup/backup.ts";
import type { BackupSchedule } from "../../api/backup/backup-schedule.ts";
import { snapshotClassOf } from "../../api/backup/volume-snapshot.ts";
import { describeDisabledFeature, featureOfBackup } from "../../api/disabled-features.ts";
import type { Feature } from "../../api/features.ts";
import type { FlagValues, PluginCommandResult } from "../cli/command.ts";
import { getCluster } from "../cluster-commands.ts";
import { createOptionalReader, type Kubectl, KubectlError } from "../kubectl.ts";
import { prepareWait, type Progress, WAIT_FLAGS, WAIT_IO } from "../wait.ts";
import { classifyBackup } from "./state.ts";

export const BACKUP_RESOURCE = "mysqlbackups.mysql.oracle.com";

export async function backUp(
  kubectl: Kubectl,
  [name = ""]: readonly string[],
  options: FlagValues<typeof WAIT_FLAGS> & { readonly schedule?: string | undefined },
  io = WAIT_IO,
): Promise<PluginCommandResult> {
  const { timeout, wait = timeout !== undefined } = options;
  const waitFor = prepareWait(io, timeout);
  // A user may be allowed to create Backups, but not to read the Cluster.
  const { notShown, optional } = createOptionalReader();
  const cluster = optional("Cluster", () => getCluster(kubectl, name));
  const requireFeature = (feature: Feature): void => {
    const refusal = describeDisabledFeature(feature, cluster?.status?.disabledFeatures);
    if (refusal !== undefined) throw new KubectlError(refusal);
  };
  requireFeature("backups");
  const kind = "mysqlbackupschedules.mysql.oracle.com";
  const all = kubectl.get<{ items: BackupSchedule[] }>(kind).items;
  const matching = all.filter(({ metadata, spec }) =>
    spec?.backupTemplate.cluster.name === name &&
    metadata.name === (options.schedule ?? metadata.name)
  );
  // Only an upload protects the data, so a snapshot is no default beside one.
  const uploading = matching.filter(({ spec }) => !snapshotClassOf(spec?.backupTemplate));
  const [schedule, other] = uploading.length > 0 ? uploading : matching;
  if (other !== undefined) {
    const names = matching.map(({ metadata }) => metadata.name).join(", ");
    const text =
      `Cluster ${name} has several BackupSchedules: use --schedule with one of ${names}\n`;
    return { text, code: 1 };
  }
  if (schedule === undefined && options.schedule !== undefined) {
    return { text: `Cluster ${name} has no BackupSchedule "${options.schedule}"\n`, code: 1 };
  }
  const { encryptionKeySecret, storageProvider } = cluster?.spec?.archive ?? {};
  const spec: Backup["spec"] = schedule?.spec?.backupTemplate ??
    (storageProvider && { cluster: { name }, storageProvider, encryptionKeySecret });
  if (spec === undefined) {
    const why = `Cluster ${name} has no BackupSchedule: create one, or create a Backup ` +
      "(deploy/docs/backup-restore.md)";
    return { text: [why, ...notShown, ""].join("\n"), code: 1 };
  }
  requireFeature(featureOfBackup(spec));
  const { apiVersion, metadata } = schedule ?? cluster ?? {};
  const backup = {
    apiVersion,
    kind: "Backup",
    metadata: { generateName: `${name}-`, namespace: metadata?.namespace },
    spec,
  };
  const args = ["create", "--filename=-", "--output=json"];
  let data: Backup = JSON.parse(kubectl.run(args, JSON.stringify(backup)));
  const created = data.metadata.name;
  const follow = `kubectl get mysqlbackup ${created}`;
  const method = snapshotClassOf(spec) ? " as a volume snapshot" : "";
  if (!wait) return { text: `Backup created${method}; follow it with ${follow}\n`, data };
  io.progress(`Backup ${created} created`);
  const result = await waitFor({
    subject: `Backup ${created}`,
    remedy: `This command has not deleted the Backup. Inspect it with ${follow} -o yaml`,
    read() {
      data = kubectl.get<Backup>(BACKUP_RESOURCE, created);
      return deriveBackupProgress(data);
    },
  });
  return { text: `${result}\n`, data };
}

function deriveBackupProgress(backup: Backup): Progress {
  const { note, state } = classifyBackup(backup);
  if (state === "Waiting" || state === "Running") return { state: "waiting", message: note };
  if (state !== "Complete" && state !== "Doubtful") {
    return { state: "failed", message: `${state}: ${note}` };
  }
  const { outcome, volumeSnapshot } = backup.status ?? {};
  const place = volumeSnapshot ? `VolumeSnapshot/${volumeSnapshot.name}` : outcome?.location;
  const result = `Backup ${backup.metadata.name} is complete: ${place}`;
  return { state: "done", message: note ? `${result}\nWarning: ${note}` : result };
}
