// Pure: decides whether later updates of a row can be kept while the mistake's update is reverted.

import { tokenize } from "../../mysql/dump/lexer.ts";

/** A hash for each column that is neither generated nor set by ON UPDATE. */
export type Digest = readonly string[];

export type Merge = {
  /** The positions of the columns that the mistake has changed. */
  readonly reverted: readonly number[];
  /** True if an update has changed one of these columns, even if another changed it back. */
  readonly isRewritten: boolean;
  /** True if these updates have left those columns as they found them. */
  readonly isUnaffected: boolean;
};

/**
 * `later` has the row before and after each update. Returns undefined unless these images continue
 * the row as the mistake left it. After a write that the log does not show, it may be another row.
 */
export function decideMerge(
  before: Digest | undefined,
  after: Digest | undefined,
  later: readonly Digest[],
): Merge | undefined {
  if (before === undefined || after === undefined) return undefined;
  const findChanges = (one: Digest, other: Digest): number[] =>
    [...one.keys()].filter((at) => one[at] !== other[at]);
  const reverted = findChanges(before, after);
  const isReverted = (at: number): boolean => reverted.includes(at);
  const hasGap = later.some((image, at) =>
    at % 2 === 0 && !findChanges(later[at - 1] ?? after, image).every(isReverted)
  );
  if (hasGap) return undefined;
  const differsFrom = (one: Digest): boolean =>
    later.some((image) => findChanges(one, image).some(isReverted));
  return {
    reverted,
    isRewritten: differsFrom(after),
    isUnaffected: !differsFrom(later[0] ?? after),
  };
}

/** Returns the columns that a trigger's body names, in lower case, if it may set any of them. */
export function listColumnsOfSetter(body: string): string[] {
  const tokens = tokenize(body);
  const words = tokens.map(({ text }) => text.toUpperCase());
  const references = [...words.keys()].filter((at) =>
    /^(NEW|OLD)$/.test(words[at] ?? "") && words[at + 1] === "."
  );
  // A procedure can set a column through an OUT parameter.
  const isSetter = words.includes("CALL") ||
    references.some((at) =>
      /^(SET|,)$/.test(words[at - 1] ?? "") && /^[:=]$/.test(words[at + 3] ?? "")
    );
  return isSetter ? references.map((at) => tokens[at + 2]?.text.toLowerCase() ?? "") : [];
}
