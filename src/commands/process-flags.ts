// Flags that the operator and the agent share: logging and access to the API server.

import packageJson from "../../package.json" with { type: "json" };
import { enumFlagSchema, integerFlagSchema, nonEmptyStringSchema } from "./flags.ts";

/** Says what the agents and Jobs need instead of the minimal image. */
export const FULL_IMAGE_REMEDY =
  `set --mysql-agent-image or OPERATOR_IMAGE to the full image, such as REGISTRY/mysql-operator:${packageJson.version}`;

export const dnsDomainSchema = nonEmptyStringSchema.regex(
  /^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$/,
  "a DNS domain such as cluster.local",
);

export const commonFlagDefinitions = {
  logLevel: {
    name: "log-level",
    type: "debug|info|warn|error",
    default: "info",
    description: "Minimum level of logged messages.",
    schema: enumFlagSchema(["debug", "info", "warn", "error"]),
  },
  logFormat: {
    name: "log-format",
    type: "json|text",
    default: "json",
    description: "Log format: one JSON object per line, or plain text for a terminal.",
    schema: enumFlagSchema(["json", "text"]),
  },
  verbosity: {
    name: "v",
    type: "0..10",
    default: "0",
    description: "Verbosity, as in oracle/mysql-operator; 4 or more means --log-level debug.",
    schema: integerFlagSchema(0, 10),
  },
  kubeconfig: {
    name: "kubeconfig",
    type: "path",
    file: "kubeconfig",
    description:
      "Kubeconfig file to use. If unset, these are tried in order: $KUBECONFIG, the Pod's " +
      "ServiceAccount, ~/.kube/config.",
    schema: nonEmptyStringSchema.optional(),
  },
  master: {
    name: "master",
    type: "URL",
    file: "master",
    description: "Address of the Kubernetes API server; overrides the one in the kubeconfig.",
    schema: nonEmptyStringSchema.optional(),
  },
  clusterDomain: {
    name: "cluster-domain",
    type: "domain",
    default: "cluster.local",
    env: "CLUSTER_DOMAIN",
    description: "DNS domain of the Kubernetes cluster, used in the members' host names.",
    schema: dnsDomainSchema,
  },
} as const;
