// Pure: the SQL that hashes a table's rows, and that selects rows by their key. The servers compare
// and sort all keys, because only they know the collations.

import {
  exactValueSql,
  isFloatingPointType,
  isNumberedType,
  isNumberOrTimeType,
  jsonTypesSql,
} from "../dump/exact-value.ts";
import { quoteIdentifier } from "../quote.ts";

export type Column = { readonly name: string; readonly type: string };

export type KeyPart = Column & {
  /** Empty unless the column holds text. */
  readonly collation: string;
  /** An ENUM's number of members. */
  readonly members: number;
  readonly isDescending: boolean;
  /** The index holds only the start of the value, so the server cannot sort by it. */
  readonly isPrefix: boolean;
};

export type Table = {
  /** The quoted schema and name. */
  readonly id: string;
  readonly columns: readonly Column[];
  /** A unique index of NOT NULL columns. `key` is empty if the table has none. */
  readonly index: string;
  readonly key: readonly KeyPart[];
};

/** A key's values: numbers and times as text, and all others in hexadecimal. */
export type Key = readonly string[];

/** An absent bound leaves that end open. */
export type KeyRange = { readonly after?: Key | undefined; readonly upTo?: Key | undefined };

const MAX_KEY_TEXT_LENGTH = 80;

const isScalar = (type: string): boolean =>
  isNumberOrTimeType(type) || isFloatingPointType(type) || isNumberedType(type);

/** The length tells ('a,', 'b') from ('a', ',b'). CONCAT cannot exceed max_allowed_packet. */
export function encodeSql({ name, type }: Column): string {
  const column = quoteIdentifier(name);
  const value = isScalar(type)
    ? `CAST(${exactValueSql(column, type)} AS BINARY)`
    : /^(var)?(char|binary)$/.test(type)
    ? `CONCAT(LENGTH(${column}), ':', CAST(${column} AS BINARY))`
    : `CAST(SHA2(${column}, 256) AS BINARY)`;
  return `IFNULL(${value}, 'N')`;
}

/** True for JSON whose text exceeds max_allowed_packet, and therefore reads as empty. */
const isTooLongSql = (column: string): string =>
  `JSON_STORAGE_SIZE(${column}) > 65536 AND LENGTH(${column}) = 0`;

/** 64 bits of the row's SHA-256, in hexadecimal. */
export function rowHashSql({ columns, id }: Table): string {
  const types = columns.filter(({ type }) => type === "json")
    .map(({ name }) => `${id}.${quoteIdentifier(name)}`)
    .map((column) =>
      `IF(${isTooLongSql(column)}, NULL, CAST(SHA2(${jsonTypesSql(column)}, 256) AS BINARY))`
    );
  const labels = columns.filter(({ type }) => type === "enum" || type === "set")
    .map(({ name }) => `CRC32(${quoteIdentifier(name)})`);
  const parts = [...columns.map(encodeSql), ...types, ...labels, "''"];
  return `LEFT(SHA2(CONCAT_WS(',', ${parts.join(", ")}), 256), 16)`;
}

function fromSql({ id, index, key }: Table): string {
  return key.length === 0 ? id : `${id} FORCE INDEX (${quoteIdentifier(index)})`;
}

export function keyColumnsSql({ key }: Table): string {
  return key.map(({ name, type }, at) => {
    const column = quoteIdentifier(name);
    return `${
      isScalar(type) ? `CONCAT(${exactValueSql(column, type)})` : `HEX(${column})`
    } \`${at}\``;
  }).join(", ");
}

/** Reads the key from a row of `boundSql` or `rowHashesSql`. */
export function parseKey({ key }: Table, row: Readonly<Record<string, unknown>>): Key {
  return key.map((_, at) => {
    const text = String(row[at]);
    if (!/^[-+.: \dA-Fe]*$/.test(text)) throw new Error("a server returned an unreadable key");
    return text;
  });
}

export function literalSql({ collation, type }: KeyPart, text = ""): string {
  if (isFloatingPointType(type)) return text.includes("e") ? text : `${text}e0`;
  if (type === "time") return `TIME'${text}'`;
  if (/^(date|timestamp)/.test(type)) return `'${text}'`;
  if (isScalar(type)) return text;
  const [charset] = collation.split("_");
  return collation === "" ? `x'${text}'` : `_${charset} x'${text}' COLLATE ${collation}`;
}

function compareSql(part: KeyPart, operator: "<" | ">" | "=", text = ""): string {
  const column = quoteIdentifier(part.name);
  if (part.type !== "enum" || operator === "=") {
    return `${column} ${operator} ${literalSql(part, text)}`;
  }
  // MySQL uses an index for an ENUM only in tests for equality.
  const numbers = Array.from({ length: part.members + 1 }, (_, number) => number)
    .filter((number) => operator === "<" ? number < Number(text) : number > Number(text));
  return numbers.length === 0 ? "FALSE" : `${column} IN (${numbers.join()})`;
}

/** Selects the row with this key. Without a key, that is the whole table. */
export function equalsSql({ key }: Table, values: Key): string {
  return key.slice(0, values.length).map((part, at) => compareSql(part, "=", values[at]))
    .join(" AND ") || "TRUE";
}

function beyondSql(table: Table, values: Key, side: "before" | "after"): string {
  return table.key.map((part, at) => {
    const operator = (side === "after") === part.isDescending ? "<" : ">";
    return `${equalsSql(table, values.slice(0, at))} AND ${compareSql(part, operator, values[at])}`;
  }).join(" OR ");
}

export function rangeSql(table: Table, { after, upTo }: KeyRange): string {
  return [
    ...after ? [`(${beyondSql(table, after, "after")})`] : [],
    ...upTo ? [`(${beyondSql(table, upTo, "before")} OR ${equalsSql(table, upTo)})`] : [],
  ].join(" AND ") || "TRUE";
}

function orderSql({ key }: Table, nameOf: (part: KeyPart, at: number) => string): string {
  const parts = key.map((part, at) => nameOf(part, at) + (part.isDescending ? " DESC" : ""));
  return `ORDER BY ${parts.join(", ")}`;
}

/**
 * Selects the key of the range's `rows`-th row. Any bound leads to a complete comparison, so an
 * index of prefixes is read without sorting.
 */
export function boundSql(table: Table, range: KeyRange, rows: number): string {
  const order = table.key.some(({ isPrefix }) => isPrefix)
    ? ""
    : orderSql(table, ({ name }) => `${table.id}.${quoteIdentifier(name)}`);
  return `SELECT ${keyColumnsSql(table)} FROM ${fromSql(table)}
    WHERE ${rangeSql(table, range)} ${order} LIMIT ${rows - 1}, 1`;
}

function isUnreadableSql({ columns }: Table): string {
  return columns.filter(({ type }) => type === "json").map(({ name }) => quoteIdentifier(name))
    .map(isTooLongSql)
    .join(" OR ") || "FALSE";
}

/** A sum, unlike XOR, does not cancel the duplicate rows of a table without a key. */
export function checksumSql(table: Table, where: string): string {
  return `SELECT COUNT(*) count, MAX(${isUnreadableSql(table)}) isUnreadable,
    SUM(CAST(CONV(${rowHashSql(table)}, 16, 10) AS UNSIGNED)) sum
    FROM ${fromSql(table)} WHERE ${where}`;
}

export function rowHashesSql(table: Table, where: string): string {
  return `SELECT ${keyColumnsSql(table)}, ${rowHashSql(table)} hash
    FROM ${fromSql(table)} WHERE ${where}`;
}

/** Selects the positions of `keys` in the order of the index. */
export function sortKeysSql(table: Table, keys: readonly Key[]): string {
  const rows = keys.map((values, position) =>
    `ROW(${table.key.map((part, at) => literalSql(part, values[at])).join()}, ${position})`
  );
  return `SELECT column_${table.key.length} position FROM (VALUES ${rows.join()}) given
    ${orderSql(table, (_, at) => `column_${at}`)}`;
}

function describeValue({ collation, type }: KeyPart, text = ""): string {
  if (isScalar(type)) return /^(date|time)/.test(type) ? `'${text}'` : text;
  if (!/^(utf8|ascii|latin1)/.test(collation)) return `0x${text}`;
  const encoding = collation.startsWith("latin1") ? "latin1" : "utf8";
  return JSON.stringify(Buffer.from(text, "hex").toString(encoding));
}

/** Such as `id = 7`, or `(shop, id) from ("a", 1) to ("b", 9)`. */
export function describeKeyRange({ key }: Table, first: Key, last: Key): string {
  const tuple = (items: readonly string[]): string => {
    const text = [...items.length === 1 ? items.join() : `(${items.join(", ")})`];
    return text.slice(0, MAX_KEY_TEXT_LENGTH).join("") +
      (text.length > MAX_KEY_TEXT_LENGTH ? "…" : "");
  };
  const show = (values: Key) => tuple(key.map((part, at) => describeValue(part, values[at])));
  const names = tuple(key.map(({ name }) => name));
  return first.join() === last.join()
    ? `${names} = ${show(first)}`
    : `${names} from ${show(first)} to ${show(last)}`;
}
