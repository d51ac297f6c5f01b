// Finds the live tables that a dump does not replace, and that would make its load fail halfway. A
// schema migration leaves such tables when it adds or renames one.

import type { Session } from "../../session.ts";
import { CONSTRAINT_NAME } from "../rewrite/mariadb.ts";
import type { Statement } from "../rewrite/rewriter.ts";
import { keyOf, type Target } from "../target.ts";
import type { Outcome } from "./rehearsal.ts";

/** The load fails unless the dump also drops the table `other`. */
export type Conflict = { readonly other: string; readonly cause: string };

const REFERENCES_SQL = `
  SELECT k.TABLE_SCHEMA db, k.TABLE_NAME owner, c.TABLE_SCHEMA parentDb, c.TABLE_NAME parent,
      LOWER(c.COLUMN_NAME) name, CONCAT_WS(' ', c.COLUMN_TYPE, c.COLLATION_NAME) type
    FROM information_schema.KEY_COLUMN_USAGE k JOIN information_schema.COLUMNS c
      ON (c.TABLE_SCHEMA, c.TABLE_NAME, c.COLUMN_NAME) =
         (k.REFERENCED_TABLE_SCHEMA, k.REFERENCED_TABLE_NAME, k.REFERENCED_COLUMN_NAME)`;
const NAMES_SQL = [
  `SELECT TABLE_SCHEMA db, TABLE_NAME owner, CONSTRAINT_NAME name,
      IF(CONSTRAINT_TYPE = 'CHECK', 'check', 'foreign') kind
    FROM information_schema.TABLE_CONSTRAINTS WHERE CONSTRAINT_TYPE IN ('CHECK', 'FOREIGN KEY')`,
  `SELECT TRIGGER_SCHEMA db, EVENT_OBJECT_TABLE owner, TRIGGER_NAME name, 'trigger' kind
    FROM information_schema.TRIGGERS`,
];

/** A foreign key may connect strings of different lengths. */
const comparable = (type: unknown): string => String(type).replace(/^var|\(.*\)/g, "");

export type FindConflicts = (statement: Statement, outcome: Outcome) => Conflict[];

/** @throws SqlError */
export async function readConflictFinder(session: Session, target: Target): Promise<FindConflicts> {
  const references = Map.groupBy(
    await session.query(REFERENCES_SQL),
    ({ parent, parentDb }) => keyOf(target, parentDb, parent),
  );
  const owners = new Map<string, string>();
  for (const sql of NAMES_SQL) {
    for (const { db, kind, name, owner } of await session.query(sql)) {
      owners.set(`${kind} ${db}.${name}`.toLowerCase(), keyOf(target, db, owner));
    }
  }
  const findOwner = (kind: unknown, name: string): Conflict[] => {
    const other = owners.get(`${kind} ${name}`.toLowerCase());
    return other === undefined ? [] : [{ other, cause: `uses the name ${name}` }];
  };
  return ({ action, database, key, sql }, { types }) => {
    if (action === "DROP TRIGGER") owners.delete(`trigger ${key}`.toLowerCase());
    if (action === "CREATE TRIGGER") return findOwner("trigger", key);
    if (action !== "CREATE TABLE" || sql.has(/\bIF\s+NOT\s+EXISTS\b/i)) return [];
    const names = sql.findAll(CONSTRAINT_NAME)
      .flatMap(({ parts: [, name, kind] }) => findOwner(kind?.text, `${database}.${name?.name}`));
    const keys = (references.get(key) ?? [])
      .filter(({ name, type }) => types && comparable(types.get(String(name))) !== comparable(type))
      .map(({ db, name, owner, type }) => ({
        other: keyOf(target, db, owner),
        cause: `has a foreign key that needs ${key}.${name} to be ${type}`,
      }));
    return [...names, ...keys];
  };
}
