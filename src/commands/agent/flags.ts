// The agent's flags, including those of oracle/mysql-operator's agent. flags.ts parses them.
//
// Settings that depend on the Cluster are not flags: the agent reads them from the Cluster's
// ConfigMap. Passwords are not flags either: a flag gives only the path of the mounted file.

import { AGENT_PORT, MYSQL_PORT, POD_PATHS as at } from "../../api/agent/pod-paths.ts";
import { PREVIOUS_DATA_POLICIES } from "../../api/backup/restore.ts";
import {
  anyStringSchema,
  definePathFlag,
  durationMsSchema,
  enumFlagSchema,
  type FlagValues,
  integerFlagSchema,
  nonEmptyStringSchema,
} from "../flags.ts";
import { commonFlagDefinitions } from "../process-flags.ts";

export const agentFlagDefinitions = {
  clusterName: {
    name: "cluster-name",
    type: "name",
    env: "MYSQL_CLUSTER_NAME",
    description: "Name of the Cluster that this instance belongs to.",
    schema: nonEmptyStringSchema,
  },
  podNamespace: {
    name: "namespace",
    type: "name",
    env: "POD_NAMESPACE",
    description: "Namespace of the Cluster and of this Pod.",
    schema: nonEmptyStringSchema,
  },
  podName: {
    name: "hostname",
    type: "name",
    env: "POD_NAME",
    description: "Name of this Pod, which ends in the instance's ordinal.",
    schema: nonEmptyStringSchema.regex(
      /-\d+$/,
      "a Pod name that ends in an ordinal, such as main-0",
    ),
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
    description: "For `init`: UID of the Restore object that the group's data came from.",
    schema: anyStringSchema,
  },
  endedGroup: {
    name: "ended-group",
    type: "uuid",
    env: "MYSQL_ENDED_GROUP",
    default: "",
    description:
      "For `init`: name of the replication group that ran before a Restore. If the volume " +
      "still holds that group's data, the data is moved aside.",
    schema: anyStringSchema,
  },
  previousData: {
    name: "previous-data",
    type: "Keep|Delete",
    env: "MYSQL_PREVIOUS_DATA",
    default: "Keep",
    description: "Whether to keep or delete a member's old data when a Restore replaces it.",
    schema: enumFlagSchema(PREVIOUS_DATA_POLICIES),
  },
  configHash: {
    name: "config-hash",
    type: "hash",
    env: "MYSQL_CONFIG_HASH",
    default: "",
    description: "For `init`: hash that the mounted configuration must have in a preflight check.",
    schema: anyStringSchema,
  },
  healthAddress: {
    name: "address",
    type: "address",
    default: "::",
    description:
      "Listen address for the probes and /metrics; :: means all IPv4 and IPv6 addresses.",
    schema: nonEmptyStringSchema,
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
  runDirectory: definePathFlag(
    "run-directory",
    at.run,
    "Mount point of the memory-backed volume that the Pod's containers share.",
  ),
  agentDirectory: definePathFlag(
    "agent-directory",
    at.agent,
    "Mount point of the agent's private memory-backed volume.",
  ),
  volumeDirectory: definePathFlag(
    "volume-directory",
    at.volume,
    "Mount point of the data volume, which contains mysqld's data directory.",
  ),
  configDirectory: definePathFlag(
    "config-directory",
    at.config,
    "Mount point of the ConfigMap that the operator generates for the Cluster.",
  ),
  userConfigFile: definePathFlag(
    "user-config-file",
    `${at.userConfig}/my.cnf`,
    "Path of the my.cnf from the Cluster's spec.config, if any.",
  ),
  rootPasswordFile: definePathFlag(
    "root-password-file",
    `${at.rootPassword}/password`,
    "File with the MySQL root password.",
  ),
  agentPasswordFile: definePathFlag(
    "agent-password-file",
    `${at.agentPassword}/password`,
    "File with the password of the agent's MySQL account.",
  ),
  exporterPasswordFile: definePathFlag(
    "exporter-password-file",
    `${at.exporter}/password`,
    "File with the password of the metrics exporter's MySQL account, if any.",
  ),
  tlsDirectory: definePathFlag("tls-directory", at.tls, "Mount point of spec.sslSecret, if any."),
  caDirectory: definePathFlag("ca-directory", at.ca, "Mount point of the Cluster's CA, if any."),
  shellFile: definePathFlag(
    "mysqlsh",
    "mysqlsh",
    "The MySQL Shell program, looked up on the PATH.",
  ),
  adminFile: definePathFlag(
    "mysqladmin",
    "mysqladmin",
    "The mysqladmin program, looked up on the PATH.",
  ),
  minResyncPeriodMs: {
    name: "min-resync-period",
    type: "duration",
    default: "10m",
    unit: "ms",
    description: "Ignored. Accepted so that manifests for oracle/mysql-operator keep working.",
    schema: durationMsSchema,
  },
  ...commonFlagDefinitions,
} as const;

export type AgentConfig = FlagValues<typeof agentFlagDefinitions>;
