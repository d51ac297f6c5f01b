// Pure: follows which databases and tables exist as a dump runs, to find a statement that must fail.

import type { Statement } from "../rewrite/rewriter.ts";
import { pattern } from "../sql-text.ts";
import { keyOf, type Target } from "../target.ts";

const TOLERATES_EXISTING = pattern`^\s*CREATE \w+ IF NOT EXISTS\b`;

export class ExistenceCheck {
  /** The databases that the dump works in. */
  readonly used: Set<string> = new Set();
  readonly #target: Target;
  /** The keys of each database's tables and views. */
  readonly #databases = new Map<string, Set<string>>();
  /** False after a statement whose effect is not followed. */
  #isCertain = true;

  constructor(target: Target) {
    this.#target = target;
    for (const name of target.databases) this.#databases.set(name, new Set());
    for (const [key, { database }] of target.tables) this.#databases.get(database)?.add(key);
  }

  /** Returns the obstacle, if there is one. */
  push(statement: Statement): string | undefined {
    const { action, sql } = statement;
    const isOpaque = /^(RENAME|CALL|EXECUTE|\w+ TEMPORARY)/.test(action) ||
      /^DROP (TABLE|VIEW)/.test(action) && sql.has(/,/) ||
      action.startsWith("ALTER") && sql.has(/\b(RENAME|READ\s+ONLY)\b/i);
    this.#isCertain &&= !isOpaque;
    const obstacle = statement.database === undefined ? undefined : this.#follow(statement);
    // Other names may be in a character set that is not decoded.
    return this.#isCertain && /^[ -~]*$/.test(statement.key) ? obstacle : undefined;
  }

  #follow({ action, database, key, sql }: Statement): string | undefined {
    const name = keyOf(this.#target, database);
    const known = this.#databases.get(name);
    if (action === "DROP DATABASE") this.#databases.delete(name);
    if (/^DROP (TABLE|VIEW)/.test(action)) known?.delete(key);
    if (!/^(USE|INSERT|REPLACE|CREATE (DATABASE|TABLE|VIEW))$/.test(action)) return undefined;
    const tables = known ?? new Set();
    const exists = action === "CREATE DATABASE" ? known !== undefined : tables.has(key);
    this.#databases.set(name, tables.add(key));
    this.used.add(name);
    if (this.#target.readOnlyDatabases.has(name) && !/USE|DATABASE/.test(action)) {
      return `The database ${name} is read-only; run ALTER DATABASE with READ ONLY = 0`;
    }
    if (known === undefined && action !== "CREATE DATABASE") {
      return `The dump does not create its database; add --database ${database}`;
    }
    if (/^(INSERT|REPLACE)$/.test(action) && !exists) {
      return `The dump does not create the table ${key}; import its definition first`;
    }
    const isRefused = exists && /DATABASE|TABLE/.test(action) && !sql.has(TOLERATES_EXISTING);
    if (!isRefused) return undefined;
    const what = action === "CREATE TABLE" ? key : name;
    return `${what} exists, and the dump does not drop it; drop it, or choose another database`;
  }
}
