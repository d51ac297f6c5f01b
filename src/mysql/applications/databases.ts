// Reads the server's databases, and how it compares their names.

import type { Session } from "../session.ts";

export type FoundDatabase = { readonly characterSet: string; readonly collation: string };

/** The server variables that decide how names are compared. */
export type NameRules = { readonly isLowerCase: boolean; readonly hasWildcards: boolean };

/** @throws SqlError */
export async function readDatabases(session: Session): Promise<Map<string, FoundDatabase>> {
  const rows = await session.query(
    `SELECT SCHEMA_NAME name, DEFAULT_CHARACTER_SET_NAME charset, DEFAULT_COLLATION_NAME collation
       FROM information_schema.SCHEMATA`,
  );
  return new Map(rows.map(({ charset, collation, name }) => [
    String(name),
    { characterSet: String(charset), collation: String(collation) },
  ]));
}

/** @throws SqlError */
export async function readNameRules(session: Session): Promise<NameRules> {
  const [row] = await session.query(
    "SELECT @@lower_case_table_names lower, @@partial_revokes part",
  );
  // With partial_revokes, "_" and "%" in a grant's database name are ordinary characters.
  return { isLowerCase: Number(row?.lower) !== 0, hasWildcards: Number(row?.part) === 0 };
}

/** True if the database has a table, view, routine or event. @throws SqlError */
export async function hasContent(session: Session, name: string): Promise<boolean> {
  const tests = ["TABLE", "ROUTINE", "EVENT"].map((kind) =>
    `EXISTS (SELECT 1 FROM information_schema.${kind}S WHERE ${kind}_SCHEMA = ?)`
  );
  const [row] = await session.query(`SELECT ${tests.join(" OR ")} found`, [name, name, name]);
  return Number(row?.found) === 1;
}
