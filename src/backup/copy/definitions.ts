// Reads the statements that create a source's schemas, tables, views, routines, triggers and events.

import { TerminalError } from "../../base/errors.ts";
import { quoteSql } from "../../mysql/accounts/accounts.ts";
import { quoteIdentifier } from "../../mysql/quote.ts";
import type { Row, Session } from "../../mysql/session.ts";
import { qualifiedNameOf } from "./facts.ts";
import { isApplicationSchemaSql } from "../../api/cluster/source-scope.ts";

export type Definition = {
  readonly kind: "DATABASE" | "TABLE" | "FUNCTION" | "PROCEDURE" | "VIEW" | "TRIGGER" | "EVENT";
  readonly schema: string;
  readonly name: string;
  /** The quoted name, qualified with the schema. */
  readonly id: string;
  readonly statement: string;
  /** The session variables that MySQL stores with the object, as assignments. */
  readonly settings: readonly string[];
  /** The schema's collation when a stored program was created. The program's variables use it. */
  readonly schemaCollation: string | undefined;
};

const listSql = (kind: string, prefix: string, table: string): string =>
  `SELECT ${kind} kind, ${prefix}_SCHEMA \`schema\`, ${prefix}_NAME name
    FROM information_schema.${table} WHERE ${isApplicationSchemaSql(`${prefix}_SCHEMA`)}`;

const LISTS_SQL = [
  `SELECT 'DATABASE' kind, SCHEMA_NAME \`schema\`, '' name FROM information_schema.SCHEMATA
    WHERE ${isApplicationSchemaSql("SCHEMA_NAME")} ORDER BY 2`,
  `${listSql("IF(TABLE_TYPE = 'VIEW', 'VIEW', 'TABLE')", "TABLE", "TABLES")} ORDER BY 2, 3`,
  `${listSql("ROUTINE_TYPE", "ROUTINE", "ROUTINES")} ORDER BY 1, 2, 3`,
  // A table's triggers fire in the order of their creation.
  `${listSql("'TRIGGER'", "TRIGGER", "TRIGGERS")} ORDER BY ACTION_ORDER, 2, 3`,
  `${listSql("'EVENT'", "EVENT", "EVENTS")} ORDER BY 2, 3`,
];

/** @throws SqlError */
export async function readDefinitions(session: Session): Promise<Definition[]> {
  const definitions: Definition[] = [];
  for (const sql of LISTS_SQL) {
    for (const row of await session.query(sql)) {
      definitions.push(await readDefinition(session, row));
    }
  }
  return definitions;
}

/** `object` has the kind, the schema and the name. @throws SqlError */
export async function readDefinition(session: Session, object: Row): Promise<Definition> {
  const kind = object.kind as Definition["kind"];
  const id = kind === "DATABASE" ? quoteIdentifier(object.schema) : qualifiedNameOf(object);
  const [row = {}] = await session.query(`SHOW CREATE ${kind} ${id}`);
  const statement = Object.entries(row).find(([key]) => /^(Create |SQL Original)/.test(key))?.[1];
  if (typeof statement !== "string") {
    throw new TerminalError(`the source hides the definition of ${id}: grant SHOW_ROUTINE`);
  }
  return {
    kind,
    id,
    schema: String(object.schema),
    name: String(object.name),
    statement,
    settings: ["sql_mode", "time_zone", "collation_connection"].filter((name) => name in row)
      .map((name) => `${name} = ${quoteSql(String(row[name]))}`),
    schemaCollation: row["Database Collation"] as string | undefined,
  };
}

/** The text to compare. It omits a table's next AUTO_INCREMENT value, which inserts change. */
export function comparableTextOf({ id, statement }: Definition): string {
  return `${id} ${statement.replace(/^(\).* ENGINE=\w+) AUTO_INCREMENT=\d+/m, "$1")}`;
}

/**
 * Counts the statements that can exchange the rows of two tables without changing a definition. A
 * snapshot does not notice such an exchange.
 */
export async function countTableAlterations(session: Session): Promise<number> {
  const rows = await session.query(
    "SHOW GLOBAL STATUS WHERE Variable_name IN ('Com_alter_table', 'Com_rename_table')",
  );
  return rows.reduce((sum, row) => sum + Number(row.Value), 0);
}
