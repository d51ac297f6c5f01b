// Renders containers and volumes for Pods that are not members, such as Job Pods. Pure. The
// containers are copied from the members' Pod template, so they have the same images, files and
// security context. They mount a member's data volume only if the caller adds it.

import type { VolumeSnapshotStatus } from "../../api/backup/volume-snapshot.ts";
import type { Cluster, ClusterSpec } from "../../api/cluster/cluster.ts";
import { parseSpecInEffect } from "../../api/cluster/last-valid-spec.ts";
import { isOnEmptyDir } from "../../api/cluster/volume-move.ts";
import type {
  Container,
  PersistentVolumeClaim,
  PodTemplateSpec,
  StatefulSet,
  Volume,
} from "../../api/kinds.ts";
import { SERVER_IMAGE_ANNOTATION } from "../../api/labels.ts";
import {
  POD_PATHS,
  TEMP_SERVER_ERRORS_FILE,
  TEMP_SERVER_EXIT_CODE_FILE,
  temporaryDirectoryOn,
} from "../../api/agent/pod-paths.ts";
import { quantityValue } from "../../api/quantity.ts";
import type { KubeObject } from "../../kube/object.ts";
import {
  containerInTemplate,
  mysqlImageScriptContainer,
  type Resources,
} from "../member-template.ts";
import { renderLogFilter } from "../../mysql/error-text.ts";
import { withSnapshotSource } from "./snapshot-source.ts";

/**
 * Returns the data volume of a temporary server: an ephemeral volume with the name of a member's data
 * volume. It is like that volume, except where spec.jobVolume differs. Returns an empty list if
 * neither gives a size. In that case, the Pod template already has an emptyDir for the data.
 * The copy of a snapshot has the StorageClass of its original, and at least its size.
 */
export function temporaryDataVolume(
  template: PodTemplateSpec,
  cluster: Cluster,
  snapshot?: VolumeSnapshotStatus,
): Volume[] {
  const parsed = parseSpecInEffect(cluster);
  if (!parsed.ok) return [];
  const { jobVolume = {}, volumeClaimTemplate } = parsed.spec;
  const wanted = snapshot ? fitToSnapshot(jobVolume, snapshot) : jobVolume;
  const members = isOnEmptyDir(template) ? undefined : volumeClaimTemplate.spec;
  const storage = wanted.size ?? cluster.status?.volumeSize ??
    members?.resources.requests["storage"];
  if (storage === undefined) return [];
  const mounts = containerInTemplate(template, "mysql").volumeMounts ?? [];
  const name = mounts.find(({ mountPath }) => mountPath === POD_PATHS.volume)?.name ?? "";
  const storageClassName = wanted.storageClassName ?? cluster.status?.volumeClass ??
    members?.storageClassName;
  // Another StorageClass may have another driver, which lacks the members' attributes class and modes.
  const like = storageClassName === members?.storageClassName ? members : undefined;
  const attributes = wanted.volumeAttributesClassName ?? like?.volumeAttributesClassName;
  const resources = wanted.size === undefined ? members?.resources : undefined;
  const empty = {
    accessModes: like?.accessModes ?? ["ReadWriteOnce"],
    resources: { ...resources, requests: { ...resources?.requests, storage } },
    ...(storageClassName !== undefined && { storageClassName }),
    ...(attributes && { volumeAttributesClassName: attributes }),
  };
  const spec = snapshot
    ? withSnapshotSource(empty as PersistentVolumeClaim["spec"], snapshot)
    : empty;
  // A restored copy of the claim would have no owner, and nothing would remove it.
  const metadata = { labels: { "velero.io/exclude-from-backup": "true" } };
  return [{ name, ephemeral: { volumeClaimTemplate: { metadata, spec } } } as Volume];
}

type JobVolume = NonNullable<ClusterSpec["jobVolume"]>;

function fitToSnapshot(
  wanted: JobVolume,
  { size, storageClassName }: VolumeSnapshotStatus,
): JobVolume {
  const isLarger = Number(quantityValue(wanted.size ?? 0)) > Number(quantityValue(size ?? 0));
  return { storageClassName, size: isLarger ? wanted.size : size };
}

/**
 * The mysqld options in which the temporary server differs from a member. It joins no group, runs
 * no scheduled events and listens only on the loopback address.
 */
const SCRATCH_OPTIONS = [
  "--persisted-globals-load=OFF",
  "--skip-log-bin",
  "--event-scheduler=OFF",
  "--offline-mode=OFF",
  "--super-read-only=OFF",
  "--read-only=OFF",
  "--bind-address=127.0.0.1",
  `--tmpdir=${temporaryDirectoryOn(POD_PATHS.volume)}`,
  "--innodb-dedicated-server=OFF",
  "--innodb-buffer-pool-size=128M",
  "--innodb-redo-log-capacity=64M",
  // The user's limits for applications must not end or refuse the Job's sessions.
  "--wait-timeout=31536000",
  "--max-connections=151",
  "--max-user-connections=0",
];

/** This variable holds further options, which depend on the resources (job-resources.ts). */
export const SERVER_SIZES_VARIABLE = "MYSQLD_SIZES";
export const SMALL_SERVER_RESOURCES: Resources = { requests: { cpu: "100m", memory: "640Mi" } };

/**
 * Renders the shell script that runs the temporary mysqld.
 *
 * The script restarts mysqld after a clone. mysqld requests that restart by exiting with code 16,
 * provided that MYSQLD_PARENT_PID is set. After any other exit the script keeps running, so that
 * the kubelet does not restart mysqld while its files are being uploaded.
 *
 * The script also copies mysqld's first errors to a file, because the backup program cannot read
 * this container's log. It avoids `$$` and `$(`, which Kubernetes would expand.
 */
function renderScratchScript(more: readonly string[], firstRun: readonly string[]): string {
  const ended = `${POD_PATHS.run}/${TEMP_SERVER_EXIT_CODE_FILE}`;
  const options = [
    `--defaults-file=${POD_PATHS.run}/my.cnf`,
    ...SCRATCH_OPTIONS,
    ...more,
    `$${SERVER_SIZES_VARIABLE}`,
  ].join(
    " ",
  );
  const first = firstRun.length === 0 ? "" : `mysqld ${options} ${firstRun.join(" ")} || code=$?; `;
  // mysqld exits with code 16 to request a restart, so start it again in that case. Write any other
  // exit code to a file.
  const serve = `mkdir -p ${temporaryDirectoryOn(POD_PATHS.volume)}; ` +
    `code=16; ${first}while [ $code -eq 16 ]; do ` +
    `/bin/sh -c 'export MYSQLD_PARENT_PID=$PPID; exec mysqld "$@"' mysqld ${options}; code=$?; ` +
    `done; echo $code > ${ended}.new`;
  // Pass mysqld's output on to the container's log, and copy the first 20 error lines to a file.
  const copyErrors = "set --; " + renderLogFilter(
    `printf '%s\\n' "$line" >&2; case $line in *'[ERROR]'*) [ $# -lt 20 ] && set -- "$@" x && ` +
      `printf '%s\\n' "$line" >> ${POD_PATHS.run}/${TEMP_SERVER_ERRORS_FILE};; esac`,
  );
  // Run mysqld and pipe its output through the error filter. Then rename the exit code file to its
  // final name, which tells the backup program that mysqld has exited. Sleep until SIGTERM.
  return `{ ${serve}; } 2>&1 | { ${copyErrors}; }; mv ${ended}.new ${ended}; ` +
    "trap 'exit 0' TERM; while :; do sleep 5; done";
}

/**
 * A temporary mysqld of the members' version. It is a native sidecar, so it stops when the Pod's
 * main container exits. `options` are additional mysqld options. If `firstRun` has further ones,
 * mysqld first runs with those too, and must shut down by itself.
 */
export function temporaryServerContainer(
  template: PodTemplateSpec,
  options: readonly string[] = [],
  resources = SMALL_SERVER_RESOURCES,
  firstRun: readonly string[] = [],
): Container {
  const script = renderScratchScript(options, firstRun);
  return { ...mysqlImageScriptContainer(template, script, resources), restartPolicy: "Always" };
}

/** While a change is refused, Jobs use the server image that a member runs. */
export function withServerImageOf(
  member: KubeObject | undefined,
  statefulSet: StatefulSet,
): StatefulSet {
  const image = member?.metadata.annotations?.[SERVER_IMAGE_ANNOTATION];
  if (image === undefined) return statefulSet;
  const copy = structuredClone(statefulSet);
  for (const name of ["mysql", "initialize"]) {
    containerInTemplate(copy.spec.template, name).image = image;
  }
  return copy;
}
