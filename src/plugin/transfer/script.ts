// Pure: turns the items of a dump into the input of the mysql client, and records what it changed.
// Each statement stays on its line, after one line of preamble.

import { CompletenessCheck } from "../../mysql/dump/completeness.ts";
import { DumpError, type DumpItem, TOOL_WARNING } from "../../mysql/dump/statement-reader.ts";
import { StatementSizeCheck } from "../../mysql/dump/statement-size.ts";
import { StatementWriter } from "../../mysql/dump/statement-writer.ts";
import { quoteIdentifier } from "../../mysql/quote.ts";
import { decideStatement, isSystemDatabase } from "./decide-statement.ts";
import type { Definers } from "./definer.ts";

export const PREAMBLE_LINES = 1;
/** Starts the row that the server returns after the last statement. */
export const END_MARKER = "end-of-import";
const MAX_LISTED_TABLES = 10;

const SESSION_SETTINGS = "SET NAMES utf8mb4, autocommit = 1, " +
  "sql_generate_invisible_primary_key = ON, " +
  "sql_mode = REPLACE(@@sql_mode, 'NO_BACKSLASH_ESCAPES', '');";

const toUtf8 = (binary: string): string => Buffer.from(binary, "latin1").toString();
const toBinary = (text: string): string => Buffer.from(text).toString("latin1");

export type ScriptOptions = {
  readonly database: string | undefined;
  /** `USER` or `USER@HOST`. */
  readonly definer: string | undefined;
  /** The Cluster's accounts, as `user@host`. */
  readonly accounts: readonly string[];
  readonly maxAllowedPacket: number;
};

export class ImportScript {
  statements = 0;
  readonly #definers: Definers;
  readonly #requestedDatabase: string | undefined;
  #currentDatabase: string | undefined;
  readonly #generatedKeys = new Map<string, number>();
  readonly #notes = new Map<string, { readonly line: number; count: number }>();
  readonly #completeness = new CompletenessCheck();
  #isKnownComplete = false;
  readonly #sizes = new StatementSizeCheck();
  readonly #maxAllowedPacket: number;
  readonly #writer = new StatementWriter();
  #isSkipping = false;

  /** @throws DumpError */
  constructor({ accounts, database, definer, maxAllowedPacket }: ScriptOptions) {
    if (database !== undefined && (isSystemDatabase(database) || !/^.+$/.test(database))) {
      throw new DumpError(`--database must name an application's database, not "${database}"`);
    }
    const replacement = definer?.includes("@") === false ? `${definer}@%` : definer;
    if (replacement !== undefined && !accounts.includes(replacement)) {
      throw new DumpError(`--definer must name an existing account, not "${replacement}"`);
    }
    this.#definers = {
      accounts: new Set(accounts.map(toBinary)),
      replacement: replacement && toBinary(replacement),
    };
    this.#requestedDatabase = database && toBinary(database);
    this.#currentDatabase = this.#requestedDatabase;
    this.#maxAllowedPacket = maxAllowedPacket;
  }

  start(): Buffer {
    const name = this.#requestedDatabase && quoteIdentifier(this.#requestedDatabase);
    const select = name ? ` CREATE DATABASE IF NOT EXISTS ${name}; USE ${name};` : "";
    return Buffer.from(`${SESSION_SETTINGS}${select}\n`, "latin1");
  }

  /** @throws DumpError */
  push(items: readonly DumpItem[]): Buffer {
    return Buffer.from(items.map((item) => this.#translate(item)).join(""), "latin1");
  }

  /** @throws DumpError if the dump is incomplete or has a statement that is too large */
  end(): Buffer {
    this.#isKnownComplete = this.#completeness.end();
    const problem = this.#sizes.describeProblem(this.#maxAllowedPacket);
    if (problem !== undefined) throw new DumpError(problem);
    return Buffer.from(
      "\nDELIMITER ;\nCOMMIT; UNLOCK TABLES; SET NAMES utf8mb4;\n" +
        `SELECT '${END_MARKER}', @@sql_log_bin, ` +
        "REPLACE(@@global.gtid_executed, CHAR(10 USING utf8mb4), '') LIMIT 1;\n",
    );
  }

  /** One sentence for each kind of change. Call this after `end`. */
  describeChanges(): string[] {
    const lines = [...this.#notes].map(([note, { count, line }]) =>
      `${note} (${count === 1 ? "" : `${count} times, first on `}line ${line}).`
    );
    const tables = [...this.#generatedKeys].map(([table, line]) => `${table} (line ${line})`);
    if (tables.length > 0) {
      const more = tables.length - MAX_LISTED_TABLES;
      lines.push(
        "Added the invisible primary key my_row_id to " +
          `${tables.slice(0, MAX_LISTED_TABLES).join(", ")}${more > 0 ? ` and ${more} more` : ""}.`,
      );
    }
    if (!this.#isKnownComplete) {
      lines.push("The file has no known closing line, so a cut between statements is not noticed.");
    }
    return lines.map(toUtf8);
  }

  #translate(item: DumpItem): string {
    this.#completeness.push(item);
    if (item.kind === "delimiter") return this.#writer.write(item);
    if (item.kind === "continuation") return this.#isSkipping ? "" : this.#write(item);
    if (item.kind === "comment") {
      if (TOOL_WARNING.test(item.text)) this.#note("Skipped a warning of mysqldump", item.line);
      return "";
    }
    const { generatedKey, notes, refusal, selectedDatabase, sql } = decideStatement(item.text, {
      definers: this.#definers,
      requestedDatabase: this.#requestedDatabase,
      currentDatabase: this.#currentDatabase,
      generatedKeys: this.#generatedKeys,
    });
    if (refusal !== undefined) throw new DumpError(toUtf8(refusal), item.line);
    this.#currentDatabase = selectedDatabase ?? this.#currentDatabase;
    if (generatedKey?.isPresent) this.#generatedKeys.set(detach(generatedKey.table), item.line);
    else if (generatedKey !== undefined) this.#generatedKeys.delete(generatedKey.table);
    for (const note of new Set(notes)) this.#note(note, item.line);
    this.#isSkipping = sql === undefined;
    if (sql === undefined) return "";
    this.statements++;
    return this.#write({ ...item, text: sql });
  }

  #write(item: DumpItem): string {
    this.#sizes.push(item);
    return this.#writer.write(item);
  }

  #note(note: string, line: number): void {
    const seen = this.#notes.get(note);
    if (seen === undefined) this.#notes.set(detach(note), { line, count: 1 });
    else seen.count++;
  }
}

/** Copies a substring, which would otherwise keep its whole statement in memory. */
const detach = (binary: string): string => Buffer.from(binary, "latin1").toString("latin1");
