// Divides the data dictionary into slices of at most 1,000 tables, so that the time and the result
// of one query do not grow with the number of tables. The slices are ranges of names with no gaps
// between them, so they also cover objects that are created later or exist only on another server.

import type { Session, SqlValue } from "../session.ts";

/** Either one schema's tables in a range of names, or a range of entire schemas. */
export type DictionarySlice =
  | { readonly schema: string; readonly after?: string; readonly upTo?: string }
  | { readonly schema?: never; readonly after?: string; readonly before?: string };

export type TableName = { readonly schema: string; readonly name: string };
export type SqlWithValues = { readonly sql: string; readonly values: readonly SqlValue[] };

export const TABLES_PER_SLICE = 1_000;
export const DICTIONARY_TIMEOUT_MS = 120_000;

const TABLES_SQL = `information_schema.TABLES
  WHERE TABLE_SCHEMA NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')`;
/** Without this hint, the server would go on with a query that the client has given up. */
const SELECT = `SELECT /*+ MAX_EXECUTION_TIME(${DICTIONARY_TIMEOUT_MS}) */`;
const BOUNDS_SQL = `${SELECT} db, name FROM (
    SELECT TABLE_SCHEMA db, TABLE_NAME name, ROW_NUMBER() OVER (ORDER BY TABLE_SCHEMA, TABLE_NAME) n
      FROM ${TABLES_SQL}) numbered
  WHERE n % ? = 0 ORDER BY n`;

/** Returns a single slice if the server has few tables. Reads only tables' names. @throws SqlError */
export async function readDictionarySlices(
  session: Session,
  size = TABLES_PER_SLICE,
): Promise<DictionarySlice[]> {
  const rows = await session.query(BOUNDS_SQL, [size], DICTIONARY_TIMEOUT_MS);
  return planSlices(rows.map(({ db, name }) => ({ schema: String(db), name: String(name) })));
}

/** Whether the dictionary has several slices. The query reads at most one. @throws SqlError */
export async function hasManyTables(session: Session): Promise<boolean> {
  const sql = `${SELECT} 1 many FROM ${TABLES_SQL} LIMIT 1 OFFSET ${TABLES_PER_SLICE - 1}`;
  return (await session.query(sql, [], DICTIONARY_TIMEOUT_MS)).length > 0;
}

/** Pure: `bounds` are the tables at which slices end, in the server's order. */
export function planSlices(bounds: readonly TableName[]): DictionarySlice[] {
  const slices: DictionarySlice[] = [];
  let previous: { readonly after?: string } = {};
  for (const [schema, tables] of Map.groupBy(bounds, (bound) => bound.schema)) {
    slices.push({ ...previous, before: schema });
    let start: { readonly after?: string } = {};
    for (const { name } of tables) {
      slices.push({ schema, ...start, upTo: name });
      start = { after: name };
    }
    slices.push({ schema, ...start });
    previous = { after: schema };
  }
  return [...slices, previous];
}

/**
 * Pure: a condition that selects the slice's rows of a view, with a leading AND. `columns` names the
 * view's columns. Objects other than tables have no `table`, and are in their schema's first slice.
 */
export function renderSliceFilter(
  slice: DictionarySlice,
  columns: { readonly schema: string; readonly table?: string | undefined },
): SqlWithValues {
  const { schema, table } = columns;
  if (slice.schema !== undefined && table === undefined && slice.after !== undefined) {
    return { sql: " AND FALSE", values: [] };
  }
  const limits: [string, string | undefined][] = slice.schema === undefined
    ? [[`${schema} >`, slice.after], [`${schema} <`, slice.before]]
    : [
      [`${schema} =`, slice.schema],
      [`${table} >`, slice.after],
      [`${table} <=`, table && slice.upTo],
    ];
  const given = limits.filter(([, value]) => value !== undefined);
  return {
    sql: given.map(([comparison]) => ` AND ${comparison} ?`).join(""),
    values: given.map(([, value]) => value ?? null),
  };
}

/**
 * Runs a query for one slice after the other, until it has found `limit` names. The query selects a
 * column `name`. `within` gives the slice's condition for the view with this alias.
 * @throws SqlError
 */
export async function findNamesInDictionary(
  session: Session,
  query: (within: (alias: string) => string) => string,
  limit: number,
): Promise<string[]> {
  const names: string[] = [];
  for (const slice of await readDictionarySlices(session)) {
    const values: SqlValue[] = [];
    const sql = query((alias) => {
      const columns = { schema: `${alias}.TABLE_SCHEMA`, table: `${alias}.TABLE_NAME` };
      const filter = renderSliceFilter(slice, columns);
      values.push(...filter.values);
      return filter.sql;
    });
    const rows = await session.query(
      `${SELECT} name FROM (${sql}) found ORDER BY 1 LIMIT ${limit - names.length}`,
      values,
      DICTIONARY_TIMEOUT_MS,
    );
    names.push(...rows.map(({ name }) => String(name)));
    if (names.length >= limit) break;
  }
  return names;
}
