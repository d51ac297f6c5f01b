// Lists a server's application tables.

import { isApplicationSchemaSql } from "../api/cluster/source-scope.ts";
import type { Scope } from "../api/cluster/verification.ts";
import { CASCADING_TABLES_SQL } from "../mysql/replication/workers.ts";
import type { Session } from "../mysql/session.ts";
import type { TableName } from "../mysql/verify/tables.ts";
import { findZonedColumns } from "../mysql/zoned-columns.ts";

/** `rows` is the server's estimate. */
export type ListedTable = TableName & { readonly rows: number };

const TABLES_SQL = `SELECT TABLE_SCHEMA db, TABLE_NAME name, TABLE_ROWS estimate
  FROM information_schema.TABLES
  WHERE TABLE_TYPE = 'BASE TABLE' AND ${isApplicationSchemaSql("TABLE_SCHEMA")} ORDER BY 1, 2`;

/** @throws SqlError */
export async function listTables(session: Session, scope?: Scope): Promise<ListedTable[]> {
  const all = (await session.query(TABLES_SQL)).map(({ db, estimate, name }) => (
    { schema: String(db), name: String(name), rows: Number(estimate ?? 0) }
  ));
  if (scope === "generated") {
    const columns = await findZonedColumns(session, Infinity);
    return all.filter(({ name, schema }) =>
      columns.some((column) => column.startsWith(`${schema}.${name}.`))
    );
  }
  if (scope !== "cascades") return all;
  const rows = await session.query(CASCADING_TABLES_SQL);
  const children = new Set(rows.map(({ db, name }) => `${db}.${name}`));
  return all.filter(({ name, schema }) => children.has(`${schema}.${name}`));
}
