// Pure: the little that dumps need of SQL's grammar: what a statement acts on, the assignments of
// SET, and the parts of CREATE TABLE.

import { NAME, pattern, type SqlText } from "./sql-text.ts";

export type Subject = {
  /** The verb and the kind of object, such as "CREATE TABLE", "INSERT" or "USE". */
  readonly action: string;
  /** Undefined if the statement acts on the session's database, or on none. */
  readonly database: string | undefined;
  /** The first table, view or stored program that the statement changes. */
  readonly name: string | undefined;
  /** Where that name is in the statement, together with its database. */
  readonly start: number;
  readonly end: number;
};

const IF_EXISTS = "(?:IF (?:NOT )?EXISTS\\s*)?";
export const QUALIFIED_NAME: string = `(?:(${NAME})\\s*\\.\\s*)?(${NAME})`;
const MODIFIER = "LOW_PRIORITY|HIGH_PRIORITY|DELAYED|IGNORE|INTO|FROM|TABLE";
const KIND = "(?:TEMPORARY )?TABLE|VIEW|TRIGGER|PROCEDURE|FUNCTION|EVENT|DATABASE|SCHEMA|ON";
const ACTION = `(?:USE|INSERT|REPLACE|UPDATE|DELETE|TRUNCATE)(?: (?:${MODIFIER})\\b)*|` +
  `(?:CREATE|DROP|ALTER|LOCK|RENAME|ANALYZE)\\b[^]*?\\b(${KIND})S?`;
const SUBJECT = pattern`^\s*(?:${ACTION})\b\s*${IF_EXISTS}(${QUALIFIED_NAME})`;
const DATABASE_OPTION = /^(DEFAULT|CHARACTER|CHARSET|COLLATE)$/i;

export const INSERT: RegExp = /^(INSERT|REPLACE)\b/i;
export const CREATE_PROGRAM: RegExp = /^CREATE (TRIGGER|PROCEDURE|FUNCTION|EVENT)$/;

/** Leaves out the rows of an INSERT, which are most of a dump and need not be masked. */
export function headOf(sql: SqlText): SqlText {
  return INSERT.test(sql.text) ? sql.with(sql.text.slice(0, 1024)) : sql;
}

export function parseSubject(sql: SqlText): Subject {
  const verb = /\w+/.exec(sql.mask)?.[0] ?? "";
  const { end = 0, parts: [, kind, whole, database, name] = [] } = sql.find(SUBJECT) ?? {};
  const action = `${verb} ${kind?.mask ?? ""}`.trim().toUpperCase().replace(/\s+/g, " ")
    .replace("SCHEMA", "DATABASE");
  const start = end - (whole?.text.length ?? 0);
  if (!isDatabaseAction(action)) {
    return { action, database: database?.name, name: name?.name, start, end };
  }
  const named = name?.has(DATABASE_OPTION) ? undefined : name?.name;
  return { action, database: named, name: undefined, start, end };
}

export const isDatabaseAction = (action: string): boolean => /^USE$|DATABASE$/.test(action);

export type Assignment = {
  readonly sql: SqlText;
  /** In lower case. A user variable has its @. */
  readonly variable: string;
  readonly isGlobal: boolean;
  readonly value: SqlText;
};

const SCOPE = "(GLOBAL|PERSIST|PERSIST_ONLY|SESSION|LOCAL)";
const ASSIGNMENT =
  pattern`^(?:${SCOPE} |@@(?:${SCOPE}\.)?)?(CHARACTER SET|@?${NAME})\s*(?::?=\s*)?`;

/** Returns nothing for any statement but SET. */
export function parseAssignments(statement: SqlText): Assignment[] {
  const start = INSERT.test(statement.text) ? undefined : statement.find(/^\s*SET\b/i)?.end;
  if (start === undefined) return [];
  // A keyword for the scope also applies to the assignments after it.
  let scope = "";
  return statement.list(start).items.map((item) => {
    const sql = item.trim();
    const { end = 0, parts: [, keyword, prefix, name] = [] } = sql.find(ASSIGNMENT) ?? {};
    scope = keyword?.text ?? scope;
    const isGlobal = /GLOBAL|PERSIST/i.test(sql.has(/^@/) ? prefix?.text ?? "" : scope);
    const variable = (name?.name ?? "").toLowerCase()
      .replace(/^(names|charset|character\s+set)$/, "character_set_client");
    return { sql, variable, isGlobal, value: sql.slice(end) };
  });
}

export type TableParts = {
  /** Up to and including the opening parenthesis. */
  readonly head: SqlText;
  /** The columns, keys and constraints. */
  readonly elements: readonly SqlText[];
  /** From the closing parenthesis on. */
  readonly tail: SqlText;
};

/** Returns undefined if a CREATE TABLE lists no columns. */
export function parseTable(sql: SqlText): TableParts | undefined {
  const nameEnd = parseSubject(sql).end;
  const opening = sql.slice(nameEnd).find(/^\s*\((?![\s(]*(SELECT|WITH|LIKE)\b)/i);
  if (opening === undefined) return undefined;
  const { end, items } = sql.list(nameEnd + opening.end);
  return { head: sql.slice(0, nameEnd + opening.end), elements: items, tail: sql.slice(end) };
}

const CONSTRAINT = "CONSTRAINT|PRIMARY|UNIQUE|KEY|INDEX|FULLTEXT|SPATIAL|FOREIGN|CHECK";
const COLUMN = pattern`^\s*(?!(?:${CONSTRAINT})\b)(${NAME})`;
export const FOREIGN_KEY: RegExp = pattern`\bFOREIGN KEY\b`;

/** The name of the column that an element defines. Undefined for a key or a constraint. */
export const columnOf = (element: SqlText): SqlText | undefined => element.find(COLUMN)?.parts[1];

/** The list in the first parentheses that follow the pattern. */
export function listAfter(sql: SqlText, wanted: RegExp): SqlText[] {
  const opening = sql.mask.indexOf("(", sql.find(wanted)?.end ?? Infinity);
  return opening < 0 ? [] : sql.list(opening + 1).items.map((item) => item.trim());
}

/** The expression of a generated column. */
export const generationOf = (element: SqlText): SqlText | undefined =>
  listAfter(element, /\bAS(?=\s*\()/i)[0];

/** The words of ALTER TABLE before a column's definition. */
export const COLUMN_CLAUSE: RegExp =
  pattern`^\s*(?:(?:ADD|MODIFY)(?: COLUMN)?\b|CHANGE(?: COLUMN)?\b\s*${NAME})`;
