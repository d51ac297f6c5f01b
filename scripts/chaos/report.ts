// Pure: the result of a chaos run, and its table by kind of fault.

import { median } from "../bench/report.ts";
import type { Round } from "./schedule.ts";

export type Outcome = {
  readonly round: Round;
  /**
   * The longest time without an acknowledged write, from the fault until the Cluster was healthy.
   */
  readonly outageMs: number;
  /** The time from the end of the fault until the Cluster was healthy. */
  readonly recoveryMs: number;
  /** The number of recovery plans that had to be approved. */
  readonly manual: number;
};

/** The clients' observations, checked against the members' data. */
export type Verdict = {
  readonly faults: number;
  /** The Cluster's state if it did not recover in time, which ends the run; otherwise empty. */
  readonly unhealed: string;
  readonly acknowledged: number;
  readonly failed: number;
  /** Rows that were acknowledged through the Service but are missing on the named member. */
  readonly lost: readonly string[];
  /** Like `lost`, for rows that were written directly to a member. */
  readonly lostDirect: readonly string[];
  readonly twice: readonly string[];
  /** Reads through the primary Service. `stale` counts those that missed an acknowledged row. */
  readonly reads: number;
  readonly stale: number;
  /** The longest time for which these reads stayed stale. */
  readonly longestStaleMs: number;
  /** Like `reads` and `stale`, with the consistency level BEFORE. */
  readonly strictReads: number;
  readonly strictStale: number;
  /** Rows written directly to members. `splits` counts moments when two members accepted writes. */
  readonly direct: number;
  readonly splits: number;
  /** Moments with two Pods behind the primary Service. */
  readonly twoBehind: number;
  /** Descriptions of each reader's first stale read, and of the first split brain. */
  readonly firsts: readonly string[];
};

/** The bound of deploy/docs/failover.md#fencing for reads at the default consistency level. */
export const MAX_STALE_MS = 10_000;

/** True if the run found no violation. */
export function isGood(verdict: Verdict): boolean {
  const { lost, lostDirect, twice, strictStale, splits, twoBehind, unhealed } = verdict;
  const wrong = lost.length + lostDirect.length + twice.length + strictStale + splits + twoBehind;
  const hasRead = verdict.reads > 0 && verdict.strictReads > 0;
  return unhealed === "" && wrong === 0 && hasRead && verdict.longestStaleMs <= MAX_STALE_MS;
}

const SHOWN = 10;

export function verdictText(verdict: Verdict): string {
  const { faults, acknowledged, failed, lost, twice, reads, stale, direct, splits } = verdict;
  const unhealed = verdict.unhealed === "" ? [] : [`did not recover: ${verdict.unhealed}`];
  const wrong = [...unhealed, ...lost, ...verdict.lostDirect, ...twice, ...verdict.firsts]
    .slice(0, SHOWN).map((text) => `\n  ${text}`);
  return `${faults} faults, ${acknowledged} rows acknowledged, ${lost.length} lost, ${twice.length} duplicated, ` +
    `${splits} split brain (${direct} rows written directly to members, ${verdict.lostDirect.length} of them lost, ${verdict.twoBehind} times two Pods behind the ` +
    `Service), ${stale} of ${reads} reads stale, for at most ${verdict.longestStaleMs} ms, ` +
    `${verdict.strictStale} of ${verdict.strictReads} reads with BEFORE stale, ${failed} writes failed${
      wrong.join("")
    }`;
}

/**
 * One row for each kind of single fault, and one for all pairs. Times are the median and the worst,
 * in seconds.
 */
export function faultTable(outcomes: readonly Outcome[]): string {
  const groups = Map.groupBy(
    outcomes,
    ({ round }) => round.length === 1 ? round[0]?.kind ?? "" : "two at once",
  );
  const rows = [...groups].sort(([a], [b]) => a < b ? -1 : 1).map(([kind, of]) => [
    kind,
    String(of.length),
    seconds(of.map(({ outageMs }) => outageMs)),
    seconds(of.map(({ recoveryMs }) => recoveryMs)),
    String(of.reduce((sum, { manual }) => sum + manual, 0)),
  ]);
  const head = ["fault", "times", "write outage s", "recovery s", "manual steps"];
  const line = (cells: readonly string[]): string => `| ${cells.join(" | ")} |\n`;
  return [head, head.map(() => "---"), ...rows].map(line).join("");
}

function seconds(values: readonly number[]): string {
  const show = (ms: number): string => (ms / 1000).toFixed(1);
  return `${show(median(values))} (worst ${show(Math.max(...values))})`;
}
