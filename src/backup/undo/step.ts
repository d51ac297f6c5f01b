// Records what one step changes. A step is a run of named transactions with no other between them.
// The log omits InnoDB's cascades, so it only tells which rows may change: those in its events, and
// their descendants. These rows are copied before and after the step, and the copies are compared.

import { createReadStream } from "node:fs";
import { TerminalError } from "../../base/errors.ts";
import { quoteSql } from "../../mysql/accounts/accounts.ts";
import { copyWholeRows } from "../../mysql/archive/row-events.ts";
import { quoteIdentifier } from "../../mysql/quote.ts";
import type { TableName } from "../../mysql/verify/tables.ts";
import { findChangedColumns, forEachRowEvent, RowLoader } from "./logged-rows.ts";
import {
  columnsOf,
  type ForeignKey,
  HASH,
  ID,
  ignoreMissingTable,
  IS_NEW,
  listSql,
  type Part,
  SEQ,
  STEP,
  type TrackedTable,
} from "./tables.ts";
import { CHANGES, ORPHANS, type Workspace } from "./workspace.ts";

/** What a step may do to a table. */
type Effect = {
  deletes: boolean;
  readonly updated: Set<string>;
  /** The keys of the changed rows are unknown, so all rows are compared. */
  isWhole: boolean;
};

/** Returns undefined for a table that the mistake has created, whose rows stay as they are. */
type Track = (name: TableName) => Promise<TrackedTable | undefined>;
type Cascade = { readonly parent: TrackedTable; readonly child: TrackedTable };
/** Selects the rows whose `columns` equal the `values` of a row in `from`. */
type Selection = {
  readonly columns: readonly Part[];
  readonly values: readonly Part[];
  readonly from: string;
};

/** InnoDB rejects deeper cascades. The SQL layer logs its own. */
const MAX_CASCADE_DEPTH = 15;

export class Step {
  readonly #work: Workspace;
  readonly #number: number;
  readonly #track: Track;
  readonly #effects = new Map<TrackedTable, Effect>();
  readonly #cascades = new Map<ForeignKey, Cascade>();

  constructor(work: Workspace, number: number, track: Track) {
    this.#work = work;
    this.#number = number;
    this.#track = track;
  }

  #effectOn(table: TrackedTable): Effect {
    const effect = this.#effects.get(table) ??
      { deletes: false, updated: new Set(), isWhole: false };
    this.#effects.set(table, effect);
    return effect;
  }

  /** Records a TRUNCATE or DROP, which never cascades. */
  async recordEmptying(table: TrackedTable, foreignKeys: readonly ForeignKey[]): Promise<void> {
    table.mistakes.add("delete");
    await this.#copy(table, false);
    await this.#noteOrphans(table, foreignKeys);
    await this.#compare(table);
  }

  /** `file` is a binary log with the step's transactions, which `replay` applies. */
  async recordRows(
    file: string,
    foreignKeys: readonly ForeignKey[],
    replay: () => Promise<void>,
  ): Promise<void> {
    await this.#loadEvents(file);
    await this.#findCascades(foreignKeys);
    for (const table of this.#effects.keys()) await this.#copyLogged(table, false);
    await this.#copyDescendants();
    for (const table of this.#effects.keys()) await this.#noteOrphans(table, foreignKeys);
    await replay();
    for (const [table, { deletes, updated }] of this.#effects) {
      if (deletes) table.mistakes.add("delete");
      if (table.key.some(({ name }) => updated.has(name))) table.mistakes.add("move");
      table.hasChangedKeys ||= table.mistakes.has("move");
      await this.#copyLogged(table, true);
      if ([...this.#cascades.values()].some(({ child }) => child === table)) {
        await this.#copy(table, true, {
          columns: table.key,
          values: table.key,
          from: this.#imagesOf(table),
        });
      }
      await this.#compare(table);
      await this.#work.scratch.query(`DELETE FROM ${table.logged};
        DELETE ${table.images} FROM ${this.#imagesOf(table)} AND (SELECT 1 FROM ${CHANGES} c
          WHERE c.tbl = ${table.number} AND c.id = ${ID} AND ${SEQ} IN (c.old, c.new, c.first)) IS NULL`);
    }
  }

  /** Inserts the old and new rows of all events into the tables' `logged` copies. */
  async #loadEvents(file: string): Promise<void> {
    const loader = new RowLoader(this.#work);
    await forEachRowEvent(createReadStream(file), async ({ change, event, layout, map }) => {
      const table = await this.#track({ schema: map.schema, name: map.table });
      if (table === undefined) return;
      if (change === "INSERT") table.mistakes.add("insert");
      const effect = this.#effectOn(table);
      const rows = copyWholeRows(event);
      effect.deletes ||= change === "DELETE";
      effect.isWhole ||= rows === undefined;
      if (change === "UPDATE") {
        const changed = rows && findChangedColumns(event, map);
        table.columns.forEach(({ name }, at) =>
          changed?.has(at) === false || effect.updated.add(name)
        );
      }
      if (rows !== undefined) await loader.add(table, layout, rows);
    }, assertIsTransactionControl);
    await loader.flush();
  }

  async #findCascades(foreignKeys: readonly ForeignKey[]): Promise<void> {
    const { keyOf } = this.#work;
    const acts = (rule: string): boolean => rule === "CASCADE" || rule === "SET NULL";
    const sizeOf = ({ deletes, updated }: Effect): number => Number(deletes) + updated.size;
    const queue = [...this.#effects.keys()];
    for (const parent of queue) {
      const { deletes, updated } = this.#effectOn(parent);
      for (const key of foreignKeys) {
        if (keyOf(key.parent.schema, key.parent.name) !== keyOf(parent.schema, parent.name)) {
          continue;
        }
        const byDelete = deletes && acts(key.onDelete);
        const byUpdate = acts(key.onUpdate) &&
          columnsOf(parent, key.referenced).some(({ name }) => updated.has(name));
        if (!byDelete && !byUpdate) continue;
        const child = await this.#track(key.child);
        if (child === undefined) continue;
        const effect = this.#effectOn(child);
        const size = sizeOf(effect);
        this.#cascades.set(key, { parent, child });
        effect.deletes ||= byDelete && key.onDelete === "CASCADE";
        for (
          const { name } of byUpdate || key.onDelete === "SET NULL"
            ? columnsOf(child, key.columns)
            : []
        ) {
          effect.updated.add(name);
          effect.isWhole ||= child.key.some((part) => part.name === name);
        }
        if (sizeOf(effect) > size) queue.push(child);
      }
    }
  }

  async #copyDescendants(): Promise<void> {
    let grown = new Set(this.#effects.keys());
    for (let depth = 0; depth < MAX_CASCADE_DEPTH && grown.size > 0; depth++) {
      const parents = grown;
      grown = new Set();
      for (const [key, { child, parent }] of this.#cascades) {
        if (!parents.has(parent)) continue;
        const link = {
          columns: columnsOf(child, key.columns),
          values: columnsOf(parent, key.referenced),
        };
        // A parent that the step inserts can adopt orphans.
        for (const from of [this.#imagesOf(parent), ...depth === 0 ? [parent.logged] : []]) {
          if (await this.#copy(child, false, { ...link, from }) > 0) grown.add(child);
        }
      }
    }
  }

  async #noteOrphans(table: TrackedTable, foreignKeys: readonly ForeignKey[]): Promise<void> {
    const { keyOf, scratch } = this.#work;
    for (const { child, columns, name, parent, referenced } of foreignKeys) {
      if (keyOf(child.schema, child.name) !== keyOf(table.schema, table.name)) continue;
      const own = columns.map((column) => `${table.images}.${quoteIdentifier(column)}`);
      const equalities = referenced.map((column, at) =>
        `p.${quoteIdentifier(column)} = ${own[at]}`
      );
      const present = own.map((column) => `${column} IS NOT NULL`).join(" AND ");
      const parents = quoteIdentifier(parent.schema, parent.name);
      await scratch.query(`INSERT INTO ${ORPHANS}
        SELECT ${table.number}, ${SEQ}, ${quoteSql(name)} FROM ${
          this.#imagesOf(table)
        } AND ${present}
          AND (SELECT 1 FROM ${parents} p WHERE ${equalities.join(" AND ")} LIMIT 1) IS NULL`)
        .catch(ignoreMissingTable);
    }
  }

  #imagesOf({ images }: TrackedTable): string {
    return `${images} FORCE INDEX (step) WHERE ${STEP} = ${this.#number}`;
  }

  async #copyLogged(table: TrackedTable, isNew: boolean): Promise<void> {
    await this.#copy(table, isNew, { columns: table.key, values: table.key, from: table.logged });
    if (this.#effectOn(table).isWhole) await this.#copy(table, isNew);
  }

  /** Returns the number of rows that were not copied before. */
  async #copy(table: TrackedTable, isNew: boolean, only?: Selection): Promise<number> {
    const { scratch } = this.#work;
    const { columns, hashSql, id, idSql, images, index, key } = table;
    let source = `${id} t`;
    if (only !== undefined) {
      const values = only.values.map(({ sql }, at) => `${sql} \`undo ${at}\``);
      const equalities = only.columns.map(({ sql }, at) => `${sql} = \`undo ${at}\``);
      // Keys keep the log's order. A parent's children are read once, however often it is logged.
      const [distinct, hint] = only.columns === key
        ? ["", `FORCE INDEX (${quoteIdentifier(index)})`]
        : ["DISTINCT", ""];
      source = `(SELECT ${distinct} ${values} FROM ${only.from}) given
        STRAIGHT_JOIN ${source} ${hint} ON ${equalities.join(" AND ")}`;
    }
    await scratch.query(
      `INSERT IGNORE INTO ${images} (${STEP}, ${IS_NEW}, ${ID}, ${HASH}, ${listSql(columns)})
      SELECT ${this.#number}, ${isNew}, ${idSql}, ${hashSql}, ${listSql(columns)} FROM ${source}`,
    );
    return Number((await scratch.query("SELECT ROW_COUNT() count"))[0]?.count);
  }

  /** Adds the step's changes to the earlier ones. An unmerged write between two of them is a conflict. */
  async #compare(table: TrackedTable): Promise<void> {
    const { number, sizeSql } = table;
    const both = (column: string): string =>
      `MAX(IF(${IS_NEW}, NULL, ${column})), MAX(IF(${IS_NEW}, ${column}, NULL))`;
    await this.#work.scratch.query(`INSERT INTO ${CHANGES}
      SELECT ${number}, s.*, NULL, FALSE, FALSE, 0, NULL FROM (
        SELECT ${ID}, ${both(SEQ)}, ${both(HASH)}, MIN(${SEQ}), SUM(${sizeSql})
          FROM ${
            this.#imagesOf(table)
          } GROUP BY ${ID}) s (rowId, earlier, later, earlierHash, laterHash, image, size)
      WHERE NOT earlierHash <=> laterHash
      ON DUPLICATE KEY UPDATE conflict = IF(newHash <=> earlierHash, conflict, 'RowChanged'),
        new = later, newHash = laterHash, bytes = GREATEST(bytes, size), isReverted = FALSE`);
  }
}

/** CREATE TABLE ... SELECT is logged inside a transaction. */
function assertIsTransactionControl(statement: string): void {
  if (/^(BEGIN|COMMIT|SAVEPOINT|ROLLBACK)\b/.test(statement)) return;
  throw new TerminalError("a transaction has a statement that is not a DELETE, UPDATE or INSERT");
}
