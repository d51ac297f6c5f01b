// Collects what a comparison finds. The report has a bounded size, and the log gets everything.

import type { Difference, VerificationReport } from "../api/cluster/verification.ts";
import { sameJson } from "../base/json.ts";
import type { Logger } from "../base/log.ts";
import { type Readings, splitByMajority } from "./majority.ts";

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

const idOf = (part: string, { object, server }: Pick<Difference, "object" | "server">): string =>
  [object, part, server].join("\0");

export class Findings {
  progress: Progress = noProgress("members");
  isComplete = false;
  readonly equal: string[] = [];
  readonly #log: Logger;
  readonly #differences = new Map<string, Difference>();
  readonly #undecided = new Set<string>();
  #sides: string[][] | undefined;
  #isTied = false;

  constructor(log: Logger) {
    this.#log = log;
  }

  /** Replaces an earlier entry for the same part of the object, whose key range has grown. */
  addDifference(part: "definition" | "rows", difference: Difference): void {
    const id = idOf(part, difference);
    if (sameJson(this.#differences.get(id), difference)) return;
    this.#log.warn("found a difference", { ...difference, keys: undefined });
    this.#differences.set(id, difference);
  }

  /** Adds the counts to the table's row differences that have none yet. */
  addRowCounts(object: string, rowCounts: Record<string, number>): void {
    for (const server of Object.keys(rowCounts)) {
      const found = this.#differences.get(idOf("rows", { object, server }));
      if (found !== undefined) this.addDifference("rows", { rowCounts, ...found });
    }
  }

  /** Excerpts are not logged, because they are statement text. */
  addExcerpts(object: string, server: string, excerpts: Record<string, string[]>): void {
    const id = idOf("definition", { object, server });
    const found = this.#differences.get(id);
    if (found !== undefined) this.#differences.set(id, { ...found, excerpts });
  }

  /** Separates the members that a proven difference tells apart. */
  splitSides(readings: Readings<string>): void {
    this.#isTied ||= 2 * splitByMajority(readings).right.length <= readings.size;
    this.#sides = (this.#sides ?? [[...readings.keys()].sort()])
      .flatMap((side) => [...Map.groupBy(side, (name) => readings.get(name)).values()]);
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
      ...this.#sides && { sides: this.#sides, isTied: this.#isTied },
    };
  }
}
