// Lists a server's application tables.

import { isApplicationSchemaSql } from "../api/cluster/source-scope.ts";
import type { Session } from "../mysql/session.ts";
import type { TableName } from "../mysql/verify/tables.ts";

/** `rows` is the server's estimate. */
export type ListedTable = TableName & { readonly rows: number };

const TABLES_SQL = `SELECT TABLE_SCHEMA db, TABLE_NAME name, TABLE_ROWS estimate
  FROM information_schema.TABLES
  WHERE TABLE_TYPE = 'BASE TABLE' AND ${isApplicationSchemaSql("TABLE_SCHEMA")} ORDER BY 1, 2`;

/** @throws SqlError */
export async function listTables(session: Session): Promise<ListedTable[]> {
  return (await session.query(TABLES_SQL)).map(({ db, estimate, name }) => (
    { schema: String(db), name: String(name), rows: Number(estimate ?? 0) }
  ));
}
