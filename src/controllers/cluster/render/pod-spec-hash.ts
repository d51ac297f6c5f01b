// What somebody has asked for of a Cluster's Pods, as a short text that each Pod carries. Pure.
//
// Of the spec alone: what another version of the operator makes of the same spec does not count, nor does a new field with a
// default. A test holds the texts of some specs: one that changed would restart every member of every Cluster.

import type { ClusterSpec } from "../../../api/cluster/cluster.ts";
import { fingerprint } from "../../write/fingerprint.ts";

/** The parts of a spec from which Pods are made. What has changed in a my.cnf their agents say. */
export const ASKED = [
  "affinity",
  "archive",
  "config",
  "imagePullSecrets",
  "metrics",
  "mysqld",
  "nodeSelector",
  "podMetadata",
  "priorityClassName",
  "repository",
  "resources",
  "rootPasswordSecret",
  "securityContext",
  "sslSecret",
  "terminationGracePeriodSeconds",
  "tolerations",
  "topologySpreadConstraints",
  "version",
] as const satisfies readonly (keyof ClusterSpec)[];

export function askedOf(spec: ClusterSpec, besides?: keyof ClusterSpec): string {
  const fields = ASKED.filter((field) => field !== besides);
  const asked = Object.fromEntries(fields.map((field) => [field, spec[field]]));
  asked["metrics"] = spec.metrics?.exporterImage;
  // What is left in the spec of settings that were taken back.
  for (const field of ["mysqld", "resources", "podMetadata"] as const) {
    if (Object.keys(spec[field] ?? {}).length === 0) delete asked[field];
  }
  // 2 processors are "2" as well.
  const text = JSON.stringify(asked, (_, value) => typeof value === "number" ? `${value}` : value);
  return fingerprint(JSON.parse(text));
}
