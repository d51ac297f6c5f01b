// The rows that --skip-conflicts leaves as they are, and the values with which to correct them.

import {
  compareConflicts,
  MAX_LISTED_ROWS,
  type UndoConflict,
  type UndoReport,
} from "../../api/backup/undo-report.ts";
import { TerminalError } from "../../base/errors.ts";
import {
  exactValueSql,
  isFloatingPointType,
  isNumberOrTimeType,
} from "../../mysql/dump/exact-value.ts";
import type { Session } from "../../mysql/session.ts";
import { equalsSql, type Key } from "../../mysql/verify/table-sql.ts";
import type { GroupCheck } from "./conflicts.ts";
import { type PlannedRow, skipRows } from "./plan.ts";
import { ignoreMissingTable, type Part, SEQ, type TrackedTable } from "./tables.ts";

type Values = Readonly<Record<string, unknown>>;
type SkippedRow = {
  readonly table: TrackedTable;
  readonly row: PlannedRow;
  readonly key: Key;
  readonly conflict: UndoConflict;
};

/** Every value is text, because a JSON number would round a BIGINT or a DECIMAL. */
function textSql({ collation, sql, type }: Part): string {
  const isText = collation !== "" || type === "json" || isNumberOrTimeType(type);
  if (isText) return `CONVERT(${sql} USING utf8mb4)`;
  return isFloatingPointType(type) ? exactValueSql(sql, type) : `CONCAT('0x', HEX(${sql}))`;
}

/** The columns that an update left alone may have later values in both images (merge.ts). */
function withoutEqualColumns(row: Values | null, other: Values | null): Values | null {
  if (row === null || other === null) return row;
  return Object.fromEntries(Object.entries(row).filter(([name, value]) => value !== other[name]));
}

export class SkippedRows {
  readonly tables: Set<TrackedTable> = new Set();
  readonly #rows = new Map<PlannedRow["position"], SkippedRow>();
  readonly #scratch: Session;
  readonly #report: UndoReport;

  constructor(scratch: Session, report: UndoReport) {
    this.#scratch = scratch;
    this.#report = report;
  }

  has({ position }: PlannedRow): boolean {
    return this.#rows.has(position);
  }

  /** Takes the check's conflicts out of the plan, and into the report. @throws TerminalError */
  async add(table: TrackedTable, check: GroupCheck): Promise<void> {
    if (this.#rows.size + check.conflicts.size > MAX_LISTED_ROWS) {
      throw new TerminalError(`over ${MAX_LISTED_ROWS} rows would be skipped, too many to list`);
    }
    await skipRows(this.#scratch, check.conflicts.keys());
    this.tables.add(table);
    for (const [row, conflict] of check.conflicts) {
      this.#rows.set(row.position, { table, row, key: check.keyOf(row), conflict });
      (this.#report.skipped ??= []).push(conflict);
    }
  }

  /** Yields a line of JSON for each row, in the order of the keys. @throws SqlError */
  async *readValues(live: Session): AsyncGenerator<string> {
    const sorted = [...this.#rows.values()].sort((a, b) =>
      compareConflicts(a.conflict, b.conflict)
    );
    for (const { conflict, key, row, table } of sorted) {
      const { columns, id, images } = table;
      const read = async (session: Session, from: string): Promise<Values | null> => {
        const select = columns.map((column, at) => `${textSql(column)} \`undo ${at}\``);
        const [found] = await session.query(`SELECT ${select} FROM ${from}`)
          .catch(ignoreMissingTable) ?? [];
        if (found === undefined) return null;
        return Object.fromEntries(columns.map(({ name }, at) => [name, found[`undo ${at}`]]));
      };
      const old = await read(this.#scratch, `${images} WHERE ${SEQ} = ${row.old}`);
      const damaged = await read(this.#scratch, `${images} WHERE ${SEQ} = ${row.new}`);
      const line = JSON.stringify({
        ...conflict,
        old: withoutEqualColumns(old, damaged),
        damaged: withoutEqualColumns(damaged, old),
        current: await read(live, `${id} WHERE ${equalsSql(table, key)}`),
      });
      // Some readers of lines, such as the plugin's, also split at these characters.
      yield `${line.replaceAll("\u2028", "\\u2028").replaceAll("\u2029", "\\u2029")}\n`;
    }
  }
}
