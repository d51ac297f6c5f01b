// The Cluster object, and the one way from its stored spec to a spec that the rest may rely on.
//
// An object may have been stored under an older, looser schema: nothing else in the operator reads
// `cluster.spec` directly, and what does not pass here becomes a condition, never a crash.

import type { z } from "zod";
import type { KubeObject } from "../../kube/object.ts";
import { type ClusterSpecInput, clusterSpecSchema } from "./spec.ts";
import type { ClusterStatus } from "./status.ts";
import { withEmptiedMaps } from "../emptied-maps.ts";
import { CLUSTER_NAME_PATTERN, MAX_CLUSTER_NAME_LENGTH } from "../names.ts";
import { type Parsed as ParsedOf, parseSpec, type SpecIssue } from "../parse-spec.ts";

export { type ClusterSpecInput, clusterSpecSchema } from "./spec.ts";
export type {
  BootstrapStatus,
  ClusterStatus,
  InstanceStatus,
  RestartRecord,
  StateChange,
} from "./status.ts";
export { clusterStatusSchema } from "./status.ts";

export interface Cluster extends KubeObject {
  spec?: ClusterSpecInput;
  status?: ClusterStatus;
}

type Parsed = z.output<typeof clusterSpecSchema>;

/** A valid spec: defaults applied, and of two names for one thing only the modern one, always set. */
export type ClusterSpec = Omit<Parsed, "multiMaster" | "imagePullSecret"> & {
  multiPrimary: boolean;
  imagePullSecrets: { name: string }[];
};

export type ParsedSpec = ParsedOf<ClusterSpec>;

/** Fields of the API whose behaviour does not exist yet: refused, because ignoring them would deceive. */
export const UNAVAILABLE_FIELDS: Readonly<Record<string, string>> = {
  "initFrom.clone": "copying another Cluster is not available in this version; restore a Backup",
};

/** The spec as stored (absent is the same as empty), checked and with its defaults. Never throws. */
export function parseClusterSpec(spec: unknown): ParsedSpec {
  const parsed = parseSpec(clusterSpecSchema, withEmptiedMaps(spec), "mysqlcluster");
  if (!parsed.ok) return parsed;
  const issues = unavailable(parsed.spec);
  return issues.length > 0 ? { ok: false, issues } : { ok: true, spec: modernise(parsed.spec) };
}

/** What is wrong with a Cluster's name; names.ts says where the limit comes from. */
export function clusterNameIssues(name: string): SpecIssue[] {
  return NAME_RULES.filter((rule) => !rule.check(name))
    .map(({ message, remedy }) => ({ path: "metadata.name", message, remedy }));
}

/** The rules on metadata.name, for the API server (CEL on the whole object) and for us. */
export const NAME_RULES = [{
  cel: `self.metadata.name.size() <= ${MAX_CLUSTER_NAME_LENGTH}`,
  check: (name: string): boolean => name.length <= MAX_CLUSTER_NAME_LENGTH,
  message:
    `metadata.name has more than ${MAX_CLUSTER_NAME_LENGTH} characters, and Pods carry it in a ` +
    "label of 63 together with the hash of their revision",
  remedy: "choose a shorter name",
}, {
  cel: `self.metadata.name.matches('${CLUSTER_NAME_PATTERN}')`,
  check: (name: string): boolean => new RegExp(CLUSTER_NAME_PATTERN).test(name),
  message: "metadata.name is also the name of a Service and must be a DNS-1035 label",
  remedy: "start with a letter and use only a-z, 0-9 and -",
}];

/** On the whole object, because it depends on the status. */
export const INIT_FROM_RULE = {
  cel: "!has(self.spec) || !has(self.spec.initFrom) || !has(oldSelf.spec) || " +
    "!has(oldSelf.spec.initFrom) || self.spec.initFrom == oldSelf.spec.initFrom || " +
    "!has(oldSelf.status) || !(has(oldSelf.status.restoredTo) || has(oldSelf.status.bootstrap))",
  message: "spec.initFrom cannot change, because the Cluster has its data already",
  remedy: "put the old value back or remove the field; a Restore replaces the data",
};

function modernise(spec: Parsed): ClusterSpec {
  const { multiMaster, imagePullSecret, ...rest } = spec;
  return {
    ...rest,
    multiPrimary: rest.multiPrimary ?? multiMaster ?? false,
    imagePullSecrets: rest.imagePullSecrets ?? imagePullSecret ?? [],
  };
}

function unavailable(spec: Parsed): SpecIssue[] {
  return Object.entries(UNAVAILABLE_FIELDS)
    .filter(([field]) => isSet(spec, field.split(".")))
    .map(([field, message]) => ({
      path: `spec.${field}`,
      message,
      remedy: `remove spec.${field}`,
    }));
}

function isSet(value: unknown, [field, ...rest]: readonly string[]): boolean {
  if (value === undefined || field === undefined) return value !== undefined;
  return isSet((value as Record<string, unknown>)[field], rest);
}
