// The agent's settings: the original agent's flags under their names, and where its files are.
//
// A table only; how a flag is read is in flags.ts. What depends on the Cluster is not here: the agent
// reads that from its ConfigMap. Passwords come from mounted files, so only their paths are settings.

import { AGENT_PORT, MYSQL_PORT, PLACES as at } from "../api/agent/pod-paths.ts";
import { PREVIOUS_DATA } from "../api/backup/restore.ts";
import { anyText, durationMs, oneOf, path, text, wholeNumber } from "./flags.ts";
import { processTable } from "./process-flags.ts";

export const agentTable = {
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
    description: "UID of this Pod; tells one incarnation of it from the next.",
    schema: anyText,
  },
  restoreUid: {
    name: "restore-uid",
    type: "uid",
    env: "MYSQL_RESTORE_UID",
    default: "",
    description: "init: the Restore whose data the group began with.",
    schema: anyText,
  },
  endedGroup: {
    name: "ended-group",
    type: "uuid",
    env: "MYSQL_ENDED_GROUP",
    default: "",
    description: "init: the group before that; its data is set aside.",
    schema: anyText,
  },
  previousData: {
    name: "previous-data",
    type: "Keep|Delete",
    env: "MYSQL_PREVIOUS_DATA",
    default: "Keep",
    description: "What becomes of the data before a Restore.",
    schema: oneOf(PREVIOUS_DATA),
  },
  healthAddress: {
    name: "address",
    type: "address",
    default: "::",
    description:
      "Address that the probes and /metrics are served on; :: is every one, of IPv4 too.",
    schema: text,
  },
  healthPort: {
    name: "healthcheck-port",
    type: "0..65535",
    default: String(AGENT_PORT),
    description: "Port that the probes and /metrics are served on.",
    schema: wholeNumber(0, 65_535),
  },
  port: {
    name: "mysql-port",
    type: "1..65535",
    default: String(MYSQL_PORT),
    description: "Port on which mysqld listens.",
    schema: wholeNumber(1, 65_535),
  },
  runDirectory: path("run-directory", at.run, "The memory volume that the containers share."),
  agentDirectory: path(
    "agent-directory",
    at.agent,
    "The memory volume that mysqld does not mount; if it is missing, the shared one is used.",
  ),
  volumeDirectory: path(
    "volume-directory",
    at.volume,
    "Where the data volume is mounted; mysqld's own directory is below it.",
  ),
  configDirectory: path("config-directory", at.config, "What the operator's ConfigMap says."),
  userConfigFile: path(
    "user-config-file",
    `${at.userConfig}/my.cnf`,
    "The user's own server settings; may be missing.",
  ),
  rootPasswordFile: path("root-password-file", `${at.rootPassword}/password`, "Root's password."),
  agentPasswordFile: path(
    "agent-password-file",
    `${at.agentPassword}/password`,
    "Password of the agent's own account.",
  ),
  exporterPasswordFile: path(
    "exporter-password-file",
    `${at.exporter}/password`,
    "Password of a metrics exporter's account; missing: there is none.",
  ),
  tlsDirectory: path("tls-directory", at.tls, "The files of spec.sslSecret; may be missing."),
  shellFile: path("mysqlsh", "mysqlsh", "MySQL Shell, looked up on the PATH."),
  adminFile: path("mysqladmin", "mysqladmin", "The mysqladmin program, looked up on the PATH."),
  minResyncPeriodMs: {
    name: "min-resync-period",
    type: "duration",
    default: "10m",
    unit: "ms",
    description:
      "Accepted for the original's manifests; the agent looks at everything each second.",
    schema: durationMs,
  },
  ...processTable,
} as const;
