// Follows the later writes to the changed rows. It passes updates to merge.ts, and finds what a
// comparison of values cannot see: writes that have brought a row back to what the mistake left, and
// those that may have given a parent's key to another row.

import { copyWholeRows } from "../../mysql/archive/row-events.ts";
import { readColumns, type TableName } from "../../mysql/verify/tables.ts";
import { findChangedColumns, forEachRowEvent, RowLoader } from "./logged-rows.ts";
import { canMerge, mergeUpdates } from "./merge.ts";
import { type ForeignKey, labelOf, type TrackedTable } from "./tables.ts";
import { CHANGES, type Workspace } from "./workspace.ts";

export class LaterWrites {
  readonly #work: Workspace;
  readonly #withDeletes = new Set<string>();
  /** The positions of the columns that updates have changed in each parent table. */
  readonly #updated = new Map<string, Set<number>>();
  /** The tables in which an insert has followed a delete. */
  readonly #refilled = new Set<string>();
  readonly #withPartialRows = new Set<TrackedTable>();

  constructor(work: Workspace) {
    this.#work = work;
  }

  async record(
    log: AsyncIterable<Buffer>,
    find: (name: TableName) => TrackedTable | undefined,
    parents: readonly TableName[],
  ): Promise<void> {
    const { keyOf, scratch } = this.#work;
    for (const key of parents.map(({ name, schema }) => keyOf(schema, name))) {
      if (!this.#updated.has(key)) this.#updated.set(key, new Set());
    }
    // A deleted row is not marked, because its return overwrites nothing while its key is free.
    const loader = new RowLoader(
      this.#work,
      ({ idSql, logged, number }) =>
        scratch.query(`UPDATE (SELECT DISTINCT ${idSql} FROM ${logged}) written (rowId)
        STRAIGHT_JOIN ${CHANGES} ON tbl = ${number} AND id = rowId
        SET isRewritten = TRUE WHERE new IS NOT NULL;
        DELETE FROM ${logged}`),
    );
    const updates = new RowLoader(this.#work, async (table) => {
      await mergeUpdates(this.#work, table);
      await scratch.query(`DELETE FROM ${table.logged}`);
    });
    await forEachRowEvent(log, async ({ change, event, layout, map }) => {
      const key = keyOf(map.schema, map.table);
      if (change === "DELETE") this.#withDeletes.add(key);
      if (change === "INSERT" && this.#withDeletes.has(key)) this.#refilled.add(key);
      const table = find({ schema: map.schema, name: map.table });
      const updated = this.#updated.get(key);
      if (table === undefined && updated === undefined) return;
      const rows = copyWholeRows(event);
      const changed = rows && change === "UPDATE" ? [...findChangedColumns(event, map)] : [];
      for (const at of changed) updated?.add(at);
      if (table === undefined) return;
      if (rows === undefined) return void this.#withPartialRows.add(table);
      const changesKey = changed.some((at) =>
        table.key.some(({ name }) => name === table.columns[at]?.name)
      );
      table.hasChangedKeys ||= changesKey;
      const isMergeable = change === "UPDATE" && !changesKey && canMerge(table);
      await (isMergeable ? updates : loader).add(table, layout, rows);
    });
    await loader.flush();
    await updates.flush();
  }

  /** `foreignKeys` are those of the changed tables. */
  async listWarnings(foreignKeys: readonly ForeignKey[]): Promise<string[]> {
    const { keyOf, scratch } = this.#work;
    const reuses = new Set<string>();
    for (const { parent, referenced } of foreignKeys) {
      const key = keyOf(parent.schema, parent.name);
      const updated = this.#updated.get(key);
      const columns = updated?.size ? await readColumns(scratch, parent) : [];
      const isKeyChanged = columns.some(({ name }, at) =>
        updated?.has(at) && referenced.some((one) => one.toLowerCase() === name.toLowerCase())
      );
      if (!isKeyChanged && !this.#refilled.has(key)) continue;
      reuses.add(
        `rows of ${labelOf(parent)} ${
          isKeyChanged ? "got other keys" : "were deleted and inserted"
        } since the mistake; ` +
          "if one reuses a key, it gets the restored children of the key's earlier row",
      );
    }
    return [
      ...reuses,
      ...[...this.#withPartialRows].map(({ label }) =>
        `later writes to ${label} were logged without whole rows, so a row that they changed ` +
        "is a conflict, but one that they also changed back counts as unchanged"
      ),
    ];
  }
}
