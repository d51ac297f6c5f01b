// Finds the live tables whose rows a dump would delete or overwrite. In doubt, a table counts.

import { quoteIdentifier } from "../../quote.ts";
import { type Session, sqlErrno } from "../../session.ts";
import type { Statement } from "../rewrite/rewriter.ts";
import { pattern, type SqlText } from "../sql-text.ts";
import { QUALIFIED_NAME } from "../syntax.ts";
import { isSystemDatabase, keyOf, readTarget, type Target } from "../target.ts";

/** The first action that discards rows, by the key of a table or of a whole database. */
export type Discards = ReadonlyMap<string, string>;

const KEEPS_ROWS = "KEY|INDEX|PRIMARY|FOREIGN|CHECK|CONSTRAINT|DEFAULT";
const ALTER_DISCARDS =
  pattern`\bDROP\b(?!\s*(${KEEPS_ROWS})\b)|\bRENAME\b(?!\s*(COLUMN|KEY|INDEX)\b)|\b(TRUNCATE|EXCHANGE) PARTITION\b|\bDISCARD\b`;
/** Matches the text of a program or of dynamic SQL, which is mostly in strings. */
const MAY_DISCARD = /\b(DROP|TRUNCATE|DELETE|REPLACE|UPDATE|RENAME|EXCHANGE|CALL)\b(?!\()/i;
const MAX_COUNTED = 10_000;

/** A name that is not UTF-8 is read as Latin-1, so only its ASCII characters are certain. */
const blur = (key: string): string => key.replace(/[^ -~]+/g, "?");

/** Returns the part of a statement that names the tables whose rows it discards. */
function findTargets({ action, sql }: Statement): SqlText | undefined {
  const upTo = (end: RegExp): SqlText => sql.slice(0, sql.find(end)?.start);
  if (/^(DROP TABLE|RENAME TABLE|TRUNCATE)$/.test(action)) return sql;
  if (action === "DELETE") return upTo(/\bWHERE\b(?![^]*\bJOIN\b)/i);
  if (action === "UPDATE") return upTo(/\bSET\b/i);
  if (action === "WITH") return sql.find(/\b(DELETE|UPDATE)\b[^]*/i)?.parts[0];
  if (action === "ALTER TABLE" && sql.has(ALTER_DISCARDS)) {
    return sql.has(/\bEXCHANGE\b/i) ? sql : upTo(ALTER_DISCARDS);
  }
  // The first test spares most rows their mask.
  const isUpsert = action === "INSERT" && /DUPLICATE/i.test(sql.text) &&
    sql.has(pattern`\bON DUPLICATE\b`);
  return isUpsert || action === "REPLACE" ? upTo(/\(|\b(VALUES|SELECT|SET)\b/i) : undefined;
}

export class DiscardCheck {
  readonly discards: Map<string, string> = new Map();
  readonly #target: Target;
  #selected: string | undefined;
  /** The procedures and views that the dump defines. */
  readonly #defined = new Set<string>();
  /** The databases in which the dump's procedures or dynamic SQL may discard rows, once they run. */
  readonly #reachable = new Set<string | undefined>();

  constructor(target: Target) {
    this.#target = target;
  }

  push(statement: Statement): void {
    const { action, database, key } = statement;
    const add = (database: string | undefined, name = ""): void => {
      const exact = keyOf(this.#target, database, name);
      const found = /[\x80-\xff]/.test(exact) ? blur(exact) : exact;
      if (!this.discards.has(found)) this.discards.set(found, action);
    };
    if (action === "USE") this.#selected = database;
    if (action === "DROP DATABASE") add(database);
    if (/^CREATE (PROCEDURE|VIEW)$/.test(action)) this.#defined.add(`${action} ${key}`);
    if (/^(CREATE PROCEDURE|CALL|PREPARE|SET|SELECT)$/.test(action)) this.#followCode(statement);
    if (/^(CALL|EXECUTE)$/.test(action)) { for (const one of this.#reachable) add(one); }
    const names = findTargets(statement)?.findAll(pattern`${QUALIFIED_NAME}`) ?? [];
    for (const { parts: [, qualifier, name] } of names) {
      const owner = qualifier?.name ?? this.#selected;
      const table = keyOf(this.#target, owner, name?.name);
      const isView = this.#defined.has(`CREATE VIEW ${table}`) ||
        this.#target.tables.get(table)?.kind === "VIEW";
      // A write through a view changes other tables.
      add(owner, isView && !action.endsWith("TABLE") ? "" : name?.name);
    }
  }

  #followCode({ action, database, sql }: Statement): void {
    const [, qualifier, name] = sql.find(pattern`^\s*CALL\s*${QUALIFIED_NAME}`)?.parts ?? [];
    const owner = qualifier?.name ?? database;
    const isUnknown = action === "CALL" &&
      !this.#defined.has(`CREATE PROCEDURE ${keyOf(this.#target, owner, name?.name)}`);
    if (!isUnknown && !MAY_DISCARD.test(sql.text.replace(/^\s*CALL\b/i, ""))) return;
    this.#reachable.add(owner).add(database);
    for (const word of sql.name.split(/[\s`'".,;()]+/)) {
      if (this.#target.databases.has(word) && !isSystemDatabase(word)) this.#reachable.add(word);
    }
  }
}

/** Describes each table that loses rows as of now, by its key. @throws SqlError */
export async function readLosses(
  session: Session,
  discards: Discards,
): Promise<Map<string, string>> {
  const target = await readTarget(session);
  const losses = new Map<string, string>();
  for (const [key, { database, kind, name }] of target.tables) {
    const action = [key, keyOf(target, database, "")].flatMap((one) => [one, blur(one)])
      .map((one) => discards.get(one)).find(Boolean);
    if (action === undefined || kind === "VIEW") continue;
    const some = `SELECT 1 FROM ${quoteIdentifier(database, name)} LIMIT ${MAX_COUNTED + 1}`;
    // A damaged table must remain replaceable.
    const [{ count } = {}] = await session.query(`SELECT COUNT(*) count FROM (${some}) counted`)
      .catch((error) => sqlErrno(error) ? [{ count: "unknown" }] : Promise.reject(error));
    const rows = Number(count) > MAX_COUNTED ? `over ${MAX_COUNTED}` : count;
    if (Number(count) !== 0) losses.set(key, `${key} (${action}, rows: ${rows})`);
  }
  return losses;
}
