// The Job that restores a physical backup to the volume of a Cluster's first member. The member
// moves the data into place when it starts (src/agent/init/scripts.ts). Pure.

import type { Container, Job, PodTemplateSpec } from "../../api/kinds.ts";
import { PERMANENT_FAILURE, POD_PATHS, replayingDirectory } from "../../api/agent/pod-paths.ts";
import type { PreviousData } from "../../api/backup/restore.ts";
import { renderUntil, type UntilSpec } from "../../api/backup/recovery-target.ts";
import type { ObjectMeta } from "../../kube/object.ts";
import { configContainer, containerOf, scratchServer, serverContainer } from "./job-pod.ts";
import { provisioningAffinity } from "../placement.ts";
import { JOB_RESOURCES, renderJob, storageContainer } from "./storage-job.ts";
import type { Storage } from "./storage-volumes.ts";

export type RestoreSource = Storage & { readonly path: string };

export type RestoreTarget = {
  readonly clusterName: string;
  /** The members' Pod template. */
  readonly template: PodTemplateSpec;
  /** The name of the data volume in the template. */
  readonly volume: string;
  readonly claimName: string;
  readonly until?: UntilSpec | undefined;
  /** The Restore, if the volume holds the data of a stopped Cluster. */
  readonly inPlace?: { readonly uid: string; readonly previousData: PreviousData };
};

/** The container that reports the result in its termination message. */
export const RESTORE_CONTAINER = "restore";
/** The container that downloads the backup. */
export const UNPACK_CONTAINER = "unpack";
/** Options of the temporary server that replays archived binary logs. */
export const REPLAY_SETTINGS = [
  // The restored data must not get the old group's metadata.
  "--replicate-wild-ignore-table=mysql_innodb_cluster_metadata%.%",
  // No member has this ID. A server skips transactions that carry its own server ID.
  `--server-id=${2 ** 32 - 1}`,
  "--replica-parallel-workers=4",
  "--innodb-flush-log-at-trx-commit=0",
];

/**
 * The containers write mysqld's configuration, download the backup, start a temporary server on it
 * with the members' version and settings, and then replay and verify. The server first sets this
 * Cluster's passwords, because those in the backup are unknown.
 */
export function renderRestoreJob(
  metadata: ObjectMeta,
  target: RestoreTarget,
  source: RestoreSource,
): Job {
  const { claimName, clusterName, inPlace, template, until, volume } = target;
  const inPlaceArgs = inPlace === undefined
    ? []
    : ["--beside", inPlace.uid, "--previous-data", inPlace.previousData];
  const args = ["--path", source.path, "--until", renderUntil(until), ...inPlaceArgs];
  const program = (name: string, command: readonly string[]) =>
    storageContainer(template, {
      name,
      args: ["backup", ...command],
      mounts: containerOf(template, "config").volumeMounts ?? [],
    }, { ...source, archiveKeySecret: until?.encryptionKeySecret });
  const unpack = program(UNPACK_CONTAINER, ["restore", ...args, "--next-step", "Replay"]);
  const server = scratchServer(template, [
    `--datadir=${replayingDirectory(POD_PATHS.volume)}`,
    `--init-file=${POD_PATHS.run}/init.sql`,
    ...REPLAY_SETTINGS,
  ]);
  const job = renderJob(metadata, template, source, {
    // A restore test has no claim, and the volume of an in-place restore already exists.
    ...(claimName !== "" && inPlace === undefined && { affinity: provisioningAffinity(template) }),
    initContainers: [
      configContainer(template, clusterName, JOB_RESOURCES),
      ...inPlace?.previousData === "Delete" ? [validateContainer(template)] : [],
      unpack.container,
      server,
    ],
    containers: [program(RESTORE_CONTAINER, ["replay", ...args]).container],
    volumes: [
      ...template.spec.volumes ?? [],
      ...unpack.volumes,
      { name: volume, persistentVolumeClaim: { claimName } },
    ],
  });
  // A retry after a permanent failure would only download the backup and fail again.
  const onExitCodes = { operator: "In", values: [PERMANENT_FAILURE] };
  const podFailurePolicy = { rules: [{ action: "FailJob", onExitCodes }] };
  return { ...job, spec: { ...job.spec, podFailurePolicy } };
}

/** Finds an image that cannot be pulled, or a refused setting, before any data is deleted. */
function validateContainer(template: PodTemplateSpec): Container {
  const script = `exec mysqld --defaults-file=${POD_PATHS.run}/my.cnf --validate-config`;
  return { ...serverContainer(template, script, JOB_RESOURCES), name: "validate" };
}
