// Checks the plan against the live Cluster, and writes it. A row or object that is already as it was
// before the mistake is passed over.

import type { UndoReport } from "../../api/backup/undo-report.ts";
import { TerminalError } from "../../base/errors.ts";
import { createProgressLogger } from "../../base/progress.ts";
import { UNDO_BARRIER_TABLE } from "../../mysql/archive/replay-obstacles.ts";
import { renderRowChange, type RowChange } from "../../mysql/archive/row-events.ts";
import type { OpenSession } from "../../mysql/dump/session.ts";
import type { Definition } from "../../mysql/dump/write/definitions.ts";
import { type Session, sqlErrno } from "../../mysql/session.ts";
import { GroupCheck } from "./conflicts.ts";
import { BATCH_MARK } from "./earlier-runs.ts";
import type { Mistake } from "./mistake.ts";
import {
  createObject,
  describeObject,
  type DroppedObject,
  findDefinition,
  isSameDefinition,
  readCounter,
  sortForCreation,
} from "./objects.ts";
import { type BatchLimits, type Group, readBatches } from "./plan.ts";
import { isStagedTrigger, planCreations } from "./staging.ts";
import { type ForeignKey, readForeignKeys, SEQ, type TrackedTable } from "./tables.ts";
import { acceptRowEvents, encodeRows, type Workspace } from "./workspace.ts";

export type RevertOptions = Workspace & {
  readonly live: Session;
  readonly openLive: OpenSession;
  readonly mistake: Mistake;
  readonly limits: BatchLimits;
  readonly total: number;
  /** How many rows earlier runs have reverted, by the table's number. The plan omits them. */
  readonly reverted: ReadonlyMap<number, number>;
  /** It is kept up to date, so that it is also right after an error. */
  readonly report: UndoReport;
  readonly onStep: ((step: string) => Promise<void> | void) | undefined;
};

type OpenBatch = {
  readonly written: readonly Group[];
  /** The child rows that were written without foreign key checks. */
  readonly unchecked: readonly GroupCheck[];
};

const MAX_LISTED_CONFLICTS = 100;
/** A duplicate key, which the next check names, a lock wait timeout and a deadlock. */
const RACES = [1062, 1205, 1213];
const MAX_ATTEMPTS = 10;
const RETRY_DELAY_MS = 500;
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
  readonly #options: RevertOptions;
  readonly #dropped: ReadonlyMap<string, DroppedObject>;
  readonly #counts = new Map<TrackedTable, UndoReport["tables"][number]>();
  #foreignKeys: readonly ForeignKey[] = [];
  #missing: DroppedObject[] = [];

  constructor(options: RevertOptions) {
    this.#options = options;
    this.#dropped = new Map(options.mistake.dropped.map((one) => [one.kind + one.id, one]));
  }

  /** Fills the report, without a write or a lock. @throws TerminalError */
  async check(): Promise<void> {
    const { live, mistake, report, reverted } = this.#options;
    await mistake.readLiveLogs(live);
    for (const { definition } of mistake.tables.values()) await this.#exists(definition);
    this.#missing = [];
    for (const object of sortForCreation([...this.#dropped.values()])) {
      if (!await this.#exists(object)) this.#missing.push(object);
    }
    report.objects = this.#missing.map(describeObject);
    for (const [table, counter] of mistake.counters) {
      if (await readCounter(live, table) < counter) {
        report.objects.push(`AUTO_INCREMENT of ${table.label}`);
      }
    }
    this.#foreignKeys = [...await readForeignKeys(live), ...mistake.droppedKeys];
    this.#counts.clear();
    report.tables = [];
    for (const table of mistake.tables.values()) {
      const done = reverted.get(table.number);
      if (done) this.#countsOf(table).done = done;
    }
    for await (const batch of this.#batches("checking for conflicts")) {
      for (const group of batch) {
        const { conflicts, due } = await this.#checkGroup(group, false);
        const open = new Set([...due, ...conflicts.keys()]).size;
        this.#countsOf(group.table)[group.change] += open;
        this.#countsOf(group.table).done += group.rows.length - open;
      }
    }
  }

  /** Ends at the first batch with a conflict. */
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
      const written = await this.#attempt("batch", (serverId) => this.#writeBatch(batch, serverId));
      if (written === undefined) return;
      await this.#commit(written);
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

  #countsOf(table: TrackedTable): UndoReport["tables"][number] {
    let counts = this.#counts.get(table);
    if (counts === undefined) {
      counts = { table: table.label, insert: 0, update: 0, delete: 0, done: 0, applied: 0 };
      this.#counts.set(table, counts);
      this.#options.report.tables.push(counts);
    }
    return counts;
  }

  /** @throws TerminalError unless the live object is unchanged, or the mistake has dropped it */
  async #exists(object: Definition): Promise<boolean> {
    const found = await findDefinition(this.#options.live, object);
    const dropped = this.#dropped.get(object.kind + object.id);
    if (dropped && (found === undefined || isStagedTrigger(found.statement, dropped))) return false;
    if (found && [object, dropped?.recreated].some((one) => isSameDefinition(found, one))) {
      return true;
    }
    throw new TerminalError(
      dropped
        ? `${
          describeObject(object)
        } was created again with another definition since the mistake; ` +
          "give it its earlier definition, or save its contents and drop it"
        : `${describeObject(object)} was altered since the mistake`,
    );
  }

  async #create(missing: readonly DroppedObject[]): Promise<void> {
    const { openLive, signal } = this.#options;
    for (const { objects, steps } of planCreations(missing)) {
      for (const step of steps) {
        await this.#attempt(describeObject(step), () => createObject(openLive, step, signal));
      }
      for (const object of objects) {
        if (!await this.#exists(object)) {
          throw new Error(`${describeObject(object)} was dropped again`);
        }
      }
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
        await clock.sleep(RETRY_DELAY_MS, signal);
      }
    }
  }

  async #checkGroup(group: Group, isWriting: boolean): Promise<GroupCheck> {
    const { report } = this.#options;
    const check = await GroupCheck.run({
      ...this.#options,
      foreignKeys: this.#foreignKeys,
      isWriting,
    }, group);
    report.warnings.push(...[...check.warnings].filter((one) => !report.warnings.includes(one)));
    report.conflictCount += check.conflicts.size;
    report.conflicts.push(
      ...[...check.conflicts.values()].slice(0, MAX_LISTED_CONFLICTS - report.conflicts.length),
    );
    return check;
  }

  /** Leaves the transaction open, unless there is a conflict. */
  async #writeBatch(batch: readonly Group[], serverId: number): Promise<OpenBatch | undefined> {
    const { live, mistake } = this.#options;
    const written: Group[] = [];
    const unchecked: GroupCheck[] = [];
    await live.query("BEGIN");
    for (const group of batch) {
      const check = await this.#checkGroup(group, true);
      if (check.conflicts.size > 0) return void await live.query("ROLLBACK");
      if (check.due.length === 0) continue;
      // The check's metadata lock keeps the definition until the commit.
      await this.#exists(group.table.definition);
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
    await live.query(BATCH_MARK);
    return { written, unchecked };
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
