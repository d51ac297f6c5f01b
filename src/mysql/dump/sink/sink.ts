// Runs the steps of a load in one session, and verifies the result.

import { ignoreErrno, type Session, sqlErrno } from "../../session.ts";
import type { CheckedDump } from "../check/check.ts";
import { buildChecksumQuery, STAGING_TABLE } from "../checksum.ts";
import { DumpError, WARNING_TAG } from "../error.ts";
import {
  ADDED_KEY_NAMES,
  conflictsWithAddedKey,
  decideKeyRemoval,
  describeCounterKey,
} from "../rewrite/keys.ts";
import { describeNames, Tally } from "../rewrite/report.ts";
import type { RewriteOptions, Statement, Step, Verification } from "../rewrite/rewriter.ts";
import { queryText } from "../session.ts";
import { NAME, pattern, quoteName, type SqlText } from "../sql-text.ts";
import { parseSubject, parseTable } from "../syntax.ts";
import { keyOf } from "../target.ts";
import { Sender } from "./sender.ts";
import { describeChange, isFalseAlarm, isInvalidText } from "./warnings.ts";

export type SinkOptions =
  & Pick<CheckedDump, "target" | "replaced" | "checksummed">
  & Pick<RewriteOptions, "isStrict">
  & {
    /** Loads the whole dump although the server changes values, and then reports a failure. */
    readonly failsAtEnd?: boolean;
    /** The only tables that may be dropped with rows. By default, all may. */
    readonly mayDiscard?: ReadonlySet<string> | undefined;
    /** Runs before the second attempt to create a view, which may need its definer's grants. */
    readonly onViewRefused?: () => Promise<void>;
  };

export type LoadReport = {
  readonly statements: number;
  /** The number of tables that match their checksums. */
  readonly verified: number;
  readonly notes: readonly string[];
  /** What is wrong, although the load has reached the end of the dump. */
  readonly failures: readonly string[];
  /** What the server has executed after the load. */
  readonly gtids: string;
};

/** A name is taken, or a foreign key does not fit a table that has yet to be replaced. */
const CONFLICT_ERRORS = [1050, 1359, 1822, 1826, 3734, 3780, 3822, 6125];
/** A lock timeout, a read-only server, an interruption and a switchover affect any statement. */
const SERVER_ERRORS = [1205, 1290, 1317, 3100, 4094];
/** An unknown database or table. */
const MISSING_ERRORS = [1049, 1146];
const ER_TABLESPACE_EXISTS = 1813;
const ADDED_KEYS_SQL = `SELECT TABLE_SCHEMA db, TABLE_NAME name FROM information_schema.COLUMNS
  WHERE COLUMN_NAME IN ('${ADDED_KEY_NAMES.join("', '")}')
    AND COLUMN_KEY = 'PRI' AND EXTRA LIKE '%INVISIBLE%' ORDER BY 1, 2`;
const KEYLESS_SQL = `SELECT TABLE_SCHEMA db, TABLE_NAME name FROM information_schema.COLUMNS
  GROUP BY 1, 2 HAVING SUM(COLUMN_KEY = 'PRI') = 0`;

export class Sink {
  readonly #session: Session;
  readonly #options: SinkOptions;
  readonly #sender: Sender;
  readonly #notes = new Tally();
  readonly #failures = new Tally();
  /** The live tables and views that the dump has yet to replace. */
  readonly #outdated: Set<string>;
  /** The tables that the dump has created, except those that bring a generated key. */
  readonly #created = new Set<string>();
  readonly #elements = new Map<string, readonly SqlText[] | undefined>();
  readonly #routines = new Set<string>();
  /** The tables whose primary key the dump has dropped. */
  readonly #unkeyed = new Set<string>();
  #statements = 0;
  #verified = 0;

  constructor(session: Session, options: SinkOptions) {
    this.#session = session;
    this.#options = options;
    this.#outdated = new Set(options.replaced);
    this.#sender = new Sender(
      session,
      options.target.maxAllowedPacket,
      (code, text, statement) => {
        const { key, place } = statement;
        // The exact value can need a warning, as the invalid value of an ENUM does.
        const change = options.checksummed.has(key) || key.endsWith(`.${STAGING_TABLE}`)
          ? undefined
          : describeChange(code, text, key);
        if (change === undefined || isFalseAlarm(text, statement, this.#elements.get(key))) return;
        this.#reportChange(change, place);
      },
    );
  }

  /** @throws DumpError, SqlError */
  async run(step: Step): Promise<void> {
    if ("checksum" in step) return await this.#verify(step);
    this.#statements++;
    const [, verb, kind] = /^(CREATE|DROP) (PROCEDURE|FUNCTION)$/.exec(step.action) ?? [];
    if (kind) {
      this.#routines[verb === "DROP" ? "delete" : "add"](`${kind} ${step.key}`.toLowerCase());
    }
    if (step.action === "DROP TABLE" && this.#outdated.has(step.key)) {
      const { end, start } = parseSubject(step.sql);
      await this.#refuseNewRows(step.key, step.sql.text.slice(start, end));
    }
    if (step.action === "ALTER TABLE") await this.#alterTable(step);
    else if (/^CREATE (TABLE|VIEW|TRIGGER)$/.test(step.action)) await this.#create(step);
    else await this.#sender.send(step);
  }

  /** @throws DumpError, SqlError */
  async end(): Promise<LoadReport> {
    const session = this.#session;
    await this.#sender.finish();
    const [state] = await queryText(
      session,
      `COMMIT; UNLOCK TABLES; SET NAMES utf8mb4, sql_select_limit = 18446744073709551615;
       SELECT @@sql_log_bin isLogged, @@GLOBAL.gtid_executed gtids`,
    );
    const { replaced, target } = this.#options;
    for (const { routine, sql } of replaced === undefined ? [] : target.routineGrants) {
      if (this.#routines.has(routine)) await session.query(sql);
    }
    const findTables = async (sql: string, among: ReadonlySet<string>): Promise<string[]> =>
      (among.size === 0 ? [] : await session.query(sql))
        .map(({ db, name }) => keyOf(target, db, name)).filter((key) => among.has(key));
    const failures = this.#failures.describe();
    for (const key of await findTables(KEYLESS_SQL, this.#unkeyed)) {
      failures.push(`${key} takes no writes until you add a primary key.`);
    }
    if (state?.isLogged !== "1") {
      failures.push(
        "The dump turned off sql_log_bin indirectly, so some data is on the primary only; " +
          "remove that statement and load it again.",
      );
    }
    const notes = this.#notes.describe();
    const keyed = await findTables(ADDED_KEYS_SQL, this.#created);
    if (keyed.length > 0) {
      notes.push(`Added the invisible primary key my_row_id to ${describeNames(keyed)}.`);
    }
    const gtids = state?.gtids ?? "";
    return { statements: this.#statements, verified: this.#verified, notes, failures, gtids };
  }

  #reportChange(change: string, place: string): void {
    const { failsAtEnd, isStrict } = this.#options;
    const isText = isInvalidText(change);
    const remedy = isText
      ? "check that the file's encoding matches its SET NAMES"
      : "correct the dump, or add --allow-inexact";
    if (isStrict) throw new DumpError(`${change}; ${remedy}`, place);
    if (isText) this.#failures.add(`${change}; ${remedy}`, place);
    else if (failsAtEnd) this.#failures.add(change, place);
    else this.#notes.add(`${WARNING_TAG}${change}`, place);
  }

  /** A load can take hours to reach a table that was empty or missing at its start. */
  async #refuseNewRows(key: string, name: string): Promise<void> {
    const { mayDiscard, target } = this.#options;
    if (!mayDiscard || mayDiscard.has(key) || target.tables.get(key)?.kind === "VIEW") return;
    await this.#sender.finish();
    const rows = await queryText(this.#session, `SELECT 1 FROM ${name} LIMIT 1 FOR SHARE`)
      .catch((error) => MISSING_ERRORS.includes(sqlErrno(error) ?? 0) ? [] : Promise.reject(error));
    if (rows.length === 0) return;
    throw new DumpError(`${key} has got rows since the check, and was kept; stop its writers`);
  }

  async #runAlone(statement: Statement): Promise<void> {
    await this.#sender.send(statement);
    await this.#sender.finish();
  }

  /** Returns the error if the statement itself is its cause. */
  async #attempt(statement: Statement): Promise<DumpError | undefined> {
    try {
      return void await this.#runAlone(statement);
    } catch (error) {
      if (error instanceof DumpError && error.errno && !SERVER_ERRORS.includes(error.errno)) {
        return error;
      }
      throw error;
    }
  }

  async #create(statement: Statement): Promise<void> {
    const { action, key, place, sql } = statement;
    await this.#sender.finish();
    if (action === "CREATE TABLE") {
      if (!sql.text.includes(`\`${ADDED_KEY_NAMES[0]}\``)) this.#created.add(key);
      this.#elements.set(key, parseTable(sql)?.elements);
      await this.#createTablespaces(statement);
    }
    if (this.#options.replaced === undefined) return await this.#runAlone(statement);
    let error = await this.#attempt(statement);
    const isConflict = CONFLICT_ERRORS.includes(error?.errno ?? 0);
    if (isConflict || error && action === "CREATE VIEW") {
      await (isConflict ? this.#dropOutdated() : this.#options.onViewRefused?.());
      error = await this.#attempt(statement);
    }
    if (error && action === "CREATE TABLE") throw error;
    // One view or trigger must not keep the rest from being loaded.
    if (error) this.#failures.add(`${action} failed${error.message.slice(place.length)}`, place);
    if (action !== "CREATE TRIGGER") this.#outdated.delete(key);
  }

  async #createTablespaces({ sql }: Statement): Promise<void> {
    for (const { parts: [, name] } of sql.findAll(pattern`\)\s*TABLESPACE[\s=]+(${NAME})`)) {
      if (name?.name.startsWith("innodb_")) continue;
      await queryText(this.#session, `CREATE TABLESPACE ${name?.text}`)
        .catch(ignoreErrno(ER_TABLESPACE_EXISTS));
    }
  }

  /** This waits for a conflict, so that any other failure leaves the later tables as they were. */
  async #dropOutdated(): Promise<void> {
    for (const key of this.#outdated) {
      const live = this.#options.target.tables.get(key);
      if (live === undefined) continue;
      const name = quoteName(live.database, live.name);
      await this.#refuseNewRows(key, name);
      await queryText(this.#session, `DROP ${live.kind} IF EXISTS ${name}`);
    }
    this.#outdated.clear();
  }

  /** phpMyAdmin and others add a table's own key after its rows. */
  async #alterTable(statement: Statement): Promise<void> {
    const { sql } = statement;
    const { end, start } = parseSubject(sql);
    if (sql.has(/\bDROP\s+PRIMARY\b/i)) {
      this.#unkeyed.add(statement.key);
      return await this.#replaceKey(statement);
    }
    if (!conflictsWithAddedKey(sql.slice(end))) return await this.#sender.send(statement);
    await this.#sender.finish();
    // If the table is missing, the statement itself reports that.
    const keys = await queryText(this.#session, `SHOW KEYS FROM ${sql.text.slice(start, end)}`)
      .catch(() => []);
    const removal = decideKeyRemoval(sql.slice(end), keys);
    if (removal === undefined) return await this.#sender.send(statement);
    if (removal.includes("ADD PRIMARY")) {
      this.#notes.add(describeCounterKey(statement.key), statement.place);
    }
    await this.#replaceKey({ ...statement, sql: sql.splice(end, end, ` ${removal}, `) });
  }

  async #replaceKey(statement: Statement): Promise<void> {
    await this.#sender.finish();
    await this.#session.query("SET sql_generate_invisible_primary_key = OFF");
    await this.#runAlone(statement);
    await this.#session.query("SET sql_generate_invisible_primary_key = ON");
  }

  async #verify({ checksum, key, place }: Verification): Promise<void> {
    await this.#sender.finish();
    let [rows, ...sums]: number[] = [];
    try {
      for await (const { rows: [row] } of this.#session.stream(buildChecksumQuery(checksum))) {
        if (row !== undefined) [rows, ...sums] = row.map(Number);
      }
    } catch (error) {
      if (sqlErrno(error) === undefined) throw error;
      return this.#failures.add(`${key} cannot be verified: ${(error as Error).message}`, place);
    }
    const changed = checksum.columns.filter(([, , sum], at) => sum !== null && sum !== sums[at])
      .map(([name]) => name);
    if (rows !== checksum.rows) {
      this.#failures.add(
        `${key} has ${rows} rows, but its checksum counts ${checksum.rows}`,
        place,
      );
    } else if (changed.length > 0) {
      this.#failures.add(`${key} differs from its checksum in ${describeNames(changed)}`, place);
    } else this.#verified++;
  }
}
