// The rows that --accept-repaired counts as undone. The plan lists them, so the user can object. A
// row that reaches its old value only later is a conflict.

import {
  MAX_LISTED_ROWS,
  type UndoConflict,
  type UndoReport,
} from "../../api/backup/undo-report.ts";
import type { PlannedRow } from "./plan.ts";

export class RepairedRows {
  /** False once the plan has its list. */
  takesMore: boolean;

  readonly #positions = new Set<PlannedRow["position"]>();
  readonly #report: UndoReport;

  constructor(report: UndoReport, takesMore: boolean) {
    this.#report = report;
    this.takesMore = takesMore;
  }

  /** Returns whether a row that has its old value counts as undone. */
  accept({ position }: PlannedRow, conflict: UndoConflict): boolean {
    if (!this.takesMore) return this.#positions.has(position);
    const { size } = this.#positions.add(position);
    if (size <= MAX_LISTED_ROWS) (this.#report.repaired ??= []).push(conflict);
    if (size === MAX_LISTED_ROWS + 1) {
      this.#report.warnings.push(`only the first ${MAX_LISTED_ROWS} repaired rows are listed`);
    }
    return true;
  }
}
