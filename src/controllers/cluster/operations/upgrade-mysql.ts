// Whether the members of a running group may become servers of another version. Pure.
//
// MySQL opens data of its own series and of the one before it, never of a later one. Within a series a group takes members
// back that are older than the others, but not within 8.0.
// Why this matters: a server that has opened the data once has changed it, and no other image takes that back.

import type { InstanceReport } from "../../../api/agent/instance-report.ts";
import {
  compareVersions,
  type MysqlVersion,
  parseVersion,
  seriesOf,
  SUPPORTED_SERIES,
} from "../../../api/cluster/version.ts";

const SERIES: readonly string[] = SUPPORTED_SERIES;
/** How agents of every version begin the one obstacle that 8.4 can be configured to accept. */
const NATIVE_PASSWORDS = "accounts that log in with mysql_native_password";

/** What the servers say they are, without repetitions, the oldest first. */
export function versionsOf(reports: Iterable<InstanceReport>): string[] {
  const versions = new Set([...reports].flatMap(({ serverVersion }) => serverVersion ?? []));
  return [...versions].toSorted(inOrder);
}

/** What the primary's agent found that the next series would not do for everybody any more. */
export function upgradeObstacles(reports: Iterable<InstanceReport>): string[] {
  return [...reports].flatMap((report) => report.upgradeObstacles ?? []);
}

/** Why servers of these versions cannot become this one, with what to do; undefined: they can. */
export function whyNotTo(
  wanted: string,
  running: readonly string[],
  obstacles: readonly string[] = [],
): string | undefined {
  const next = parseVersion(wanted);
  for (const version of running) {
    const now = parseVersion(version);
    const why = now && next && refusal(now, next, obstacles);
    if (why !== undefined) return `the members run ${running.join(" and ")}: ${why}`;
  }
  return undefined;
}

/** Where servers of this version can go, for people. */
export function nextVersions(running: string): string {
  const now = parseVersion(running);
  const series = now === undefined ? "" : seriesOf(now);
  const after = SERIES[SERIES.indexOf(series) + 1];
  const within = series === "8.0" ? "a newer 8.0" : `another ${series}`;
  return after === undefined ? within : `${within} or ${after}`;
}

function refusal(
  now: MysqlVersion,
  next: MysqlVersion,
  obstacles: readonly string[],
): string | undefined {
  const [from, to] = [seriesOf(now), seriesOf(next)];
  const steps = SERIES.indexOf(to) - SERIES.indexOf(from);
  if (steps < 0) return `no ${to} opens data of ${from}`;
  if (steps > 1) return `go to ${SERIES[SERIES.indexOf(from) + 1]} first`;
  const blocking = obstacles.filter((one) => to !== "8.4" || !one.startsWith(NATIVE_PASSWORDS));
  if (steps === 1 && blocking.length > 0) return blocking.join(". ");
  const isBack = from === "8.0" && to === "8.0" && compareVersions(next, now) < 0;
  return isBack ? "a group of 8.0 takes no older member" : undefined;
}

function inOrder(a: string, b: string): number {
  const [first, second] = [parseVersion(a), parseVersion(b)];
  return first === undefined || second === undefined ? 0 : compareVersions(first, second);
}
