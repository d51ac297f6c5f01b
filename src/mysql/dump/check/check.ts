// Checks a whole dump before any of it is loaded, and lists all obstacles. A dump drops each table
// before refilling it, so a load that cannot finish must not start.

import { sha256 } from "../../../base/hash.ts";
import type { Session } from "../../session.ts";
import { WARNING_TAG } from "../error.ts";
import { describeServerError } from "../remedies.ts";
import { type RewriteOptions, Rewriter, type Statement } from "../rewrite/rewriter.ts";
import type { DumpItem } from "../source/statement-reader.ts";
import { pattern } from "../sql-text.ts";
import { prepareForLoad, readTarget, type Target } from "../target.ts";
import { type ClosingLine, CompletenessCheck } from "./completeness.ts";
import { DiscardCheck, type Discards } from "./discards.ts";
import { isMisencoded } from "./encoding.ts";
import { ExistenceCheck } from "./existence.ts";
import { ForeignKeyCheck } from "./foreign-keys.ts";
import { type Conflict, type FindConflicts, readConflictFinder } from "./kept-tables.ts";
import { classifyDefinition } from "./obstacles.ts";
import { rehearse } from "./rehearsal.ts";
import { RemovedFunctionCheck } from "./removed-functions.ts";

export type CheckOptions = RewriteOptions & { readonly closingLine: ClosingLine };

export type CheckedDump = {
  readonly target: Target;
  /** Why the dump cannot be loaded, each with its remedy. */
  readonly obstacles: readonly string[];
  /** What a load changes. */
  readonly notes: readonly string[];
  readonly statements: number;
  readonly hasRows: boolean;
  /** The tables that have checksums. */
  readonly checksummed: ReadonlySet<string>;
  /** Tells this dump from others that are loaded at the same time. */
  readonly id: string;
  /** The tables and views that the dump drops. Absent if it may read them first. */
  readonly replaced?: ReadonlySet<string>;
  /** The live tables and views in the dump's databases that it does not replace. */
  readonly kept: readonly string[];
  readonly discards: Discards;
};

/** The command byte and the header of the query attributes count towards max_allowed_packet. */
const PACKET_OVERHEAD_BYTES = 4;
const CASCADE = pattern`\bON (DELETE|UPDATE) (CASCADE|SET NULL)\b`;
const UNKNOWN_END =
  "The file has no known closing line, so a cut between statements is not noticed.";

export class DumpCheck {
  readonly #session: Session;
  readonly #target: Target;
  readonly #findConflicts: FindConflicts;
  readonly #rewriter: Rewriter;
  readonly #completeness: CompletenessCheck;
  #statements = 0;
  #hasRows = false;
  readonly #checksummed = new Set<string>();
  #sample = "";
  #largest = { bytes: 0, place: "" };
  readonly #foreignKeys: ForeignKeyCheck;
  readonly #existence: ExistenceCheck;
  readonly #discards: DiscardCheck;
  readonly #functions: RemovedFunctionCheck;
  /** A Restore brings back even the objects that cannot run. */
  readonly #keepsBrokenObjects: boolean;
  /** The keys of the dropped databases, tables and views. */
  readonly #dropped = new Set<string>();
  readonly #cascading = new Set<string>();
  readonly #conflicts: (Conflict & { readonly place: string })[] = [];

  private constructor(
    session: Session,
    target: Target,
    find: FindConflicts,
    options: CheckOptions,
  ) {
    this.#session = session;
    this.#target = target;
    this.#findConflicts = find;
    this.#foreignKeys = new ForeignKeyCheck(target);
    this.#existence = new ExistenceCheck(target);
    this.#discards = new DiscardCheck(target);
    this.#functions = new RemovedFunctionCheck(session);
    this.#keepsBrokenObjects = options.missingDefiner === "keep";
    this.#rewriter = new Rewriter(target, options);
    this.#completeness = new CompletenessCheck(options.closingLine);
  }

  /** The check changes the settings of `session`, which may be on a read-only server. */
  static async start(session: Session, options: CheckOptions): Promise<DumpCheck> {
    const target = await readTarget(session);
    const findConflicts = await readConflictFinder(session, target);
    await prepareForLoad(session);
    await session.query("USE mysql");
    return new DumpCheck(session, target, findConflicts, options);
  }

  /** @throws DumpError, SqlError */
  async push(items: readonly DumpItem[]): Promise<void> {
    for (const item of items) {
      this.#completeness.push(item);
      for (const step of this.#rewriter.push(item)) {
        const bytes = "sql" in step
          ? step.sql.text.length + PACKET_OVERHEAD_BYTES
          : step.checksum.largest;
        if (bytes > this.#largest.bytes) this.#largest = { bytes, place: step.place };
        if ("sql" in step) await this.#check(step);
        else this.#checksummed.add(step.key);
      }
    }
  }

  /** @throws DumpError if the dump is truncated */
  end(): CheckedDump {
    const target = this.#target;
    const { notes, obstacles } = this.#rewriter;
    this.#completeness.end();
    this.#rewriter.end();
    for (const found of this.#foreignKeys.end()) obstacles.add(...found);
    for (const [message, place] of this.#functions.end()) {
      if (this.#keepsBrokenObjects) notes.add(WARNING_TAG + message, place);
      else obstacles.add(message, place);
    }
    const { bytes, place } = this.#largest;
    if (bytes > target.maxAllowedPacket) {
      const remedy = `set max_allowed_packet in spec.mysqld to at least ${
        Math.ceil(bytes / 2 ** 20)
      }M`;
      obstacles.add(`A statement or a value is too large; ${remedy}`, place);
    }
    const { hasFrame, isMysqldump } = this.#completeness;
    const isKept = (key: string): boolean =>
      !this.#dropped.has(key) && !this.#dropped.has(`${target.tables.get(key)?.database}.`);
    // Any other script may resolve a conflict by itself.
    for (const { cause, other, place } of isMysqldump ? this.#conflicts : []) {
      if (!isKept(other)) continue;
      const remedy = "drop that constraint or trigger, or load the dump under another name";
      obstacles.add(`The dump does not replace ${other}, which ${cause}; ${remedy}`, place);
    }
    return {
      target,
      obstacles: obstacles.describe(),
      notes: [...notes.describe(), ...hasFrame ? [] : [UNKNOWN_END]],
      statements: this.#statements,
      hasRows: this.#hasRows,
      checksummed: this.#checksummed,
      discards: this.#discards.discards,
      id: sha256(`${this.#statements} ${this.#sample}`),
      ...(isMysqldump && { replaced: this.#dropped }),
      kept: [...target.tables].filter(([key, { database }]) =>
        this.#existence.used.has(database) && isKept(key)
      )
        .map(([key]) => key),
    };
  }

  async #check(statement: Statement): Promise<void> {
    const { action, key, place, sql } = statement;
    if (this.#statements++ < 100) this.#sample = sha256(this.#sample + key + sql.text.slice(-999));
    if (/^DROP (TABLE|VIEW|DATABASE)/.test(action)) this.#dropped.add(key);
    this.#foreignKeys.push(statement);
    this.#discards.push(statement);
    await this.#functions.push(statement);
    this.#hasRows ||= action === "INSERT";
    const obstacle = this.#existence.push(statement) ??
      classifyDefinition(statement, this.#target) ?? this.#findCascade(statement);
    if (obstacle !== undefined) this.#rewriter.obstacles.add(obstacle, place);
    if (await isMisencoded(this.#session, statement)) {
      const doubt = `${key} has text that is not UTF-8, and no SET NAMES gives its character set`;
      this.#rewriter.reportDoubt(doubt, WARNING_TAG);
    }
    // A rehearsal sends the statement in hexadecimal.
    if (3 * sql.text.length > this.#target.maxAllowedPacket) return;
    const outcome = await rehearse(this.#session, statement);
    if (outcome.error !== undefined) {
      const what = key.endsWith(".") ? "a statement" : key;
      this.#rewriter.obstacles.add(
        `MySQL rejects ${what} with ${describeServerError(outcome.error)}`,
        place,
      );
    }
    for (const one of this.#findConflicts(statement, outcome)) {
      this.#conflicts.push({ ...one, place });
    }
  }

  #findCascade({ action, key, sql }: Statement): string | undefined {
    const { isMultiPrimary } = this.#target;
    if (isMultiPrimary && action === "CREATE TABLE" && sql.has(CASCADE)) this.#cascading.add(key);
    if (!/^(INSERT|REPLACE)$/.test(action) || !this.#cascading.has(key)) return undefined;
    return `A multi-primary Cluster takes no rows for ${key}; remove its cascading foreign key`;
  }
}

/** @throws DumpError, SqlError */
export async function checkDump(
  session: Session,
  items: AsyncIterable<readonly DumpItem[]>,
  options: CheckOptions,
): Promise<CheckedDump> {
  const check = await DumpCheck.start(session, options);
  for await (const some of items) await check.push(some);
  return check.end();
}
