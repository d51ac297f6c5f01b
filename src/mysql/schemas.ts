// Computes checksums of the application's databases, tables, views and routines from the data
// dictionary. No table is opened and no row is read. Triggers and events are not covered, because
// the agent's account cannot see them.

import { normaliseGtidSet } from "./replication/gtid.ts";
import type { Session, SqlValue } from "./session.ts";

export type SchemaObject = {
  readonly kind: string;
  readonly schema: string;
  /** Empty for a database. */
  readonly name: string;
};

/** The checksum of each schema object. The map's keys identify the objects; see `schemaObjectKey`. */
export type SchemaObjectChecksums = Map<string, string>;

/**
 * What a checksum covers. "names" covers only the names and types of objects. "definitions" also
 * covers columns and indexes, which different MySQL versions may describe differently.
 */
export type SchemaChecksumScope = "names" | "definitions";

const QUERY_TIMEOUT_MS = 120_000;
const CATCH_UP_TIMEOUT_SECONDS = 60;

const SESSION_SETUP_SQL = `SET SESSION max_execution_time = ${QUERY_TIMEOUT_MS},
  show_gipk_in_create_table_and_information_schema = ON`;
const SYSTEM_SCHEMAS = "'mysql', 'sys', 'information_schema', 'performance_schema', " +
  ["", "_bkp", "_previous"].map((end) => `'mysql_innodb_cluster_metadata${end}'`).join(", ");

/**
 * An information_schema view to compute checksums from. The fields other than `view` are SQL
 * expressions that select an object's kind, schema, name and definition details.
 */
type DictionaryView = {
  readonly view: string;
  readonly kind: string;
  readonly schema: string;
  readonly name?: string;
  readonly detail?: string;
};

const TABLE = { kind: "'table'", schema: "TABLE_SCHEMA", name: "TABLE_NAME" };
const VIEWS_FOR_NAMES: readonly DictionaryView[] = [
  { view: "SCHEMATA", kind: "'database'", schema: "SCHEMA_NAME" },
  { ...TABLE, view: "TABLES", detail: "TABLE_TYPE" },
  { view: "ROUTINES", kind: "LOWER(ROUTINE_TYPE)", schema: "ROUTINE_SCHEMA", name: "ROUTINE_NAME" },
];
const VIEWS_FOR_DEFINITIONS: readonly DictionaryView[] = [
  ...VIEWS_FOR_NAMES,
  // Leave the column types of views out of the checksum, because different MySQL versions can
  // derive different types for the same view.
  {
    ...TABLE,
    view: `COLUMNS JOIN information_schema.TABLES USING (TABLE_SCHEMA, TABLE_NAME)`,
    detail: "ORDINAL_POSITION, COLUMN_NAME, " +
      "IF(TABLE_TYPE = 'VIEW', '', CONCAT_WS(' ', COLUMN_TYPE, IS_NULLABLE, COLLATION_NAME))",
  },
  { ...TABLE, view: "STATISTICS", detail: "INDEX_NAME, SEQ_IN_INDEX, COLUMN_NAME, NON_UNIQUE" },
];

/** Gives the checksum queries a timeout, and shows them generated primary keys. @throws SqlError */
export async function setSessionLimitsForChecksums(session: Session): Promise<void> {
  await session.query(SESSION_SETUP_SQL);
}

/** A counter that changes whenever the server has run or applied DDL. @throws SqlError */
export async function readDdlStatementCount(session: Session): Promise<number> {
  const rows = await session.query(
    "SHOW GLOBAL STATUS WHERE Variable_name REGEXP " +
      "'^Com_(create|alter|drop|rename)_(db|table|index|view|procedure|function)$'",
  );
  return rows.reduce((sum, row) => sum + Number(row.Value), 0);
}

/** Reads a single checksum over all objects. @throws SqlError */
export async function readCombinedSchemaChecksum(
  session: Session,
  depth: SchemaChecksumScope,
): Promise<string> {
  const { sql } = checksumRowsSql(depth);
  const [row] = await session.query(
    `SELECT COUNT(*) objects, SUM(crc) digest FROM (${sql}) parts`,
    [],
    QUERY_TIMEOUT_MS,
  );
  return `${row?.objects} ${row?.digest}`;
}

/**
 * Reads the checksum of each schema object. If only some objects are needed, list them in `only` to
 * speed up the query. The result may still include other objects.
 * @throws SqlError
 */
export async function readSchemaObjectChecksums(
  session: Session,
  depth: SchemaChecksumScope,
  only?: readonly SchemaObject[],
): Promise<SchemaObjectChecksums> {
  const { sql, values } = checksumRowsSql(depth, only);
  const rows = await session.query(
    `SELECT kind, db, name, SUM(crc) crc FROM (${sql}) parts GROUP BY kind, db, name`,
    values,
    QUERY_TIMEOUT_MS,
  );
  return new Map(rows.map(({ crc, db, kind, name }) => [
    schemaObjectKey({ kind: String(kind), schema: String(db), name: String(name) }),
    String(crc),
  ]));
}

/**
 * Waits until `follower` has applied everything that `leader` has executed so far.
 * @throws SqlError, or Error if `follower` does not catch up in time
 */
export async function waitUntilCaughtUpWith(follower: Session, leader: Session): Promise<void> {
  const [row] = await leader.query("SELECT @@global.gtid_executed gtids");
  const [result] = await follower.query(
    `SELECT WAIT_FOR_EXECUTED_GTID_SET(?, ${CATCH_UP_TIMEOUT_SECONDS}) late`,
    [normaliseGtidSet(String(row?.gtids))],
    QUERY_TIMEOUT_MS,
  );
  if (Number(result?.late) !== 0) {
    throw new Error(
      `a member did not apply another member's transactions within ${CATCH_UP_TIMEOUT_SECONDS} s`,
    );
  }
}

/**
 * Returns an object's map key. The keys sort by database, with each database before its objects.
 */
export function schemaObjectKey({ kind, name, schema }: SchemaObject): string {
  return [schema, name, kind].join("\0");
}

export function parseSchemaObjectKey(key: string): SchemaObject {
  const [schema = "", name = "", kind = ""] = key.split("\0");
  return { kind, schema, name };
}

/**
 * Builds a query that returns a CRC32 checksum for each schema object. With the scope
 * "definitions", it also returns one for each table column and for each column of an index.
 */
function checksumRowsSql(
  depth: SchemaChecksumScope,
  only?: readonly SchemaObject[],
): { sql: string; values: SqlValue[] } {
  const values: SqlValue[] = [];
  const inList = (column: string, names: readonly string[]): string => {
    values.push(...names);
    return ` AND ${column} IN (${names.map(() => "?").join(", ")})`;
  };
  const exact = (text: string) => `CONVERT(${text} USING utf8mb4) COLLATE utf8mb4_0900_bin`;
  const selects = (depth === "names" ? VIEWS_FOR_NAMES : VIEWS_FOR_DEFINITIONS).map((source) => {
    const { detail = "''", kind, name = "''", schema, view } = source;
    let filter = `${schema} NOT IN (${SYSTEM_SCHEMAS})`;
    if (only !== undefined) filter += inList(schema, only.map((one) => one.schema));
    if (only !== undefined && source.name) filter += inList(name, only.map((one) => one.name));
    return `SELECT ${exact(kind)} kind, ${exact(schema)} db, ${exact(name)} name,
      CRC32(CONCAT_WS(0x00, CAST(${schema} AS BINARY), ${kind}, ${name}, ${detail})) crc
      FROM information_schema.${view} WHERE ${filter}`;
  });
  return { sql: selects.join(" UNION ALL "), values };
}
