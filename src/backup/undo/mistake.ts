// Replays binary logs on the scratch server up to the last named transaction, and records what the
// named ones change. Later logs are only searched for schema changes, writes and earlier runs.

import { createReadStream } from "node:fs";
import { writeFile } from "node:fs/promises";
import { TerminalError } from "../../base/errors.ts";
import { silentLogger } from "../../base/log.ts";
import { createProgressLogger } from "../../base/progress.ts";
import {
  readOriginalEventStates,
  type ScheduledEventStates,
} from "../../mysql/archive/event-states.ts";
import type { QueryEvent } from "../../mysql/archive/events.ts";
import { BinlogScanner, type BinlogTransaction } from "../../mysql/archive/file.ts";
import { changesNothingStored } from "../../mysql/archive/harmless-statements.ts";
import {
  classifyStatementForReplay,
  type ScheduledEventChange,
} from "../../mysql/archive/logged-statements.ts";
import type { OpenSession } from "../../mysql/dump/session.ts";
import { formatGtid, type Gtid, GtidSet } from "../../mysql/replication/gtid.ts";
import type { TableName } from "../../mysql/verify/tables.ts";
import { applyBinaryLogs, relayLogName } from "../archive/apply-logs.ts";
import { findBatches, recordBatch } from "./earlier-runs.ts";
import { parseShadowName } from "./followers.ts";
import { LaterWrites } from "./later-writes.ts";
import { LiveLogs } from "./live-logs.ts";
import { ObjectChanges } from "./object-changes.ts";
import { findDefinition, holdsSameRows, readCounter } from "./objects.ts";
import { isStagingTable } from "./staging.ts";
import { parseSchemaStatement } from "./statements.ts";
import { Step } from "./step.ts";
import { type ForeignKey, readForeignKeys, type TrackedTable, trackTable } from "./tables.ts";
import { CHANGES, type Workspace } from "./workspace.ts";

/** Adjacent transactions of one log. */
type Excerpt = {
  /** The size of the events with which the log begins. */
  readonly headBytes: number;
  readonly first: BinlogTransaction;
  end: number;
};
/** Its transactions are either all named or all not. */
type Run = Excerpt & {
  readonly isNamed: boolean;
  readonly target: GtidSet;
  readonly skipped: Gtid[];
};

/** The scanner cuts off longer statements. */
const MAX_STATEMENT_BYTES = 128 * 1024;
/** The agents write FLUSH statements, which can lie in any range. InnoDB ignores DISABLE KEYS. */
const WITHOUT_EFFECT =
  /^(FLUSH|ANALYZE|OPTIMIZE)\b|^(\/\*!\d+ )?ALTER TABLE [^,]+ (DIS|EN)ABLE KEYS[ */]*$/i;
const POLL_INTERVAL_MS = 10;

const statementOf = ({ statement }: BinlogTransaction): QueryEvent | undefined =>
  statement?.text === "BEGIN" ? undefined : statement;
const isRevertible = (verb: string | undefined): boolean => verb === "DROP" || verb === "TRUNCATE";

export class Mistake {
  readonly tables: Map<string, TrackedTable> = new Map();
  readonly objects: ObjectChanges;
  /** The foreign keys of the dropped tables. */
  readonly droppedKeys: ForeignKey[] = [];
  /** The next AUTO_INCREMENT values of the emptied tables. */
  readonly counters: Map<TrackedTable, bigint> = new Map();
  /** The transactions that were restored or read. */
  readonly seen: GtidSet;
  readonly laterWrites: LaterWrites;
  hasEarlierRun = false;

  readonly #work: Workspace;
  readonly #named: GtidSet;
  readonly #events: { before: ScheduledEventStates; eventChanges: ScheduledEventChange[] };
  readonly #gone = new Set<TrackedTable>();
  readonly #report: (done: number) => void;
  readonly #total: number;
  readonly #liveLogs: LiveLogs;
  #isPlanned = false;
  #found = 0;
  #steps = 0;
  #foreignKeys: ForeignKey[] | undefined;
  /** Only for warnings, because later schema changes are not followed. */
  #keysAfterMistake: ForeignKey[] | undefined;

  constructor(
    work: Workspace & { readonly openLive: OpenSession },
    named: GtidSet,
    restored: { gtids: GtidSet; events: ScheduledEventStates },
  ) {
    this.#work = work;
    this.#named = named;
    this.#total = named.size;
    this.seen = restored.gtids;
    this.objects = new ObjectChanges(work);
    this.#liveLogs = new LiveLogs(work, work.openLive);
    this.laterWrites = new LaterWrites(work);
    this.#events = { before: restored.events, eventChanges: [] };
    this.#report = createProgressLogger({
      ...work,
      activity: "finding the changed rows",
      unit: "transactions",
      total: named.size,
    });
  }

  find({ name, schema }: TableName): TrackedTable | undefined {
    return this.tables.get(this.#work.keyOf(schema, name));
  }

  /** @throws TerminalError if the named transactions cannot be reverted */
  async readLog(file: string): Promise<void> {
    let run: Run | undefined;
    let headBytes: number | undefined;
    let later: Excerpt | undefined;
    let batches: GtidSet | undefined;
    for await (const transaction of readTransactions(file)) {
      const { at, bytes, gtid } = transaction;
      headBytes ??= at;
      if (this.seen.has(gtid)) continue;
      this.seen.add(gtid);
      const isNamed = this.#named.has(gtid);
      const statement = statementOf(transaction);
      if (
        run &&
        (run.isNamed !== isNamed ||
          isNamed && (statement || statementOf(run.first) || run.end !== at))
      ) {
        await this.#replay(file, run);
        run = undefined;
      }
      if (statement && !isNamed) await this.#followStatement(statement, formatGtid(gtid));
      const isLater = !isNamed && this.#found > 0;
      const isBatch = isLater && (batches ??= await findBatches(file)).has(gtid);
      if (later && (isNamed || isBatch || later.end !== at)) {
        await this.#recordLater(file, later);
        later = undefined;
      }
      const own = { headBytes, first: transaction, end: at + bytes };
      if (isBatch) await this.#recordBatch(readExcerpt(file, own));
      else if (isLater) later = { ...later ?? own, end: own.end };
      if (this.#found === this.#total) continue;
      if (isNamed) this.#found++;
      run ??= { ...own, isNamed, target: new GtidSet(), skipped: [] };
      run.target.add(gtid);
      run.end = at + bytes;
      if (statement === undefined || isNamed) continue;
      this.#foreignKeys = undefined;
      const special = classifyStatementForReplay(statement);
      if (special?.type === "ofOldGroup") run.skipped.push(gtid);
      else if (special) this.#events.eventChanges.push(special);
    }
    if (run) await this.#replay(file, run);
    if (later) await this.#recordLater(file, later);
  }

  async #recordBatch(batch: AsyncIterable<Buffer>): Promise<void> {
    // The batches that follow the plan are this run's own.
    if (this.#isPlanned) return;
    if (await recordBatch(this.#work, batch, (name) => this.find(name))) this.hasEarlierRun = true;
  }

  /** A dropped table's name may now stand for a table with other columns. */
  async #recordLater(file: string, excerpt: Excerpt): Promise<void> {
    this.#keysAfterMistake ??= await readForeignKeys(this.#work.scratch);
    const parents = [...this.#keysAfterMistake, ...this.droppedKeys].map(({ parent }) => parent);
    await this.laterWrites.record(readExcerpt(file, excerpt), (name) => {
      const table = this.find(name);
      return table && !this.#gone.has(table) ? table : undefined;
    }, parents);
  }

  /** Reads the primary's transactions up to now. The first call must precede the plan. */
  async readLiveLogs(): Promise<void> {
    await this.#liveLogs.read(this.seen, (file) => this.readLog(file));
    this.#isPlanned = true;
  }

  /** @throws TerminalError if a later statement makes the recorded rows of a table useless */
  async #followStatement(statement: QueryEvent, gtid: string): Promise<void> {
    const { keyOf, scratch } = this.#work;
    const { targets = [], verb } = parseSchemaStatement(statement) ?? {};
    if (verb === "CREATE" || changesNothingStored(statement)) return;
    if (targets[0] && isStagingTable(targets[0])) return;
    const tables = targets.flatMap(({ kind, name, schema }) => {
      if (kind === "TABLE") return this.find({ name, schema }) ?? [];
      if (kind !== "DATABASE") return [];
      return [...this.tables.values()].filter((one) => keyOf(one.schema, "") === keyOf(schema, ""));
    });
    for (const table of tables) {
      // Until an undo has restored a dropped table, its name stands for another table.
      const isReplaced = this.objects.isDropped(table.definition) && !this.hasEarlierRun &&
        !this.#isPlanned;
      if (isReplaced && this.#gone.has(table)) continue;
      if (isReplaced && verb !== "ALTER") {
        this.#gone.add(table);
        await scratch.query(`UPDATE ${CHANGES} SET new = NULL, newHash = NULL, conflict = NULL,
          isRewritten = FALSE WHERE tbl = ${table.number}`);
        continue;
      }
      const isCancelledCopy = verb === "DROP" && parseShadowName(table.name) !== undefined;
      if (isCancelledCopy && this.#found === this.#total && !this.#isPlanned) {
        // The triggers of a schema change have passed the mistake on to this table.
        this.tables.delete(keyOf(table.schema, table.name));
        this.counters.delete(table);
        await scratch.query(`DELETE FROM ${CHANGES} WHERE tbl = ${table.number}`);
        continue;
      }
      const remedy = isRevertible(verb)
        ? ". If that was a mistake too, and is not undone yet, add it to the GTIDs"
        : "";
      throw new TerminalError(
        `${table.label} was altered since the mistake, by the ${verb} statement ${gtid}${remedy}`,
      );
    }
  }

  /** Returns undefined for a table that did not exist in this form before the mistake. */
  async #track({ name, schema }: TableName): Promise<TrackedTable | undefined> {
    const object = { kind: "TABLE", name, schema } as const;
    if (this.objects.isNew(object)) return undefined;
    const table = this.find(object) ?? await trackTable(this.#work, object, this.tables.size);
    this.tables.set(this.#work.keyOf(schema, name), table);
    if (!this.#gone.has(table)) return table;
    if (!holdsSameRows(table.definition, await findDefinition(this.#work.scratch, object))) {
      return undefined;
    }
    this.#gone.delete(table);
    return table;
  }

  async #replay(file: string, run: Run): Promise<void> {
    const { dataDirectory, scratch, signal } = this.#work;
    const relayLog = `${dataDirectory}/${relayLogName(1)}`;
    await writeFile(relayLog, readExcerpt(file, run));
    const options = { ...this.#work, log: silentLogger, pollIntervalMs: POLL_INTERVAL_MS };
    const apply = (): Promise<void> =>
      applyBinaryLogs(scratch, { ...run, count: 1 }, options, signal);
    if (!run.isNamed) return await apply();
    const step = new Step(this.#work, ++this.#steps, (name) => this.#track(name));
    const statement = statementOf(run.first);
    this.#foreignKeys ??= await readForeignKeys(scratch);
    if (statement === undefined) await step.recordRows(relayLog, this.#foreignKeys, apply);
    else {
      await this.#recordStatement(step, statement, run.first);
      await apply();
      this.#foreignKeys = undefined;
    }
    this.#report(this.#found);
  }

  async #recordStatement(
    step: Step,
    statement: QueryEvent,
    { bytes, gtid }: BinlogTransaction,
  ): Promise<void> {
    const { clock, scratch } = this.#work;
    const { targets = [], verb } = parseSchemaStatement(statement) ?? {};
    const refuse = (cause: string): never => {
      throw new TerminalError(`transaction ${formatGtid(gtid)} ${cause}`);
    };
    if (WITHOUT_EFFECT.test(statement.text)) return;
    if (changesNothingStored(statement)) return this.objects.recordIndexChange(gtid);
    if (statement.text.startsWith("XA ")) refuse("is part of an XA transaction");
    const [first] = targets;
    const isCreation = verb === "CREATE" && first !== undefined;
    if (!isRevertible(verb) && !isCreation) {
      refuse("is not a DELETE, UPDATE, INSERT, TRUNCATE or DROP");
    }
    if (!isCreation && bytes > MAX_STATEMENT_BYTES) refuse("names too many tables");
    if (isCreation) await this.objects.recordCreation(first, formatGtid(gtid));
    // CREATE OR REPLACE VIEW drops the earlier view.
    if (isCreation && first.kind !== "VIEW") return;
    let emptied = targets;
    if (verb !== "TRUNCATE") {
      // A one-time event whose time has passed since must not run when it is created.
      const events = await readOriginalEventStates(scratch, { ...this.#events, time: clock.now() });
      emptied = (await this.objects.recordDrop(targets, events)).filter(({ kind }) =>
        kind === "TABLE"
      );
    }
    for (const name of emptied) {
      const table = await this.#track(name);
      if (table === undefined) continue;
      const counter = await readCounter(scratch, table);
      if (counter > (this.counters.get(table) ?? 1n)) this.counters.set(table, counter);
      await step.recordEmptying(table, this.#foreignKeys ?? []);
      if (verb !== "DROP") continue;
      this.#gone.add(table);
      this.droppedKeys.push(
        ...this.#foreignKeys?.filter(({ child }) => this.find(child) === table) ?? [],
      );
    }
  }
}

/** Yields a binary log that has only these transactions. */
async function* readExcerpt(
  file: string,
  { end, first, headBytes }: Excerpt,
): AsyncGenerator<Buffer> {
  yield* createReadStream(file, { end: headBytes - 1 });
  yield* createReadStream(file, { start: first.at, end: end - 1 });
}

async function* readTransactions(file: string): AsyncGenerator<BinlogTransaction> {
  const read: BinlogTransaction[] = [];
  const scanner = new BinlogScanner((transaction) => read.push(transaction));
  for await (const bytes of createReadStream(file)) {
    scanner.push(bytes);
    yield* read.splice(0);
  }
}
