// Compares a group of planned rows with the live data. Keys are judged by the state that the whole
// plan leads to, so the rows that it has yet to revert count with their old images.

import type { UndoConflict } from "../../api/backup/undo-report.ts";
import { quoteIdentifier } from "../../mysql/quote.ts";
import type { Session } from "../../mysql/session.ts";
import { describeKeyRange, type Key } from "../../mysql/verify/table-sql.ts";
import type { TableName } from "../../mysql/verify/tables.ts";
import {
  findOrphans,
  findPlanned,
  type Match,
  readValues,
  type Search,
  search,
  searchOldImages,
  type Values,
} from "./lookup.ts";
import { canMerge } from "./merge.ts";
import type { Mistake } from "./mistake.ts";
import { type Group, hasExactKey, type PlannedRow, refreshRows } from "./plan.ts";
import type { RepairedRows } from "./repaired-rows.ts";
import {
  columnsOf,
  type ForeignKey,
  ignoreMissingTable,
  labelOf,
  type TrackedTable,
} from "./tables.ts";

export type CheckContext = {
  readonly scratch: Session;
  readonly live: Session;
  readonly mistake: Mistake;
  readonly foreignKeys: readonly ForeignKey[];
  readonly tablesWithSkips: ReadonlySet<TrackedTable>;
  readonly repaired: RepairedRows;
  /** If set, the earlier groups are written, and this check locks the rows that it relies on. */
  readonly isWriting: boolean;
};

const quoteAll = (names: readonly string[]): string[] => names.map((name) => quoteIdentifier(name));

export class GroupCheck {
  readonly conflicts: Map<PlannedRow, UndoConflict> = new Map();
  readonly warnings: Set<string> = new Set();
  /** The rows that are still as the mistake has left them. */
  readonly due: PlannedRow[] = [];
  /** True if MySQL's own foreign key checks would neither reject the group now nor cascade. */
  passesForeignKeys = true;

  readonly #context: CheckContext;
  readonly #group: Group;
  readonly #keys: Values;
  /** The first position that is not written yet. */
  readonly #start: number;

  private constructor(context: CheckContext, group: Group, keys: Values) {
    this.#context = context;
    this.#group = group;
    this.#keys = keys;
    this.#start = context.isWriting ? group.rows[0]?.position ?? 0 : 0;
  }

  /** @throws SqlError */
  static async run(context: CheckContext, group: Group): Promise<GroupCheck> {
    const { foreignKeys, mistake, scratch } = context;
    const { change, table } = group;
    const check = new GroupCheck(
      context,
      group,
      await readValues(scratch, group, table.key, "any"),
    );
    await check.#checkRows();
    if (change !== "delete") await check.#checkUniqueValues();
    for (const key of foreignKeys) {
      if (change !== "delete" && mistake.find(key.child) === table) await check.#checkParents(key);
      if (change !== "insert" && mistake.find(key.parent) === table) {
        await check.#checkChildren(key);
      }
    }
    return check;
  }

  /** Reads the rows again, and compares them with their old images. */
  async isReverted(): Promise<boolean> {
    const hashes = await this.#readHashes();
    return this.#group.rows.every((row) => (hashes.get(row) ?? null) === row.oldHash);
  }

  keyOf(row: PlannedRow): Key {
    return this.#keys.rows.get(row) ?? [];
  }

  #add(row: PlannedRow, kind: UndoConflict["kind"], other?: string): void {
    if (!this.conflicts.has(row)) this.conflicts.set(row, this.#describe(row, kind, other));
  }

  #describe(row: PlannedRow, kind: UndoConflict["kind"], other?: string): UndoConflict {
    const { table } = this.#group;
    const key = this.keyOf(row);
    return {
      table: table.label,
      key: describeKeyRange(table, key, key),
      kind,
      ...other && { other },
      ...row.rejection && !row.isRewritten && { rejection: row.rejection },
    };
  }

  /** A dropped table has no rows. */
  async *#searchLive(
    values: Values,
    query: Search,
    lock?: "UPDATE" | "SHARE",
  ): AsyncGenerator<Match[]> {
    const { isWriting, live } = this.#context;
    try {
      yield* search(live, values, {
        ...query,
        suffix: isWriting && lock ? `FOR ${lock} OF t` : "",
      });
    } catch (error) {
      ignoreMissingTable(error);
    }
  }

  async #readHashes(): Promise<Map<PlannedRow, string | undefined>> {
    const { hashSql, id, idSql, index, key } = this.#group.table;
    const query = {
      from: `${id} t FORCE INDEX (${quoteIdentifier(index)})`,
      columns: key.map(({ sql }) => sql),
      select: `HEX(${idSql}), ${hashSql}`,
    };
    const hashes = new Map<PlannedRow, string | undefined>();
    for await (const matches of this.#searchLive(this.#keys, query, "UPDATE")) {
      for (const { found, row } of matches) if (found[0] === row.id) hashes.set(row, found[1]);
    }
    return hashes;
  }

  /** Returns the rows with any live match, and those with a match that the plan will not change. */
  async #match(
    values: Values,
    name: TableName,
    columns: readonly string[],
    lock?: "SHARE",
  ): Promise<{ now: Set<PlannedRow>; lasting: Set<PlannedRow> }> {
    const { mistake, scratch } = this.#context;
    const table = mistake.find(name);
    const query = {
      from: `${quoteIdentifier(name.schema, name.name)} t`,
      columns,
      ...table && { select: `HEX(${table.idSql})` },
    };
    const [now, lasting] = [new Set<PlannedRow>(), new Set<PlannedRow>()];
    for await (const matches of this.#searchLive(values, query, lock)) {
      const planned = table &&
        await findPlanned(
          scratch,
          table,
          new Set(matches.map(({ found }) => found[0])),
          this.#start,
        );
      for (const { found, row } of matches) {
        now.add(row);
        if (!planned?.has(found[0])) lasting.add(row);
      }
    }
    return { now, lasting };
  }

  /**
   * Merges the updates that preceded `hashes` into the images. Returns the rows that were merged again
   * without a lock: their images may be newer than `hashes`, so only the write can compare them.
   */
  async #followUpdates(hashes: Map<PlannedRow, unknown>): Promise<Set<PlannedRow>> {
    const { isWriting, mistake, scratch } = this.#context;
    const { change, rows } = this.#group;
    const mayHaveChanged = isWriting || rows.some((row) => hashes.get(row) !== row.newHash);
    if (change !== "update" || !mayHaveChanged) return new Set();
    const earlier = rows.map(({ merges }) => merges);
    await mistake.readLiveLogs();
    await refreshRows(scratch, rows);
    return new Set(rows.filter(({ merges }, at) => !isWriting && merges !== earlier[at]));
  }

  async #checkRows(): Promise<void> {
    const { rows, table } = this.#group;
    const hashes = await this.#readHashes();
    const busy = await this.#followUpdates(hashes);
    for (const row of rows) {
      const hash = hashes.get(row) ?? null;
      const isAsLeft = (hash === row.newHash || busy.has(row)) && !row.isRewritten;
      // A changed key counts as a deleted and an inserted row. So an inserted row that is gone may
      // have moved on, or may be about to return under its old key.
      const isOld = hash === row.oldHash && (hash !== null || !table.hasChangedKeys);
      if (row.conflict !== null) this.#add(row, row.conflict);
      else if (isAsLeft && row.rejection === null) this.due.push(row);
      else if (!isOld) this.#add(row, row.newHash === null ? "KeyReused" : "RowChanged");
      // The plan omits what earlier undos have reverted. A counter can reach its old value by chance.
      else if (!this.#context.repaired.accept(row, this.#describe(row, "OldValue"))) {
        this.#add(row, "OldValue");
      }
    }
    // The plan does not know which of these rows are two halves of one moved row.
    if (table.mistakes.has("move") && this.#context.tablesWithSkips.has(table)) {
      for (const row of this.due) this.#add(row, "NeedsSkippedRow", table.label);
    }
  }

  /** It takes no locks, because the index itself rejects a value that is taken afterwards. */
  async #checkUniqueValues(): Promise<void> {
    const { table } = this.#group;
    for (const [index, parts] of table.uniqueIndexes) {
      if (index === table.index && hasExactKey(table)) continue;
      const values = await readValues(
        this.#context.scratch,
        { ...this.#group, rows: this.due },
        parts,
        "old",
      );
      const { lasting } = await this.#match(values, table, parts.map(({ sql }) => sql));
      for (const row of lasting) this.#add(row, "KeyReused", index);
    }
  }

  async #checkParents({ columns, name, parent, referenced }: ForeignKey): Promise<void> {
    const { mistake, scratch } = this.#context;
    const parts = columnsOf(this.#group.table, columns);
    const values = await readValues(scratch, this.#group, parts, "old");
    const present = await readValues(scratch, this.#group, parts, "new");
    const { lasting, now } = await this.#match(values, parent, quoteAll(referenced), "SHARE");
    const relinked: Values = { ...values, rows: new Map() };
    const due = new Set(this.due);
    for (const [row, key] of values.rows) {
      const isUnchanged = key.join() === present.rows.get(row)?.join();
      if (!isUnchanged && due.has(row)) relinked.rows.set(row, key);
      this.passesForeignKeys &&= (isUnchanged ? now : lasting).has(row);
      if (lasting.has(row)) values.rows.delete(row);
    }
    const table = mistake.find(parent);
    if (table && this.#context.tablesWithSkips.has(table)) {
      // Another row may have the skipped parent's key now.
      const query = { table, columns: quoteAll(referenced), start: "skipped" } as const;
      for (const row of await searchOldImages(scratch, relinked, query)) {
        this.#add(row, "NeedsSkippedRow", table.label);
      }
    }
    const returning = table &&
      await searchOldImages(scratch, values, {
        table,
        columns: quoteAll(referenced),
        start: this.#start,
      });
    const missing = [...values.rows.keys()].filter((row) => !returning?.has(row));
    const orphans = await findOrphans(scratch, { ...this.#group, rows: missing }, name);
    for (const row of missing) {
      if (!orphans.has(row.old)) this.#add(row, "ParentMissing", labelOf(parent));
    }
  }

  async #checkChildren({ child, columns, referenced }: ForeignKey): Promise<void> {
    const { scratch } = this.#context;
    const due = { ...this.#group, rows: this.due };
    const parts = columnsOf(due.table, referenced);
    const values = await readValues(scratch, due, parts, "new");
    const staying: Values = { ...values, rows: new Map() };
    for (const [row, key] of (await readValues(scratch, due, parts, "old")).rows) {
      if (key.join() !== values.rows.get(row)?.join()) continue;
      values.rows.delete(row);
      staying.rows.set(row, key);
    }
    const warning = `keys of ${due.table.label} return to other rows; rows of ${labelOf(child)} ` +
      "that the mistake did not change keep their values, and so may get another parent";
    // A primary key that has passed to another row looks like an update of that row.
    const mayHavePassed = due.table.hasChangedKeys || !canMerge(due.table);
    if (mayHavePassed && !this.#context.isWriting) {
      const { lasting } = await this.#match(staying, child, quoteAll(columns));
      if (lasting.size > 0) this.warnings.add(warning);
    }
    const { lasting, now } = await this.#match(values, child, quoteAll(columns), "SHARE");
    this.passesForeignKeys &&= now.size === 0;
    if (lasting.size === 0) return;
    const kept = await searchOldImages(scratch, values, {
      table: due.table,
      columns: quoteAll(referenced),
      start: 0,
    });
    for (const row of lasting) if (!kept.has(row)) this.#add(row, "LaterChild", labelOf(child));
    if ([...lasting].some((row) => kept.has(row))) this.warnings.add(warning);
  }
}
