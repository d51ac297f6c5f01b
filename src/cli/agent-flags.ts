// The agent's flags, including those of oracle/mysql-operator's agent. flags.ts parses them.
//
// Settings that depend on the Cluster come from its ConfigMap instead. Passwords come from mounted
// files, so only their paths are flags.

import { AGENT_PORT, MYSQL_PORT, POD_PATHS as at } from "../api/agent/pod-paths.ts";
import { PREVIOUS_DATA_POLICIES } from "../api/backup/restore.ts";
import { anyStringSchema, durationMs, integerFlagSchema, oneOf, path, text } from "./flags.ts";
import { commonFlagDefinitions } from "./process-flags.ts";

export const agentFlagDefinitions = {
  clusterName: {
    name: "cluster-name",
    type: "name",
    env: "MYSQL_CLUSTER_NAME",
    description: "Name of the Cluster that this instance belongs to.",
    schema: text,
  },
  podNamespace: {
    name: "namespace",
    type: "name",
    env: "POD_NAMESPACE",
    description: "Namespace of the Cluster and of this Pod.",
    schema: text,
  },
  podName: {
    name: "hostname",
    type: "name",
    env: "POD_NAME",
    description: "Name of this Pod, which ends in the instance's ordinal.",
    schema: text.regex(/-\d+$/, "a Pod name that ends in an ordinal, such as main-0"),
  },
  podUid: {
    name: "pod-uid",
    type: "uid",
    env: "POD_UID",
    default: "",
    description: "UID of this Pod, to distinguish it from earlier Pods of the same name.",
    schema: anyStringSchema,
  },
  restoreUid: {
    name: "restore-uid",
    type: "uid",
    env: "MYSQL_RESTORE_UID",
    default: "",
    description: "For `init`: UID of the Restore that supplied the group's data.",
    schema: anyStringSchema,
  },
  endedGroup: {
    name: "ended-group",
    type: "uuid",
    env: "MYSQL_ENDED_GROUP",
    default: "",
    description:
      "For `init`: name of the replication group whose data a Restore replaces. Data of that " +
      "group is moved aside.",
    schema: anyStringSchema,
  },
  previousData: {
    name: "previous-data",
    type: "Keep|Delete",
    env: "MYSQL_PREVIOUS_DATA",
    default: "Keep",
    description: "Whether an in-place Restore keeps or deletes the data that it replaces.",
    schema: oneOf(PREVIOUS_DATA_POLICIES),
  },
  healthAddress: {
    name: "address",
    type: "address",
    default: "::",
    description:
      "Listen address for the probes and /metrics; :: means all IPv4 and IPv6 addresses.",
    schema: text,
  },
  healthPort: {
    name: "healthcheck-port",
    type: "0..65535",
    default: String(AGENT_PORT),
    description: "Port that the probes and /metrics are served on.",
    schema: integerFlagSchema(0, 65_535),
  },
  port: {
    name: "mysql-port",
    type: "1..65535",
    default: String(MYSQL_PORT),
    description: "Port on which mysqld listens.",
    schema: integerFlagSchema(1, 65_535),
  },
  runDirectory: path(
    "run-directory",
    at.run,
    "Mount point of the memory-backed volume that the Pod's containers share.",
  ),
  agentDirectory: path(
    "agent-directory",
    at.agent,
    "Mount point of the agent's private memory-backed volume. If the Pod has none, " +
      "--run-directory is used.",
  ),
  volumeDirectory: path(
    "volume-directory",
    at.volume,
    "Mount point of the data volume, which contains mysqld's data directory.",
  ),
  configDirectory: path("config-directory", at.config, "Mount point of the operator's ConfigMap."),
  userConfigFile: path(
    "user-config-file",
    `${at.userConfig}/my.cnf`,
    "The user's my.cnf, if any.",
  ),
  rootPasswordFile: path(
    "root-password-file",
    `${at.rootPassword}/password`,
    "File with the MySQL root password.",
  ),
  agentPasswordFile: path(
    "agent-password-file",
    `${at.agentPassword}/password`,
    "File with the password of the agent's MySQL account.",
  ),
  exporterPasswordFile: path(
    "exporter-password-file",
    `${at.exporter}/password`,
    "File with the password of the metrics exporter's MySQL account, if any.",
  ),
  tlsDirectory: path("tls-directory", at.tls, "Mount point of spec.sslSecret, if any."),
  shellFile: path("mysqlsh", "mysqlsh", "MySQL Shell, looked up on the PATH."),
  adminFile: path("mysqladmin", "mysqladmin", "The mysqladmin program, looked up on the PATH."),
  minResyncPeriodMs: {
    name: "min-resync-period",
    type: "duration",
    default: "10m",
    unit: "ms",
    description: "Ignored. Accepted so that manifests for oracle/mysql-operator keep working.",
    schema: durationMs,
  },
  ...commonFlagDefinitions,
} as const;
