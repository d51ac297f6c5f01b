// Reads the statements that create databases, tables, views, routines, triggers and events.

import { fromBinaryText } from "../../binary-text.ts";
import type { Session } from "../../session.ts";
import { DumpError } from "../error.ts";
import { buildDialect } from "../lexer.ts";
import { queryText } from "../session.ts";
import { NAME, pattern, quoteName, SqlText } from "../sql-text.ts";

export type ObjectName = {
  readonly kind: "DATABASE" | "TABLE" | "FUNCTION" | "PROCEDURE" | "VIEW" | "TRIGGER" | "EVENT";
  readonly schema: string;
  readonly name: string;
};

export type Definition = ObjectName & {
  /** The quoted name, qualified with the schema. */
  readonly id: string;
  /** Binary text, as the server stores it. A conversion would lose four-byte characters. */
  readonly statement: string;
  /** The session variables that MySQL stores with the object. */
  readonly settings: Readonly<Record<string, string>>;
  /** The schema's collation when a stored program was created. The program's variables use it. */
  readonly schemaCollation: string | undefined;
};

/** For each database that is dumped only in part, the names of its tables and views to dump. */
export type TableSelection = ReadonlyMap<string, readonly string[]>;

/** `owner` is the table or view that an object is or belongs to. */
const listSql = (
  kind: string,
  prefix: string,
  table: string,
  owner = "NULL",
): string => `SELECT ${kind} kind, ${prefix}_SCHEMA \`schema\`, ${prefix}_NAME name, ${owner} owner
    FROM information_schema.${table} WHERE ${prefix}_SCHEMA = ?`;

/** The comment of a view is an error message if the view refers to something that is gone. */
const IS_BROKEN = "TABLE_TYPE = 'VIEW' AND TABLE_COMMENT <> 'VIEW'";
const TABLES_SQL = listSql(
  "IF(TABLE_TYPE = 'VIEW', 'VIEW', 'TABLE')",
  "TABLE",
  "TABLES",
  "TABLE_NAME",
);
const LISTS_SQL = [
  `${TABLES_SQL} AND NOT (${IS_BROKEN}) ORDER BY 3`,
  `${listSql("ROUTINE_TYPE", "ROUTINE", "ROUTINES")} ORDER BY 1, 3`,
  // A table's triggers fire in the order of their creation.
  `${listSql("'TRIGGER'", "TRIGGER", "TRIGGERS", "EVENT_OBJECT_TABLE")} ORDER BY ACTION_ORDER, 3`,
  `${listSql("'EVENT'", "EVENT", "EVENTS")} ORDER BY 3`,
];
const STORED_SETTINGS = ["sql_mode", "time_zone", "character_set_client", "collation_connection"];

/** Leaves out the broken views. @throws SqlError, DumpError */
export async function readDefinitions(
  session: Session,
  databases: readonly string[],
  tables?: TableSelection,
): Promise<Definition[]> {
  const definitions: Definition[] = [];
  for (const schema of databases) {
    definitions.push(await readDefinition(session, { kind: "DATABASE", schema, name: "" }));
    for (const sql of LISTS_SQL) {
      for (const row of await session.query(sql, [schema])) {
        if (tables?.get(schema)?.includes(row.owner as string) === false) continue;
        definitions.push(await readDefinition(session, row as ObjectName));
      }
    }
  }
  return definitions;
}

/** @throws SqlError */
export async function readBrokenViews(
  session: Session,
  schema: string,
  tables?: TableSelection,
): Promise<string[]> {
  const rows = await session.query(`${TABLES_SQL} AND ${IS_BROKEN}`, [schema]);
  return rows.filter(({ name }) => tables?.get(schema)?.includes(String(name)) ?? true).map((
    { name },
  ) => `${schema}.${name}`);
}

/** @throws SqlError, DumpError */
export async function readDefinition(session: Session, object: ObjectName): Promise<Definition> {
  const { kind, name, schema } = object;
  const quoted = kind === "DATABASE" ? quoteName(schema) : quoteName(schema, name);
  const id = fromBinaryText(quoted);
  // In its own database, a view is shown without that database's name.
  const [row = {}] = await queryText(
    session,
    `USE ${quoteName(schema)}; SET character_set_results = binary;
     SHOW CREATE ${kind} ${quoted}; SET character_set_results = utf8mb4`,
  );
  const statement = Object.entries(row).find(([key]) => /^(Create |SQL Original)/.test(key))?.[1];
  if (statement === undefined) {
    throw new DumpError(`the server hides the definition of ${id}: grant SHOW_ROUTINE`);
  }
  const settings = Object.fromEntries(
    STORED_SETTINGS.filter((one) => one in row).map((one) => [one, row[one] ?? ""]),
  );
  return {
    kind,
    schema,
    name,
    id,
    statement,
    settings,
    schemaCollation: row["Database Collation"],
  };
}

/** The text to compare. It omits a table's next AUTO_INCREMENT value, which inserts change. */
export function comparableTextOf({ id, statement }: Definition): string {
  return `${id} ${statement.replace(/^(\).* ENGINE=\w+) AUTO_INCREMENT=\d+/m, "$1")}`;
}

/** Puts each view after the views that it reads. @throws SqlError */
export async function sortViews(session: Session, views: Definition[]): Promise<Definition[]> {
  const sql = `SELECT TABLE_SCHEMA db, TABLE_NAME name FROM information_schema.VIEW_TABLE_USAGE
    WHERE VIEW_SCHEMA = ? AND VIEW_NAME = ?`;
  const waiting = new Map(views.map((view) => [quoteName(view.schema, view.name), view]));
  const sorted: Definition[] = [];
  async function visit(key: string): Promise<void> {
    const view = waiting.get(key);
    if (view === undefined) return;
    waiting.delete(key);
    for (const { db, name } of await session.query(sql, [view.schema, view.name])) {
      await visit(quoteName(String(db), String(name)));
    }
    sorted.push(view);
  }
  for (const key of waiting.keys()) await visit(key);
  return sorted;
}

/** Returns a column that a trigger names and its table lacks. No load can create such a trigger. */
export async function findMissingColumn(
  session: Session,
  trigger: Definition,
): Promise<string | undefined> {
  const { name, schema, settings: { character_set_client: encoding = "", sql_mode: mode = "" } } =
    trigger;
  const columns = await session.query(
    `SELECT LOWER(COLUMN_NAME) name FROM information_schema.COLUMNS
      WHERE TABLE_SCHEMA = ? AND TABLE_NAME = (SELECT EVENT_OBJECT_TABLE
        FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA = ? AND TRIGGER_NAME = ?)`,
    [schema, schema, name],
  );
  const sql = new SqlText(trigger.statement, buildDialect(mode, encoding));
  // NEW and OLD can also name a database, and other names may be in any character set.
  return sql.findAll(
    pattern`(?<![@.$])\b(?=NEW|OLD)(?<!\b(?:FROM|JOIN|INTO|INSERT|UPDATE|CALL) )\w{3}\.(${NAME})(?![.(])`,
  )
    .map(({ parts }) => parts[1]?.name.toLowerCase() ?? "")
    .find((used) => /^\w+$/.test(used) && !columns.some((column) => column.name === used));
}
