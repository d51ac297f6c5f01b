// What `backup undo` tells the plugin. The Pod's log gets a report without keys, and a file on the
// Job's volume the complete one. Its `message` quotes no row, and is also the termination message.

import { z } from "zod";
import { parseJson } from "../../base/json.ts";

/** The limit for `skipped` and for `repaired`. */
export const MAX_LISTED_ROWS = 10_000;

const conflictSchema = z.object({
  table: z.string(),
  /** Such as `id = 7`. */
  key: z.string(),
  kind: z.enum([
    "RowChanged",
    "OldValue",
    "KeyReused",
    "ParentMissing",
    "LaterChild",
    "NeedsSkippedRow",
  ]),
  /** The unique index, the parent table, the child table, or the table of the skipped row. */
  other: z.string().optional(),
  /** For RowChanged: MySQL's error for the row with its later changes, but without the mistake. */
  rejection: z.number().optional(),
});

const reportSchema = z.object({
  /** Only Applied, AppliedInPart and Stopped follow a write. Each run can be repeated. */
  outcome: z.enum(["Planned", "Applied", "AppliedInPart", "Conflicts", "Refused", "Stopped"]),
  message: z.string(),
  /** True if the archive's next upload may end the refusal. */
  isBeyondArchive: z.boolean().optional(),
  /** The rows to write. `done` counts those that an earlier undo has reverted, and `repaired`. */
  tables: z.array(z.object({
    table: z.string(),
    insert: z.number(),
    update: z.number(),
    delete: z.number(),
    done: z.number(),
    /** How many of the rows to write keep later changes to other columns. */
    merged: z.number().optional(),
    /** How many rows this run has committed. */
    applied: z.number(),
  })),
  /** The objects to create and the counters to raise, such as "TRIGGER shop.order_new". */
  objects: z.array(z.string()),
  /** The first hundred of `conflictCount`. */
  conflicts: z.array(conflictSchema),
  conflictCount: z.number(),
  /** Every row that --skip-conflicts leaves as it is. These do not count as conflicts. */
  skipped: z.array(conflictSchema).optional(),
  /** Only in a plan: the rows that --accept-repaired counts as undone. */
  repaired: z.array(conflictSchema).optional(),
  /** True in the log if only the report's file has the three lists of rows. */
  withholdsKeys: z.boolean().optional(),
  warnings: z.array(z.string()),
});

export type UndoConflict = z.infer<typeof conflictSchema>;
export type UndoReport = z.infer<typeof reportSchema>;

/** The plugin creates `fetched` once it has read the other files. */
export const undoFilesOn = (volume: string): Record<"report" | "skipped" | "fetched", string> => ({
  report: `${volume}/undo-report.json`,
  skipped: `${volume}/undo-skipped.jsonl`,
  fetched: `${volume}/undo-fetched`,
});

const collator = new Intl.Collator("en", { numeric: true });

export const compareConflicts = (a: UndoConflict, b: UndoConflict): number =>
  collator.compare(a.table, b.table) || collator.compare(a.key, b.key);

export const renderUndoReport = (undo: UndoReport): string => `${JSON.stringify({ undo })}\n`;

/** Returns undefined for any other line of the log. */
export function parseUndoReport(line: string): UndoReport | undefined {
  return z.object({ undo: reportSchema }).safeParse(parseJson(line)).data?.undo;
}
