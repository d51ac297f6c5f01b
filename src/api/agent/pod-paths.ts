// Where things are in the Pod of an instance: the operator mounts and asks for them there, the agent opens and
// serves them.

/** Folders. */
export const PLACES = {
  /** The data volume; mysqld's own directory is below it. */
  volume: "/var/lib/mysql",
  /** A memory volume that the containers share. */
  run: "/run/mysql-operator",
  /** A memory volume that only the containers of the operator's image mount. */
  agent: "/run/mysql-agent",
  config: "/etc/mysql-operator/config",
  userConfig: "/etc/mysql-operator/user",
  rootPassword: "/etc/mysql-operator/root",
  agentPassword: "/etc/mysql-operator/agent",
  /** A metrics exporter's login; its home, where it looks for an option file. */
  exporter: "/etc/mysql-operator/exporter",
  tls: "/etc/ssl/mysql",
  /** Of a Pod that makes or restores a backup: the storage's keys, its volume, the key for encryption. */
  storageKeys: "/etc/mysql-operator/storage",
  storageVolume: "/var/lib/mysql-backups",
  encryptionKey: "/etc/mysql-operator/encryption",
  /** Of a Pod that replays archived binary logs: the keys of the archive, if they differ from the backup's. */
  archiveKey: "/etc/mysql-operator/archive-encryption",
} as const;

/** On a member's volume: mysqld's own directory. */
export const dataDirectoryOn = (volume: string): string => `${volume}/data`;

/** On the volume of a member that starts from a backup: what was restored, for the agent (JSON). */
export const RESTORED = "restored.json";

/** Beside it: the backup and the recovery target that were last downloaded (JSON). */
export const RESTORE_REQUEST = "restore-request.json";

/** The data of a backup while it is downloaded. */
export const unpackingDirectory = (volume: string): string => `${volume}/data.restoring`;

/** There the data of a backup is until the member takes it up. */
export const restoredDirectory = (volume: string): string => `${volume}/data.restored`;

/** There the data stays that a member had before the Restore with this uid. */
export const previousDirectory = (volume: string, restoreUid: string): string =>
  `${volume}/data.before-${restoreUid.slice(0, 8)}`;

/** And there until a server has brought it to a later moment. */
export const replayingDirectory = (volume: string): string => `${volume}/data.replaying`;

/** In the folder `run` of a Pod that makes a backup: the exit code of its throw-away server. */
export const SCRATCH_ENDED = "scratch-ended";
/** Beside it: the first errors that this server logged. */
export const SCRATCH_ERRORS = "scratch-errors";

/** Exit code of a backup command whose failure is permanent, so that its Job does not retry. */
export const PERMANENT_FAILURE = 3;

export const MYSQL_PORT = 3306;
/** Probes, metrics and the hook before mysqld stops. */
export const AGENT_PORT = 10_512;
/** Prometheus' own exporter for MySQL serves /metrics there. */
export const EXPORTER_PORT = 9104;
