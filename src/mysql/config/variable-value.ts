// Pure: decides whether two spellings of a server variable's value are equivalent. Option files,
// mysqld-auto.cnf and performance_schema each spell values differently. If this module cannot
// interpret a value, it reports the two values as equal.

import type { VariableWithOrigin } from "./variable-origins.ts";

/** The properties of a variable that the comparison needs. */
export type VariableTypeInfo = Pick<VariableWithOrigin, "name" | "min" | "max"> & {
  /** The server rounds the value up to a multiple of this. */
  readonly step?: bigint | undefined;
};

const SIZE_SUFFIXES = "KMGTPE";
const BOOLEANS: Readonly<Record<string, string>> = { TRUE: "1", ON: "1", FALSE: "0", OFF: "0" };
/**
 * Matches the names of size variables. The server rounds their values down to a multiple of a block
 * size, which it does not expose.
 */
const SIZE_VARIABLE = /size|packet|length|limit|capacity|buffer|stack|mem/;
const ROUNDING_BLOCK_SIZES = [8n, 128n, 256n, 512n, 1024n, 4096n, 8192n];
const VARIABLES_ROUNDED_TO_MIB = new Set(["innodb_redo_log_capacity", "innodb_log_file_size"]);
/** Matches the variables whose values must be compared exactly, including case and punctuation. */
const FREE_TEXT_VARIABLE = /^init_|_file$|_path$|dir$|password|_pwd$|^ssl_(ca|cert|key)$/;
/**
 * The sql_mode combination modes, each with the modes that it includes. If one is set, the server
 * reports both its name and the included modes.
 */
const COMBINATION_SQL_MODES: Readonly<Record<string, string>> = {
  ANSI: "REAL_AS_FLOAT,PIPES_AS_CONCAT,ANSI_QUOTES,IGNORE_SPACE,ONLY_FULL_GROUP_BY",
  TRADITIONAL: "STRICT_TRANS_TABLES,STRICT_ALL_TABLES,NO_ZERO_IN_DATE,NO_ZERO_DATE," +
    "ERROR_FOR_DIVISION_BY_ZERO,NO_ENGINE_SUBSTITUTION",
};

/** Whether setting the variable to `wanted` makes the server report the value `actual`. */
export function isEquivalentVariableValue(
  type: VariableTypeInfo,
  wanted: string,
  actual: string,
): boolean {
  if (wanted === actual) return true;
  if (FREE_TEXT_VARIABLE.test(type.name)) return false;
  const a = normalizeValue(wanted);
  const b = normalizeValue(actual);
  const x = parseSizeWithSuffix(a);
  const y = parseSizeWithSuffix(b);
  if (x !== undefined && y !== undefined) return isSameInteger(type, x, y);
  if (isDecimal(a) && isDecimal(b)) return Math.abs(Number(a) - Number(b)) < 1e-6;
  // An option file may give an enum value as its index, or a set value as a bit mask. The server
  // reports names instead, and does not expose which number each name has. The two forms cannot be
  // compared, so treat them as equal.
  if (/^\d+$/.test(wanted) || /^\d+$/.test(actual)) return true;
  if (type.name === "time_zone") return normalizeUtcOffset(a) === normalizeUtcOffset(b);
  if (/^optimizer_(switch|trace|trace_features)$/.test(type.name)) return hasWantedFlags(a, b);
  return isSameSet(a, b) || isAbbreviation(a, b);
}

/** The integer that a value such as 512M stands for. */
export function parseSizeWithSuffix(value: string): bigint | undefined {
  const [, digits, unit = ""] = /^\+?(-?\d+)([KMGTPE]?)$/i.exec(value) ?? [];
  if (digits === undefined) return undefined;
  const power = unit === "" ? 0 : SIZE_SUFFIXES.indexOf(unit.toUpperCase()) + 1;
  return BigInt(digits) * 1024n ** BigInt(power);
}

function normalizeValue(value: string): string {
  const upper = value.trim().toUpperCase().replace(/^UTF8(?=_|$)/, "UTF8MB3");
  return BOOLEANS[upper] ?? (upper === "NULL" ? "" : upper);
}

function isSameInteger(type: VariableTypeInfo, wanted: bigint, actual: bigint): boolean {
  const value = clamp(type, wanted);
  const shown = clamp(type, actual);
  if (value === shown) return true;
  const { name, step } = type;
  if (step !== undefined && step > 0n) return (value - 1n) / step === (shown - 1n) / step;
  if (!SIZE_VARIABLE.test(name)) return false;
  const blocks = VARIABLES_ROUNDED_TO_MIB.has(name) ? [1024n ** 2n] : ROUNDING_BLOCK_SIZES;
  return shown >= 1024n && blocks.some((block) => value - value % block === shown);
}

function clamp({ max, min }: VariableTypeInfo, value: bigint): bigint {
  const lowest = parseSizeWithSuffix(min) ?? 0n;
  const highest = parseSizeWithSuffix(max) ?? 0n;
  // Skip clamping if the server reports an invalid range. For example, the server reports a
  // negative minimum as a large unsigned number, which can exceed the maximum.
  if (highest <= lowest) return value;
  return value < lowest ? lowest : value > highest ? highest : value;
}

function isDecimal(value: string): boolean {
  return /^[-+]?(\d+\.?\d*|\.\d+)(E[-+]?\d+)?$/.test(value);
}

function normalizeUtcOffset(zone: string): string {
  return zone.replace(/^([-+])(\d):/, "$10$2:").replace("-00:00", "+00:00");
}

/**
 * Compares two lists of `flag=state` pairs, such as values of optimizer_switch. Flags that `wanted`
 * omits or sets to DEFAULT are ignored.
 */
function hasWantedFlags(wanted: string, actual: string): boolean {
  const flagsOf = (text: string) =>
    new Map(splitCommaList(text).map((item) => [item.split("=")[0], item.split("=")[1]]));
  const shown = flagsOf(actual);
  return [...flagsOf(wanted)].every(([flag, state]) =>
    state === "DEFAULT" || !shown.has(flag) || shown.get(flag) === state
  );
}

function isSameSet(wanted: string, actual: string): boolean {
  const setOf = (text: string) => {
    const items = splitCommaList(text).flatMap((
      item,
    ) => [item, ...splitCommaList(COMBINATION_SQL_MODES[item] ?? "")]);
    return [...new Set(items)].sort().join(",");
  };
  return setOf(wanted) === setOf(actual);
}

function splitCommaList(text: string): string[] {
  return text.split(",").map((item) => item.trim()).filter((item) => item !== "");
}

/**
 * Returns true if `wanted` is a prefix of the enum value `actual`. Option files allow such
 * abbreviations.
 */
function isAbbreviation(wanted: string, actual: string): boolean {
  return /^[A-Z][A-Z-]*$/.test(wanted) && new RegExp(`^${wanted}[A-Z-]+$`).test(actual);
}
