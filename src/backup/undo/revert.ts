// Checks the plan against the live Cluster, and writes it. An object that is already as it was
// before the mistake is passed over.

import type { UndoReport } from "../../api/backup/undo-report.ts";
import { TerminalError } from "../../base/errors.ts";
import { createProgressLogger } from "../../base/progress.ts";
import { UNDO_BARRIER_TABLE } from "../../mysql/archive/replay-obstacles.ts";
import { renderRowChange, type RowChange } from "../../mysql/archive/row-events.ts";
import { type OpenSession, withDumpSession } from "../../mysql/dump/session.ts";
import { type Session, sqlErrno } from "../../mysql/session.ts";
import { GroupCheck } from "./conflicts.ts";
import { BATCH_MARK } from "./earlier-runs.ts";
import { assertNoFollowers } from "./followers.ts";
import { LiveObjects } from "./live-objects.ts";
import type { Mistake } from "./mistake.ts";
import {
  createObject,
  describeObject,
  type DroppedObject,
  readCounter,
  sortForCreation,
} from "./objects.ts";
import { type BatchLimits, type Group, readBatches } from "./plan.ts";
import { RepairedRows } from "./repaired-rows.ts";
import { SkippedRows } from "./skipped-rows.ts";
import { planCreations } from "./staging.ts";
import { type ForeignKey, readForeignKeys, SEQ, type TrackedTable } from "./tables.ts";
import { acceptRowEvents, encodeRows, type Workspace } from "./workspace.ts";

export type RevertOptions = Workspace & {
  readonly live: Session;
  readonly openLive: OpenSession;
  readonly mistake: Mistake;
  readonly limits: BatchLimits;
  readonly total: number;
  readonly skipConflicts?: boolean | undefined;
  readonly acceptRepaired?: boolean | undefined;
  /** How many rows earlier runs have reverted, by the table's number. The plan omits them. */
  readonly reverted: ReadonlyMap<number, number>;
  /** It is kept up to date, so that it is also right after an error. */
  readonly report: UndoReport;
  readonly onStep: ((step: string) => Promise<void> | void) | undefined;
};

type Counts = UndoReport["tables"][number] & { merged: number };

type OpenBatch = {
  readonly written: readonly Group[];
  /** The child rows that were written without foreign key checks. */
  readonly unchecked: readonly GroupCheck[];
  /** True if the written rows are right only together with rows that may follow in later batches. */
  readonly needsLaterRows: boolean;
};

export const ER_LOCK_WAIT_TIMEOUT = 1205;
const MAX_LISTED_CONFLICTS = 100;
const MAX_PASSES = 32;
/** A duplicate key, which the next check names, a lock wait timeout and a deadlock. */
const RACES = [1062, ER_LOCK_WAIT_TIMEOUT, 1213];
const MAX_ATTEMPTS = 10;
const RETRY_DELAY_MS = 500;
/** The applications catch up in this time, after a batch has held its locks in vain. */
const LOCK_RETRY_DELAY_MS = 4_000;
const IMAGES = { insert: ["old"], update: ["new", "old"], delete: ["new"] } as const;
/** It changes nothing, but no transaction overtakes DDL on a secondary. */
const BARRIER_SQL = `DROP TABLE IF EXISTS mysql.${UNDO_BARRIER_TABLE}`;
const RACE_WARNING = "a client may have changed reverted rows through a cascade that a secondary " +
  "applies too early; compare the members with `kubectl mysql verify`";

/** Root could write to a standby, which would then differ from its source. Returns the server's ID. */
export async function assertTakesWrites(live: Session): Promise<number> {
  const [row] = await live.query("SELECT @@GLOBAL.read_only readOnly, @@server_id id");
  if (Number(row?.readOnly) === 0) return Number(row?.id);
  throw new TerminalError(
    "the primary is read-only, as in a standby or during a change of primary",
  );
}

/** Rows can exchange unique values only if they all give them up first. */
const isExchange = ({ change, rows }: Group): boolean =>
  change === "update" && rows.some(({ needs, position }) => needs > position);

export class Revert {
  readonly skipped: SkippedRows;

  readonly #options: RevertOptions;
  readonly #objects: LiveObjects;
  readonly #counts = new Map<TrackedTable, Counts>();
  #foreignKeys: readonly ForeignKey[] = [];
  #missing: DroppedObject[] = [];
  readonly #repaired: RepairedRows;
  #maySkip: boolean;

  constructor(options: RevertOptions) {
    this.#options = options;
    const { live, mistake, report, scratch } = options;
    this.skipped = new SkippedRows(scratch, report);
    this.#objects = new LiveObjects(live, mistake.objects.dropped, (text) => this.#warn(text));
    this.#maySkip = options.skipConflicts === true;
    this.#repaired = new RepairedRows(report, options.acceptRepaired === true);
  }

  /** Fills the report, without a write or a lock. @throws TerminalError */
  async check(): Promise<void> {
    const { live, mistake, report } = this.#options;
    await mistake.readLiveLogs();
    await assertNoFollowers(live, mistake.tables.values(), mistake.objects);
    const definitions = [...mistake.tables.values()].map(({ definition }) => definition);
    const { dropped } = mistake.objects;
    const missing = new Set(await this.#objects.findMissing([...definitions, ...dropped]));
    this.#missing = sortForCreation(dropped).filter((object) => missing.has(object));
    report.objects = this.#missing.map(describeObject);
    for (const [table, counter] of mistake.counters) {
      if (await readCounter(live, table) < counter) {
        report.objects.push(`AUTO_INCREMENT of ${table.label}`);
      }
    }
    this.#foreignKeys = [...await readForeignKeys(live), ...mistake.droppedKeys];
    for (let pass = 1; pass <= MAX_PASSES; pass++) {
      const known = report.skipped?.length ?? 0;
      await this.#checkRows();
      this.#repaired.takesMore = false;
      // Other rows may depend on a skipped row. But on a busy table, each pass finds changed rows.
      const found = report.skipped?.slice(known) ?? [];
      if (!found.some(({ other }) => pass === 1 || other !== undefined)) return;
    }
    throw new TerminalError(
      `the conflicts spread through over ${MAX_PASSES} levels of dependent rows`,
    );
  }

  async #checkRows(): Promise<void> {
    const { mistake, report, reverted } = this.#options;
    this.#counts.clear();
    report.tables = [];
    for (const table of mistake.tables.values()) {
      const done = reverted.get(table.number);
      if (done) this.#countsOf(table).done = done;
    }
    for await (const batch of this.#batches("checking for conflicts")) {
      for (const group of batch) {
        const { conflicts, due } = await this.#checkGroup(group, false);
        const open = [...new Set([...due, ...conflicts.keys()])];
        const planned = open.filter((row) => !this.skipped.has(row));
        const counts = this.#countsOf(group.table);
        counts[group.change] += planned.length;
        counts.merged += planned.filter(({ merges }) => merges > 0).length;
        counts.done += group.rows.length - open.length;
      }
    }
  }

  /** Ends at the first batch with a conflict that cannot be skipped. */
  async write(): Promise<void> {
    const { live, mistake, onStep } = this.#options;
    // Triggers and counters precede the rows, because the applications can write at once.
    const isLate = ({ kind }: DroppedObject): boolean => kind === "VIEW" || kind === "EVENT";
    await this.#create(this.#missing.filter((object) => !isLate(object)));
    for (const [table, counter] of mistake.counters) {
      await this.#attempt(`AUTO_INCREMENT of ${table.label}`, async () => {
        if (await readCounter(live, table) >= counter) return;
        await live.query(`ALTER TABLE ${table.id} AUTO_INCREMENT = ${counter}`);
      });
    }
    this.#foreignKeys = await readForeignKeys(live);
    await acceptRowEvents(this.#options, live);
    for await (const batch of this.#batches("reverting rows")) {
      let open: OpenBatch | undefined;
      do open = await this.#attempt(
        "batch",
        (serverId) => this.#writeBatch(batch, serverId),
      ); while (open === undefined && this.#maySkip);
      if (open === undefined) return;
      if (open.needsLaterRows) this.#maySkip = false;
      await this.#commit(open);
      await onStep?.("committed");
    }
    await this.#create(this.#missing.filter(isLate));
  }

  async *#batches(activity: string): AsyncGenerator<Group[]> {
    const { limits, log, mistake } = this.#options;
    const progress = createProgressLogger({ ...this.#options, activity, unit: "rows" });
    log.info(activity);
    for await (const batch of readBatches(this.#options, mistake, limits)) {
      yield batch;
      progress(batch.at(-1)?.rows.at(-1)?.position ?? 0);
    }
  }

  #countsOf(table: TrackedTable): Counts {
    let counts = this.#counts.get(table);
    if (counts === undefined) {
      counts = {
        table: table.label,
        insert: 0,
        update: 0,
        delete: 0,
        done: 0,
        merged: 0,
        applied: 0,
      };
      this.#counts.set(table, counts);
      this.#options.report.tables.push(counts);
    }
    return counts;
  }

  #warn(text: string): void {
    const { warnings } = this.#options.report;
    if (!warnings.includes(text)) warnings.push(text);
  }

  async #create(missing: readonly DroppedObject[]): Promise<void> {
    const { openLive, signal } = this.#options;
    for (const { objects, steps } of planCreations(missing)) {
      for (const step of steps) {
        await this.#attempt(describeObject(step), () => createObject(openLive, step, signal));
      }
      const [gone] = await this.#objects.findMissing(objects);
      if (gone) throw new Error(`${describeObject(gone)} was dropped again`);
    }
  }

  async #attempt<T>(step: string, write: (serverId: number) => Promise<T>): Promise<T> {
    const { clock, live, log, onStep, signal } = this.#options;
    await onStep?.(step);
    for (let attempt = 1;; attempt++) {
      try {
        return await write(await assertTakesWrites(live));
      } catch (error) {
        const errno = sqlErrno(error) ?? 0;
        if (attempt === MAX_ATTEMPTS || !RACES.includes(errno)) throw error;
        log.warn("another transaction is in the way", { step, errno });
        await live.query("ROLLBACK");
        await clock.sleep(
          errno === ER_LOCK_WAIT_TIMEOUT ? LOCK_RETRY_DELAY_MS : RETRY_DELAY_MS,
          signal,
        );
      }
    }
  }

  async #checkGroup(group: Group, isWriting: boolean): Promise<GroupCheck> {
    const { report } = this.#options;
    const check = await GroupCheck.run({
      ...this.#options,
      foreignKeys: this.#foreignKeys,
      tablesWithSkips: this.skipped.tables,
      repaired: this.#repaired,
      isWriting,
    }, group);
    for (const warning of check.warnings) this.#warn(warning);
    const conflicts = [...check.conflicts.values()];
    if (conflicts.length === 0) return check;
    if (!this.#maySkip) {
      report.conflictCount += conflicts.length;
      report.conflicts.push(...conflicts.slice(0, MAX_LISTED_CONFLICTS - report.conflicts.length));
      return check;
    }
    await this.skipped.add(group.table, check);
    return check;
  }

  /** Leaves the transaction open, unless there is a conflict. */
  async #writeBatch(batch: readonly Group[], serverId: number): Promise<OpenBatch | undefined> {
    const { live, mistake, openLive, signal } = this.#options;
    const written: Group[] = [];
    const unchecked: GroupCheck[] = [];
    let needsLaterRows = false;
    // Little is then left to read while the rows are locked.
    if (batch.some(({ change }) => change === "update")) await mistake.readLiveLogs();
    await live.query("BEGIN");
    for (const { rows, ...rest } of batch) {
      const group = { ...rest, rows: rows.filter((row) => !this.skipped.has(row)) };
      if (group.rows.length === 0) continue;
      const check = await this.#checkGroup(group, true);
      if (check.conflicts.size > 0) return void await live.query("ROLLBACK");
      if (check.due.length === 0) continue;
      needsLaterRows ||= !check.passesForeignKeys || group.table.mistakes.has("move");
      // The check's metadata lock keeps the definition until the commit.
      await this.#objects.findMissing([group.table.definition]);
      const due = { ...group, rows: check.due };
      const checksForeignKeys = check.passesForeignKeys && !isExchange(due);
      await this.#writeGroup(due, serverId, checksForeignKeys);
      const isChild = this.#foreignKeys.some(({ child }) => mistake.find(child) === group.table);
      if (isChild && !checksForeignKeys) unchecked.push(check);
      if (!await check.isReverted()) {
        throw new Error(
          `rows of ${group.table.label} were read back with other values, so their batch is rolled back`,
        );
      }
      written.push(due);
    }
    // The batch's metadata locks admit no new trigger until the commit.
    const tables = new Set(written.map(({ table }) => table));
    const check = (one: Session): Promise<void> => assertNoFollowers(one, tables, mistake.objects);
    await withDumpSession(openLive, check, signal);
    await live.query(BATCH_MARK);
    return { written, unchecked, needsLaterRows };
  }

  /**
   * Without foreign key checks, nothing tells a secondary that rows depend on their parents. It could
   * run a parent's later cascade first, and keep the rows. So a barrier follows in the same request.
   * If the rows are unchanged after it, no cascade has come between. An error may follow the commit,
   * so it ends the run, and leaves the warning.
   */
  async #commit({ unchecked, written }: OpenBatch): Promise<void> {
    const { live, report: { warnings } } = this.#options;
    const isNewRisk = unchecked.length > 0 && !warnings.includes(RACE_WARNING);
    if (isNewRisk) warnings.push(RACE_WARNING);
    await live.query(unchecked.length > 0 ? `COMMIT; ${BARRIER_SQL}` : "COMMIT");
    for (const { rows, table } of written) this.#countsOf(table).applied += rows.length;
    if (!isNewRisk) return;
    for (const check of unchecked) if (!await check.isReverted()) return;
    warnings.pop();
  }

  async #writeGroup(
    group: Group,
    serverId: number,
    checksForeignKeys: boolean,
  ): Promise<void> {
    const { clock, live } = this.#options;
    const { change, rows, table } = group;
    const changes: RowChange[] = isExchange(group) ? ["delete", "insert"] : [change];
    for (const change of changes) {
      // The join keeps this order. With ORDER BY, large rows could exceed the sort buffer.
      const numbers = rows.flatMap((row) => IMAGES[change].map((image) => `ROW(${row[image]})`));
      const images = await encodeRows(
        this.#options,
        table.encoder,
        `SELECT ${table.columns.map(({ sql }) => `t.${sql}`)}
        FROM (VALUES ${numbers}) given STRAIGHT_JOIN ${table.images} t FORCE INDEX (PRIMARY) ON t.${SEQ} = given.column_0`,
      );
      if (table.timeZone) await live.query("SET time_zone = ?", [table.timeZone]);
      await live.query(
        renderRowChange(images, {
          ...table,
          change,
          checksForeignKeys,
          serverId,
          time: clock.now(),
        }),
      ).finally(() => table.timeZone && live.query("SET time_zone = '+00:00'"));
    }
  }
}
