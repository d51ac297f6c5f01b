// Pure: the Job that brings a physical backup to the volume of a Cluster's first member, which takes it up when it starts
// (src/agent/init/scripts.ts).

import type { Job, PodSpec, PodTemplateSpec } from "../api/kinds.ts";
import { PLACES, replayingDirectory } from "../api/places.ts";
import { renderUntil, type UntilSpec } from "../api/until.ts";
import type { ObjectMeta } from "../kube/object.ts";
import { containerOf, filesContainer, scratchServer } from "./beside-members.ts";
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
  /** More for the programs that restore. */
  readonly args?: readonly string[];
};

/** The container that says what came of it. */
export const RESTORE_CONTAINER = "restore";
/** Of a server that applies archived logs. */
export const REPLAY_SETTINGS = [
  // The backup has nothing of the old group.
  "--replicate-wild-ignore-table=mysql_innodb_cluster_metadata%.%",
  // No member has this number. Transactions of a server with the same one would count as its own, and be left out.
  `--server-id=${2 ** 32 - 1}`,
  "--replica-parallel-workers=4",
  "--innodb-flush-log-at-trx-commit=0",
];

export function renderRestoreJob(metadata: ObjectMeta, target: Target, source: Source): Job {
  const { claimName, template, until, volume } = target;
  const pod = until === undefined ? restoreOnly(target, source) : restoreUntil(target, source);
  return renderJob(metadata, template, source, {
    ...pod,
    volumes: [...pod.volumes ?? [], { name: volume, persistentVolumeClaim: { claimName } }],
  });
}

function restoreOnly({ args = [], template, volume }: Target, source: Source): Partial<PodSpec> {
  const { container, volumes } = storageContainer(template, {
    name: RESTORE_CONTAINER,
    args: ["backup", "restore", "--path", source.path, ...args],
    mounts: [
      { name: volume, mountPath: PLACES.volume, subPath: "mysql" },
      { name: "tmp", mountPath: "/tmp" },
    ],
  }, source);
  return { containers: [container], volumes: [{ name: "tmp", emptyDir: {} }, ...volumes] };
}

/**
 * Then a server has to run on the data, which applies the archived logs. Its accounts get this Cluster's passwords first,
 * because nobody here knows those of the backup.
 */
function restoreUntil(
  { args = [], clusterName, template, until }: Target,
  source: Source,
): Partial<PodSpec> {
  const mounts = containerOf(template, "config").volumeMounts ?? [];
  const program = (name: string, verb: string) =>
    storageContainer(template, {
      name,
      args: ["backup", verb, "--path", source.path, "--until", renderUntil(until), ...args],
      mounts,
    }, { ...source, archiveKeySecret: until?.encryptionKeySecret });
  const { container: unpack, volumes } = program("unpack", "restore");
  const server = scratchServer(template, [
    `--datadir=${replayingDirectory(PLACES.volume)}`,
    `--init-file=${PLACES.run}/init.sql`,
    ...REPLAY_SETTINGS,
  ]);
  return {
    initContainers: [filesContainer(template, clusterName, PROGRAM_RESOURCES), unpack, server],
    containers: [program(RESTORE_CONTAINER, "replay").container],
    volumes: [...template.spec.volumes ?? [], ...volumes],
  };
}
