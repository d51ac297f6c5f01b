// Decides whether a running group may change to another MySQL version.
//
// MySQL opens data files of its own release series and of the previous series, never of a later
// series. Patch downgrades work within a series, except in 8.0. An upgrade changes the data files,
// so it cannot be undone by going back to the old image.

import type { InstanceReport } from "../../../api/agent/instance-report.ts";
import {
  compareVersions,
  type MysqlVersion,
  parseVersion,
  seriesOf,
  SUPPORTED_MYSQL_SERIES,
  withUpdateNumber,
} from "../../../api/cluster/version.ts";

const SERIES: readonly string[] = SUPPORTED_MYSQL_SERIES;
/**
 * Identifies the agent's warning that some accounts use mysql_native_password. That warning does
 * not block an upgrade to 8.4, which can be configured to accept such accounts. Do not change this
 * text: it must match the start of the message that agents of every version report.
 */
const NATIVE_PASSWORD_OBSTACLE_PREFIX = "accounts that log in with mysql_native_password";

/** The distinct server versions in the reports, oldest first. */
export function reportedServerVersions(reports: Iterable<InstanceReport>): string[] {
  return sortVersions(
    [...reports].flatMap(({ serverUpdate, serverVersion }) =>
      serverVersion === undefined ? [] : withUpdateNumber(serverVersion, serverUpdate)
    ),
  );
}

/** The distinct versions, oldest first. */
export function sortVersions(versions: readonly string[]): string[] {
  return [...new Set(versions)].toSorted(compareVersionStrings);
}

/**
 * The problems, reported by the primary's agent, that would break clients after an upgrade to the
 * next MySQL release series. Without a primary they are unknown, unless the Cluster is stopped.
 */
export function upgradeObstacles(reports: Iterable<InstanceReport>, isStopped = false): string[] {
  const all = [...reports];
  const found = all.flatMap((report) => report.upgradeObstacles ?? []);
  const isKnown = all.length === 0 ? isStopped : all.some(({ role }) => role === "primary");
  if (found.length > 0 || isKnown) return found;
  return ["whether a removed feature is in use is unknown until the group has a primary"];
}

/** Explains why the running versions cannot change to `wanted`; undefined if they can. */
export function whyVersionChangeRefused(
  wanted: string,
  running: readonly string[],
  obstacles: readonly string[] = [],
): string | undefined {
  const next = parseVersion(wanted);
  if (next === undefined || !SERIES.includes(seriesOf(next))) {
    return "this version of MySQL is not supported";
  }
  for (const version of running) {
    const current = parseVersion(version);
    const why = current && whyChangeFromVersionRefused(current, next, obstacles);
    if (why !== undefined) return `the members run ${running.join(" and ")}: ${why}`;
  }
  return undefined;
}

/**
 * Describes the versions that a group on the MySQL version `running` can change to. The text is
 * used in the message of the Upgradeable condition.
 */
export function describeAllowedVersions(running: string): string {
  const current = parseVersion(running);
  const series = current === undefined ? "" : seriesOf(current);
  const after = SERIES.includes(series) ? SERIES[SERIES.indexOf(series) + 1] : undefined;
  const within = series === "8.0" ? "a newer 8.0" : `another ${series}`;
  return after === undefined ? within : `${within} or ${after}`;
}

function whyChangeFromVersionRefused(
  current: MysqlVersion,
  next: MysqlVersion,
  obstacles: readonly string[],
): string | undefined {
  const from = seriesOf(current);
  const to = seriesOf(next);
  const steps = SERIES.indexOf(to) - SERIES.indexOf(from);
  if (from !== to && compareVersions(next, current) < 0) {
    return `MySQL ${to} cannot open data of ${from}`;
  }
  if (steps > 1) return `upgrade to ${SERIES[SERIES.indexOf(from) + 1]} first`;
  const blocking = obstacles.filter((one) =>
    to !== "8.4" || !one.startsWith(NATIVE_PASSWORD_OBSTACLE_PREFIX)
  );
  if (steps === 1 && blocking.length > 0) return blocking.join(". ");
  // Group Replication compares three numbers, so it ignores update numbers and package revisions.
  const isDowngrade = from === "8.0" && to === "8.0" &&
    (next.patch ?? Infinity) < (current.patch ?? 0);
  return isDowngrade
    ? "an 8.0 group does not accept a member with an older MySQL version"
    : undefined;
}

function compareVersionStrings(a: string, b: string): number {
  const first = parseVersion(a);
  const second = parseVersion(b);
  return first === undefined || second === undefined ? 0 : compareVersions(first, second);
}
