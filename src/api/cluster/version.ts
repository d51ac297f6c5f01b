// Parses, validates and compares the MySQL versions in `spec.version`.
//
// 8.0.34 is the oldest supported release. Older ones cannot form a group over the MySQL
// communication stack with the current AdminAPI.

/**
 * Default of `spec.version`. A new default would upgrade every Cluster whose manifest omits the
 * field and is replaced.
 */
export const DEFAULT_MYSQL_VERSION = "9.7.4";
/** Release series that are accepted, oldest first. */
export const SUPPORTED_MYSQL_SERIES = ["8.0", "8.4", "9.7"] as const;

/** The form of a MySQL image tag: series, then optional patch, update and package revision. */
export const VERSION_PATTERN = "^[0-9]+\\.[0-9]+(\\.[0-9]+){0,2}(-[0-9A-Za-z][0-9A-Za-z._-]*)?$";
/** Matches only the tags of supported versions. */
export const SUPPORTED_VERSION_PATTERN =
  "^(8[.]0([.](3[4-9]|[4-9][0-9])([.][0-9]+)?)?|(8[.]4|9[.]7)([.][0-9]+){0,2})(-.*)?$";

export type MysqlVersion = {
  major: number;
  minor: number;
  /** The patch number. Absent in a tag such as `8.4`. */
  patch?: number;
  /** The number of a security update: `1` in `9.7.4.1`. A server's @@version omits it. */
  update?: number;
  /** The part of the image tag after the dash, such as the package revision `2` in `8.4.5-2`. */
  revision?: string;
};

/** Parses an image tag or a server's version. Returns undefined for any other text. */
export function parseVersion(text: string): MysqlVersion | undefined {
  const match = /^(\d+)\.(\d+)(?:\.(\d+)(?:\.(\d+))?)?(?:-(.+))?$/.exec(text);
  if (match === null) return undefined;
  const [, major, minor, patch, update, revision] = match;
  return {
    major: Number(major),
    minor: Number(minor),
    ...(patch !== undefined && { patch: Number(patch) }),
    ...(update !== undefined && { update: Number(update) }),
    ...(revision !== undefined && { revision }),
  };
}

/** Inserts an update number other than 0 into a server's @@version: `9.7.4.1-2` for `9.7.4-2`. */
export function withUpdateNumber(serverVersion: string, update = 0): string {
  if (update === 0) return serverVersion;
  return serverVersion.replace(/^\d+\.\d+\.\d+(?=-|$)/, `$&.${update}`);
}

/** The release series: `8.4` for `8.4.5-2`. */
export function seriesOf(version: MysqlVersion): string {
  return `${version.major}.${version.minor}`;
}

export function isSupportedVersion(text: string): boolean {
  return new RegExp(SUPPORTED_VERSION_PATTERN).test(text);
}

/**
 * Compares two versions. The result is negative if `a` is older, and positive if `a` is newer. It
 * is 0 if the versions are equal or cannot be ordered. Two tags of the same series cannot be
 * ordered if one has no patch number (`8.4`), or if they differ only in a non-numeric suffix
 * (`-debian`). A missing update number counts as 0.
 */
export function compareVersions(a: MysqlVersion, b: MysqlVersion): number {
  if (a.major !== b.major) return a.major - b.major;
  if (a.minor !== b.minor) return a.minor - b.minor;
  if (a.patch === undefined || b.patch === undefined) return 0;
  if (a.patch !== b.patch) return a.patch - b.patch;
  const updates = (a.update ?? 0) - (b.update ?? 0);
  if (updates !== 0) return updates;
  const difference = Number(a.revision ?? 0) - Number(b.revision ?? 0);
  return Number.isNaN(difference) ? 0 : difference;
}
