// The parts of `spec.initFrom` that are specific to a backup: `backup`, `location` and `cluster`.
// Pure. jobs/initial-data/plan.ts runs the Job.

import { BACKUPS_DISABLED_MESSAGE } from "../../api/backup/disabled.ts";
import { withDistrustWarning } from "../../api/backup/distrust.ts";
import { findCondition, isConditionTrue } from "../../api/conditions.ts";
import type { Backup } from "../../api/backup/backup.ts";
import type { Cluster, ClusterSpec } from "../../api/cluster/cluster.ts";
import { describeRecoveryTargetProblem } from "../../api/backup/recovery-target.ts";
import { distrustOf } from "../backup/distrust.ts";
import { uncheckedLocationOf } from "../backup/stored-data.ts";
import type { InitialDataStep } from "../cluster/feature-steps.ts";
import {
  type JobRenderer,
  planInitialData,
  progressSuffix,
  restoreStep,
} from "../jobs/initial-data/plan.ts";
import { describeArchiveStorageChange } from "../backup/archive-match.ts";
import { archiveSourceOf, renderRestoreJob, type RestoreSource } from "../jobs/restore-job.ts";
import { hashJobInputs } from "../jobs/initial-data/job-inputs.ts";
import { snapshotSourceOf } from "../jobs/snapshot-source.ts";
import { describeLostSnapshot, describeSnapshotObstacle } from "./init-from-snapshot.ts";
import { planSeed } from "./seeding.ts";
import type { EffectiveSpec } from "../cluster/operations/effective-spec.ts";
import type { ClusterSnapshot } from "../cluster/model/snapshot.ts";

export const startsFromBackup = ({ initFrom }: ClusterSpec): boolean =>
  (initFrom?.backup ?? initFrom?.location ?? initFrom?.cluster) !== undefined;

export function planInitFromBackup(
  snapshot: ClusterSnapshot,
  effective: EffectiveSpec,
): InitialDataStep | undefined {
  const { spec } = effective.context;
  if (snapshot.restore === undefined || !startsFromBackup(spec)) return undefined;
  const { backup, snapshotBackup, sourceCluster } = snapshot.restore;
  const volumeSource = snapshotSourceOf(snapshotBackup);
  const path = findBackupLocation(spec, backup, sourceCluster)?.path ?? "the backup";
  const origin = volumeSource ? `${path} on a copy of VolumeSnapshot ${volumeSource.name}` : path;
  const step = planInitialData(snapshot, effective, {
    inputs: hashJobInputs(snapshot, effective, undefined),
    isReusable: true,
    snapshot: volumeSource,
    chooseJob: () => chooseJob(snapshot, spec),
    describeActivity: (running) => `is restoring ${origin}${progressSuffix(running)}`,
    withWarning: (point) => withDistrustWarning(point, distrustOf(backup)),
  });
  if (step === undefined) return planSeed(snapshot, spec);
  const loss = describeLostSnapshot({ ...snapshot.restore, cluster: snapshot.cluster, spec });
  if (loss === undefined || step.reason !== "Restoring") return step;
  return restoreStep("RestoreFailed", loss, [...step.actions]);
}

/**
 * Returns the storage location of the physical backup to restore. Returns undefined if the location
 * is not known yet, or if the Backup is a logical dump.
 */
export function findBackupLocation(
  { initFrom }: Pick<ClusterSpec, "initFrom">,
  backup: Backup | undefined,
  sourceCluster: Cluster | undefined,
): RestoreSource | undefined {
  if (initFrom?.cluster !== undefined) {
    return initFrom.until && archiveSourceOf(sourceCluster, initFrom.until);
  }
  if (initFrom?.location !== undefined) return initFrom.location;
  // Without a Cluster, no Job can check a recreated Backup. The restore reads the manifest itself.
  const path = backup && (backup.status?.outcome?.location ?? uncheckedLocationOf(backup));
  if (path === undefined || backup?.spec === undefined) return undefined;
  if (backup.spec.executor?.mysqldump !== undefined) return undefined;
  const { encryptionKeySecret, storageProvider } = backup.spec;
  return { path, storageProvider, encryptionKeySecret } as RestoreSource;
}

function chooseJob(snapshot: ClusterSnapshot, spec: ClusterSpec): JobRenderer | InitialDataStep {
  const { backup, sourceCluster } = snapshot.restore ?? {};
  const until = spec.initFrom?.until;
  const problem = describeRecoveryTargetProblem(until, "spec.initFrom.until");
  if (problem !== undefined) return restoreStep("RestoreFailed", problem);
  if (snapshot.restore?.areBackupsDisabled) {
    const remedy = "spec.initFrom.backup needs a Backup object; use spec.initFrom.location instead";
    return restoreStep("BackupsDisabled", `${remedy}. ${BACKUPS_DISABLED_MESSAGE}`);
  }
  const source = findBackupLocation(spec, backup, sourceCluster);
  if (source === undefined && spec.initFrom?.cluster) {
    return restoreStep(
      "ReferenceMissing",
      "spec.initFrom.cluster needs until, and an existing Cluster with spec.archive. For a deleted Cluster, use spec.initFrom.location",
    );
  }
  if (source === undefined) return { ...describeUnusableBackup(snapshot, backup), actions: [] };
  const stored = backup ?? { ...source, namespace: snapshot.cluster.metadata.namespace };
  const moved = until?.latest && describeArchiveStorageChange(stored, sourceCluster);
  if (moved) return restoreStep("RestoreFailed", moved);
  const objects = { claims: [], ...snapshot.restore, cluster: snapshot.cluster, spec };
  const obstacle = describeSnapshotObstacle(objects);
  if (obstacle !== undefined) return restoreStep("RestoreFailed", obstacle);
  const withSnapshot = { ...source, snapshot: snapshotSourceOf(objects.snapshotBackup) };
  return (metadata, destination) =>
    renderRestoreJob(metadata, { ...destination, until }, withSnapshot);
}

function describeUnusableBackup(
  { cluster: { metadata }, parsed }: ClusterSnapshot,
  backup: Backup | undefined,
): Pick<InitialDataStep, "reason" | "message"> {
  const name = parsed.ok ? parsed.spec.initFrom?.backup?.name : "";
  const what = `Backup ${metadata.namespace}/${name}, named in spec.initFrom,`;
  if (backup === undefined) {
    return {
      reason: "ReferenceMissing",
      message: `${what} does not exist: create it, or name another Backup. To start with the ` +
        "volumes of an earlier Cluster of this name, remove spec.initFrom",
    };
  }
  if (backup.spec?.executor?.mysqldump !== undefined) {
    const remedy = "Remove spec.initFrom, and load the dump with a Restore";
    return { reason: "RestoreFailed", message: `${what} is a dump. ${remedy}` };
  }
  const { message = "the Backup has no status yet" } =
    findCondition(backup.status?.conditions, "Complete") ?? {};
  if (isConditionTrue(backup.status?.conditions, "Failed")) {
    const remedy = "Name another Backup";
    return { reason: "RestoreFailed", message: `${what} has failed: ${message}. ${remedy}` };
  }
  return { reason: "Restoring", message: `${what} is not complete yet: ${message}` };
}
