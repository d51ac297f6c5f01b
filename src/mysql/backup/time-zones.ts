// Identifies a server's time zone by its rules. Its name cannot: SYSTEM may be any zone, and
// system_time_zone is only today's abbreviation, which several zones share.

import { formatTime } from "../../base/clock.ts";
import type { Session } from "../session.ts";

/** A zone's offsets from UTC, each with the time from which it applies. Both are in seconds. */
export type ZoneRules = readonly { readonly since: number; readonly offset: number }[];

const DAY_SECONDS = 86_400;
/** No zone changes its offset and changes it back within this time. */
const STEP_SECONDS = 5 * DAY_SECONDS;
/** The range of TIMESTAMP, 1970 to 2038, less a day at each end for the offset. */
const FIRST_SECOND = DAY_SECONDS;
const LAST_SECOND = 2 ** 31 - DAY_SECONDS;
const OFFSETS_SQL = `SELECT TIMESTAMPDIFF(SECOND, at, CONVERT_TZ(at, '+00:00', 'SYSTEM')) shift
  FROM (SELECT n, TIMESTAMP '1970-01-01 00:00:00' + INTERVAL seconds SECOND at
    FROM JSON_TABLE(?, '$[*]' COLUMNS (n FOR ORDINALITY, seconds INT PATH '$')) list) times
  ORDER BY n`;

/** Reads the rules of the zone SYSTEM, exact to the second. @throws SqlError */
export async function readSystemZoneRules(session: Session): Promise<ZoneRules> {
  const offsetsAt = async (times: readonly number[]): Promise<number[]> =>
    (await session.query(OFFSETS_SQL, [JSON.stringify(times)])).map(({ shift }) => Number(shift));
  const length = Math.floor((LAST_SECOND - FIRST_SECOND) / STEP_SECONDS);
  const times = Array.from({ length }, (_, index) => FIRST_SECOND + index * STEP_SECONDS);
  let rules = (await offsetsAt(times))
    .map((offset, index) => ({ since: FIRST_SECOND + index * STEP_SECONDS, offset }))
    .filter(({ offset }, index, all) => offset !== all[index - 1]?.offset);
  // A binary search moves all changes back to their exact times at once.
  for (let step = 2 ** Math.floor(Math.log2(STEP_SECONDS)); step >= 1; step /= 2) {
    const earlier = rules.map(({ since }) => Math.max(FIRST_SECOND, since - step));
    const offsets = await offsetsAt(earlier);
    rules = rules.map((rule, index) =>
      offsets[index] === rule.offset ? { ...rule, since: earlier[index] ?? rule.since } : rule
    );
  }
  return rules;
}

/** Pure. The first time at which two zones have different offsets, in seconds since 1970. */
export function findZoneDifference(a: ZoneRules, b: ZoneRules): number | undefined {
  return [...a, ...b].map(({ since }) => since).sort((x, y) => x - y)
    .find((time) => offsetAt(a, time) !== offsetAt(b, time));
}

/**
 * Pure. Says when another server's system zone differs from the Cluster's, and how the Cluster gets
 * that zone. Undefined if they are equal.
 */
export function describeZoneDifference(
  theirs: ZoneRules,
  ours: ZoneRules,
  abbreviation = "",
): string | undefined {
  const time = findZoneDifference(theirs, ours);
  if (time === undefined) return undefined;
  const [there, here] = [theirs, ours].map((rules) => formatOffset(offsetAt(rules, time)));
  const fact = `At ${formatTime(time * 1000)}, the offset is ${there} there and ${here} here.`;
  if (theirs.length > 1) {
    return `${fact} In spec.server.env, set TZ to the name of that zone, such as Europe/Berlin. ` +
      "If the image has other rules for that name, mount that server's /etc/localtime with " +
      "spec.server.volumeMounts, and set TZ to its path.";
  }
  // This form needs no zone files. It counts hours west of Greenwich.
  const name = /^[A-Z]{3,}$/.test(abbreviation) ? abbreviation : "LOCAL";
  const value = name + formatOffset(-offsetAt(theirs, time));
  return `${fact} Add { name: TZ, value: "${value}" } to spec.server.env.`;
}

/** Pure. */
export function offsetAt(rules: ZoneRules, time: number): number {
  return rules.findLast(({ since }) => since <= time)?.offset ?? 0;
}

/** Pure. Formats an offset as `+09:00`. */
export function formatOffset(seconds: number): string {
  const minutes = Math.floor(Math.abs(seconds) / 60);
  const parts = [Math.floor(minutes / 60), minutes % 60].map((n) => String(n).padStart(2, "0"));
  return `${seconds < 0 ? "-" : "+"}${parts.join(":")}`;
}
