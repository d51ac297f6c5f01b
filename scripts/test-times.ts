// Pure: formats the durations of a test run for its closing lines.

export type Time = { readonly name: string; readonly seconds: number };

const MAX_FILES = 10;

/** Lists the slowest files and every level, one per line. */
export function timesText(levels: readonly Time[], files: readonly Time[]): string {
  const slowest = files.toSorted((one, other) => other.seconds - one.seconds).slice(0, MAX_FILES);
  const lines = (times: readonly Time[]) =>
    times.map(({ name, seconds }) => `${seconds.toFixed(0).padStart(6)} s  ${name}\n`).join("");
  return `the slowest files:\n${lines(slowest)}levels:\n${lines(levels)}`;
}
