// Pure: recognises the server's warnings that mean other data than the dump has. Dumps turn off the
// strict SQL mode, so these are not errors.

import type { Statement } from "../rewrite/rewriter.ts";
import type { SqlText } from "../sql-text.ts";
import { columnOf, listAfter, parseSubject } from "../syntax.ts";
import { withoutValues } from "../../error-text.ts";

const CHANGED_VALUE_CODES = [
  [1048, 1263, 1364], // NULL or no value for a NOT NULL column
  [1264, 1265, 1406], // out of range, rounded or truncated
  [1292, 1299, 1366], // an invalid date, time, number or string
  [1301], // a result above max_allowed_packet, which becomes NULL
].flat();
/** INSERT IGNORE skipped a row. */
const SKIPPED_ROW_CODES = [
  [1062, 1451, 1452], // unique or foreign key
  [1369, 1526, 3819], // view, partition or check constraint
].flat();
/** The parts of a message that differ from row to row. */
const ROW_DETAILS = /:? \[hidden\]| at row \d+$|\.$/g;

/** Returns undefined for a harmless warning. */
export function describeChange(code: number, message: string, table: string): string | undefined {
  const text = withoutValues(message).replace(ROW_DETAILS, "");
  const cause = `${table.endsWith(".") ? "" : ` in ${table}`}: ${text}`;
  if (SKIPPED_ROW_CODES.includes(code)) return `the server skipped rows${cause}`;
  return CHANGED_VALUE_CODES.includes(code) ? `the server changed values${cause}` : undefined;
}

const ZERO_DATE = /['"]0000-00-00( 00:00:00(\.0+)?)?['"]/;
/** One INSERT can have thousands of warnings. */
const parsedRows = new WeakMap<SqlText, SqlText[]>();

/**
 * Whether the server has stored what the dump says, despite its warning. It warns of a zero date in
 * some SQL modes, and of the empty value that any ENUM can hold. `elements` define the table.
 */
export function isFalseAlarm(
  message: string,
  { action, sql }: Statement,
  elements: readonly SqlText[] = [],
): boolean {
  if (action === "CREATE TABLE") return !sql.has(/\b(SELECT|AS\s+TABLE)\b/i);
  const [, column, row] = /^(?:Data truncated|Out of range).* '(.*)' at row (\d+)$/.exec(message) ??
    [];
  const isColumn = (one: SqlText): boolean =>
    columnOf(one)?.name.toLowerCase() === column?.toLowerCase();
  const definition = column === undefined ? undefined : elements.find(isColumn);
  const start = parseSubject(sql).end;
  const head = definition && sql.slice(start).find(/^\s*(\([^()]*\)\s*)?VALUES?\b/di);
  if (!head) return false;
  const rows = parsedRows.get(sql) ?? sql.list(start + head.end).items;
  parsedRows.set(sql, rows);
  const columns = head.parts[1]
    ? listAfter(head.parts[1], /^/)
    : elements.filter((one) => columnOf(one) && !one.has(/\bINVISIBLE\b/i));
  const values = listAfter(rows[Number(row) - 1] ?? sql.with(""), /^/);
  const value = values[columns.findIndex(isColumn)]?.text ?? "";
  if (definition.has(/\bENUM\s*\(/i)) return /^(''|""|0)$/.test(value);
  return definition.has(/\s(DATE|DATETIME|TIMESTAMP)\b/i) && ZERO_DATE.test(value);
}

/** The server cuts text at the first byte that is invalid in its character set. */
export const isInvalidText = (change: string): boolean => change.includes("Incorrect string value");
