// Pure: the Job that brings a physical backup to the volume of a Cluster's first member, which takes it up when it starts
// (src/agent/init/scripts.ts).

import type { Container, Job, PodTemplateSpec } from "../../api/kinds.ts";
import { PERMANENT_FAILURE, PLACES, replayingDirectory } from "../../api/agent/pod-paths.ts";
import type { PreviousData } from "../../api/backup/restore.ts";
import { renderUntil, type UntilSpec } from "../../api/backup/recovery-target.ts";
import type { ObjectMeta } from "../../kube/object.ts";
import { containerOf, filesContainer, scratchServer, serverContainer } from "./job-pod.ts";
import { firstUserAffinity } from "../placement.ts";
import { PROGRAM_RESOURCES, renderJob, storageContainer } from "./storage-job.ts";
import type { Storage } from "./storage-volumes.ts";

export type Source = Storage & { readonly path: string };

export type Target = {
  readonly clusterName: string;
  /** The members'. */
  readonly template: PodTemplateSpec;
  /** As the template's containers mount it. */
  readonly volume: string;
  readonly claimName: string;
  readonly until?: UntilSpec | undefined;
  /** The Restore, if the volume holds the data of a stopped Cluster. */
  readonly inPlace?: { readonly uid: string; readonly previousData: PreviousData };
};

/** The container that says what came of it. */
export const RESTORE_CONTAINER = "restore";
/** The container that downloads the backup. */
export const UNPACK_CONTAINER = "unpack";
/** Of a server that applies archived logs. */
export const REPLAY_SETTINGS = [
  // The backup has nothing of the old group.
  "--replicate-wild-ignore-table=mysql_innodb_cluster_metadata%.%",
  // No member has this number. Transactions of a server with the same one would count as its own, and be left out.
  `--server-id=${2 ** 32 - 1}`,
  "--replica-parallel-workers=4",
  "--innodb-flush-log-at-trx-commit=0",
];

/**
 * Its containers write the members' files, download the backup, run a server with the members'
 * version and settings on it, and replay and verify. The server gets this Cluster's passwords
 * first, because those of the backup are not known.
 */
export function renderRestoreJob(metadata: ObjectMeta, target: Target, source: Source): Job {
  const { claimName, clusterName, inPlace, template, until, volume } = target;
  const beside = inPlace === undefined
    ? []
    : ["--beside", inPlace.uid, "--previous-data", inPlace.previousData];
  const args = ["--path", source.path, "--until", renderUntil(until), ...beside];
  const program = (name: string, command: readonly string[]) =>
    storageContainer(template, {
      name,
      args: ["backup", ...command],
      mounts: containerOf(template, "config").volumeMounts ?? [],
    }, { ...source, archiveKeySecret: until?.encryptionKeySecret });
  const unpack = program(UNPACK_CONTAINER, ["restore", ...args, "--next-step", "Replay"]);
  const server = scratchServer(template, [
    `--datadir=${replayingDirectory(PLACES.volume)}`,
    `--init-file=${PLACES.run}/init.sql`,
    ...REPLAY_SETTINGS,
  ]);
  const job = renderJob(metadata, template, source, {
    // A drill has no claim, and an in-place restore has a volume that exists.
    ...(claimName !== "" && inPlace === undefined && { affinity: firstUserAffinity(template) }),
    initContainers: [
      filesContainer(template, clusterName, PROGRAM_RESOURCES),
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
  // Another try would download the backup again and be refused again.
  const onExitCodes = { operator: "In", values: [PERMANENT_FAILURE] };
  const podFailurePolicy = { rules: [{ action: "FailJob", onExitCodes }] };
  return { ...job, spec: { ...job.spec, podFailurePolicy } };
}

/** Finds an image that cannot be pulled, or a refused setting, before any data is deleted. */
function validateContainer(template: PodTemplateSpec): Container {
  const script = `exec mysqld --defaults-file=${PLACES.run}/my.cnf --validate-config`;
  return { ...serverContainer(template, script, PROGRAM_RESOURCES), name: "validate" };
}
