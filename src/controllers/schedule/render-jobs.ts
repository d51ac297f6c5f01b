// Renders the Jobs of a BackupSchedule. Pure. A restore test (drill) runs the same programs as a
// real restore, on a volume that is deleted with the Pod.

import type { Backup } from "../../api/backup/backup.ts";
import { isRecreated, type Recreation } from "../../api/backup/record.ts";
import type { Job, StatefulSet } from "../../api/kinds.ts";
import { restoreTestJobName } from "../../api/names.ts";
import type { ObjectMeta } from "../../kube/object.ts";
import { isBackupOfCluster } from "../backup/archive-match.ts";
import { SMALL_SERVER_RESOURCES, temporaryDataVolume } from "../jobs/job-pod.ts";
import { withJobResources } from "../jobs/job-resources.ts";
import { renderSingleContainerJob } from "../jobs/plain-job.ts";
import { renderScratchRestoreJob, RESTORE_CONTAINER } from "../jobs/restore-job.ts";
import { snapshotSourceOf } from "../jobs/snapshot-source.ts";
import {
  containerWithBackupStorage,
  JOB_RESOURCES,
  jobMetadata,
  renderJob,
} from "../jobs/storage-job.ts";
import { containerInTemplate, mysqldConfigInitContainer } from "../member-template.ts";
import type { ScheduleReconcileInput } from "./snapshot.ts";

export const BACKUP_REMOVAL_CONTAINER = "remove";

/**
 * Annotations on a restore test's Job. They record which Backup is tested, whether it is the newest
 * or the oldest one, and whether binary logs are replayed.
 */
export const RESTORE_TEST_ANNOTATIONS = {
  backup: "mysql.oracle.com/drill-backup",
  from: "mysql.oracle.com/drill-from",
  replays: "mysql.oracle.com/drill-replays",
} as const;

/** One restore test. The API calls it a "drill" (`spec.drill`). */
export type RestoreTest = {
  readonly backup: Backup;
  /** Whether this is the newest or the oldest backup of the recovery window. */
  readonly from: "Newest" | "Oldest";
  /** True if the test also replays all archived binary logs that follow the backup. */
  readonly replays: boolean;
};

type Subject = { readonly backup: Backup; readonly statefulSet: StatefulSet };

export function renderRestoreTestJob(
  snapshot: ScheduleReconcileInput,
  drill: RestoreTest & Subject & { readonly at: string },
): Job {
  const { schedule } = snapshot;
  const { at, backup, from, replays } = drill;
  const metadata = {
    ...jobMetadata(restoreTestJobName(schedule.metadata, at), schedule, clusterOf(backup)),
    annotations: {
      [RESTORE_TEST_ANNOTATIONS.backup]: backup.metadata.name,
      [RESTORE_TEST_ANNOTATIONS.from]: from,
      [RESTORE_TEST_ANNOTATIONS.replays]: String(replays),
    },
  };
  const render = replays || snapshotSourceOf(backup) ? renderScratchTest : renderTestWithoutReplay;
  return withJobResources(render(metadata, snapshot, drill), snapshot.cluster);
}

/** The container that reports a restore test's result. */
export function restoreTestContainerName({ metadata, spec }: Job): string {
  const replays = metadata.annotations?.[RESTORE_TEST_ANNOTATIONS.replays] === "true";
  const isScratchTest = replays || spec.template.spec?.containers[0]?.name === RESTORE_CONTAINER;
  return isScratchTest ? RESTORE_CONTAINER : "initialize";
}

/**
 * Renders a restore test that replays binary logs or copies a snapshot. It is the same Job as for a
 * real restore, but uses a temporary volume instead of the first member's volume.
 */
function renderScratchTest(
  metadata: ObjectMeta,
  { cluster }: ScheduleReconcileInput,
  { backup, replays, statefulSet: { spec: { template } } }: RestoreTest & Subject,
): Job {
  const encryptionKeySecret = cluster?.spec?.archive?.encryptionKeySecret;
  const until = replays ? { latest: true, encryptionKeySecret } : undefined;
  const snapshot = snapshotSourceOf(backup);
  // A download compares every chunk with its hash, and a snapshot has only its pages' checksums.
  const checksPages = snapshot !== undefined;
  return renderScratchRestoreJob(
    metadata,
    { cluster, clusterName: clusterOf(backup), template, until, checksPages },
    { ...storageOf(backup), path: backup.status?.outcome?.location ?? "", snapshot },
  );
}

function renderTestWithoutReplay(
  metadata: ObjectMeta,
  { cluster }: ScheduleReconcileInput,
  { backup, statefulSet }: Subject,
): Job {
  const { template } = statefulSet.spec;
  const storage = storageOf(backup);
  const server = containerInTemplate(template, "initialize");
  const { container, volumes } = containerWithBackupStorage(template, {
    name: "restore",
    args: ["backup", "restore", "--path", backup.status?.outcome?.location ?? ""],
    mounts: server.volumeMounts ?? [],
  }, storage);
  return renderJob(metadata, template, storage, {
    initContainers: [
      mysqldConfigInitContainer(template, clusterOf(backup), JOB_RESOURCES),
      container,
    ],
    containers: [{ ...server, resources: SMALL_SERVER_RESOURCES }],
    volumes: [
      ...template.spec.volumes ?? [],
      ...cluster === undefined ? [] : temporaryDataVolume(template, cluster),
      ...volumes,
    ],
  });
}

/** True if the Job restores the backup that is stored at `location`, or copies its snapshot. */
export const isRestoreOf = ({ spec }: Job, location: string): boolean =>
  spec.template?.spec?.initContainers?.some(({ args }) => args?.includes(location)) ?? false;

export function renderBackupRemovalJob(
  snapshot: ScheduleReconcileInput,
  { backup, isRetry, name, statefulSet }: Subject & {
    readonly name: string;
    readonly isRetry: boolean;
  },
): Job {
  const { cluster, schedule } = snapshot;
  const metadata = jobMetadata(name, schedule, clusterOf(backup));
  const recreation = deriveRecreation(snapshot, backup);
  const guard = recreation ? ["--recreation", JSON.stringify(recreation)] : [];
  const job = renderSingleContainerJob(metadata, statefulSet.spec.template, {
    name: BACKUP_REMOVAL_CONTAINER,
    args: ["backup", "remove", "--path", backup.status?.path ?? "", ...guard],
    storage: { ...storageOf(backup), isKeyOptional: true },
  });
  // A Job that retries a failed removal gets only one attempt. Otherwise a lasting failure would
  // fill the namespace with failed Pods.
  return withJobResources(
    isRetry ? { ...job, spec: { ...job.spec, backoffLimit: 0 } } : job,
    cluster,
  );
}

/** Undefined if the data is known to be this Cluster's. */
function deriveRecreation(
  { allBackups, cluster }: ScheduleReconcileInput,
  backup: Backup,
): Recreation | undefined {
  if (!isRecreated(backup) || cluster && isBackupOfCluster(backup, cluster)) return undefined;
  const { creationTimestamp: at = "", namespace } = backup.metadata;
  const known = allBackups
    .filter(({ metadata, spec }) => metadata.namespace === namespace && spec?.executor?.mysqldump)
    .map(({ metadata }) => metadata.uid?.slice(0, 8) ?? "");
  return { at, known };
}

const clusterOf = ({ spec }: Backup): string => spec?.cluster.name ?? "";

function storageOf({ spec }: Backup): Parameters<typeof containerWithBackupStorage>[2] {
  if (spec === undefined) throw new Error("the Backup has no spec, so its storage is unknown");
  return spec as Parameters<typeof containerWithBackupStorage>[2];
}
