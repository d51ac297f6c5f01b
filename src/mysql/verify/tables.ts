// Reads the columns and the key by which a table is compared.

import { quoteIdentifier } from "../quote.ts";
import type { Row, Session } from "../session.ts";
import type { KeyPart, Table } from "./table-sql.ts";

export type TableName = { readonly schema: string; readonly name: string };

/** Older servers know utf8mb3 only as utf8. */
const COLUMNS_SQL = `SELECT COLUMN_NAME name, DATA_TYPE type, COLUMN_TYPE definition,
    REPLACE(COLLATION_NAME, 'utf8mb3', 'utf8') collation, EXTRA LIKE '%VIRTUAL GENERATED%' isVirtual
  FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ? ORDER BY ORDINAL_POSITION`;

const UNIQUE_INDEXES_SQL = `SELECT INDEX_NAME id, COLUMN_NAME name, NULLABLE nullable,
    COLLATION direction, SUB_PART prefix
  FROM information_schema.STATISTICS
  WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ? AND NOT NON_UNIQUE AND IS_VISIBLE = 'YES'
  ORDER BY INDEX_NAME <> 'PRIMARY', INDEX_NAME, SEQ_IN_INDEX`;

/** Reads all columns, including the virtual ones. @throws SqlError */
export async function readColumns(
  session: Session,
  { name, schema }: TableName,
): Promise<KeyPart[]> {
  const columns = await session.query(COLUMNS_SQL, [schema, name]);
  return columns.map((column) => buildKeyPart({ prefix: null }, column));
}

/** Returns undefined if the table does not exist. @throws SqlError */
export async function readTable(
  session: Session,
  { name, schema }: TableName,
): Promise<Table | undefined> {
  const columns = await session.query(COLUMNS_SQL, [schema, name]);
  if (columns.length === 0) return undefined;
  const parts = await session.query(UNIQUE_INDEXES_SQL, [schema, name]);
  const columnOf = (part: Row): Row | undefined => columns.find((one) => one.name === part.name);
  const key = [...Map.groupBy(parts, ({ id }) => id).values()]
    .find((index) => index.every((part) => !part.nullable && columnOf(part))) ?? [];
  return {
    id: quoteIdentifier(schema, name),
    // A virtual column has no stored value, and its expression is part of the definition.
    columns: columns.filter(({ isVirtual }) => !isVirtual)
      .map((column) => ({ name: String(column.name), type: String(column.type) })),
    index: String(key[0]?.id ?? ""),
    key: key.map((part) => buildKeyPart(part, columnOf(part) ?? {})),
  };
}

function buildKeyPart({ direction, prefix }: Row, column: Row): KeyPart {
  const { collation, definition, name, type } = column;
  return {
    name: String(name),
    type: String(type),
    collation: /^\w*/.exec(String(collation ?? ""))?.[0] ?? "",
    members: String(definition).split("','").length,
    isDescending: direction === "D",
    isPrefix: prefix !== null,
  };
}
