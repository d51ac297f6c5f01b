// Pure: formats tables for a terminal.

/** Returns a line for each row, with the cells aligned in columns. */
export function alignColumns(rows: readonly (readonly string[])[]): string[] {
  const widths: number[] = [];
  for (const row of rows) {
    for (const [at, cell] of row.entries()) widths[at] = Math.max(widths[at] ?? 0, cell.length);
  }
  return rows.map((row) =>
    row.map((cell, at) => cell.padEnd(widths[at] ?? 0)).join("  ").trimEnd()
  );
}

export function formatTable(rows: readonly (readonly string[])[]): string {
  return alignColumns(rows).join("\n");
}
