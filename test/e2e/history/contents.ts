// Reads what a server holds, in the form in which the ledger records it.

import { createHash } from "node:crypto";
import type { Contents } from "./ledger.ts";

export const SCHEMA = "shop";

/** Returns the rows of one statement. */
export type Query = (sql: string) => Promise<Record<string, unknown>[]>;

/** Each returns the columns `name` and `value`. The key is the kind of fact. */
const OBJECTS: Readonly<Record<string, string>> = {
  table: `SELECT TABLE_NAME name, GROUP_CONCAT(COLUMN_NAME ORDER BY ORDINAL_POSITION) value
    FROM information_schema.COLUMNS JOIN information_schema.TABLES USING (TABLE_SCHEMA, TABLE_NAME)
    WHERE TABLE_SCHEMA = '${SCHEMA}' AND TABLE_TYPE = 'BASE TABLE' GROUP BY TABLE_NAME`,
  index: `SELECT CONCAT(TABLE_NAME, '/', INDEX_NAME) name, COLUMN_NAME value
    FROM information_schema.STATISTICS WHERE TABLE_SCHEMA = '${SCHEMA}' AND INDEX_NAME <> 'PRIMARY'`,
  procedure: `SELECT ROUTINE_NAME name, ROUTINE_DEFINITION value
    FROM information_schema.ROUTINES WHERE ROUTINE_SCHEMA = '${SCHEMA}'`,
  // After a change of the primary, the source itself shows a disabled event as REPLICA_SIDE_DISABLED.
  event: `SELECT EVENT_NAME name, IF(STATUS = 'ENABLED', 'ENABLED', 'DISABLED') value
    FROM information_schema.EVENTS WHERE EVENT_SCHEMA = '${SCHEMA}'`,
  account: `SELECT User name, CONVERT(authentication_string USING utf8mb4) value
    FROM mysql.user WHERE User LIKE 'app%'`,
  grant: `SELECT User name, Db value FROM mysql.db WHERE User LIKE 'app%'`,
};

/** Stands for a row's value, which can be long. readContents computes the same in SQL. */
export function digest(value: string): string {
  return `${value.slice(0, 12)}#${createHash("sha256").update(value).digest("hex").slice(0, 8)}`;
}

const rowsSql = (
  table: string,
): string => `SELECT CONCAT('${table}/', id) name, CONCAT(LEFT(v, 12), '#', LEFT(SHA2(v, 256), 8)) value
    FROM ${SCHEMA}.${table}`;

/** The server must not take writes meanwhile. */
export async function readContents(query: Query): Promise<Contents> {
  const contents = new Map<string, string>();
  const add = async (kind: string, sql: string): Promise<void> => {
    for (const { name, value } of await query(sql)) contents.set(`${kind} ${name}`, String(value));
  };
  for (const [kind, sql] of Object.entries(OBJECTS)) await add(kind, sql);
  for (const table of namesOf(contents, "table")) await add("row", rowsSql(table));
  return contents;
}

/** The names of all facts of one kind, such as the tables. */
export function namesOf(contents: Contents, kind: string): string[] {
  return [...contents.keys()].filter((key) => key.startsWith(`${kind} `))
    .map((key) => key.slice(kind.length + 1));
}
