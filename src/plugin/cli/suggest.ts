// Pure: finds the names that a mistyped word may stand for.

/** Returns the question to append to an error, or nothing if no name is similar. */
export function suggest(
  typed: string,
  names: readonly string[],
  synonymsOf?: (name: string) => readonly string[] | undefined,
): string {
  const bare = (word: string): string => word.replace(/^-+/, "").toLowerCase();
  const given = bare(typed);
  const distanceTo = (word: string): number =>
    given.length > 2 && word.startsWith(given) ? 0 : editDistance(given, word);
  const distances = names.map((name) =>
    Math.min(...[...bare(name).split(" "), ...synonymsOf?.(name) ?? []].map(distanceTo))
  );
  const limit = Math.min(2, Math.floor(given.length / 3), ...distances);
  const similar = names.filter((_, at) => distances[at] === limit);
  return similar.length === 0 ? "" : `. Did you mean ${similar.join(" or ")}?`;
}

/** Counts insertions, deletions, substitutions and swaps of adjacent letters. */
function editDistance(a: string, b: string): number {
  const rows: number[][] = [];
  const at = (i: number, j: number): number => rows[i]?.[j] ?? Infinity;
  for (let i = 0; i <= a.length; i++) {
    const row: number[] = rows[i] = [i];
    for (let j = 1; j <= b.length; j++) {
      row[j] = Math.min(
        at(i - 1, j) + 1,
        at(i, j - 1) + 1,
        at(i - 1, j - 1) + Number(a[i - 1] !== b[j - 1]),
        a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1] ? at(i - 2, j - 2) + 1 : Infinity,
      );
    }
  }
  return at(a.length, b.length);
}
