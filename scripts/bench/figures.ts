// Pure: summarises the runs of a cluster benchmark and checks them against their targets. A figure
// is either in seconds or a ratio to a baseline from the same benchmark run.

import { median, table } from "./report.ts";

export type Figure = {
  readonly what: string;
  readonly of: "median" | "worst";
  /** One value per run. */
  readonly values: readonly number[];
  /** Defaults to seconds. */
  readonly unit?: "×";
  /** The target, an upper limit. Without one, the figure is only informational. */
  readonly most?: number;
};

/** Whether the figure meets its target. A figure without values does not. */
export function isMet({ of, values, most = Infinity }: Figure): boolean {
  return values.length > 0 && (of === "median" ? median(values) : Math.max(...values)) <= most;
}

/** One row per figure. With `wrongRows`, a last row counts lost or duplicated writes. */
export function figureTable(figures: readonly Figure[], wrongRows?: number): string {
  const rows = figures.map((figure) => {
    const { what, of, most, unit = "s" } = figure;
    const verdict = isMet(figure) ? "met" : "MISSED";
    return most === undefined
      ? [what, ...summary(figure), "", ""]
      : [what, ...summary(figure), `≤ ${most} ${unit} (${of})`, verdict];
  });
  const head = ["", "median s", "best s", "worst s", "target", ""];
  if (wrongRows === undefined) return table([head, ...rows]);
  const wrong = ["acknowledged rows lost or duplicated", String(wrongRows), "", "", "0"];
  return table([head, ...rows, [...wrong, wrongRows === 0 ? "met" : "MISSED"]]);
}

function summary({ values, unit }: Figure): string[] {
  if (values.length === 0) return ["–", "–", "–"];
  const of = [median(values), Math.min(...values), Math.max(...values)];
  return of.map((value) => `${value.toFixed(2)}${unit === undefined ? "" : ` ${unit}`}`);
}

/** Compares each value with the median of `others`. Empty if either list is empty. */
export function compareToMedian(
  values: readonly number[],
  others: readonly number[],
  compare: (value: number, other: number) => number,
): number[] {
  return others.length === 0 ? [] : values.map((value) => compare(value, median(others)));
}

/** A figure for the ratio of each value to the median of `others`. */
export function ratio(
  what: string,
  { values, others, most }: {
    values: readonly number[];
    others: readonly number[];
    most: number;
  },
): Figure {
  const times = compareToMedian(values, others, (value, other) => value / other);
  return { what, of: "median", unit: "×", values: times, most };
}
