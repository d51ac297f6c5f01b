// Pure: gives every table a key, because a group accepts no rows without one. That is a new invisible
// AUTO_INCREMENT column, or else the table's own, because it can have only one. A default such as
// UUID() is no alternative: MySQL ignores it in an invisible column if an INSERT lists no columns.
//
// If the server generated the key, it would replicate the table as SHOW CREATE TABLE shows it. The
// other members would then get "?" for an emoji in an ENUM.

import { WARNING_TAG } from "../error.ts";
import { NAME, pattern, type SqlText } from "../sql-text.ts";
import { COLUMN_CLAUSE, columnOf, listAfter, type TableParts } from "../syntax.ts";
import type { Reporter } from "./report.ts";

/** The name that MySQL generates, and a second one for a table that has that column already. */
export const ADDED_KEY_NAMES = ["my_row_id", "my_row_id_2"] as const;
const KEY_COLUMN = "BIGINT UNSIGNED NOT NULL AUTO_INCREMENT INVISIBLE";

const PRIMARY_KEY = pattern`\bPRIMARY KEY\b`;
const COUNTER = pattern`\bAUTO_INCREMENT\b(?!\s*[=\d])`;
const SERIAL = pattern`^\s*(?:ADD (?:COLUMN )?)?(?!(?:ADD|COLUMN)\b)${NAME}\s*SERIAL\b`;
const NOT_NULL = pattern`(?<!\bIS )\bNOT NULL\b|\bAUTO_INCREMENT\b`;

/** Where a table's key comes from. Unlike the others, a key on its counter can reject rows. */
export type KeySource = "dump" | "new column" | "counter";

/** `added` are the elements that a CREATE TABLE needs in addition. */
export function decideKeys(
  { elements, tail }: TableParts,
  table: string,
  reporter: Reporter,
): { added: string[]; source: KeySource } {
  const nameOf = (sql: SqlText): string | undefined => columnOf(sql)?.name.toLowerCase();
  const columns = new Map(elements.filter(columnOf).map((one) => [nameOf(one), one]));
  const keys = elements.filter((one) => one.has(/\b(KEY|INDEX|UNIQUE)\b/i) || one.has(SERIAL))
    .map((sql) => ({ sql, parts: [columnOf(sql) ?? listAfter(sql, /^/)].flat() }));
  const isRequired = (part: SqlText): boolean =>
    !part.has(/\(/) && columns.get(nameOf(part))?.has(NOT_NULL) === true;
  const added: string[] = [];

  const counter = [...columns.values()].find((one) => one.has(COUNTER));
  if (counter && !keys.some(({ parts: [first] }) => first && nameOf(first) === nameOf(counter))) {
    added.push(`KEY (${columnOf(counter)?.text})`);
    reporter.note(
      `${WARNING_TAG}added an index on the AUTO_INCREMENT column of ${table}, which now counts ` +
        "through the whole table instead of each group of rows",
    );
  }
  const hasKey = keys.some(({ parts, sql }) =>
    sql.has(PRIMARY_KEY) || sql.has(SERIAL) ||
    (sql.has(/\bUNIQUE\b/i) ? parts.every(isRequired) : columnOf(sql) !== undefined)
  );
  const partitioning = [pattern`\bPARTITION BY\b`, pattern`\bSUBPARTITION BY\b`]
    .flatMap((clause) => listAfter(tail, clause))
    .flatMap((expression) => expression.findAll(pattern`${NAME}(?!\s*\()`))
    .map(({ parts: [name] }) => name).filter((name) => columns.has(nameOf(name)));
  const name = ADDED_KEY_NAMES[columns.has(ADDED_KEY_NAMES[0]) ? 1 : 0];
  if (hasKey) return { added, source: "dump" };
  if (!partitioning.every(isRequired)) {
    reporter.refuse(
      `The partitioned table ${table} needs a primary key, which must include its partitioning ` +
        "columns; declare them NOT NULL",
    );
  }
  const first = (counter && columnOf(counter)?.text) ?? name;
  const others = new Map(partitioning.map((one) => [nameOf(one), one.text]));
  if (counter) others.delete(nameOf(counter));
  else added.push(`${name} ${KEY_COLUMN}`);
  added.push(`PRIMARY KEY (${[first, ...others.values()].join()})`);
  return { added, source: counter ? "counter" : "new column" };
}

export function decideSourceAfterAlter(before: KeySource, clauses: SqlText): KeySource {
  if (before !== "new column") return before;
  if (clauses.has(PRIMARY_KEY) || clauses.has(SERIAL)) return "dump";
  return clauses.has(COUNTER) ? "counter" : before;
}

/** Whether the clauses of an ALTER TABLE would fail on a table with an added key. */
export function conflictsWithAddedKey(clauses: SqlText): boolean {
  return [PRIMARY_KEY, COUNTER, SERIAL].some((one) => clauses.has(one));
}

/** Returns the clauses that must precede those. `keys` are the table's rows of SHOW KEYS. */
export function decideKeyRemoval(
  clauses: SqlText,
  keys: readonly Readonly<Record<string, string | undefined>>[],
): string | undefined {
  const first = keys.find((key) => key.Key_name === "PRIMARY")?.Column_name;
  const column = ADDED_KEY_NAMES.find((name) => name === first);
  if (column === undefined || clauses.text.includes(column)) return undefined;
  const unfit = keys.filter((key) => key.Non_unique !== "0" || key.Null || key.Sub_part)
    .map((key) => key.Key_name);
  const hasOwnKey = clauses.has(PRIMARY_KEY) || clauses.has(SERIAL) ||
    keys.some(({ Key_name: name }) => name !== "PRIMARY" && !unfit.includes(name));
  const clause = clauses.list(0).items.find((one) => one.has(COUNTER));
  const counter = hasOwnKey
    ? undefined
    : clause && columnOf(clause.slice(clause.find(COLUMN_CLAUSE)?.end ?? 0));
  return `DROP PRIMARY KEY, DROP COLUMN ${column}${
    counter ? `, ADD PRIMARY KEY (${counter.text})` : ""
  }`;
}

export const describeCounterKey = (table: string): string =>
  `Made the AUTO_INCREMENT column of ${table} its primary key`;
