// Pure: decides whether an import runs, changes, skips or refuses a statement. The rules protect a
// Cluster from ordinary dumps. They are no defence against hostile SQL, which runs as root.

import { maskSql, NAME, nameOf } from "../../mysql/dump/mask.ts";
import { INSERT } from "../../mysql/dump/statement-reader.ts";
import { decideDefiner, type Definers } from "./definer.ts";
import { AUTOCOMMIT_NOTE, rewriteDefinition, rewriteSet } from "./rewrite.ts";
import { refuse, run, skip, type Verdict } from "./verdict.ts";

/** What earlier statements have established. Names are binary text, like the statements. */
export type ImportState = {
  readonly definers: Definers;
  /** The database that --database names. */
  readonly requestedDatabase: string | undefined;
  readonly currentDatabase: string | undefined;
  /** The tables that got a generated primary key, as `database.table`. */
  readonly generatedKeys: ReadonlyMap<string, unknown>;
};

const SYSTEM_DATABASE =
  /^(mysql|sys|(information|performance)_schema|mysql_innodb_cluster_metadata(_bkp|_previous)?)$/i;

export const isSystemDatabase = (name: string): boolean => SYSTEM_DATABASE.test(name);

/** Rows are never rewritten, so only this much of an INSERT is examined. */
const INSERT_HEAD_BYTES = 1024;
const IF_EXISTS = "(?:IF\\s+(?:NOT\\s+)?EXISTS\\s*)?";
const DATABASE_STATEMENT = new RegExp(
  `^\\s*(?:(?<use>USE)|(?:CREATE|DROP|ALTER)\\s+(?:DATABASE|SCHEMA))\\b\\s*${IF_EXISTS}` +
    `(?!(?:DEFAULT|CHARACTER|CHARSET|COLLATE)\\b)(?<database>${NAME})`,
  "di",
);
/** Matches up to the name of the first object that a statement changes. */
const TARGET = new RegExp(
  "^\\s*(?:(?:INSERT|REPLACE|UPDATE|DELETE|TRUNCATE)" +
    "(?:\\s+(?:LOW_PRIORITY|HIGH_PRIORITY|DELAYED|IGNORE|INTO|FROM|TABLE)\\b)*" +
    "|(?:CREATE|DROP|ALTER|LOCK|RENAME|ANALYZE)\\b[^]*?" +
    "\\b(?:TABLES?|VIEW|TRIGGER|PROCEDURE|FUNCTION|EVENT|ON)\\b)" +
    `\\s*${IF_EXISTS}(?:(?<database>${NAME})\\s*\\.\\s*)?(?<name>${NAME})`,
  "di",
);

const SKIPPED: readonly (readonly [RegExp, string])[] = [
  [
    /^\s*((CREATE(\s+OR\s+REPLACE)?|ALTER|DROP|RENAME)\s+(USER|ROLE)|GRANT|REVOKE|SET\s+(PASSWORD|DEFAULT\s+ROLE))\b/i,
    "Skipped accounts and grants; create the accounts that you need",
  ],
  [
    /^\s*(CHANGE\s+(MASTER|REPLICATION)|(START|STOP)\s+(ALL\s+)?(SLAVE|REPLICA|GROUP_REPLICATION)S?|RESET|PURGE|FLUSH|(UN)?INSTALL|SHUTDOWN|RESTART)\b/i,
    "Skipped replication and server administration",
  ],
  [/^\s*(START\s+TRANSACTION|BEGIN(\s+WORK)?\s*$)/i, AUTOCOMMIT_NOTE],
];

/** `sql` is binary text without its delimiter. */
export function decideStatement(sql: string, state: ImportState): Verdict {
  const mask = maskSql(INSERT.test(sql) ? sql.slice(0, INSERT_HEAD_BYTES) : sql);
  const skipped = SKIPPED.find(([pattern]) => pattern.test(mask));
  if (skipped !== undefined) return skip(skipped[1]);
  if (/^\s*SET\b/i.test(mask)) return rewriteSet(sql, mask);
  if (/^\s*ROLLBACK\b/i.test(mask)) {
    return refuse("ROLLBACK cannot work, because an import commits each statement");
  }
  if (/^\s*(UNLOCK|COMMIT)\b/i.test(mask)) return run(sql);
  const aboutDatabase = DATABASE_STATEMENT.exec(mask);
  if (aboutDatabase !== null) return decideDatabaseStatement(sql, aboutDatabase, state);

  const target = TARGET.exec(mask);
  const database = (target && nameOf(sql, target, "database")) ?? state.currentDatabase;
  if (database !== undefined && isSystemDatabase(database)) return skipSystemDatabase(database);
  if (target === null) return run(sql);
  if (database === undefined) {
    return refuse("the dump selects no database; name one with --database");
  }
  const table = `${database}.${nameOf(sql, target, "name")}`;
  // Several tools create a keyless table as a placeholder for each view, and drop it later.
  if (/^\s*DROP\s+TABLE\b/i.test(mask)) {
    return { ...run(sql), generatedKey: { table, isPresent: false } };
  }
  if (!/^\s*(CREATE|ALTER)\b/i.test(mask)) return run(sql);
  const owned = decideDefiner(sql, state.definers);
  if (owned.sql === undefined) return owned;
  const hasGeneratedKey = state.generatedKeys.has(table);
  const verdict = rewriteDefinition(owned.sql, { table, hasGeneratedKey });
  return { ...verdict, notes: [...owned.notes, ...verdict.notes] };
}

function decideDatabaseStatement(sql: string, match: RegExpExecArray, state: ImportState): Verdict {
  const database = nameOf(sql, match, "database") ?? "";
  const selection = match.groups?.["use"] === undefined ? {} : { selectedDatabase: database };
  if (isSystemDatabase(database)) return { ...skipSystemDatabase(database), ...selection };
  if (database !== (state.requestedDatabase ?? database)) {
    return refuse(
      `the dump names the database ${database}, and --database cannot rename it`,
    );
  }
  return { ...rewriteDefinition(sql), ...selection };
}

function skipSystemDatabase(database: string): Verdict {
  const accounts = database === "mysql" ? ", including its accounts" : "";
  return skip(`Skipped the system database ${database}${accounts}`);
}
