// Pure: parts for Pods that work for a Cluster and are no members, taken from the members' own template: the very images,
// files, rights and place. They hold no member's volume unless somebody mounts it.

import { type Cluster, parseClusterSpec } from "../../api/cluster/cluster.ts";
import type { Container, PodTemplateSpec, StatefulSet, Volume } from "../../api/kinds.ts";
import { podName } from "../../api/names.ts";
import { PLACES, SCRATCH_ENDED, SCRATCH_ERRORS } from "../../api/agent/pod-paths.ts";

export type Resources = NonNullable<Container["resources"]>;

/** A program of the server's image. POSIX sh, in the words of Kubernetes: it reads `$$` as `$`. */
export function serverContainer(
  template: PodTemplateSpec,
  script: string,
  resources: Resources,
): Container {
  const {
    lifecycle: _end,
    ports: _in,
    readinessProbe: _ready,
    startupProbe: _up,
    ...same
  } = containerOf(template, "mysql");
  const path =
    'PATH="$PATH:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:/usr/libexec"';
  return { ...same, command: ["/bin/sh", "-c", `${path}; ${script}`], resources };
}

/** Writes the files of the first member's server. */
export function filesContainer(
  template: PodTemplateSpec,
  clusterName: string,
  resources: Resources,
): Container {
  const container = containerOf(template, "config");
  const env = (container.env ?? []).map((one) =>
    one.name === "POD_NAME" ? { name: one.name, value: podName(clusterName, 0) } : one
  );
  return { ...container, env, resources };
}

/** Of the members' template. @throws when there is none: it was not made by this operator */
export function containerOf({ spec }: PodTemplateSpec, name: string): Container {
  const found = [...spec.initContainers ?? [], ...spec.containers].find((one) => one.name === name);
  if (found === undefined) throw new Error(`the members' template has no container ${name}`);
  return found;
}

/**
 * Where a server that is no member has its data: as large as a member's volume, under the same name, and gone with the Pod.
 * Where members have no volumes it is an empty folder of the node, which is in the template.
 */
export function scratchVolume(template: PodTemplateSpec, cluster: Cluster): Volume[] {
  const parsed = parseClusterSpec(cluster.spec);
  const claim = parsed.ok ? parsed.spec.volumeClaimTemplate : undefined;
  if (claim === undefined) return [];
  const mounts = containerOf(template, "mysql").volumeMounts ?? [];
  const name = mounts.find(({ mountPath }) => mountPath === PLACES.volume)?.name ?? "";
  const { accessModes, resources, storageClassName } = claim.spec;
  const spec = {
    ...{ accessModes, resources },
    ...(storageClassName !== undefined && { storageClassName }),
  };
  return [{ name, ephemeral: { volumeClaimTemplate: { spec } } } as Volume];
}

/** An empty directory in place of each claim of a member. */
export function emptyClaimVolumes({ spec }: StatefulSet): Volume[] {
  const claims = spec.volumeClaimTemplates ?? [];
  return claims.map((claim) => ({ name: claim.metadata?.name ?? "", emptyDir: {} }));
}

/** Over the members' own options. It is of no group, runs no events of the users, and nobody reaches it from outside. */
const OPTIONS = [
  "--persisted-globals-load=OFF",
  "--skip-log-bin",
  "--event-scheduler=OFF",
  "--offline-mode=OFF",
  "--super-read-only=OFF",
  "--read-only=OFF",
  "--bind-address=127.0.0.1",
  "--innodb-dedicated-server=OFF",
  "--innodb-buffer-pool-size=128M",
  "--innodb-redo-log-capacity=64M",
];

/**
 * mysqld exits with 16 to ask for a restart at the end of a clone, if MYSQLD_PARENT_PID names its
 * parent. Its first errors are copied to a file, because the program beside it cannot read this
 * container's log. The container then stays, or the kubelet would start the server again while its
 * files are stored. The script avoids `$$` and `$(`, which Kubernetes expands.
 */
function scriptOf(more: readonly string[]): string {
  const ended = `${PLACES.run}/${SCRATCH_ENDED}`;
  const options = [`--defaults-file=${PLACES.run}/my.cnf`, ...OPTIONS, ...more].join(" ");
  const serve = "code=16; while [ $code -eq 16 ]; do " +
    `/bin/sh -c 'export MYSQLD_PARENT_PID=$PPID; exec mysqld "$@"' mysqld ${options}; code=$?; ` +
    `done; echo $code > ${ended}.new`;
  const copyErrors = `set --; while IFS= read -r line; do printf '%s\\n' "$line" >&2; ` +
    `case $line in *'[ERROR]'*) [ $# -lt 20 ] && set -- "$@" x && ` +
    `printf '%s\\n' "$line" >> ${PLACES.run}/${SCRATCH_ERRORS};; esac; done`;
  return `{ ${serve}; } 2>&1 | { ${copyErrors}; }; mv ${ended}.new ${ended}; ` +
    "trap 'exit 0' TERM; while :; do sleep 5; done";
}

/**
 * A server of the members' version on a volume that is no member's, as a sidecar: it ends with the Pod. `options` are more of
 * mysqld's.
 */
export function scratchServer(
  template: PodTemplateSpec,
  options: readonly string[] = [],
): Container {
  const resources = { requests: { cpu: "100m", memory: "640Mi" } };
  const container = serverContainer(template, scriptOf(options), resources);
  return { ...container, restartPolicy: "Always" };
}
