// Refuses a table whose rows also flow to another table. An undo fires no trigger, and changes other
// tables only as the mistake did. A later trigger, or a copy that is still being filled, would
// therefore keep the damage, and an online schema change would then swap it in.

import { TerminalError } from "../../base/errors.ts";
import type { Session } from "../../mysql/session.ts";
import type { ObjectChanges } from "./object-changes.ts";
import type { TrackedTable } from "./tables.ts";
import {
  findCopyTarget,
  isSameTrigger,
  readRoutines,
  readTriggers,
  writesRows,
} from "./triggers.ts";

const TABLES_SQL = "SELECT TABLE_NAME name FROM information_schema.TABLES WHERE TABLE_SCHEMA = ?";

/**
 * Returns the table that a shadow table is to replace. Only the name reveals a copy that follows the
 * binary log, or that has no triggers yet.
 */
export const parseShadowName = (name: string): string | undefined =>
  /^_(.+)_(new|gho)$/.exec(name)?.[1];

function isShadowOf(shadow: string, table: string): boolean {
  const original = parseShadowName(shadow);
  // A tool adds underscores if the name is taken.
  return original !== undefined && original.endsWith(table) &&
    /^_*$/.test(original.slice(0, -table.length));
}

/**
 * `live` must have no open transaction, whose snapshot would hide new objects. The objects that the
 * mistake has dropped return with their rows, and are no obstacle. @throws TerminalError
 */
export async function assertNoFollowers(
  live: Session,
  tables: Iterable<TrackedTable>,
  objects: ObjectChanges,
): Promise<void> {
  for (const [schema, own] of Map.groupBy(tables, ({ schema }) => schema)) {
    const names = (await live.query(TABLES_SQL, [schema])).map(({ name }) => String(name))
      .filter((name) => !objects.isDropped({ kind: "TABLE", schema, name }));
    for (const table of own) {
      const triggers = (await readTriggers(live, table))
        .filter(({ name }) => !objects.isDropped({ kind: "TRIGGER", schema, name }));
      const isShadow = names.includes(table.name) &&
        names.some((name) => isShadowOf(table.name, name));
      const copy = isShadow
        ? table.name
        : findCopyTarget(triggers) ?? names.find((name) => isShadowOf(name, table.name));
      if (copy !== undefined) {
        throw new TerminalError(
          `an online schema change seems to copy ${
            isShadow ? "a table" : table.label
          } to ${copy}, ` +
            "which could lose rows or keep the mistake. Cancel it before it swaps the tables, " +
            `drop its triggers and then ${copy}, and repeat the command`,
        );
      }
      for (const trigger of triggers) {
        if (table.triggers.some((known) => isSameTrigger(known, trigger))) continue;
        if (!writesRows(trigger.body, await readRoutines(live))) continue;
        throw new TerminalError(
          `the trigger ${trigger.name} of ${table.label} is newer than the mistake, and writes to ` +
            "other tables, which would miss the undo. Drop it, repeat the command, create it again, " +
            "and correct those tables",
        );
      }
    }
  }
}
