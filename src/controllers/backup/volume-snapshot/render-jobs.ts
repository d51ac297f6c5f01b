// Renders the two Jobs of a snapshot Backup. Pure.

import type { BackupSpec } from "../../../api/backup/backup.ts";
import type { Cluster } from "../../../api/cluster/cluster.ts";
import type { Job, PodTemplateSpec } from "../../../api/kinds.ts";
import { backupProofJobName } from "../../../api/names.ts";
import { renderSingleContainerJob } from "../../jobs/plain-job.ts";
import { renderScratchRestoreJob, withoutRetryOfPermanentFailure } from "../../jobs/restore-job.ts";
import type { BackupReconcileInput } from "../snapshot.ts";
import { DONOR_CONTAINER, FOLDER_ANNOTATION, isDonorJob } from "./plan.ts";

type JobSettings = {
  readonly cluster: Cluster;
  readonly metadata: Job["metadata"];
  readonly template: PodTemplateSpec;
  readonly spec: BackupSpec;
  /** The prefix of the backup's folder. */
  readonly path: string;
  /** The flags that describe the backup in its manifest. */
  readonly createArgs: readonly string[];
  readonly unfitMembers: readonly string[];
};

/** Renders the Job that chooses the member, or the proof if the snapshot exists. */
export function renderSnapshotJob(
  { backup, jobs, volumeSnapshot }: BackupReconcileInput,
  { cluster, createArgs, metadata, path, spec, template, unfitMembers }: JobSettings,
): Job {
  const status = backup.status?.volumeSnapshot;
  if (volumeSnapshot === undefined || status === undefined) {
    const args = ["backup", "choose-donor", "--path", path];
    const container = { name: DONOR_CONTAINER, args, storage: spec, unfitMembers };
    return withoutRetryOfPermanentFailure(renderSingleContainerJob(metadata, template, container));
  }
  const folder = volumeSnapshot.metadata.annotations?.[FOLDER_ANNOTATION] ?? "";
  const name = backupProofJobName(backup.metadata, jobs.filter((job) => !isDonorJob(job)).length);
  const args = [...createArgs, "--snapshot-name", status.name, "--taken-at", status.takenAt ?? ""];
  return renderScratchRestoreJob(
    { ...metadata, name },
    { cluster, clusterName: cluster.metadata.name, template, last: { verb: "prove", args } },
    { ...spec, path: folder, snapshot: { ...status, folder } },
  );
}
