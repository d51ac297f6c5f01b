// The Job that restores a physical backup to the volume of a Cluster's first member. The member
// moves the data into place when it starts (src/agent/init/scripts.ts). Pure.

import { clusterStorageRoot } from "../../api/backup/log-archive.ts";
import { cloudStorageOf, storagePrefixOf } from "../../api/backup/storage-provider.ts";
import type { Container, Job, PodTemplateSpec } from "../../api/kinds.ts";
import {
  binlogReplayDirectory,
  PERMANENT_FAILURE_EXIT_CODE,
  POD_PATHS,
} from "../../api/agent/pod-paths.ts";
import type { RecoveryPoint } from "../../api/backup/recovery-point.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import { parseSpecInEffect } from "../../api/cluster/last-valid-spec.ts";
import type { BootstrapStatus } from "../../api/cluster/status.ts";
import type { PreviousDataPolicy } from "../../api/backup/restore.ts";
import {
  type RecoveryTargetSpec,
  renderRecoveryTargetFlag,
} from "../../api/backup/recovery-target.ts";
import { agentServiceAccountName } from "../../api/names.ts";
import type { ObjectMeta } from "../../kube/object.ts";
import {
  containerInTemplate,
  mysqldConfigInitContainer,
  mysqlImageScriptContainer,
} from "../member-template.ts";
import { temporaryDataVolume, temporaryServerContainer } from "./job-pod.ts";
import { affinityForVolumeProvisioning } from "../placement.ts";
import { renderRecoveryPointPatch } from "./restored-point.ts";
import type { SnapshotSource } from "./snapshot-source.ts";
import { containerWithBackupStorage, JOB_RESOURCES, renderJob } from "./storage-job.ts";
import type { BackupStorageSettings } from "../storage-volumes.ts";

export type RestoreSource = BackupStorageSettings & {
  readonly path: string;
  /**
   * Set if the volume is created from this snapshot. If `path` is a Cluster's folder, the Job may
   * still replace the copy with an uploaded backup.
   */
  readonly snapshot?: SnapshotSource | undefined;
};

export type RestoreDestination = {
  readonly clusterName: string;
  /** The members' Pod template. */
  readonly template: PodTemplateSpec;
  /** The name of the data volume in the template. */
  readonly volume: string;
  readonly claimName: string;
  readonly until?: RecoveryTargetSpec | undefined;
  /** Set if a Restore or reclone replaces the data of an existing, stopped Cluster. */
  readonly inPlace?: { readonly uid: string; readonly previousData: PreviousDataPolicy };
  /** For a snapshot: whether to read every page of the result. */
  readonly checksPages?: boolean;
  /**
   * A command in place of `backup replay`. The download gets its arguments too, so that an image
   * without the command fails at once.
   */
  readonly last?: {
    readonly verb: string;
    readonly args: readonly string[];
    readonly needsBinaryLog?: boolean;
  };
};

/** The container that reports the result in its termination message. */
export const RESTORE_CONTAINER = "restore";
/** The container that downloads the backup. */
export const DOWNLOAD_CONTAINER = "unpack";
/** Options of the temporary server that replays archived binary logs. */
export const REPLAY_MYSQLD_OPTIONS = [
  // Do not replay changes to the InnoDB Cluster metadata, which describes the old group.
  "--replicate-wild-ignore-table=mysql_innodb_cluster_metadata%.%",
  // Use a server ID that no member has, because a server skips transactions that carry its own ID.
  `--server-id=${2 ** 32 - 1}`,
  "--replica-parallel-workers=4",
  "--innodb-flush-log-at-trx-commit=0",
];
/** The temporary server has a binary log, but does not write the replay to it. */
export const BINARY_LOG_MYSQLD_OPTIONS = ["--log-bin=binlog", "--log-replica-updates=OFF"];
/** A run that only recovers from a crash. The file ends with SHUTDOWN. */
const RECOVERY_MYSQLD_OPTIONS = [
  ...BINARY_LOG_MYSQLD_OPTIONS,
  "--skip-networking",
  `--init-file=${POD_PATHS.run}/take-over.sql`,
];

/**
 * Renders the Job that restores a physical backup. Its containers run these steps in order:
 * 1. Write mysqld's configuration.
 * 2. Download the backup, or prepare the copy of a snapshot.
 * 3. Start a temporary server on the data, with the members' version and settings. It first sets
 * this Cluster's passwords, because the passwords in the backup are unknown.
 * 4. Replay the archived binary logs, if requested, and verify the result.
 */
export function renderRestoreJob(
  metadata: ObjectMeta,
  target: RestoreDestination,
  source: RestoreSource,
): Job {
  const { claimName, clusterName, inPlace, last, template, until, volume } = target;
  const inPlaceArgs = inPlace === undefined
    ? []
    : ["--beside", inPlace.uid, "--previous-data", inPlace.previousData];
  const args = ["--path", source.path, "--until", renderRecoveryTargetFlag(until), ...inPlaceArgs];
  if (source.snapshot) args.push("--snapshot", source.snapshot.folder);
  if (target.checksPages) args.push("--check-pages", "true");
  const nextStep = last?.verb === "prove" ? "Proof" : "Replay";
  const program = (name: string, command: readonly string[]) =>
    containerWithBackupStorage(
      template,
      {
        name,
        args: ["backup", ...command, ...last?.args ?? []],
        mounts: containerInTemplate(template, "config").volumeMounts ?? [],
      },
      { ...source, archiveKeySecret: source.archiveKeySecret ?? until?.encryptionKeySecret },
    );
  const unpack = program(DOWNLOAD_CONTAINER, ["restore", ...args, "--next-step", nextStep]);
  // A restore test runs beside the members, whose nodes may have no room for another of their size.
  const resources = claimName === "" ? undefined : containerInTemplate(template, "mysql").resources;
  // The crash recovery of a snapshot reads its last commits from the binary log. But with that log
  // on, a replayed XA PREPARE would not survive the shutdown, so a replay gets a second run.
  const recoversFirst = source.snapshot !== undefined && until !== undefined && last === undefined;
  const hasBinaryLog = !recoversFirst && (source.snapshot !== undefined || last?.needsBinaryLog);
  const options = [
    `--datadir=${binlogReplayDirectory(POD_PATHS.volume)}`,
    `--init-file=${POD_PATHS.run}/init.sql`,
    ...REPLAY_MYSQLD_OPTIONS,
    ...hasBinaryLog ? BINARY_LOG_MYSQLD_OPTIONS : [],
  ];
  const firstRun = recoversFirst ? RECOVERY_MYSQLD_OPTIONS : [];
  const server = temporaryServerContainer(template, options, resources, firstRun);
  const job = renderJob(metadata, template, source, {
    // Kubernetes provisions a new volume where its first Pod runs. A Job that creates a member's
    // volume must therefore use the members' affinity. A restore test (temporary volume) and an
    // in-place restore (existing volume) do not need that affinity.
    ...(claimName !== "" && inPlace === undefined &&
      { affinity: affinityForVolumeProvisioning(template) }),
    initContainers: [
      mysqldConfigInitContainer(template, clusterName, JOB_RESOURCES),
      ...inPlace?.previousData === "Delete" ? [validateContainer(template)] : [],
      unpack.container,
      server,
    ],
    containers: [program(RESTORE_CONTAINER, [last?.verb ?? "replay", ...args]).container],
    volumes: [
      ...template.spec.volumes ?? [],
      ...unpack.volumes,
      { name: volume, persistentVolumeClaim: { claimName } },
    ],
  });
  return withoutRetryOfPermanentFailure(job);
}

/** Renders a restore to a temporary volume, which is deleted with the Pod. */
export function renderScratchRestoreJob(
  metadata: ObjectMeta,
  target: Omit<RestoreDestination, "claimName" | "inPlace" | "volume"> & {
    readonly cluster: Cluster | undefined;
  },
  source: RestoreSource,
): Job {
  const { cluster, template } = target;
  const mounts = containerInTemplate(template, "mysql").volumeMounts ?? [];
  const volume = mounts.find(({ mountPath }) => mountPath === POD_PATHS.volume)?.name ?? "";
  const job = renderRestoreJob(metadata, { ...target, volume, claimName: "" }, source);
  const [scratch = { name: volume, emptyDir: {} }] = cluster
    ? temporaryDataVolume(template, cluster, source.snapshot)
    : [];
  const pod = job.spec.template?.spec;
  if (pod === undefined) throw new Error("the rendered restore Job has no Pod spec");
  const volumes = (pod.volumes ?? []).map((one) => one.name === volume ? scratch : one);
  const withScratch = { ...job.spec.template, spec: { ...pod, volumes } };
  return { ...job, spec: { ...job.spec, template: withScratch } };
}

/**
 * Renders the status patch that ends the Cluster's group. Each member then moves its data aside when
 * it starts, and the first one creates a new group on the data that a Job has put on its volume.
 * Send it only while no member has a Pod.
 */
export function renderRestartOnRestoredData(
  { status }: Cluster,
  restore: NonNullable<BootstrapStatus["restore"]>,
  point: RecoveryPoint | undefined,
): object {
  const before = status?.bootstrap;
  const endedGroup = before?.groupName ?? before?.restore?.endedGroup;
  const none = { instance: null, serverUuid: null, intentAt: null, groupName: null, at: null };
  const reset = before?.restore?.isStandby && { isStandby: null };
  return {
    bootstrap: { ...none, restore: { ...reset, ...restore, ...(endedGroup && { endedGroup }) } },
    recovery: null,
    // The status keeps the point that the Job has reached, because the Job may be deleted.
    restoredTo: renderRecoveryPointPatch(point),
  };
}

/** A retry after a permanent failure would only repeat the work and fail again. */
export function withoutRetryOfPermanentFailure(job: Job): Job {
  const onExitCodes = { operator: "In", values: [PERMANENT_FAILURE_EXIT_CODE] };
  // The first matching rule applies, so the exit code of a disrupted Pod does not fail the Job.
  const rules = [...job.spec.podFailurePolicy?.rules ?? [], { action: "FailJob", onExitCodes }];
  return { ...job, spec: { ...job.spec, podFailurePolicy: { rules } } };
}

/**
 * An init container that validates mysqld's configuration. If the server image cannot be pulled or
 * mysqld rejects a setting, the restore thus fails before it has deleted any data.
 */
function validateContainer(template: PodTemplateSpec): Container {
  const script = `exec mysqld --defaults-file=${POD_PATHS.run}/my.cnf --validate-config`;
  return { ...mysqlImageScriptContainer(template, script, JOB_RESOURCES), name: "validate" };
}

/** A Cluster's folder in its archive's storage, or undefined if it has no archive. */
export function archiveSourceOf(
  cluster: Cluster | undefined,
  until?: RecoveryTargetSpec,
): RestoreSource | undefined {
  const parsed = parseSpecInEffect(cluster);
  if (!cluster || !parsed.ok || parsed.spec.archive === undefined) return undefined;
  const { encryptionKeySecret, storageProvider } = structuredClone(parsed.spec.archive);
  const cloud = cloudStorageOf(storageProvider);
  // A new Cluster's own ServiceAccount has no cloud identity.
  if (cloud && !cloud.credentialsSecret) {
    cloud.serviceAccountName ??= agentServiceAccountName(cluster.metadata.name);
  }
  return {
    storageProvider,
    encryptionKeySecret: until?.encryptionKeySecret ?? encryptionKeySecret,
    archiveKeySecret: encryptionKeySecret,
    path: clusterStorageRoot(storagePrefixOf(storageProvider), cluster.metadata),
  };
}
