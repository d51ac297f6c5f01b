// Finds the archived writes that a comparison of values cannot see: those that have brought a row
// back to what the mistake left, and those that may have given a parent's key to another row.

import { copyWholeRows } from "../../../mysql/archive/row-events.ts";
import type { TableName } from "../../../mysql/verify/tables.ts";
import { findChangedColumns, forEachRowEvent, RowLoader } from "./logged-rows.ts";
import { type ForeignKey, labelOf, type TrackedTable } from "./tables.ts";
import { CHANGES, type Workspace } from "./workspace.ts";

export class LaterWrites {
  readonly #work: Workspace;
  readonly #withDeletes = new Set<string>();
  /** The tables in which an insert has followed a delete. */
  readonly #refilled = new Set<string>();
  readonly #withPartialRows = new Set<TrackedTable>();

  constructor(work: Workspace) {
    this.#work = work;
  }

  /** Marks the changed rows that these transactions have written again. */
  async record(
    log: AsyncIterable<Buffer>,
    find: (name: TableName) => TrackedTable | undefined,
  ): Promise<void> {
    const { keyOf, scratch } = this.#work;
    // A deleted row is not marked, because its return overwrites nothing while its key is free.
    const loader = new RowLoader(
      this.#work,
      ({ idSql, logged, number }) =>
        scratch.query(`UPDATE (SELECT DISTINCT ${idSql} FROM ${logged}) written (rowId)
        STRAIGHT_JOIN ${CHANGES} ON tbl = ${number} AND id = rowId
        SET isRewritten = TRUE WHERE new IS NOT NULL;
        DELETE FROM ${logged}`),
    );
    await forEachRowEvent(log, async ({ change, event, layout, map }) => {
      const key = keyOf(map.schema, map.table);
      if (change === "DELETE") this.#withDeletes.add(key);
      if (change === "INSERT" && this.#withDeletes.has(key)) this.#refilled.add(key);
      const table = find({ schema: map.schema, name: map.table });
      if (table === undefined) return;
      const rows = copyWholeRows(event);
      if (rows === undefined) return void this.#withPartialRows.add(table);
      table.hasChangedKeys ||= change === "UPDATE" && [...findChangedColumns(event, map)]
        .some((at) => table.key.some(({ name }) => name === table.columns[at]?.name));
      await loader.add(table, layout, rows);
    });
    await loader.flush();
  }

  /** `foreignKeys` are those of the changed tables. */
  listWarnings(foreignKeys: readonly ForeignKey[]): string[] {
    const parents = foreignKeys.map(({ parent }) => parent)
      .filter(({ name, schema }) => this.#refilled.has(this.#work.keyOf(schema, name)));
    return [
      ...[...new Set(parents.map(labelOf))].map((label) =>
        `rows of ${label} were deleted and inserted since the mistake; if one reuses a key, ` +
        "it gets the restored children of the deleted row"
      ),
      ...[...this.#withPartialRows].map(({ label }) =>
        `later writes to ${label} were logged without whole rows, so a row that they changed ` +
        "and changed back counts as unchanged"
      ),
    ];
  }
}
