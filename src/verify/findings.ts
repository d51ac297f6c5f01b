// Collects what a comparison finds. The report has a bounded size, and the log gets everything.

import type { Difference, VerificationReport } from "../api/cluster/verification.ts";
import { sameJson } from "../base/json.ts";
import type { Logger } from "../base/log.ts";

export type Progress = Pick<
  VerificationReport,
  "phase" | "tables" | "comparedTables" | "rows" | "comparedRows"
>;

const MAX_DIFFERENCES = 100;
const MAX_UNDECIDED = 20;
const MAX_MESSAGE_LENGTH = 500;

export const noProgress = (phase: Progress["phase"]): Progress => (
  { phase, tables: 0, comparedTables: 0, rows: 0, comparedRows: 0 }
);

export class Findings {
  progress: Progress = noProgress("members");
  isComplete = false;
  readonly equal: string[] = [];
  readonly #log: Logger;
  readonly #differences = new Map<string, Difference>();
  readonly #undecided = new Set<string>();

  constructor(log: Logger) {
    this.#log = log;
  }

  /** Replaces an earlier entry for the same part of the object, whose key range has grown. */
  addDifference(part: "definition" | "rows", difference: Difference): void {
    const id = [difference.object, part, difference.server].join("\0");
    if (sameJson(this.#differences.get(id), difference)) return;
    this.#log.warn("found a difference", difference);
    this.#differences.set(id, difference);
  }

  addUndecided(message: string): void {
    if (this.#undecided.has(message)) return;
    this.#log.warn("cannot decide", { why: message });
    this.#undecided.add(message);
  }

  get report(): VerificationReport {
    const differences = [...this.#differences.values()];
    const undecided = [...this.#undecided];
    const more = undecided.length - MAX_UNDECIDED;
    return {
      isComplete: this.isComplete,
      ...this.progress,
      differences: differences.slice(0, MAX_DIFFERENCES),
      omitted: Math.max(0, differences.length - MAX_DIFFERENCES),
      undecided: [
        ...undecided.slice(0, MAX_UNDECIDED)
          .map((message) => [...message].slice(0, MAX_MESSAGE_LENGTH).join("")),
        ...more > 0 ? [`The Job's log lists ${more} more`] : [],
      ],
      different: [...new Set(differences.map(({ server }) => server))].sort(),
      equal: [...this.equal],
    };
  }
}
