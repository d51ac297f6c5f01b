// Pure: turns the items of a dump into the steps of a load, and records what it changes or refuses.
// The rules protect a Cluster from ordinary dumps. They are no defence against hostile SQL.

import { parseChecksum, type TableChecksum } from "../checksum.ts";
import { WARNING_TAG } from "../error.ts";
import type { DumpItem } from "../source/statement-reader.ts";
import { pattern, quoteName, SqlText } from "../sql-text.ts";
import { headOf, isDatabaseAction, parseSubject, type Subject } from "../syntax.ts";
import { isSystemDatabase, keyOf, type Target } from "../target.ts";
import { replaceCollations } from "./mariadb.ts";
import {
  isReplicatedEvent,
  type MissingDefiner,
  rewriteDefiner,
  withEventStatus,
} from "./programs.ts";
import { renameDatabases, type Renames } from "./rename.ts";
import { type Reporter, Tally } from "./report.ts";
import { rewriteSet } from "./settings.ts";
import { TableRewriter } from "./tables.ts";
import { TransactionSplitter } from "./transactions.ts";

export type RewriteOptions = {
  /** The database for a dump that selects none. */
  readonly database?: string | undefined;
  readonly renames?: Renames | undefined;
  readonly missingDefiner: MissingDefiner;
  /** Fails at the first value that the server changes or skips. */
  readonly isStrict?: boolean;
  /** Changes nothing, because the result must equal its source, as in a migration. */
  readonly isVerbatim?: boolean;
};

type Located = {
  readonly place: string;
  readonly database: string | undefined;
  /** The `keyOf` the object that the step acts on. */
  readonly key: string;
};
export type Statement = Located & { readonly sql: SqlText; readonly action: string };
export type Verification = Located & { readonly checksum: TableChecksum };
export type Step = Statement | Verification;

const SKIPPED: readonly (readonly [RegExp, string])[] = [
  [
    pattern`^\s*((CREATE( OR REPLACE)?|ALTER|DROP|RENAME) (USER|ROLE)|GRANT|REVOKE|SET (PASSWORD|DEFAULT ROLE))\b`,
    "Skipped accounts and grants; create the accounts that you need",
  ],
  [
    pattern`^\s*(CHANGE (MASTER|REPLICATION)|(START|STOP) (ALL )?(SLAVE|REPLICA|GROUP_REPLICATION)S?|RESET|PURGE|FLUSH|(UN)?INSTALL|SHUTDOWN|RESTART)\b`,
    "Skipped replication and server administration",
  ],
];
const SESSION_ACTION = /^(SET|UNLOCK|START|BEGIN|COMMIT|ROLLBACK)$/;
const USES_DATABASE = /\(|\b(FROM|CALL|TABLES?)\b/i;

export class Rewriter {
  readonly notes: Tally = new Tally();
  readonly obstacles: Tally = new Tally();
  readonly #options: RewriteOptions & { readonly renames: Renames; readonly target: Target };
  #place = "";
  readonly #reporter: Reporter = {
    note: (change) => this.notes.add(change, this.#place),
    refuse: (obstacle) => this.obstacles.add(obstacle, this.#place),
  };
  readonly #tables = new TableRewriter(this.#reporter);
  readonly #transactions: TransactionSplitter;
  #selected: string | undefined;
  /** The databases that the options name. They are created late, in case the dump does that. */
  readonly #uncreated: Set<string | undefined>;
  readonly #unusedRenames: Set<string | undefined>;
  readonly #steps: Step[] = [];

  constructor(target: Target, options: RewriteOptions) {
    const { database, renames = new Map<string, string>() } = options;
    this.#options = { ...options, renames, target };
    this.#transactions = new TransactionSplitter(target.transactionLimit, this.#reporter);
    this.#uncreated = new Set([database, ...renames.values()]);
    this.#unusedRenames = new Set(renames.keys());
  }

  /** @throws DumpError */
  push(item: DumpItem): Step[] {
    const place = this.#place = item.place;
    if (item.kind === "statement") this.#pushStatement(item.sql);
    else if (item.kind === "note") this.#reporter.note(item.text);
    else if (item.kind === "source") this.#reporter.refuse('Only a file can use "source"');
    else {
      const checksum = parseChecksum(item.text, place);
      if (checksum) this.#addVerification(checksum);
    }
    return this.#steps.splice(0);
  }

  end(): void {
    const { note, refuse } = this.#reporter;
    if (this.#transactions.hasUncommittedRows) note("Committed a transaction that was left open");
    for (const name of this.#unusedRenames) refuse(`The dump has no database ${name} to rename`);
  }

  /** Refuses the latest item in a strict load, and otherwise notes the doubt. */
  reportDoubt(doubt: string, tag: string = ""): void {
    if (!this.#options.isStrict) return this.#reporter.note(tag + doubt);
    this.#reporter.refuse(`${doubt}; to accept that, add --allow-inexact`);
  }

  #addVerification(checksum: TableChecksum): void {
    const located = this.#locate(undefined, checksum.table);
    for (const [name] of checksum.columns.filter(([, , sum]) => sum === null)) {
      this.reportDoubt(`The dump lacks exact values for ${located.key}.${name}`, WARNING_TAG);
    }
    this.#steps.push({ ...located, checksum });
  }

  #pushStatement(original: SqlText): void {
    const { isVerbatim, renames } = this.#options;
    if (isVerbatim) return this.#add(original);
    const head = headOf(original);
    const skipped = SKIPPED.find(([kind]) => head.has(kind));
    if (skipped !== undefined) return this.#reporter.note(skipped[1]);
    let subject = parseSubject(head);
    const { action } = subject;
    const database = subject.database ?? this.#selected;
    if (database !== undefined && isSystemDatabase(database) && !SESSION_ACTION.test(action)) {
      if (action === "USE") this.#selected = database;
      const accounts = database === "mysql" ? ", including its accounts" : "";
      return this.#reporter.note(`Skipped the system database ${database}${accounts}`);
    }
    this.#checkDatabase(subject);
    const renamed = renameDatabases(original, this.#options, this.#reporter);
    if (renames.size > 0) subject = parseSubject(headOf(renamed));
    this.#provideDatabase(subject, head);
    const sql = this.#rewrite(renamed, subject);
    if (sql === undefined) return;
    const commit = this.#transactions.push(sql, action);
    if (commit !== undefined) this.#add(new SqlText(commit));
    this.#add(sql, subject);
  }

  #checkDatabase({ action, database, name }: Subject): void {
    const { database: requested, renames } = this.#options;
    const { refuse } = this.#reporter;
    this.#unusedRenames.delete(database);
    if (database === undefined) {
      if (name === undefined || (this.#selected ?? requested) !== undefined) return;
      refuse("The dump selects no database; name one with --database");
    } else if (renames.size > 0 && !renames.has(database)) {
      refuse(`The dump also changes the database ${database}; rename it too, or to its own name`);
    } else if (
      renames.size === 0 && isDatabaseAction(action) && database !== (requested ?? database)
    ) {
      refuse(
        `The dump names the database ${database}; replace --database with ` +
          `--rename ${database}=${requested}`,
      );
    }
  }

  #provideDatabase({ action, database: named, name }: Subject, head: SqlText): void {
    if (action === "CREATE DATABASE") this.#uncreated.delete(named);
    if (action === "DROP DATABASE" && named === this.#selected) this.#selected = undefined;
    if (/^(CREATE|DROP) DATABASE/.test(action)) return;
    const needsDefault = this.#selected === undefined && action !== "USE" &&
      (name !== undefined || isDatabaseAction(action) || head.has(USES_DATABASE));
    const implied = needsDefault ? this.#options.database : undefined;
    for (const database of [named, implied]) {
      if (database === undefined || !this.#uncreated.delete(database)) continue;
      this.#add(new SqlText(`CREATE DATABASE IF NOT EXISTS ${quoteName(database)}`));
      // That statement has committed the script's transaction.
      if (this.#transactions.isStarted) this.#add(new SqlText("BEGIN"));
    }
    if (implied !== undefined) this.#add(new SqlText(`USE ${quoteName(implied)}`));
  }

  #rewrite(original: SqlText, { action, database, name }: Subject): SqlText | undefined {
    const { missingDefiner: missing, renames, target: { accounts } } = this.#options;
    const reporter = this.#reporter;
    if (/^(SET|PREPARE)$/.test(action) && /['"]\s*SET\s[\w@. ]*sql_log_bin/i.test(original.text)) {
      reporter.refuse("Dynamic SQL sets sql_log_bin, so members would differ; remove it");
    }
    if (action === "SET") return rewriteSet(original, reporter);
    if (action === "LOAD") reporter.refuse("LOAD DATA is not supported; dump the rows as INSERTs");
    if (action === "CALL") {
      this.reportDoubt("MySQL does not report the values that a CALL changes");
    }
    const located = this.#locate(database, name);
    let sql = this.#tables.rewrite(original, action, located.key);
    if (!/^(CREATE|ALTER)/.test(action)) return sql;
    sql = replaceCollations(rewriteDefiner(sql, { accounts, missing }, reporter), reporter);
    const isCopy = [...renames].some(([from, to]) => from !== to && to === located.database);
    if (isCopy && sql.has(/\bDEFINER\s*=/i) && !/\bDEFINER\s*=\s*.?root\b/i.test(sql.text)) {
      reporter.note(
        `Views and stored programs work only if their DEFINER may use ${located.database}`,
      );
    }
    if (!action.endsWith("EVENT") || !isCopy && !isReplicatedEvent(sql)) return sql;
    const which = isCopy ? "of a renamed database" : "that the dumped server did not run";
    reporter.note(`Disabled events ${which}; start those that you need with ALTER EVENT`);
    return withEventStatus(sql, "DISABLE");
  }

  #locate(named: string | undefined, name: string | undefined): Located {
    const database = named ?? this.#selected;
    return { place: this.#place, database, key: keyOf(this.#options.target, database, name) };
  }

  #add(sql: SqlText, { action, database, name }: Subject = parseSubject(headOf(sql))): void {
    if (action === "USE") this.#selected = database;
    this.#steps.push({ ...this.#locate(database, name), sql, action });
  }
}
