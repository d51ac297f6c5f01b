// Paths and ports in a member's Pod. The operator renders Pods with them, and the agent uses them.

/** The mount points of the volumes in member Pods and Job Pods. */
export const POD_PATHS = {
  /** The data volume. mysqld's data directory is a subdirectory of it. */
  volume: "/var/lib/mysql",
  /** A memory-backed volume that all containers of the Pod share. */
  run: "/run/mysql-operator",
  /** A memory-backed volume that is mounted only in containers that run the operator's image. */
  agent: "/run/mysql-agent",
  /** A small memory-backed volume for the slow query log, shared by mysqld and the agent. */
  slowLog: "/run/mysql-slow-log",
  /** A memory-backed volume with HOSTS_FILE, which mysqld and the agent see as /etc/hosts. */
  hosts: "/run/mysql-hosts",
  config: "/etc/mysql-operator/config",
  userConfig: "/etc/mysql-operator/user",
  rootPassword: "/etc/mysql-operator/root",
  agentPassword: "/etc/mysql-operator/agent",
  /** The metrics exporter's home directory, with its credentials in an option file. */
  exporter: "/etc/mysql-operator/exporter",
  tls: "/etc/ssl/mysql",
  ca: "/etc/mysql-operator/ca",
  /**
   * The backup storage's credentials. This path and the next two exist in backup and restore Pods.
   */
  storageKeys: "/etc/mysql-operator/storage",
  storageVolume: "/var/lib/mysql-backups",
  encryptionKey: "/etc/mysql-operator/encryption",
  /**
   * In Pods that replay binary logs: the encryption keys of the archived logs, if they differ from
   * the backup's encryption key.
   */
  archiveKey: "/etc/mysql-operator/archive-encryption",
  /** In the Pod that copies a running server: the credentials for that server. */
  source: "/etc/mysql-operator/source",
} as const;

/** Where a member's certificate comes from: spec.sslSecret, the Cluster's CA, or mysqld itself. */
export type CertificateSource = "given" | "generated" | "self-signed";
/**
 * In `config`, only while a member's source differs from the spec's: the sources of all members.
 */
export const CERTIFICATE_SOURCES_FILE = "certificate-sources";
/**
 * In `run`: the CAs that the agent trusts, for the plugin. Empty if the agent verifies no member.
 */
export const MEMBERS_CA_FILE = "members-ca.crt";

export const HOSTS_VOLUME_NAME = "operator-hosts";
export const HOSTS_FILE = "hosts";

/** mysqld's data directory on a member's volume. */
export const dataDirectoryOn = (volume: string): string => `${volume}/data`;

/** The directory for mysqld's temporary files, such as those of a sort or an index build. */
export const temporaryDirectoryOn = (volume: string): string => `${volume}/tmp`;

/** The files in the data directory that say that its data must not be copied. */
export const DATA_MARK_FILES = {
  damage: "pages-damaged",
  misnumbering: "gtid-misnumbering",
  applierError: "applier-error",
} as const;

/** A JSON file on the member's volume that tells the agent which backup was restored. */
export const RESTORED_BACKUP_INFO_FILE = "restored.json";

/**
 * A JSON file on the member's volume. It records which backup was last downloaded, and for which
 * recovery target.
 */
export const RESTORE_REQUEST_FILE = "restore-request.json";

/** The directory that holds a backup's data during the download. */
export const backupDownloadDirectory = (volume: string): string => `${volume}/data.restoring`;

/**
 * The directory that holds the restored data until the member starts. It then becomes mysqld's data
 * directory.
 */
export const restoredDataDirectory = (volume: string): string => `${volume}/data.restored`;

/** The directory to which a Restore moves the member's old data. */
export const previousDataDirectory = (volume: string, restoreUid: string): string =>
  `${volume}/data.before-${restoreUid.slice(0, 8)}`;

/**
 * The directory that holds the restored data while a temporary server replays binary logs on it.
 * The copy of a running server is also made in it.
 */
export const binlogReplayDirectory = (volume: string): string => `${volume}/data.replaying`;

/** A file in POD_PATHS.run with the exit code of the temporary mysqld in a backup Pod. */
export const TEMP_SERVER_EXIT_CODE_FILE = "scratch-ended";
/** A file in POD_PATHS.run with the first errors logged by the temporary mysqld in a backup Pod. */
export const TEMP_SERVER_ERRORS_FILE = "scratch-errors";

/** Exit code of a backup command whose failure is permanent, so that its Job does not retry. */
export const PERMANENT_FAILURE_EXIT_CODE = 3;
/** Exit code of `agent init` if the mounted configuration does not have the expected hash. */
export const STALE_CONFIG_EXIT_CODE = 4;

export const MYSQL_PORT = 3306;
/** The agent serves probes, metrics and the preStop hook on this port. */
export const AGENT_PORT = 10_512;
/** Prometheus' mysqld_exporter serves /metrics on this port. */
export const EXPORTER_PORT = 9104;

/** The exit code of initialize.sh if the volume has data that is not this member's. */
export const FOREIGN_VOLUME_EXIT_CODE = 65;
