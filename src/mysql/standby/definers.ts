// Views, routines, triggers and events run as their definer, and fail if that account is missing.

import type { Session } from "../session.ts";

const QUERY_TIMEOUT_MS = 60_000;

/** The information_schema tables that have a DEFINER, each with the prefix of its other columns. */
export const DEFINER_TABLES = {
  VIEWS: "TABLE",
  ROUTINES: "ROUTINE",
  TRIGGERS: "TRIGGER",
  EVENTS: "EVENT",
} as const;

/** Lists missing definers as `user@host`. The session must see all objects. @throws SqlError */
export async function readMissingDefiners(session: Session): Promise<string[]> {
  const definers = new Set<string>();
  for (const table of Object.keys(DEFINER_TABLES)) {
    const filter = ["VIEWS", "ROUTINES"].includes(table) ? "WHERE SECURITY_TYPE = 'DEFINER'" : "";
    const sql = `SELECT DISTINCT DEFINER name FROM information_schema.${table} ${filter}`;
    for (const { name } of await session.query(sql, [], QUERY_TIMEOUT_MS)) {
      definers.add(String(name));
    }
  }
  for (const { Host, User } of await session.query("SELECT User, Host FROM mysql.user")) {
    definers.delete(`${User}@${Host}`);
  }
  return [...definers].sort();
}

/** Names some of the objects of each kind that `user@host` defines. @throws SqlError */
export async function readDefinedObjects(session: Session, definer: string): Promise<string[]> {
  const selects = Object.entries(DEFINER_TABLES).map((
    [table, prefix],
  ) => `SELECT '${table.slice(0, -1).toLowerCase()}' kind, ${prefix}_SCHEMA db, ${prefix}_NAME name
     FROM information_schema.${table} WHERE DEFINER = ? ORDER BY db, name LIMIT 3`);
  const rows = [];
  for (const sql of selects) rows.push(...await session.query(sql, [definer], QUERY_TIMEOUT_MS));
  return rows.map(({ db, kind, name }) => `${kind} ${db}.${name}`);
}
