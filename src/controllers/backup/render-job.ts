// The Job that makes a backup. Pure. In its Pod, on a volume that goes with it: the files of a member's server, a server of
// the members' version (a sidecar, so that it ends with the Pod), and the program that has it copy a member, stops it and
// stores its files (src/backup).

import { type BackupSpec, isDump } from "../../api/backup/backup.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import type { Job, StatefulSet } from "../../api/kinds.ts";
import { archiveRoot, epochOf } from "../../api/backup/log-archive.ts";
import { backupJobName } from "../../api/names.ts";
import { prefixOf } from "../../api/backup/storage-provider.ts";
import { containerOf, filesContainer, scratchServer, scratchVolume } from "../jobs/job-pod.ts";
import { renderPlainJob } from "../jobs/plain-job.ts";
import {
  jobMetadata,
  PROGRAM_RESOURCES,
  renderJob,
  storageContainer,
} from "../jobs/storage-job.ts";
import type { BackupSnapshot } from "./snapshot.ts";

export const BACKUP_CONTAINER = "backup";

/**
 * Each finished Pod holds a volume as large as a member's. If the operator misses the result, the
 * next Job finds the backup in the storage.
 */
const KEPT_SECONDS = 900;

export function renderBackupJob(
  { backup, cluster, jobs, parsed, statefulSet }: BackupSnapshot & {
    readonly cluster: Cluster;
    readonly statefulSet: StatefulSet;
  },
): Job {
  if (!parsed.ok) throw new Error("a refused Backup gets no Job");
  const { spec } = parsed;
  const { template } = statefulSet.spec;
  const path = ["--path", pathOf(backup, cluster, spec)];
  const name = backupJobName(backup.metadata, jobs.length);
  const metadata = jobMetadata(name, backup, cluster.metadata.name);
  const databases = spec.executor?.mysqldump?.databases.map(({ name }) => name);
  if (databases !== undefined) {
    return renderPlainJob(metadata, template, {
      name: BACKUP_CONTAINER,
      args: ["backup", "dump", "--databases", JSON.stringify(databases), ...path],
      storage: spec,
    });
  }
  const program = (name: string, args: readonly string[]) =>
    storageContainer(template, {
      ...{ name, args: ["backup", ...args, ...path] },
      mounts: containerOf(template, "config").volumeMounts ?? [],
    }, spec);
  const { bootstrap, recovery } = cluster.status ?? {};
  const verify = spec.executor?.physical?.verify ?? "Check";
  const epoch = epochOf({ bootstrap, restarts: recovery?.restarts }) ?? "";
  const { container, volumes } = program(BACKUP_CONTAINER, [
    ...["create", "--backup-name", backup.metadata.name, "--verify", verify, "--epoch", epoch],
  ]);
  const job = renderJob(metadata, template, spec, {
    initContainers: [
      program("check", ["check"]).container, // a storage that cannot be used costs no server
      filesContainer(template, cluster.metadata.name, PROGRAM_RESOURCES),
      containerOf(template, "initialize"),
      scratchServer(template),
    ],
    containers: [container],
    volumes: [...template.spec.volumes ?? [], ...scratchVolume(template, cluster), ...volumes],
  });
  return { ...job, spec: { ...job.spec, ttlSecondsAfterFinished: KEPT_SECONDS } };
}

/**
 * What the folder of every try begins with, or the key of a dump. That key starts and ends like the original operator's, and
 * is unique among the namespaces and Kubernetes clusters that share a bucket.
 */
export function pathOf(
  { metadata: { creationTimestamp = "", name, namespace, uid = "" }, status }:
    BackupSnapshot["backup"],
  { metadata: cluster }: Cluster,
  spec: BackupSpec,
): string {
  const time = creationTimestamp.replace(/[-:]/g, "");
  const prefix = prefixOf(spec.storageProvider);
  if (isDump(spec)) {
    const unique = `${namespace}-${uid.slice(0, 8)}.${time.replace(/[TZ]/g, "")}`;
    return status?.path ?? `${prefix}${cluster.name}-${name}.${unique}.sql.gz`;
  }
  const root = archiveRoot(prefix, cluster);
  return `${root}/backups/${time}-${uid.slice(0, 8)}`;
}
