// Pure: splits the text before a custom DELIMITER into its statements, as the server would. Each of
// them can then be checked, rewritten or skipped separately.

import { MASKED_MARKER } from "../lexer.ts";
import { pattern, type SqlText } from "../sql-text.ts";
import { CREATE_PROGRAM, parseSubject } from "../syntax.ts";

const COMPOUND_END = pattern`^\s*END\b|\bEND REPEAT\b`;

/** Returns each statement with its offset in the block. */
export function splitBlock(block: SqlText): { readonly sql: SqlText; readonly start: number }[] {
  const ranges: { start: number; end: number }[] = [];
  let programAt = -1;
  for (const { end, parts: [piece], start } of block.findAll(/[^;\s][^;]*/)) {
    // Stored programs do not nest, and only the end of a compound statement starts with END.
    const { action } = parseSubject(piece);
    if (CREATE_PROGRAM.test(action) || action === "ALTER EVENT" && piece.has(/\bDO\b/i)) {
      programAt = ranges.length;
    }
    const [program] = programAt >= 0 && piece.has(COMPOUND_END) ? ranges.splice(programAt) : [];
    ranges.push({ start: program?.start ?? start, end });
  }
  if (ranges.length <= 1 && !block.has(/;\s*$/)) return [{ sql: block, start: 0 }];
  // A version comment must not start in one statement and end in another.
  const bare = block.replace(new RegExp(MASKED_MARKER), () => " ");
  return ranges.map(({ end, start }) => ({ sql: bare.slice(start, end), start }));
}
