// Describes the tables that a mistake may have changed, and creates their copies in the work schema.

import { TerminalError } from "../../base/errors.ts";
import { isSystemDatabase } from "../../mysql/dump/target.ts";
import { type Definition, readDefinition } from "../../mysql/dump/write/definitions.ts";
import { quoteIdentifier } from "../../mysql/quote.ts";
import { type Row, type Session, sqlErrno } from "../../mysql/session.ts";
import { encodeSql, type KeyPart, rowHashSql, type Table } from "../../mysql/verify/table-sql.ts";
import { readColumns, readTable, type TableName } from "../../mysql/verify/tables.ts";
import { readTriggers, type Trigger } from "./triggers.ts";
import { WORK_SCHEMA, type Workspace } from "./workspace.ts";

/** A column, or an indexed expression. `sql` names columns without their table. */
export type Part = KeyPart & { readonly sql: string; readonly isExpression?: boolean };

export type TrackedTable = TableName & Omit<Table, "columns" | "key"> & {
  readonly number: number;
  readonly label: string;
  /** Virtual columns are included, as in a row event. */
  readonly columns: readonly Part[];
  readonly key: readonly Part[];
  readonly uniqueIndexes: ReadonlyMap<string, readonly Part[]>;
  readonly definition: Definition;
  /** As they were when the mistake first changed the table. */
  readonly triggers: readonly Trigger[];
  readonly hasGeneratedKey: boolean;
  /** What the mistake may have done to rows, apart from updates. `move` is a change of key. */
  readonly mistakes: Set<"insert" | "delete" | "move">;
  /** Set once the mistake or a later write may have changed a primary key. */
  hasChangedKeys?: boolean;
  /** Set by chooseZones() if the table's expressions depend on the session. */
  timeZone?: string;
  /** Identifies a row by its key's bytes, so that 'a' and 'A' are two rows in any collation. */
  readonly idSql: string;
  /** The table's alias must be `t`. */
  readonly hashSql: string;
  /** About how many bytes a row adds to a transaction. */
  readonly sizeSql: string;
  /** The copy with the rows in the current step's events. */
  readonly logged: string;
  /** The copy with rows as they were before and after each step. */
  readonly images: string;
  /** The copy for encodeRows(). */
  readonly encoder: string;
};

export type ForeignKey = {
  readonly name: string;
  readonly child: TableName;
  readonly parent: TableName;
  readonly columns: readonly string[];
  readonly referenced: readonly string[];
  readonly onDelete: string;
  readonly onUpdate: string;
};

/** The columns that the copies add. */
export const [SEQ, ID, STEP, IS_NEW, HASH] = [
  "`undo seq`",
  "`undo id`",
  "`undo step`",
  "`undo new`",
  "`undo hash`",
];

/** A row's share of the write set, and a value's length field. */
const [INDEX_OVERHEAD_BYTES, VALUE_OVERHEAD_BYTES] = [32, 8];

/** Rethrows any error except that of a missing database or table. */
export function ignoreMissingTable(error: unknown): void {
  if (![1049, 1146].includes(sqlErrno(error) ?? 0)) throw error;
}

export const labelOf = ({ name, schema }: TableName): string => name ? `${schema}.${name}` : schema;
export const listSql = (parts: readonly Part[]): string => parts.map(({ sql }) => sql).join();
export const loggedName = (number: number): string => `logged_${number}`;

export function columnsOf(
  table: Pick<TrackedTable, "columns" | "label">,
  names: readonly string[],
): Part[] {
  return names.map((name) => {
    const column = table.columns.find((one) => one.name.toLowerCase() === name.toLowerCase());
    if (column === undefined) throw new TerminalError(`${table.label} had no column ${name}`);
    return column;
  });
}

/** @throws TerminalError if the table's rows cannot be reverted */
export async function trackTable(
  { scratch }: Workspace,
  { name, schema }: TableName,
  number: number,
): Promise<TrackedTable> {
  const label = labelOf({ name, schema });
  if (isSystemDatabase(schema)) throw new TerminalError(`${label} is a system table`);
  const table = await readTable(scratch, { name, schema });
  if (table === undefined) throw new TerminalError(`the restored data has no table ${label}`);
  const definition = await readDefinition(scratch, { kind: "TABLE", name, schema });
  if (table.key.length === 0 || !/^\).* ENGINE=InnoDB/m.test(definition.statement)) {
    throw new TerminalError(`${label} is not an InnoDB table with a primary key`);
  }
  const withSql = (part: KeyPart): Part => ({ ...part, sql: quoteIdentifier(part.name) });
  const columns = (await readColumns(scratch, { name, schema })).map(withSql);
  const keySql = `CONCAT_WS(',', ${table.key.map(encodeSql).join()})`;
  const tracked = {
    ...table,
    name,
    schema,
    number,
    label,
    columns,
    definition,
    triggers: await readTriggers(scratch, { name, schema }),
    mistakes: new Set<never>(),
    key: table.key.map(withSql),
    hasGeneratedKey: table.key.length === 1 && table.key[0]?.name === "my_row_id" &&
      /\(\n {2}`my_row_id` bigint .*AUTO_INCREMENT.* INVISIBLE/.test(definition.statement),
    idSql: `IF(LENGTH(${keySql}) < 64, ${keySql}, CAST(SHA2(${keySql}, 256) AS BINARY))`,
    hashSql: rowHashSql({ ...table, id: "t" }),
    logged: `${WORK_SCHEMA}.${loggedName(number)}`,
    images: `${WORK_SCHEMA}.images_${number}`,
    encoder: `${WORK_SCHEMA}.encoder_${number}`,
  };
  // These copies have the column types, but no generated values, constraints or triggers.
  const sequence = `${SEQ} BIGINT AUTO_INCREMENT PRIMARY KEY`;
  const select = (more: string): string =>
    `ROW_FORMAT = DYNAMIC SELECT ${listSql(columns)}${more} FROM ${table.id} LIMIT 0`;
  await scratch.query(`CREATE TABLE ${tracked.encoder} ${select("")};
    CREATE TABLE ${tracked.logged} (${sequence}) ${select(`, 0 ${SEQ}`)};
    CREATE TABLE ${tracked.images} (${sequence}, ${STEP} INT, ${IS_NEW} BOOL, ${ID} VARBINARY(64),
      ${HASH} CHAR(16), UNIQUE step (${STEP}, ${ID}, ${IS_NEW})) ${select("")}`).catch(
    (cause: unknown) => {
      throw new TerminalError(`${label} cannot be copied with five more columns`, { cause });
    },
  );
  const uniqueIndexes = await readUniqueIndexes(scratch, tracked);
  const lengths = columns.map(({ sql, type }) =>
    `IFNULL(${type === "json" ? "JSON_STORAGE_SIZE" : "LENGTH"}(${sql}), 0)`
  );
  const overhead = uniqueIndexes.size * INDEX_OVERHEAD_BYTES +
    columns.length * VALUE_OVERHEAD_BYTES;
  return { ...tracked, uniqueIndexes, sizeSql: [...lengths, overhead].join(" + ") };
}

const UNIQUE_INDEXES_SQL = `SELECT INDEX_NAME id, COLUMN_NAME name, SUB_PART prefix,
    CONVERT(EXPRESSION USING utf8mb4) expression FROM information_schema.STATISTICS
  WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ? AND NOT NON_UNIQUE ORDER BY INDEX_NAME, SEQ_IN_INDEX`;

async function readUniqueIndexes(
  scratch: Session,
  table: Pick<TrackedTable, "columns" | "encoder" | "label" | "name" | "schema">,
): Promise<Map<string, Part[]>> {
  const readPart = async ({ expression, name, prefix }: Row): Promise<Part[]> => {
    if (name !== null) {
      return columnsOf(table, [String(name)]).map((column) =>
        prefix === null ? column : { ...column, sql: `LEFT(${column.sql}, ${prefix})` }
      );
    }
    const sql = `(${String(expression).replace(/\\(['\\])/g, "$1")})`;
    if (/ array\)+$/.test(sql)) {
      throw new TerminalError(`${table.label} has a unique multi-valued index`);
    }
    const [row] = await scratch.query(
      `SELECT COLLATION(MAX(CONCAT(${sql}))) name FROM ${table.encoder}`,
    );
    const collation = row?.name === "binary" ? "" : String(row?.name);
    const plain = { members: 0, isDescending: false, isPrefix: false };
    return [{ ...plain, name: "", type: "varchar", collation, sql, isExpression: true }];
  };
  const indexes = new Map<string, Part[]>();
  for (const row of await scratch.query(UNIQUE_INDEXES_SQL, [table.schema, table.name])) {
    indexes.set(String(row.id), [...indexes.get(String(row.id)) ?? [], ...await readPart(row)]);
  }
  return indexes;
}

const FOREIGN_KEYS_SQL = `SELECT CONSTRAINT_SCHEMA db, CONSTRAINT_NAME id, TABLE_NAME child,
    UNIQUE_CONSTRAINT_SCHEMA parentDb, REFERENCED_TABLE_NAME parent, DELETE_RULE onDelete, UPDATE_RULE onUpdate
  FROM information_schema.REFERENTIAL_CONSTRAINTS`;
const FOREIGN_KEY_COLUMNS_SQL = `SELECT CONSTRAINT_SCHEMA db, CONSTRAINT_NAME id, COLUMN_NAME name,
    REFERENCED_COLUMN_NAME referenced FROM information_schema.KEY_COLUMN_USAGE
  WHERE REFERENCED_TABLE_NAME IS NOT NULL ORDER BY ORDINAL_POSITION`;

/** @throws SqlError */
export async function readForeignKeys(session: Session): Promise<ForeignKey[]> {
  const idOf = ({ db, id }: Row): string => quoteIdentifier(db, id);
  const parts = Map.groupBy(await session.query(FOREIGN_KEY_COLUMNS_SQL), idOf);
  return (await session.query(FOREIGN_KEYS_SQL)).map((row) => ({
    name: String(row.id),
    child: { schema: String(row.db), name: String(row.child) },
    parent: { schema: String(row.parentDb), name: String(row.parent) },
    columns: (parts.get(idOf(row)) ?? []).map(({ name }) => String(name)),
    referenced: (parts.get(idOf(row)) ?? []).map(({ referenced }) => String(referenced)),
    onDelete: String(row.onDelete),
    onUpdate: String(row.onUpdate),
  }));
}
