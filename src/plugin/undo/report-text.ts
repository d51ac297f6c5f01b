// Pure: the text of an undo Job's report.

import {
  compareConflicts,
  type UndoConflict,
  type UndoReport,
} from "../../api/backup/undo-report.ts";
import { alignColumns } from "../../base/table.ts";
import { wrap } from "../cli/wrap.ts";

const CONFLICTS: Record<UndoConflict["kind"], string> = {
  RowChanged: "the row has changed since",
  OldValue: "another write has brought back the old value",
  KeyReused: "the key is in use again",
  ParentMissing: "the parent row is missing",
  LaterChild: "a later row refers to it",
  NeedsSkippedRow: "it depends on a skipped row",
};
const REMEDIES: typeof CONFLICTS = {
  RowChanged: "you can add the later transaction to the GTIDs, but that DISCARDS all its writes; " +
    "`changes --match TABLE --each` lists it",
  OldValue:
    "the row may lack that write's effect. If you repaired it by hand, use --accept-repaired",
  KeyReused: "give the new row another key",
  ParentMissing:
    "insert it, or add its deletion to the GTIDs, which DISCARDS all writes of that transaction",
  LaterChild: "give that row another parent; deleting the row DISCARDS a later write",
  NeedsSkippedRow: "resolve the conflict of that row",
};
const SAME_VALUE_WARNING = "Warning: if such a change, or a REPLACE, wrote the damaged value on " +
  "purpose, the binary log does not show that, and the value is reverted";
const ER_CHECK_CONSTRAINT_VIOLATED = 3819;

export function renderUndoPlan(plan: UndoReport): string {
  const { objects, repaired = [], skipped = [], tables, warnings } = plan;
  const rows = tables.map((one) => [one.table, one.insert, one.update, one.delete, one.done]);
  const merges = tables.filter(({ merged }) => merged).map(({ merged, table }) =>
    `Keeps later changes to other columns in ${merged} of the rows of ${table}`
  );
  return renderLines([
    ...align(["TABLE", "INSERT", "UPDATE", "DELETE", "ALREADY UNDONE"], rows),
    ...merges,
    ...merges.length > 0 ? [SAME_VALUE_WARNING] : [],
    ...objects.map((object) => `Restores ${object}`),
    ...listConflicts("COUNTS AS REPAIRED BECAUSE", repaired),
    ...listConflicts("SKIPPED BECAUSE", skipped),
    ...warnings.map((warning) => `Warning: ${warning}`),
  ]);
}

/** Leaves out the warnings and rows that `plan` has shown. The Job only appends to `skipped`. */
export function renderUndoResult(report: UndoReport, plan: UndoReport | undefined): string {
  const { conflictCount, conflicts, message, skipped = [], tables, warnings } = report;
  const unlisted = conflictCount - conflicts.length;
  return renderLines([
    ...align(
      ["TABLE", "ROWS WRITTEN"],
      tables.filter(({ applied }) => applied > 0).map((one) => [one.table, one.applied]),
    ),
    ...listConflicts("SKIPPED BECAUSE", skipped.slice(plan?.skipped?.length)),
    ...listConflicts("CONFLICT", conflicts),
    ...report.withholdsKeys ? ["The Job has ended. Repeat the command to list the rows."] : [],
    ...unlisted > 0 && !report.withholdsKeys ? [`and ${unlisted} more`] : [],
    ...listAdvice(report),
    ...warnings.filter((one) => !plan?.warnings.includes(one)).map((one) => `Warning: ${one}`),
    ...wrap(message).split("\n"),
  ]);
}

function listAdvice({ conflicts, outcome }: UndoReport): string[] {
  // Once rows are written, a larger set of GTIDs would conflict with the undo's own writes.
  if (outcome === "AppliedInPart") {
    return [
      "Correct the skipped rows by hand. --save-skipped FILE gives their values.",
    ];
  }
  if (conflicts.length === 0) return [];
  const skip = "To revert the other rows and leave these as they are, use --skip-conflicts.";
  const kinds = outcome === "Conflicts" ? new Set(conflicts.map(({ kind }) => kind)) : [];
  return [skip, ...[...kinds].map((kind) => `If ${CONFLICTS[kind]}, ${REMEDIES[kind]}.`)];
}

function listConflicts(title: string, conflicts: readonly UndoConflict[]): string[] {
  const rows = conflicts.toSorted(compareConflicts).map((
    one,
  ) => [one.table, one.key, describeConflict(one)]);
  return align(["TABLE", "KEY", title], rows);
}

function describeConflict({ kind, other, rejection }: UndoConflict): string {
  const text = CONFLICTS[kind];
  if (rejection === ER_CHECK_CONSTRAINT_VIOLATED) return `${text} (the result would break a check)`;
  if (rejection !== undefined) return `${text} (the result would get MySQL error ${rejection})`;
  return other ? `${text} (${other})` : text;
}

/** Keys come from the application's users, so they must not control the terminal. */
const renderLines = (lines: readonly string[]): string =>
  lines.map((line) => `${line.replace(/\p{Cc}/gu, " ")}\n`).join("");

function align(
  header: readonly string[],
  rows: readonly (readonly (string | number)[])[],
): string[] {
  return rows.length === 0 ? [] : alignColumns([header, ...rows.map((row) => row.map(String))]);
}
