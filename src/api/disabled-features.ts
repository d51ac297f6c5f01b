// Which features a request needs, and what to tell the user if the operator runs without them.

import type { ClusterSpec } from "./cluster/cluster.ts";
import { type Feature, FEATURE_NAMES, FEATURES } from "./features.ts";

export function listDisabledFeatures(selected: ReadonlySet<Feature>): Feature[] {
  return FEATURE_NAMES.filter((feature) => !selected.has(feature));
}

/** The cause and the remedy. Undefined if the feature is on. */
export function describeDisabledFeature(
  feature: Feature,
  disabled: readonly string[] = [],
): string | undefined {
  if (!disabled.includes(feature)) return undefined;
  const missing = [...FEATURES[feature].requires, feature].filter((one) => disabled.includes(one));
  return `The feature "${feature}" is off: add ${missing.join(" and ")} to the operator's ` +
    "features (see deploy/docs/features.md)";
}

/** The feature that takes a backup with this spec, and restores it without a recovery target. */
export function featureOfBackup(
  spec: { readonly executor?: { readonly mysqldump?: unknown } | undefined } | undefined,
): Feature {
  return spec?.executor?.mysqldump === undefined ? "backups" : "dumps";
}

export function featureOfInitFrom(
  { clone, cluster, source, until }: NonNullable<ClusterSpec["initFrom"]>,
): Feature {
  if (clone ?? source) return "standby";
  return cluster ?? until ? "archive" : "backups";
}
