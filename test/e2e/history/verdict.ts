// Pure: whether the outcome of a restore is right.

import type { Contents } from "./ledger.ts";
import { allowedPrefixes, describeTarget, type Past, type Target } from "./targets.ts";

export type Outcome =
  | { readonly refusal: string }
  | {
    readonly contents: Contents;
    /** The time that the restore says it reached. */
    readonly reached: string | undefined;
  };

export type Attempt = {
  readonly target: Target;
  /** Whether a recovery window had covered the target before the restore started. */
  readonly wasPromised: boolean;
  readonly outcome: Outcome;
};

const MAX_DIFFERENCES = 12;

/** Empty if the restore is exact, or was refused outside every window. */
export function judge(
  { outcome, target, wasPromised }: Attempt,
  past: Pick<Past, "ledger"> & { readonly archivedAt: number },
): string[] {
  const what = describeTarget(target);
  if ("refusal" in outcome) {
    return wasPromised ? [`${what} is in the window, but was refused: ${outcome.refusal}`] : [];
  }
  const { contents, reached } = outcome;
  const allowed = allowedPrefixes(target, past);
  const differences = past.ledger.compare(contents, allowed);
  if (differences.length > 0) return summarize(`${what} differs from the ledger`, differences);
  if (reached === undefined) return [`${what} does not say which time it reached`];
  const shortest = Math.max(allowed.shortest, past.ledger.settledBy(Date.parse(reached)));
  return summarize(
    `${what} says that it reached ${reached}, but lacks earlier writes`,
    past.ledger.compare(contents, { shortest, longest: Math.max(shortest, allowed.longest) }),
  );
}

/** Empty if there are no differences. */
export function summarize(title: string, differences: readonly string[]): string[] {
  if (differences.length === 0) return [];
  return [`${title} (${differences.length} differences)`, ...differences.slice(0, MAX_DIFFERENCES)];
}

/** Thrown when the data is wrong. The test reports it as a safety failure. */
export class WrongData extends Error {
  constructor(problems: readonly string[]) {
    super(problems.join("\n"));
  }
}

export function describeOutcome({ outcome, target, wasPromised }: Attempt): string {
  const result = "refusal" in outcome
    ? `refused: ${outcome.refusal}`
    : `restored, reached ${outcome.reached}`;
  return `${describeTarget(target)} (${wasPromised ? "in" : "outside"} the window): ${result}`;
}
