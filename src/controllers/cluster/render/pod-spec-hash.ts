// Hashes the spec fields that determine a member's Pod. A changed hash triggers a rolling restart.
//
// An operator upgrade must not change the hash, because that would restart every member of every
// Cluster. So only the spec is hashed, not the rendered Pod, and a new spec field with a default
// value must not affect the hash. A test checks some hashes against fixed values.

import type { ClusterSpec } from "../../../api/cluster/cluster.ts";
import { fingerprint } from "../../write/fingerprint.ts";

/**
 * The Cluster spec fields that determine a member's Pod. Changes to the content of my.cnf are not
 * hashed; the agents detect and report those.
 */
export const SPEC_FIELDS_AFFECTING_PODS = [
  "affinity",
  "archive",
  "config",
  "generateCertificates",
  "imagePullSecrets",
  "metrics",
  "mysqld",
  "nodeSelector",
  "podMetadata",
  "preferSameArchitecture",
  "priorityClassName",
  "repository",
  "resources",
  "rootPasswordSecret",
  "securityContext",
  "server",
  "serviceAccountMetadata",
  "sidecars",
  "sslSecret",
  "terminationGracePeriodSeconds",
  "tolerations",
  "topologySpreadConstraints",
  "version",
  "volumes",
] as const satisfies readonly (keyof ClusterSpec)[];

const MAY_BE_EMPTY = [
  "mysqld",
  "podMetadata",
  "resources",
  "server",
  "serviceAccountMetadata",
  "sidecars",
  "volumes",
] as const;

/** Stored data up to 0.3.0: the default, which the API server has stored in those Clusters. */
export const SHORT_GRACE_PERIOD_SECONDS = 120;

export function podSpecHash(spec: ClusterSpec, excludedField?: keyof ClusterSpec): string {
  const fields = SPEC_FIELDS_AFFECTING_PODS.filter((field) => field !== excludedField);
  const hashed = Object.fromEntries(fields.map((field) => [field, spec[field]]));
  hashed["metrics"] = spec.metrics?.exporterImage;
  hashed["exporterResources"] = spec.metrics?.resources;
  hashed["terminationGracePeriodSeconds"] ??= SHORT_GRACE_PERIOD_SECONDS;
  // `true` is the default, and gives the same Pod as an absent field.
  if (spec.preferSameArchitecture === true) delete hashed["preferSameArchitecture"];
  // Treat an empty object, such as `mysqld: {}`, like an absent field, so that both give the same
  // hash.
  for (const field of MAY_BE_EMPTY) {
    if (Object.keys(spec[field] ?? {}).length === 0) delete hashed[field];
  }
  // Numbers are hashed as strings, so that `cpu: 2` equals `cpu: "2"`.
  const text = JSON.stringify(hashed, (_, value) => typeof value === "number" ? `${value}` : value);
  return fingerprint(JSON.parse(text));
}
