// Renders the Job that takes a backup. Pure. For a physical backup, its Pod runs a temporary server
// of the members' version on a scratch volume. The backup program (src/backup) clones a member into
// that server, stops it and uploads its files.

import {
  type Backup,
  type BackupSpec,
  BASE_VARIABLE,
  DUMP_SUFFIX,
  ENCRYPTED_DUMP_SUFFIX,
  isLogicalDump,
  NEW_BASE,
} from "../../api/backup/backup.ts";
import { FULL_BECAUSE_ANNOTATION, proposedBaseOf } from "../../api/backup/base.ts";
import { snapshotClassOf } from "../../api/backup/volume-snapshot.ts";
import { shortHash } from "../../base/hash.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import type { Container, Job, StatefulSet } from "../../api/kinds.ts";
import { clusterStorageRoot, transactionHistoryId } from "../../api/backup/log-archive.ts";
import { backupJobName } from "../../api/names.ts";
import { storagePrefixOf } from "../../api/backup/storage-provider.ts";
import {
  SMALL_SERVER_RESOURCES,
  temporaryDataVolume,
  temporaryServerContainer,
} from "../jobs/job-pod.ts";
import { renderSingleContainerJob } from "../jobs/plain-job.ts";
import { withoutRetryOfPermanentFailure } from "../jobs/restore-job.ts";
import {
  containerWithBackupStorage,
  escapeVariableReferences,
  JOB_RESOURCES,
  jobMetadata,
  renderJob,
} from "../jobs/storage-job.ts";
import { findUnfitMembers, withUnfitMembers } from "../jobs/unfit-members.ts";
import { containerInTemplate, mysqldConfigInitContainer } from "../member-template.ts";
import { affinityForCloning } from "../placement.ts";
import type { BackupReconcileInput } from "./snapshot.ts";
import { renderSnapshotJob } from "./volume-snapshot/render-jobs.ts";

export const BACKUP_CONTAINER = "backup";

/**
 * How long a finished backup Job is kept. The time is short because the Job's Pod holds a volume as
 * large as a member's data volume. If the Job is deleted before the operator reads its result, a
 * new Job finds the finished backup in the storage and reports it.
 */
const BACKUP_JOB_TTL_SECONDS = 900;

export function renderBackupJob(
  input: BackupReconcileInput & { readonly cluster: Cluster; readonly statefulSet: StatefulSet },
): Job {
  const { backup, cluster, jobs, parsed, reports, statefulSet } = input;
  if (!parsed.ok) throw new Error("cannot render a Job for an invalid Backup");
  const { spec } = parsed;
  const { template } = statefulSet.spec;
  const storagePath = backupStoragePath(backup, cluster, spec);
  const path = ["--path", storagePath];
  const name = backupJobName(backup.metadata, jobs.length);
  const metadata = jobMetadata(name, backup, cluster.metadata.name);
  const unfitMembers = [...findUnfitMembers(cluster, reports).keys()];
  const databases = spec.executor?.mysqldump?.databases.map(({ name }) => name);
  if (databases !== undefined) {
    const encrypt = spec.encryptionKeySecret ? ["--encrypt", "true"] : [];
    return withoutRetryOfPermanentFailure(renderSingleContainerJob(metadata, template, {
      name: BACKUP_CONTAINER,
      args: ["backup", "dump", "--databases", JSON.stringify(databases), ...path, ...encrypt],
      storage: spec,
      unfitMembers,
    }));
  }
  const program = (name: string, args: readonly string[]) =>
    containerWithBackupStorage(template, {
      name,
      args: ["backup", ...args, ...path],
      mounts: containerInTemplate(template, "config").volumeMounts ?? [],
    }, spec);
  const { bootstrap, recovery } = cluster.status ?? {};
  const verify = spec.executor?.physical?.verify ?? "Check";
  const epoch = transactionHistoryId({ bootstrap, restarts: recovery?.restarts }) ?? "";
  const createArgs = ["--backup-name", backup.metadata.name, "--verify", verify, "--epoch", epoch];
  if (snapshotClassOf(spec) !== undefined) {
    const settings = { cluster, createArgs, metadata, spec, template, unfitMembers };
    return withShortLife(renderSnapshotJob(input, { ...settings, path: storagePath }));
  }
  const { container, volumes } = program(BACKUP_CONTAINER, ["create", ...createArgs]);
  const job = renderJob(metadata, template, spec, {
    affinity: affinityForCloning(template),
    initContainers: [
      program("check", ["check"]).container, // test the storage before starting a server
      mysqldConfigInitContainer(template, cluster.metadata.name, JOB_RESOURCES),
      { ...containerInTemplate(template, "initialize"), resources: SMALL_SERVER_RESOURCES },
      temporaryServerContainer(template),
    ],
    containers: [withBase(withUnfitMembers(container, unfitMembers), backup)],
    volumes: [
      ...template.spec.volumes ?? [],
      ...temporaryDataVolume(template, cluster),
      ...volumes,
    ],
  });
  return withShortLife(job);
}

function withShortLife(job: Job): Job {
  return { ...job, spec: { ...job.spec, ttlSecondsAfterFinished: BACKUP_JOB_TTL_SECONDS } };
}

function withBase(container: Container, backup: Backup): Container {
  const isNewBase = backup.metadata.annotations?.[FULL_BECAUSE_ANNOTATION] !== undefined;
  const base = proposedBaseOf(backup) ?? (isNewBase ? NEW_BASE : undefined);
  if (base === undefined) return container;
  const variable = { name: BASE_VARIABLE, value: escapeVariableReferences(base) };
  return { ...container, env: [...container.env ?? [], variable] };
}

/**
 * Returns a Backup's path in the storage. For a physical backup, this is the prefix that all upload
 * attempts share. For a dump, it is the object key. A dump's key follows the naming of
 * oracle/mysql-operator, but also includes the namespace and part of the UID, so that several
 * namespaces or Kubernetes clusters can share a bucket.
 */
export function backupStoragePath(
  { metadata: { creationTimestamp = "", name, namespace, uid = "" }, status }:
    BackupReconcileInput["backup"],
  { metadata: cluster }: Cluster,
  spec: BackupSpec,
): string {
  const time = creationTimestamp.replace(/[-:]/g, "");
  const prefix = storagePrefixOf(spec.storageProvider);
  if (isLogicalDump(spec)) {
    const unique = `${namespace}-${uid.slice(0, 8)}.${time.replace(/[TZ]/g, "")}`;
    const suffix = spec.encryptionKeySecret ? ENCRYPTED_DUMP_SUFFIX : DUMP_SUFFIX;
    return status?.path ?? `${prefix}${dumpNameOf(cluster.name, name)}.${unique}${suffix}`;
  }
  const root = clusterStorageRoot(prefix, cluster);
  return `${root}/backups/${time}-${uid.slice(0, 8)}`;
}

/** With the rest of a dump's name, this stays below the 255 bytes of a file name. */
const MAX_DUMP_NAME_LENGTH = 130;

export function dumpNameOf(clusterName: string, backupName: string): string {
  const whole = `${clusterName}-${backupName}`;
  if (whole.length <= MAX_DUMP_NAME_LENGTH) return whole;
  const hash = `-${shortHash(whole)}`;
  return whole.slice(0, MAX_DUMP_NAME_LENGTH - hash.length) + hash;
}
