// The optional features: what each one provides, where its code is, and which others it requires.
// All other code is the core, which imports none of them.

export type Feature = "backups" | "archive" | "applications" | "standby" | "verify" | "dumps";

export type OptionalCode = {
  readonly description: string;
  /**
   * The code is in the folders with these names, in any layer. Where they are nested, the
   * innermost one decides. Outside them, `NAME.ts` counts as a folder with one file. The API
   * schemas are all in the core.
   */
  readonly folders: readonly string[];
};

type FeatureDefinition = OptionalCode & {
  /** The features that must be selected together with this one. */
  readonly requires: readonly Feature[];
};

export const FEATURES: Readonly<Record<Feature, FeatureDefinition>> = {
  backups: {
    description: "Backups, schedules and restores",
    folders: ["backup", "restore", "schedule"],
    requires: [],
  },
  archive: {
    description: "The binary log archive and point-in-time recovery",
    folders: ["archive"],
    // A recovery starts from a backup, and a schedule's retention deletes the old logs.
    requires: ["backups"],
  },
  applications: {
    description: "Databases and Users",
    folders: ["applications"],
    requires: [],
  },
  standby: {
    description: "Standby Clusters, and copies of running servers",
    folders: ["standby", "migration"],
    requires: [],
  },
  verify: {
    description: "Data comparison between servers",
    folders: ["verify"],
    requires: [],
  },
  dumps: {
    description: "Logical dumps",
    folders: ["dump"],
    // The operator takes a dump for a Backup, and loads it for a Restore.
    requires: ["backups"],
  },
};

export type IncludedPart = "undo" | "shared";

/** Code outside the core that comes with features, and cannot be selected by itself. */
export const INCLUDED_PARTS: Readonly<Record<IncludedPart, OptionalCode>> = {
  undo: {
    description: "kubectl mysql undo, which is on exactly when archive is",
    folders: ["undo"],
  },
  shared: {
    description: "Jobs and object storage, which several features use",
    folders: ["jobs", "objectstore"],
  },
};

export const FEATURE_NAMES = Object.keys(FEATURES) as readonly Feature[];

/**
 * Parses "all", "core" or a comma-separated list of features. The result is in the table's order.
 * A required feature is never added silently, because it needs permissions of its own.
 * @throws RangeError whose message names the mistake and the remedy
 */
export function parseFeatures(text: string): ReadonlySet<Feature> {
  if (text.trim() === "all") return new Set(FEATURE_NAMES);
  if (text.trim() === "core") return new Set();
  const names = text.split(",").map((name) => parseFeatureName(name.trim()));
  for (const name of names) {
    const missing = FEATURES[name].requires.find((required) => !names.includes(required));
    if (missing) throw new RangeError(`${name} requires ${missing}: add ${missing} to the list`);
  }
  return new Set(FEATURE_NAMES.filter((feature) => names.includes(feature)));
}

function parseFeatureName(name: string): Feature {
  const feature = FEATURE_NAMES.find((known) => known === name);
  if (feature) return feature;
  throw new RangeError(
    `${describeMistake(name)}: use all, core, or a comma-separated list of ` +
      FEATURE_NAMES.join(", "),
  );
}

function describeMistake(name: string): string {
  if (name === "") return "a feature name is empty";
  if (name === "all" || name === "core") return `${name} cannot be part of a list`;
  return ["all", "core", ...FEATURE_NAMES].includes(name.toLowerCase())
    ? `"${name}" must be in lower case`
    : `there is no feature "${name}"`;
}
