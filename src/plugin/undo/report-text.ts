// Pure: the text of an undo Job's report.

import type { UndoConflict, UndoReport } from "../../api/backup/undo-report.ts";
import { wrap } from "../cli/wrap.ts";

const CONFLICTS: Record<UndoConflict["kind"], string> = {
  RowChanged: "the row has changed since",
  KeyReused: "the key is in use again",
  ParentMissing: "the parent row is missing",
  LaterChild: "a later row refers to it",
};
const REMEDIES: typeof CONFLICTS = {
  RowChanged:
    "add the later transaction to the GTIDs, to undo it too; `changes --match TABLE --each` lists it",
  KeyReused: "give the new row another key",
  ParentMissing: "insert it, or add its deletion to the GTIDs",
  LaterChild: "delete that row, or give it another parent",
};

export function renderUndoPlan({ objects, tables, warnings }: UndoReport): string {
  const rows = tables.map((one) => [one.table, one.insert, one.update, one.delete, one.done]);
  return renderLines([
    ...align(["TABLE", "INSERT", "UPDATE", "DELETE", "ALREADY UNDONE"], rows),
    ...objects.map((object) => `Restores ${object}`),
    ...warnings.map((warning) => `Warning: ${warning}`),
  ]);
}

/** Leaves out the warnings that `plan` has shown. */
export function renderUndoResult(report: UndoReport, plan: UndoReport | undefined): string {
  const { conflictCount, conflicts, message, tables, warnings } = report;
  const unlisted = conflictCount - conflicts.length;
  return renderLines([
    ...align(
      ["TABLE", "ROWS WRITTEN"],
      tables.filter(({ applied }) => applied > 0).map((one) => [one.table, one.applied]),
    ),
    ...align(
      ["TABLE", "KEY", "CONFLICT"],
      conflicts.map((
        { key, kind, other, table },
      ) => [table, key, CONFLICTS[kind] + (other ? ` (${other})` : "")]),
    ),
    ...unlisted > 0 ? [`and ${unlisted} more`] : [],
    ...new Set(conflicts.map(({ kind }) => `If ${CONFLICTS[kind]}, ${REMEDIES[kind]}.`)),
    ...warnings.filter((one) => !plan?.warnings.includes(one)).map((one) => `Warning: ${one}`),
    ...wrap(message).split("\n"),
  ]);
}

/** Keys come from the application's users, so they must not control the terminal. */
const renderLines = (lines: readonly string[]): string =>
  lines.map((line) => `${line.replace(/\p{Cc}/gu, " ")}\n`).join("");

function align(
  header: readonly string[],
  rows: readonly (readonly (string | number)[])[],
): string[] {
  if (rows.length === 0) return [];
  const all = [header, ...rows].map((row) => row.map(String));
  const widths = header.map((_, at) =>
    all.reduce((width, row) => Math.max(width, row[at]?.length ?? 0), 0)
  );
  return all.map((row) => row.map((cell, at) => cell.padEnd(widths[at] ?? 0)).join("  ").trimEnd());
}
