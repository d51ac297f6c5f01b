// Pure: summarises the runs of `bench.sh watch` as medians with ranges, and checks the targets.

/** The resource usage of one run of one client. The JSON.parse baseline has only eventCpuUs. */
export type Sample = { client: string } & Partial<Record<Figure, number>>;

export type Figure = "cpuS" | "wallS" | "peakMb" | "eventCpuUs";

/** A target: our figure `of` may be at most `most` times that of `peer`. */
export type Target = {
  what: string;
  of: Figure;
  peer: string;
  most: number;
};

export type Verdict = { target: Target; ratio: number; met: boolean };

export function median(values: readonly number[]): number {
  if (values.length === 0) throw new Error("cannot take the median of an empty list");
  const sorted = [...values].sort((a, b) => a - b);
  const middle = sorted.length >> 1;
  const upper = sorted[middle] ?? NaN;
  return sorted.length % 2 === 1 ? upper : ((sorted[middle - 1] ?? NaN) + upper) / 2;
}

/** Formats the median and the range, such as "1.52 (1.48–1.60)", or "–" if there are no values. */
export function spread(values: readonly number[], digits: number): string {
  if (values.length === 0) return "–";
  const show = (value: number): string => value.toFixed(digits);
  return `${show(median(values))} (${show(Math.min(...values))}–${show(Math.max(...values))})`;
}

/** Divides our median by the peer's for each target. Throws if the peer has no run. */
export function judge(
  samples: readonly Sample[],
  ours: string,
  targets: readonly Target[],
): Verdict[] {
  return targets.map((target) => {
    const ratio = medianOf(samples, ours, target.of) / medianOf(samples, target.peer, target.of);
    return { target, ratio, met: ratio <= target.most };
  });
}

function valuesOf(samples: readonly Sample[], client: string, of: Figure): number[] {
  return samples.filter((sample) => sample.client === client).flatMap((sample) => sample[of] ?? []);
}

function medianOf(samples: readonly Sample[], client: string, of: Figure): number {
  const values = valuesOf(samples, client, of);
  if (values.length === 0) throw new Error(`no run of ${client} gave its ${of}`);
  return median(values);
}

/** The table of clients: one row each, in the order of their first runs. */
export function clientTable(samples: readonly Sample[]): string {
  const header = [
    "client",
    "CPU to sync s",
    "wall s",
    "peak RSS MB",
    "CPU/event µs",
    "events/CPU s",
  ];
  const rows = [...new Set(samples.map(({ client }) => client))].map((client) => {
    const values = (of: Figure): number[] => valuesOf(samples, client, of);
    return [
      client,
      spread(values("cpuS"), 2),
      spread(values("wallS"), 2),
      spread(values("peakMb"), 0),
      spread(values("eventCpuUs"), 0),
      (1e6 / median(values("eventCpuUs"))).toFixed(0),
    ];
  });
  return table([header, ...rows]);
}

/** The table of targets, each with its ratio, its limit and the verdict. */
export function verdictTable(verdicts: readonly Verdict[]): string {
  const rows = verdicts.map(({ target, ratio, met }) => [
    target.what,
    `${ratio.toFixed(2)} ×`,
    `≤ ${target.most.toFixed(2)} × ${target.peer}`,
    met ? "met" : "MISSED",
  ]);
  return table([["ours", "measured", "target", ""], ...rows]);
}

/** A Markdown table with padded columns, so that it is readable in a terminal. */
export function table(rows: readonly (readonly string[])[]): string {
  const widths = (rows[0] ?? []).map((_, column) =>
    Math.max(...rows.map((row) => row[column]?.length ?? 0))
  );
  const line = (cells: readonly string[]): string =>
    `| ${cells.map((cell, column) => cell.padEnd(widths[column] ?? 0)).join(" | ")} |`;
  const rule = `|${widths.map((width) => "-".repeat(width + 2)).join("|")}|`;
  return rows.flatMap((row, n) => n === 0 ? [line(row), rule] : [line(row)]).join("\n");
}
