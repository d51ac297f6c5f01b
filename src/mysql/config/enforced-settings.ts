// The server variables that users cannot set, each with the reason. The API rejects these names in
// `spec.mysqld`. For some of them the operator enforces a value, which my-cnf.ts writes last in the
// option file. The others have the value null here, and are only forbidden.
//
// Unlisted `group_replication_*` variables are forbidden too, because MySQL Shell's AdminAPI
// manages them in mysqld-auto.cnf.

/** The identity, address and file locations of one instance. */
export type InstanceConfig = {
  readonly serverId: number;
  readonly reportHost: string;
  readonly port: number;
  /** mysqld's data directory. */
  readonly dataDirectory: string;
  /** The directory for mysqld's socket and pid file, on a memory-backed volume. */
  readonly runDirectory: string;
  readonly temporaryDirectory: string;
  /** Directory with ca.crt, tls.crt and tls.key. If unset, mysqld generates its certificates. */
  readonly tlsDirectory?: string | undefined;
  readonly unreachableMajorityTimeoutSeconds: number;
  /** The server's release series, such as 8.4. */
  readonly series: string;
  /** True if innodb_native_foreign_keys is ON unless the user sets it. */
  readonly nativeForeignKeys?: boolean | undefined;
  /** True if require_secure_transport is ON unless the user sets it. */
  readonly requiresTls?: boolean | undefined;
  /** True if event_scheduler is OFF unless the user sets it. */
  readonly holdsEvents?: boolean | undefined;
};

export type EnforcedSetting = {
  readonly name: string;
  /**
   * The enforced value. Null means that users may not set the variable, and the operator does not
   * set it either. A function may return undefined to leave the variable unset on this instance.
   */
  readonly value: string | null | ((instance: InstanceConfig) => string | undefined);
  readonly reason: string;
};

const setting = (
  name: string,
  value: EnforcedSetting["value"],
  reason: string,
): EnforcedSetting => ({ name, value, reason });

const tls = (file: string) => (instance: InstanceConfig): string | undefined =>
  instance.tlsDirectory === undefined ? undefined : `${instance.tlsDirectory}/${file}`;

/**
 * The server variables that users may not set, sorted by name and spelled as in SHOW VARIABLES.
 * Each `reason` explains why the operator enforces the value or forbids the variable. For an
 * enforced value, the reason is also written into the option file as a comment.
 */
export const enforcedSettings: readonly EnforcedSetting[] = [
  setting("auto_increment_increment", null, "the AdminAPI sets it for the topology"),
  setting("auto_increment_offset", null, "the AdminAPI sets it for the topology"),
  setting("bind_address", "*", "members and probes reach the server by the Pod's address"),
  setting("binlog_do_db", null, "a filtered binary log loses transactions"),
  setting("binlog_format", null, "Group Replication needs the default, ROW"),
  setting("binlog_ignore_db", null, "a filtered binary log loses transactions"),
  setting("daemonize", null, "the container's start script supervises mysqld as a child process"),
  setting("datadir", (instance) => instance.dataDirectory, "it is on the data volume"),
  setting("disable_log_bin", null, "the group recovers members from binary logs"),
  setting("enforce_gtid_consistency", "ON", "the group identifies transactions by GTID"),
  setting("gtid_mode", "ON", "the group identifies transactions by GTID"),
  setting(
    "host_cache_size",
    "0", // disables the host cache, with which mysqld blocks hosts after repeated failed connects
    "a host that only probes the port would be blocked after a while",
  ),
  setting("init_file", null, "it would run at every start, on members that must stay read-only"),
  setting("log_bin", "binlog", "the group recovers members from binary logs"),
  setting("log_error", null, "the error log goes to the container's log"),
  // A member can be the donor for distributed recovery only if it logs replicated transactions.
  setting("log_replica_updates", "ON", "every member must be able to bring up another"),
  setting(
    "loose_group_replication_bootstrap_group",
    "OFF",
    "a second group must never start by itself",
  ),
  setting(
    "loose_group_replication_start_on_boot",
    "OFF", // the agent runs START GROUP_REPLICATION instead
    "the agent starts it: an automatic start without a group blocks for a minute",
  ),
  setting(
    "loose_group_replication_unreachable_majority_timeout",
    (instance) => String(instance.unreachableMajorityTimeoutSeconds),
    "a member that lost the majority must leave write mode; set spec.groupReplication instead",
  ),
  setting(
    "max_connect_errors",
    "18446744073709551615", // the maximum, because mysqld counts each TCP port check as a connect error
    "bare TCP connects would block the node they come from",
  ),
  setting("mysqlx", "OFF", "the X protocol is not served"),
  setting(
    "offline_mode",
    "ON",
    "a server outside the group serves no clients; the agent lets them in",
  ),
  setting("performance_schema", "ON", "the state of the group is read from it"),
  // Makes mysqld load mysqld-auto.cnf, in which the AdminAPI stores the group's settings.
  setting("persisted_globals_load", "ON", "the AdminAPI keeps the group's settings there"),
  setting(
    "pid_file",
    (instance) => `${instance.runDirectory}/mysqld.pid`,
    "the root file system is read-only",
  ),
  setting(
    "plugin_load",
    null,
    "it would replace the plugins that the group needs; use plugin_load_add",
  ),
  setting("port", (instance) => String(instance.port), "Services and members use it"),
  setting("read_only", "ON", "a server outside the group must not be written to"),
  setting("relay_log", "relay-bin", "its default name would follow the host's name"),
  setting(
    "relay_log_recovery",
    "OFF", // with ON, a restarted server would no longer report the transactions in its relay log
    "ON hides after a crash what the server had received and still has in its relay log",
  ),
  setting("replica_preserve_commit_order", "ON", "members must commit in the group's order"),
  // GTIDs prevent the replication loops that mysqld warns about at start-up.
  setting("replicate_same_server_id", "ON", "a restored site gets its own writes from its peer"),
  setting("report_host", (instance) => instance.reportHost, "members find each other by it"),
  setting("report_port", (instance) => String(instance.port), "members find each other by it"),
  setting("server_id", (instance) => String(instance.serverId), "set spec.baseServerId instead"),
  setting("skip_grant_tables", null, "it would turn off authentication"),
  setting("skip_log_bin", null, "the group recovers members from binary logs"),
  setting("skip_name_resolve", "ON", "a slow DNS server would stall every new connection"),
  setting("skip_networking", null, "members reach each other over TCP"),
  setting("skip_replica_start", "ON", "the agent and the group decide what replicates"),
  setting(
    "socket",
    (instance) => `${instance.runDirectory}/mysqld.sock`,
    "the root file system is read-only",
  ),
  setting("ssl_ca", tls("ca.crt"), "set spec.sslSecret instead"),
  setting("ssl_cert", tls("tls.crt"), "set spec.sslSecret instead"),
  setting("ssl_key", tls("tls.key"), "set spec.sslSecret instead"),
  setting("super_read_only", "ON", "the group alone decides who is written to"),
  setting(
    "tmpdir",
    (instance) => instance.temporaryDirectory,
    "the start script puts temporary files on the data volume if it can",
  ),
  setting("user", null, "the Pod's securityContext decides it"),
];

const REASON_BY_VARIABLE = new Map(
  enforcedSettings.map((row) => [canonicalVariableName(row.name), row.reason]),
);

/** Maps Group Replication variables to the field of `spec.groupReplication` that sets them. */
const SPEC_FIELD_BY_GROUP_VARIABLE: ReadonlyMap<string, string> = new Map([
  ["group_replication_autorejoin_tries", "autoRejoinTries"],
  ["group_replication_consistency", "consistency"],
  ["group_replication_flow_control_max_quota", "flowControl.maxQuota"],
  ["group_replication_member_expel_timeout", "expelTimeoutSeconds"],
  ["group_replication_message_cache_size", "messageCacheSize"],
  ["group_replication_preemptive_garbage_collection", "preemptiveGarbageCollection"],
  ["group_replication_transaction_size_limit", "transactionSizeLimit"],
]);

/**
 * Variables that can make a member's data diverge from the group's. If `spec.mysqld` sets one of
 * them, the operator ignores that entry. API validation still accepts the entry, because an
 * existing Cluster may already have it.
 */
const UNSAFE_VARIABLES = new Set([
  "replica_exec_mode",
  "replica_skip_errors",
  "replica_type_conversions",
]);
const MIN_PACKET_BYTES = 2 * 1024 * 1024;
/** MySQL Shell lets the server generate the recovery passwords, and replication accepts no longer one. */
export const PASSWORD_LENGTH_LIMIT = { name: "generated_random_password_length", max: 32 } as const;

/**
 * Returns why a user's setting is ignored, or undefined if it is allowed. Accepts any spelling of
 * the option's name.
 */
export function whySettingIsForbidden(name: string, value = ""): string | undefined {
  const variable = canonicalVariableName(name);
  const known = REASON_BY_VARIABLE.get(variable);
  if (known !== undefined) return known;
  if (variable.startsWith("group_replication_")) {
    const field = SPEC_FIELD_BY_GROUP_VARIABLE.get(variable);
    return field === undefined
      ? "the operator and MySQL Shell configure Group Replication, and the spec has no field for this variable"
      : `set spec.groupReplication.${field} instead`;
  }
  if (variable.startsWith("replicate_")) {
    return "a member with replication filters would miss transactions";
  }
  if (UNSAFE_VARIABLES.has(variable)) {
    return "this variable can let a member's data diverge from the group's";
  }
  if (variable === "caching_sha2_password_enforce_storage_format") {
    return "it would expire the passwords of the agents, root and all Users";
  }
  if (variable === "innodb_redo_log_archive_dirs") {
    return "the agents publish their page checks in it";
  }
  const size = parseByteSize(value);
  if (variable === PASSWORD_LENGTH_LIMIT.name && size > PASSWORD_LENGTH_LIMIT.max) {
    return `the value must be at most ${PASSWORD_LENGTH_LIMIT.max}, or no member could join or reboot the group`;
  }
  if (variable === "max_allowed_packet" && size < MIN_PACKET_BYTES) {
    return "the value must be at least 2M, because cloning a member needs packets of that size";
  }
  return undefined;
}

export function isForbiddenVariable(name: string): boolean {
  return whySettingIsForbidden(name) !== undefined;
}

/** Converts an option name to lower case with underscores, and removes the loose_ prefix. */
export function normalizeOptionName(name: string): string {
  return name.toLowerCase().replaceAll("-", "_").replace(/^loose_/, "");
}

/**
 * Returns the name of the variable that an option sets. Removes all prefixes that mysqld accepts,
 * such as "loose_" and "skip_", and replaces the old terms "slave" and "master".
 */
export function canonicalVariableName(name: string): string {
  return normalizeOptionName(name).replace(/^((loose|skip|disable|enable|maximum)_)+/, "")
    .replaceAll("slave", "replica").replaceAll("master", "source");
}

const SIZE_SUFFIXES = ["", "K", "M", "G", "T", "P", "E"];

/** Parses a size such as 2M into bytes. Returns NaN if the value is not a size. */
function parseByteSize(value: string): number {
  const [, digits, unit = ""] = /^(\d+)([KMGTPE]?)$/i.exec(value) ?? [];
  return digits === undefined
    ? NaN
    : Number(digits) * 1024 ** SIZE_SUFFIXES.indexOf(unit.toUpperCase());
}
