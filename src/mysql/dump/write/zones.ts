// Pure: finds, for each row, a time zone in which a load computes the same generated columns.
//
// A load cannot insert a stored generated column. MySQL computes it again, and the result can depend
// on the session, as DATE() of a TIMESTAMP does. So can the outcome of a CHECK constraint.

import { quoteSql } from "../../accounts/accounts.ts";
import { pattern, type SqlText } from "../sql-text.ts";
import { columnOf, generationOf, listAfter } from "../syntax.ts";

export const UTC = "+00:00";
/** The zone of the applications' sessions, unless they set their own. */
export const DEFAULT_ZONE_SQL: string =
  `IF(@@GLOBAL.time_zone = 'SYSTEM' AND @@system_time_zone = 'UTC', '${UTC}', @@GLOBAL.time_zone)`;
const HOURS = Array.from({ length: 14 }, (_, at) => String(at + 1).padStart(2, "0"));
/** The offsets of all time zones that are in use. */
const OFFSETS = [
  ...HOURS.flatMap((hour) => [`+${hour}:00`, ...hour <= "12" ? [`-${hour}:00`] : []]),
  ..."-09:30 -03:30 -02:30 +03:30 +04:30 +05:30 +05:45 +06:30 +08:45 +09:30 +10:30 +12:45 +13:45"
    .split(" "),
];
const READS_SESSION = pattern`\b(from_unixtime|week|dayname|monthname|date_format|aes_\w+)\(`;
const TYPE = /^\s*`_*` (\w+)(\([\d,]+\))?/;

export type ZonePlan = {
  /** Selects a row's zone in a session in UTC. It is NULL if no zone gives the stored values. */
  readonly select: string;
  /** For each zone, best first, the condition that it gives a row's stored values. */
  readonly conditions: ReadonlyMap<string, string>;
  /** The stored generated columns that depend on the session. */
  readonly columns: readonly string[];
};

/** Returns undefined if nothing in a table depends on the session. */
export function planZones(elements: readonly SqlText[], defaultZone: string): ZonePlan | undefined {
  const columns = new Map(elements.map((one) => [columnOf(one)?.name.toLowerCase(), one]));
  const isStored = (element: SqlText): boolean => element.has(/\) STORED\b/);
  const inZone = (sql: SqlText, zone: string): string => {
    const shift = (time: string): string =>
      `IFNULL(CONVERT_TZ(${time}, '${UTC}', ${quoteSql(zone)}), ${time})`;
    const call = sql.find(/\bfrom_unixtime\(/);
    if (call !== undefined) {
      // The server shows the form with two arguments as date_format(from_unixtime()).
      const { end } = sql.list(call.end);
      const time = shift(`from_unixtime(${inZone(sql.slice(call.end, end), zone)})`);
      return inZone(sql.slice(0, call.start), zone) + time + inZone(sql.slice(end + 1), zone);
    }
    return sql.replace(/`_*`(?! at time zone)/i, ([name]) => {
      const column = columns.get(name.name.toLowerCase());
      const virtual = column && !isStored(column) ? generationOf(column) : undefined;
      if (column && virtual) return castTo(column, inZone(virtual, zone));
      return column?.has(/^\s*`_*` timestamp\b/) ? shift(name.text) : undefined;
    }).text;
  };
  const dependent = elements.filter((element) => {
    const hasExpression = generationOf(element) || element.has(/ CHECK |KEY .*[(,]\(/);
    return hasExpression &&
      (element.has(READS_SESSION) || inZone(element, UTC) !== inZone(element, ""));
  });
  if (dependent.length === 0) return undefined;
  const stored = dependent.filter(isStored);
  const checks = dependent.filter((one) => one.has(/ CHECK /) && !one.has(/ NOT ENFORCED\b/));
  const holdsIn = (zone: string): string =>
    [
      ...stored.map((column) =>
        [columnOf(column), generationOf(column)]
          .map((side) => side && castTo(column, inZone(side, zone))).join(" <=> ")
      ),
      ...checks.flatMap((one) => listAfter(one, / CHECK/)).map((one) =>
        `(${inZone(one, zone)}) IS NOT FALSE`
      ),
    ].join(" AND ") || "TRUE";
  // Queries expect an index on an expression to be in the default zone. Offsets work on any server.
  const mayBeIndexed = dependent.length > stored.length + checks.length;
  const zones = new Set([mayBeIndexed ? defaultZone : UTC, UTC, ...OFFSETS, defaultZone]);
  const conditions = new Map([...zones].map((zone) => [zone, holdsIn(zone)]));
  const cases = [...conditions].map(([zone, holds]) => `WHEN ${holds} THEN ${quoteSql(zone)}`);
  return {
    conditions,
    select: `CASE ${cases.join(" ")} END`,
    columns: stored.map((column) => columnOf(column)?.name ?? ""),
  };
}

/** Rounds an expression as the column would. */
function castTo(column: SqlText, expression: string): string {
  const [, type = "", size = ""] = TYPE.exec(column.mask) ?? [];
  if (/^(decimal|date|time|datetime|timestamp)$/.test(type)) {
    return `CAST(${expression} AS ${type.replace("timestamp", "datetime")}${size})`;
  }
  if (/^((tiny|small|medium|big)?int|year|bit)$/.test(type)) return `ROUND((${expression}) + 0)`;
  if (/^(float|double)$/.test(type)) {
    return `CAST(${size ? `ROUND(${expression}, ${size.split(",")[1]}` : expression} AS ${type})`;
  }
  if (/binary|blob/.test(type)) {
    return `CAST(${expression} AS BINARY${type === "binary" ? size : ""})`;
  }
  return `CONVERT(${expression} USING utf8mb4) COLLATE utf8mb4_bin`;
}
