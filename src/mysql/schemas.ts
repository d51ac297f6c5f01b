// Reads checksums of the application's databases, tables, views and routines from the data dictionary. No table is opened
// and no row is read. Triggers and events are missing: the agent's account cannot see them.

import { normaliseGtidSet } from "./replication/gtid.ts";
import type { Session, SqlValue } from "./session.ts";

export type SchemaObject = {
  readonly kind: string;
  readonly schema: string;
  /** Empty for a database. */
  readonly name: string;
};

/** Each object's checksum, by `keyOf`. */
export type Checksums = Map<string, string>;

/** `definitions` adds columns and indexes. Servers of different versions may spell those differently. */
export type Depth = "names" | "definitions";

const LIMIT_MS = 120_000;
const WAIT_SECONDS = 60;

const SETUP_SQL = `SET SESSION max_execution_time = ${LIMIT_MS}, sql_big_selects = ON,
  sql_select_limit = 18446744073709551615, show_gipk_in_create_table_and_information_schema = ON`;
const SYSTEM_SCHEMAS = "'mysql', 'sys', 'information_schema', 'performance_schema', " +
  ["", "_bkp", "_previous"].map((end) => `'mysql_innodb_cluster_metadata${end}'`).join(", ");

/** A view of information_schema, and the expressions that describe an object in it. */
type Source = {
  readonly view: string;
  readonly kind: string;
  readonly schema: string;
  readonly name?: string;
  readonly detail?: string;
};

const TABLE = { kind: "'table'", schema: "TABLE_SCHEMA", name: "TABLE_NAME" };
const NAMES: readonly Source[] = [
  { view: "SCHEMATA", kind: "'database'", schema: "SCHEMA_NAME" },
  { ...TABLE, view: "TABLES", detail: "TABLE_TYPE" },
  { view: "ROUTINES", kind: "LOWER(ROUTINE_TYPE)", schema: "ROUTINE_SCHEMA", name: "ROUTINE_NAME" },
];
const DEFINITIONS: readonly Source[] = [
  ...NAMES,
  // The types of a view's columns are derived, by whichever version ran when a base table last changed.
  {
    ...TABLE,
    view: `COLUMNS JOIN information_schema.TABLES USING (TABLE_SCHEMA, TABLE_NAME)`,
    detail: "ORDINAL_POSITION, COLUMN_NAME, " +
      "IF(TABLE_TYPE = 'VIEW', '', CONCAT_WS(' ', COLUMN_TYPE, IS_NULLABLE, COLLATION_NAME))",
  },
  { ...TABLE, view: "STATISTICS", detail: "INDEX_NAME, SEQ_IN_INDEX, COLUMN_NAME, NON_UNIQUE" },
];

/** Prepares a session for the other functions, whatever the server's global limits are. @throws SqlError */
export async function prepareForSchemas(session: Session): Promise<void> {
  await session.query(SETUP_SQL);
}

/** Changes whenever the server has run or applied DDL. @throws SqlError */
export async function readDdlCount(session: Session): Promise<number> {
  const rows = await session.query(
    "SHOW GLOBAL STATUS WHERE Variable_name REGEXP " +
      "'^Com_(create|alter|drop|rename)_(db|table|index|view|procedure|function)$'",
  );
  return rows.reduce((sum, row) => sum + Number(row.Value), 0);
}

/** One checksum of everything. @throws SqlError */
export async function readDigest(session: Session, depth: Depth): Promise<string> {
  const { sql } = partsSql(depth);
  const [row] = await session.query(
    `SELECT COUNT(*) objects, SUM(crc) digest FROM (${sql}) parts`,
    [],
    LIMIT_MS,
  );
  return `${row?.objects} ${row?.digest}`;
}

/** The checksum of every object, or of at least those in `only` that exist. @throws SqlError */
export async function readChecksums(
  session: Session,
  depth: Depth,
  only?: readonly SchemaObject[],
): Promise<Checksums> {
  const { sql, values } = partsSql(depth, only);
  const rows = await session.query(
    `SELECT kind, db, name, SUM(crc) crc FROM (${sql}) parts GROUP BY kind, db, name`,
    values,
    LIMIT_MS,
  );
  return new Map(rows.map(({ crc, db, kind, name }) => [
    keyOf({ kind: String(kind), schema: String(db), name: String(name) }),
    String(crc),
  ]));
}

/** Waits until `follower` has applied all that `leader` has now. @throws SqlError, or Error if it lags too far */
export async function waitForTransactions(follower: Session, leader: Session): Promise<void> {
  const [row] = await leader.query("SELECT @@global.gtid_executed gtids");
  const [result] = await follower.query(
    `SELECT WAIT_FOR_EXECUTED_GTID_SET(?, ${WAIT_SECONDS}) late`,
    [normaliseGtidSet(String(row?.gtids))],
    LIMIT_MS,
  );
  if (Number(result?.late) !== 0) throw new Error(`a member lags by over ${WAIT_SECONDS} s`);
}

/** Sorts by database, and a database before its objects. */
export function keyOf({ kind, name, schema }: SchemaObject): string {
  return [schema, name, kind].join("\0");
}

export function objectOf(key: string): SchemaObject {
  const [schema = "", name = "", kind = ""] = key.split("\0");
  return { kind, schema, name };
}

/** Selects one row for each object, column and index part. */
function partsSql(
  depth: Depth,
  only?: readonly SchemaObject[],
): { sql: string; values: SqlValue[] } {
  const values: SqlValue[] = [];
  const among = (column: string, names: readonly string[]): string => {
    values.push(...names);
    return ` AND ${column} IN (${names.map(() => "?").join(", ")})`;
  };
  const exact = (text: string) => `CONVERT(${text} USING utf8mb4) COLLATE utf8mb4_0900_bin`;
  const selects = (depth === "names" ? NAMES : DEFINITIONS).map((source) => {
    const { detail = "''", kind, name = "''", schema, view } = source;
    let filter = `${schema} NOT IN (${SYSTEM_SCHEMAS})`;
    if (only !== undefined) filter += among(schema, only.map((one) => one.schema));
    if (only !== undefined && source.name) filter += among(name, only.map((one) => one.name));
    return `SELECT ${exact(kind)} kind, ${exact(schema)} db, ${exact(name)} name,
      CRC32(CONCAT_WS(0x00, CAST(${schema} AS BINARY), ${kind}, ${name}, ${detail})) crc
      FROM information_schema.${view} WHERE ${filter}`;
  });
  return { sql: selects.join(" UNION ALL "), values };
}
