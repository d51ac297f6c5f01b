// Reads everything in a database for a comparison. It shares no code with the dumper, and reads
// numbers in the binary protocol, where the dumper reads text.

import { type Connection, createConnection } from "mysql2/promise";

const DEFINITIONS = {
  "SCHEMATA WHERE SCHEMA_NAME": "DEFAULT_COLLATION_NAME",
  "COLUMNS WHERE TABLE_SCHEMA":
    "TABLE_NAME, COLUMN_NAME, ORDINAL_POSITION, COLUMN_TYPE, COLLATION_NAME, COLUMN_DEFAULT, EXTRA, COLUMN_KEY, COLUMN_COMMENT, GENERATION_EXPRESSION",
  "VIEWS WHERE TABLE_SCHEMA": "TABLE_NAME, VIEW_DEFINITION, DEFINER, CHARACTER_SET_CLIENT",
  "ROUTINES WHERE ROUTINE_SCHEMA":
    "ROUTINE_NAME, ROUTINE_DEFINITION, ROUTINE_COMMENT, SQL_MODE, CHARACTER_SET_CLIENT, COLLATION_CONNECTION, DATABASE_COLLATION",
  "TRIGGERS WHERE TRIGGER_SCHEMA":
    "TRIGGER_NAME, ACTION_ORDER, ACTION_TIMING, ACTION_STATEMENT, SQL_MODE, CHARACTER_SET_CLIENT, DATABASE_COLLATION",
  "EVENTS WHERE EVENT_SCHEMA":
    "EVENT_NAME, EVENT_DEFINITION, EVENT_COMMENT, STATUS, STARTS, TIME_ZONE, SQL_MODE, CHARACTER_SET_CLIENT, DATABASE_COLLATION",
};

const quote = (name: unknown) => `\`${String(name).replaceAll("`", "``")}\``;

function pathsIn(value: unknown, path = "$"): string[] {
  if (typeof value !== "object" || value === null) return [path];
  return Object.entries(value).flatMap(([key, child]) =>
    pathsIn(child, Array.isArray(value) ? `${path}[${key}]` : `${path}.${JSON.stringify(key)}`)
  );
}

/** Returns the values by `database.table.column`, and the definitions. Every table has a column `id`. */
export async function readContents(
  { host, port }: { host: string; port: number },
  database: string,
) {
  const connection: Connection = await createConnection({
    host,
    port,
    database,
    user: "root",
    password: "rootpw",
    ssl: { rejectUnauthorized: false },
    rowsAsArray: true,
    dateStrings: true,
  });
  const select = async (sql: string, ...values: string[]) =>
    (await connection.execute(sql, values))[0] as unknown[][];
  const contents: Record<string, unknown> = {};
  try {
    await connection.query("SET sql_mode = 'ALLOW_INVALID_DATES', time_zone = '+00:00'");
    for (const [from, list] of Object.entries(DEFINITIONS)) {
      const rows = await select(`SELECT ${list} FROM information_schema.${from} = ?`, database);
      // MySQL drops a program's final semicolon, unless more statements follow in the same request.
      contents[from] = rows.map((row) =>
        row.map((value) => String(value).replace(/[\s;]+$/, "")).join("|")
      ).sort();
    }
    const columns = await select(
      "SELECT TABLE_NAME, COLUMN_NAME, DATA_TYPE FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = ?",
      database,
    );
    for (const [table, column, type] of columns.map((row) => row.map(String))) {
      const name = quote(column);
      const value = /float|double/.test(`${type}`) ? name : `HEX(CAST(${name} AS BINARY))`;
      const extra = /enum|set/.test(`${type}`)
        ? `${name} + 0`
        : type === "float" && column?.[0] !== "g"
        ? `DEFAULT(${name})`
        : "0";
      const rows = await select(`SELECT id, ${value}, ${extra} FROM ${quote(table)} ORDER BY id`);
      for (const row of type === "json" ? rows.filter((row) => row[1] !== null) : []) {
        row[1] = Buffer.from(String(row[1]), "hex").toString();
        const paths = pathsIn(JSON.parse(String(row[1])));
        const types = paths.map(() => `, JSON_TYPE(JSON_EXTRACT(${name}, ?))`).join("");
        row.push(
          await select(`SELECT 0${types} FROM ${quote(table)} WHERE id = ${row[0]}`, ...paths),
        );
      }
      contents[`${database}.${table}.${column}`] = rows;
    }
  } finally {
    connection.destroy();
  }
  return contents;
}
