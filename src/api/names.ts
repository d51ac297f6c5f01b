// All names derived from a Cluster's name. No other file builds them.
//
// Each derived name has a maximum length, which limits the length N of the Cluster's name:
//   controller-revision-hash label   N-<hash of at most 10>   label value, 63      N <= 52
//   Service N-replicas               N + 9                    DNS-1035 label, 63   N <= 54
//   Pod N-8, its host name and label N + 2                    DNS label, 63        N <= 61
//   AdminAPI cluster name            N                        63                   N <= 63
//   host N-8.N.NAMESPACE.svc.DOMAIN  2N + 72 + domain         DNS name, 253        N <= 84
// The columns are: the derived name, its form or length, its maximum length, and the limit on N.
// The first row is the strictest. The last row assumes the domain cluster.local. MySQL account
// names do not depend on N: `mysql_innodb_cluster_<server_id>` has at most 31 characters, and MySQL
// allows 32.

/**
 * The maximum length of a Cluster's name, which keeps all names and labels derived from it valid.
 * test/unit/api/names.test.ts checks this.
 */
export const MAX_CLUSTER_NAME_LENGTH = 52;
/**
 * A Cluster's name is used in Service names, so it must be a DNS-1035 label: it starts with a
 * letter and has no dots.
 */
export const CLUSTER_NAME_PATTERN = "^[a-z]([-a-z0-9]*[a-z0-9])?$";

/** Largest group that MySQL supports. */
export const MAX_MEMBERS = 9;
/** MySQL account of the agents; its password is in the agent Secret. */
export const AGENT_USER = "mysqlagent";
/** MySQL account of a metrics exporter. */
export const EXPORTER_USER = "mysqlexporter";
/** Key of the password in the root-password, agent and exporter Secrets. */
export const PASSWORD_KEY = "password";
/** Key of the MySQL option file in the metrics exporter's Secret. */
export const OPTION_FILE_KEY = "my.cnf";
/** The default for `metadata.name` in spec.volumeClaimTemplate. */
export const DEFAULT_DATA_VOLUME = "data";
/** The default for `metadata.name` in spec.backupVolumeClaimTemplate. */
export const DEFAULT_BACKUP_VOLUME = "backup";
/** Volumes that the operator adds to every Pod; a claim template may not take their names. */
export const RESERVED_VOLUME_NAMES = [
  "run",
  "tmp",
  "config",
  "user-config",
  "root-password",
  "agent-password",
  "ssl",
  "api-token",
  "agent-files",
  "mysql-slow-log",
] as const;

export const statefulSetName = (clusterName: string): string => clusterName;
export const headlessServiceName = (clusterName: string): string => clusterName;
export const primaryServiceName = (clusterName: string): string => `${clusterName}-primary`;
export const replicasServiceName = (clusterName: string): string => `${clusterName}-replicas`;
export const readableServiceName = (clusterName: string): string => `${clusterName}-readable`;
export const agentSecretName = (clusterName: string): string => `${clusterName}-agent`;
export const exporterSecretName = (clusterName: string): string => `${clusterName}-exporter`;
export const caSecretName = (clusterName: string): string => `${clusterName}-operator-ca`;
export const serviceMonitorName = (clusterName: string): string => `${clusterName}-members`;
export const configMapName = (clusterName: string): string => `${clusterName}-config`;
export const agentServiceAccountName = (clusterName: string): string => `${clusterName}-agent`;
export const agentRoleName = (clusterName: string): string => `${clusterName}-agent`;
export const agentRoleBindingName = (clusterName: string): string => `${clusterName}-agent`;
export const agentLeaseName = (clusterName: string): string => `${clusterName}-agent`;
/** The ConfigMap that lists a Cluster's Databases and Users, and the agents' Role for them. */
export const applicationsName = (clusterName: string): string => `${clusterName}-applications`;
/** The longest name of a User that leaves room for the suffix of its connection Secret. */
export const MAX_USER_NAME_LENGTH = 242;
export const connectionSecretName = (userName: string): string => `${userName}-connection`;
export const disruptionBudgetName = (clusterName: string): string => clusterName;
export const networkPolicyName = (clusterName: string): string => `${clusterName}-members`;
/** The name of the temporary Pod that tests a spec change before a rolling restart. */
export const preflightPodName = (clusterName: string): string => `${clusterName}-trial`;
/** The Job that restores spec.initFrom to the first member's volume before any member starts. */
export const initFromJobName = (clusterName: string): string => `${clusterName}-restore`;
export const podName = (clusterName: string, ordinal: number): string =>
  `${clusterName}-${ordinal}`;

/** The Secret with root's password: spec.rootPasswordSecret if set, otherwise the generated one. */
export function rootPasswordSecretName(
  clusterName: string,
  spec: { readonly rootPasswordSecret?: { name: string } | undefined } = {},
): string {
  return spec.rootPasswordSecret?.name ?? `${clusterName}-root-password`;
}

export type InstanceHostParts = {
  clusterName: string;
  ordinal: number;
  namespace: string;
  /** DNS domain of the Kubernetes cluster, such as `cluster.local`. */
  domain: string;
};

/** Fully qualified DNS name of an instance: its report_host, valid from every namespace. */
export function instanceHost(address: InstanceHostParts): string {
  const { clusterName, ordinal, namespace, domain } = address;
  const pod = podName(clusterName, ordinal);
  return `${pod}.${headlessServiceName(clusterName)}.${namespace}.svc.${domain}`;
}

/**
 * The name of a Pod's data PersistentVolumeClaim. `volume` is the name of the StatefulSet's claim
 * template.
 */
export function dataClaimName(volume: string | undefined, pod: string): string {
  return `${volume ?? DEFAULT_DATA_VOLUME}-${pod}`;
}

/** The claims of the first `count` members. */
export function dataClaimNames(volume: string, cluster: string, count: number): string[] {
  return Array.from({ length: count }, (_, at) => dataClaimName(volume, podName(cluster, at)));
}

/** Job names are limited to 63 characters because their Pods carry the name in a label. */
const MAX_JOB_NAME_LENGTH = 63;

type Named = { readonly name: string; readonly uid?: string | undefined };

/**
 * Builds a Job's name from its owner's name and a suffix (`end`). If the result would be too long,
 * the owner's name is truncated, and part of the owner's UID is added to keep the name unique.
 */
function jobName({ name, uid = "" }: Named, end: string): string {
  if (name.length + end.length <= MAX_JOB_NAME_LENGTH) return name + end;
  const short = `-${uid.slice(0, 8)}${end}`;
  return name.slice(0, MAX_JOB_NAME_LENGTH - short.length).replace(/[.-]+$/, "") + short;
}

/**
 * The name of the Job that takes a Backup. `number` counts the Backup's Jobs from 0. A Backup gets
 * a further Job only if the previous Job's Pod was deleted before the operator read its result.
 * A long name is cut at the same place for every Job, because the Jobs are ordered by name length.
 */
export function backupJobName(backup: Named, number: number): string {
  const first = jobName(backup, "-backup-999").slice(0, -"-999".length);
  return number === 0 ? first : `${first}-${number}`;
}
/** The Job that starts a server on a Backup's volume snapshot. `number` counts as above. */
export const backupProofJobName = (backup: Named, number: number): string =>
  jobName(backup, `-backup-proof-${number}`);
/** The name of the Job that carries out a Restore. */
export const jobNameForRestore = (restore: Named): string => jobName(restore, "-load");
/** The Job that chooses the backup for a Restore that names none. */
export const backupChoiceJobName = (restore: Named): string => jobName(restore, "-choice");

/** The Job that deletes a Backup's data from the storage. */
export const backupDeletionJobName = (backup: Named): string => jobName(backup, "-removal");
/** The Job that compares a recreated Backup with the storage. */
export const backupCheckJobName = (backup: Named): string => jobName(backup, "-check");
/** The Job that marks a Backup as rejected or doubtful in the storage. */
export const backupMarkJobName = (backup: Named): string => jobName(backup, "-mark");

const digitsOf = (time: string): string => time.replace(/\D/g, "");

/** The name of the Backup that a schedule creates for `time` (RFC 3339). */
export const scheduledBackupName = (schedule: string, time: string): string =>
  `${schedule}-${digitsOf(time)}`;
export const restoreTestJobName = (schedule: Named, time: string): string =>
  jobName(schedule, `-drill-${digitsOf(time)}`);
/** The Job that looks for the bases of a schedule's differentials. */
export const baseCheckJobName = (schedule: Named, time: string): string =>
  jobName(schedule, `-bases-${digitsOf(time)}`);
export const isBaseCheckJobName = (job: string): boolean => /-bases-\d+$/.test(job);
/** The Job that compares a Cluster's data. `id` tells one comparison from the next. */
export const verificationJobName = (cluster: Named, id: string): string =>
  jobName(cluster, `-verify-${id}`);
export const isRestoreTestJobName = (job: string): boolean => /-drill-\d+$/.test(job);

/** The ordinal at the end of a Pod's name, or undefined if it has none. */
export function ordinalOf(pod: string): number | undefined {
  const match = /-(0|[1-9][0-9]*)$/.exec(pod);
  return match === null ? undefined : Number(match[1]);
}

/**
 * Returns the image reference `REPOSITORY:VERSION`, or `REPOSITORY:VERSION@DIGEST` if `repository`
 * includes a digest.
 */
export function serverImage(repository: string, version: string): string {
  const [name, digest] = repository.split("@");
  return digest === undefined ? `${name}:${version}` : `${name}:${version}@${digest}`;
}

/** The name of the operator's leader election Lease, and the source component of its Events. */
export const OPERATOR_NAME = "mysql-operator";
