// The operator's flags, including those of oracle/mysql-operator. flags.ts parses them.
//
// Each key below becomes a field of OperatorConfig. Keys of durations end in `Ms` (milliseconds).
// No flag holds a secret.

import { z } from "zod";
import { DEFAULT_IMAGE_REPOSITORY } from "../../api/cluster/repositories.ts";
import { FEATURE_NAMES, parseFeatures } from "../../api/features.ts";
import { BACKUP_ACCESS_LABEL } from "../../api/labels.ts";
import {
  booleanFlagSchema,
  commaSeparatedListSchema,
  durationMsSchema,
  enumFlagSchema,
  integerFlagSchema,
  listenAddressSchema,
  nonEmptyStringSchema,
} from "../flags.ts";
import { commonFlagDefinitions, dnsDomainSchema } from "../process-flags.ts";

const featuresSchema = z.string().transform((text, context) => {
  try {
    return parseFeatures(text);
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    context.addIssue({ code: "custom", message: `accepted, because ${error.message}` });
    return z.NEVER;
  }
});

export const operatorFlagDefinitions = {
  namespace: {
    name: "namespace",
    type: "name",
    default: "",
    file: "namespace",
    description: "Watch only this namespace; empty means all.",
    schema: commaSeparatedListSchema,
  },
  watchNamespaces: {
    name: "watch-namespaces",
    type: "name,name…",
    default: "",
    file: "watchNamespaces",
    description: "Watch only these namespaces; empty means all.",
    schema: commaSeparatedListSchema,
  },
  features: {
    name: "features",
    type: "all|core|name,name…",
    default: "all",
    description: `The optional features to load and run: ${FEATURE_NAMES.join(", ")}.`,
    schema: featuresSchema,
  },
  mysqlServerImage: {
    name: "mysql-server-image",
    type: "repository",
    file: "images.defaultMysqlServer",
    description:
      "Server image repository for Clusters without spec.repository. If unset, new Clusters " +
      `use ${DEFAULT_IMAGE_REPOSITORY}.`,
    schema: nonEmptyStringSchema.optional(),
  },
  mysqlAgentImage: {
    name: "mysql-agent-image",
    type: "image",
    env: "OPERATOR_IMAGE",
    file: "images.mysqlAgent",
    description: "Image of the agents and Jobs. The minimal image requires it. In a Pod, the " +
      "full image defaults to itself.",
    schema: nonEmptyStringSchema.optional(),
  },
  imagePullPolicy: {
    name: "image-pull-policy",
    type: "Always|IfNotPresent|Never",
    default: "IfNotPresent",
    description: "The imagePullPolicy of the server and agent containers.",
    schema: enumFlagSchema(["Always", "IfNotPresent", "Never"]),
  },
  minResyncPeriodMs: {
    name: "min-resync-period",
    type: "duration",
    default: "10m",
    unit: "ms",
    file: "minResyncPeriod",
    description: "How often an unchanged Cluster is reconciled.",
    schema: durationMsSchema,
  },
  workers: {
    name: "workers",
    type: "1..100",
    default: "5",
    description: "How many Clusters are reconciled at the same time.",
    schema: integerFlagSchema(1, 100),
  },
  leaderElect: {
    name: "leader-elect",
    type: "true|false",
    default: "true",
    description: "Enables leader election, which is required with more than one replica.",
    schema: booleanFlagSchema,
  },
  leaderElectionNamespace: {
    name: "leader-election-namespace",
    type: "name",
    env: "POD_NAMESPACE",
    description:
      "Namespace of the leader election Lease. Outside a Pod it defaults to the namespace of " +
      "the kubeconfig's context.",
    schema: nonEmptyStringSchema.optional(),
  },
  hostname: {
    name: "hostname",
    type: "name",
    env: "POD_NAME",
    file: "hostname",
    description: "Name of this operator replica in the leader election Lease, Events and metrics.",
    schema: nonEmptyStringSchema.optional(),
  },
  metricsAddress: {
    name: "metrics-address",
    type: "host:port",
    default: ":8080",
    description: "Where /metrics is served.",
    schema: listenAddressSchema,
  },
  healthAddress: {
    name: "health-address",
    type: "host:port",
    default: ":8081",
    description: "Listen address for /healthz and /readyz.",
    schema: listenAddressSchema,
  },
  restrictsJobAccess: {
    name: "restrict-job-access",
    type: "true|false",
    default: "false",
    description:
      `Backups and Restores may name only ServiceAccounts and claims with the label ${BACKUP_ACCESS_LABEL}=true.`,
    schema: booleanFlagSchema,
  },
  atomicSnapshotDrivers: {
    name: "atomic-snapshot-drivers",
    type: "name,name…",
    default: "",
    description: "Further CSI drivers whose snapshots capture a whole volume at one moment.",
    schema: commaSeparatedListSchema,
  },
  shutdownGraceMs: {
    name: "shutdown-grace-period",
    type: "duration",
    default: "20s",
    unit: "ms",
    description: "How long to wait after SIGTERM for the current reconciles to finish.",
    schema: durationMsSchema,
  },
  ...commonFlagDefinitions,
  clusterDomain: {
    name: "cluster-domain",
    type: "domain",
    env: "CLUSTER_DOMAIN",
    description: "DNS domain in the host names of new Clusters. Defaults to the Pod's domain, or " +
      "cluster.local.",
    schema: dnsDomainSchema.optional(),
  },
} as const;
