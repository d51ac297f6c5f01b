// Pure: the result of deciding about one statement of an import.

export type Verdict = {
  /** The statement to run, which has no more lines than the original. Absent if none is run. */
  readonly sql?: string;
  /** What was changed or skipped, for the report. */
  readonly notes: readonly string[];
  /** Why the import must stop. */
  readonly refusal?: string;
  readonly selectedDatabase?: string;
  /** A table that now has, or no longer has, a generated primary key. */
  readonly generatedKey?: { readonly table: string; readonly isPresent: boolean };
};

export const run = (sql: string, notes: readonly string[] = []): Verdict => ({ sql, notes });
export const skip = (...notes: readonly string[]): Verdict => ({ notes });
export const refuse = (refusal: string): Verdict => ({ notes: [], refusal });
