// Pure: converts what MariaDB writes and MySQL rejects.

import { joinList, NAME, pattern, type SqlText } from "../sql-text.ts";
import { columnOf, FOREIGN_KEY, generationOf, listAfter, parseSubject } from "../syntax.ts";
import type { Reporter } from "./report.ts";

const COLLATION = pattern`(\b(?:COLLATE|collation_\w+)\b[\s=]*)('_*'|${NAME})`;
const UCA_1400 = /^utf8(mb4_uca1400_(nopad_)?(ai_ci|as_ci|as_cs)|(mb3)?_uca1400_ai_ci)$/i;

/** Replaces the default collations of MariaDB 11 with their closest equivalents. */
export function replaceCollations(sql: SqlText, { note }: Reporter): SqlText {
  return sql.replace(COLLATION, ([, keyword, collation]) => {
    const name = collation?.name ?? "";
    if (!UCA_1400.test(name)) return undefined;
    const replacement = /^utf8mb4/i.test(name)
      ? `utf8mb4_0900_${name.slice(-"ai_ci".length)}`
      : "utf8mb3_unicode_520_ci";
    const effect = /^utf8mb4(?!.*nopad)/i.test(name) ? ", which compares trailing spaces" : "";
    note(`Replaced the collation ${name} with ${replacement}${effect}`);
    return `${keyword?.text}${replacement}`;
  });
}

const TYPE = pattern`^\s*${NAME}\s*(\w+)`;
const TEXT_TYPES = new Map([
  ["uuid", "char(36)"],
  ["inet4", "varchar(15)"],
  ["inet6", "varchar(45)"],
]);
const DEFAULT = pattern`\bDEFAULT (\w+\(|\w*'_*'|-?\d[\w.]*|\x60_*\x60)`;
const NOW = /^(current_timestamp|now|localtime(stamp)?)\(/i;

/** Converts the type and the default of a column. Keys and constraints stay as they are. */
export function convertColumn(column: SqlText, { note }: Reporter): SqlText {
  const { end: typeEnd = 0, parts: [, word] = [] } = (columnOf(column) && column.find(TYPE)) ?? {};
  const type = word?.name.toLowerCase();
  if (type === undefined) return column;
  let sql = column;
  const { end = 0, parts: [, value] = [] } = column.find(DEFAULT) ?? {};
  const isExpression = value?.has(NOW) ? !/^(datetime|timestamp)$/.test(type) : value?.has(/[(`]$/);
  if (value !== undefined && (isExpression || /(text|blob|json)$/.test(type))) {
    const [from, to] = [end - value.text.length, value.has(/\($/) ? sql.list(end).end + 1 : end];
    const isToday = type === "date" && value.has(NOW);
    sql = sql.splice(from, to, `(${isToday ? "curdate()" : sql.text.slice(from, to)})`);
    note("Turned defaults that MySQL does not allow into expressions");
  }
  const textType = TEXT_TYPES.get(type);
  if (textType === undefined) return sql;
  note(`Converted ${type} columns to ${textType}, which sorts as text`);
  return sql.splice(typeEnd - type.length, typeEnd, `${textType} CHARACTER SET ascii`);
}

export const CONSTRAINT_NAME: RegExp = pattern`\bCONSTRAINT\b\s*(${NAME})\s*(CHECK|FOREIGN)\b`;

/**
 * MySQL needs a constraint's name to be unique in its database, and generates one if it is left out.
 * `claim` returns false if another table has that name.
 */
export function removeRepeatedName(
  element: SqlText,
  claim: (name: string) => boolean,
  { note }: Reporter,
): SqlText {
  return element.replace(CONSTRAINT_NAME, ([, name, kind]) => {
    if (claim(`${element.has(FOREIGN_KEY)} ${name?.name.toLowerCase()}`)) return undefined;
    note("Renamed constraints whose names occur in several tables");
    return kind?.text;
  });
}

export type GeneratedColumns = { readonly visible: string[]; readonly generated: string[] };

const lowerNameOf = (element: SqlText): string[] =>
  [columnOf(element) ?? []].flat().map(({ name }) => name.toLowerCase());

/** Returns undefined if a table has no generated column. */
export function parseGeneratedColumns(elements: readonly SqlText[]): GeneratedColumns | undefined {
  const generated = elements.filter(generationOf).flatMap(lowerNameOf);
  const visible = elements.filter((one) => !one.has(/\bINVISIBLE\b/i)).flatMap(lowerNameOf);
  return generated.length === 0 ? undefined : { visible, generated };
}

/** MariaDB dumps the values of generated columns and ignores them in a load. MySQL refuses them. */
export function omitGeneratedValues(
  insert: SqlText,
  { generated, visible }: GeneratedColumns,
  { note }: Reporter,
): SqlText {
  const nameEnd = parseSubject(insert).end;
  const head = insert.slice(nameEnd).find(/^\s*(\([^()]*\)\s*)?VALUES?\s*\(/di);
  const list = head?.parts[1];
  const columns = list === undefined ? visible : listAfter(list, /^/).flatMap(lowerNameOf);
  const isGenerated = columns.map((name) => generated.includes(name));
  if (head === undefined || !isGenerated.includes(true)) return insert;
  note("Let MySQL compute the values of generated columns");
  const keyword = insert.with("DEFAULT");
  let at = nameEnd + head.end;
  let text = insert.text.slice(0, at);
  for (;;) {
    const { end, items } = insert.list(at);
    text += joinList(items.map((value, index) => isGenerated[index] ? keyword : value));
    const separator = /^\)\s*,\s*\(/.exec(insert.mask.slice(end));
    if (separator === null) return insert.with(text + insert.text.slice(end));
    at = end + separator[0].length;
    text += insert.text.slice(end, at);
  }
}
