// The Cluster kind, and `parseClusterSpec`, which validates a stored spec and applies defaults.
//
// An object may have been stored under an older, looser schema. So the operator always reads
// `cluster.spec` through this parser, and an invalid spec becomes a condition, never a crash.

import type { z } from "zod";
import type { KubeObject } from "../../kube/object.ts";
import { type ClusterSpecInput, clusterSpecSchema } from "./spec.ts";
import type { ClusterStatus } from "./status.ts";
import { DEFAULT_DATA_CLAIM, type VolumeClaimTemplate } from "./volume-claim.ts";
import { replaceNullMapsWithEmpty } from "../emptied-maps.ts";
import { CLUSTER_NAME_PATTERN, MAX_CLUSTER_NAME_LENGTH } from "../names.ts";
import { parseSpec, type SpecIssue, type SpecParseResult } from "../parse-spec.ts";

export { type ClusterSpecInput, clusterSpecSchema } from "./spec.ts";
export type {
  BootstrapStatus,
  ClusterStatus,
  GroupRebootRecord,
  InstanceStateChange,
  InstanceStatus,
} from "./status.ts";
export { clusterStatusSchema } from "./status.ts";

export interface Cluster extends KubeObject {
  spec?: ClusterSpecInput;
  status?: ClusterStatus;
}

type Parsed = z.output<typeof clusterSpecSchema>;

/** A valid spec with defaults applied and legacy field names mapped to the current ones. */
export type ClusterSpec = Omit<Parsed, "multiMaster" | "imagePullSecret"> & {
  multiPrimary: boolean;
  imagePullSecrets: { name: string }[];
  /** The wanted volume. `isOnEmptyDir` tells whether a Pod lacks it. */
  volumeClaimTemplate: VolumeClaimTemplate;
};

export type ClusterSpecParseResult = SpecParseResult<ClusterSpec>;

/** Validates a stored spec and applies defaults. An absent spec counts as empty. Never throws. */
export function parseClusterSpec(spec: unknown): ClusterSpecParseResult {
  const parsed = parseSpec(clusterSpecSchema, replaceNullMapsWithEmpty(spec), "mysqlcluster");
  return parsed.ok ? { ok: true, spec: completeSpec(parsed.spec) } : parsed;
}

/** Validates a Cluster's name. names.ts explains the length limit. */
export function clusterNameIssues(name: string): SpecIssue[] {
  return CLUSTER_NAME_RULES.filter((rule) => !rule.check(name))
    .map(({ message, remedy }) => ({ path: "metadata.name", message, remedy }));
}

/** The rules on metadata.name, enforced by the API server (CEL) and by the operator. */
export const CLUSTER_NAME_RULES = [{
  cel: `self.metadata.name.size() <= ${MAX_CLUSTER_NAME_LENGTH}`,
  check: (name: string): boolean => name.length <= MAX_CLUSTER_NAME_LENGTH,
  message: `metadata.name has more than ${MAX_CLUSTER_NAME_LENGTH} characters, so the Pods' ` +
    "controller-revision-hash label would exceed 63 characters",
  remedy: "choose a shorter name",
}, {
  cel: `self.metadata.name.matches('${CLUSTER_NAME_PATTERN}')`,
  check: (name: string): boolean => new RegExp(CLUSTER_NAME_PATTERN).test(name),
  message: "metadata.name is also the name of a Service and must be a DNS-1035 label",
  remedy: "start with a letter and use only a-z, 0-9 and -",
}];

/**
 * Forbids changing spec.initFrom once the Cluster has its data. The CEL rule is attached to the
 * whole object, not to the field, because it reads the status.
 */
export const INIT_FROM_IMMUTABILITY_RULE = {
  cel: "!has(self.spec) || !has(self.spec.initFrom) || !has(oldSelf.spec) || " +
    "!has(oldSelf.spec.initFrom) || self.spec.initFrom == oldSelf.spec.initFrom || " +
    "!has(oldSelf.status) || !(has(oldSelf.status.restoredTo) || has(oldSelf.status.bootstrap))",
  message: "spec.initFrom cannot change, because the Cluster already has its data",
  remedy: "revert the change or remove the field; use a Restore to replace the data",
};

function completeSpec(spec: Parsed): ClusterSpec {
  const { multiMaster, imagePullSecret, ...rest } = spec;
  return {
    ...rest,
    multiPrimary: rest.multiPrimary ?? multiMaster ?? false,
    imagePullSecrets: rest.imagePullSecrets ?? imagePullSecret ?? [],
    volumeClaimTemplate: rest.volumeClaimTemplate ?? DEFAULT_DATA_CLAIM,
  };
}
