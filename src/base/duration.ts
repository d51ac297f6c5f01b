// Parses durations in Go's notation, such as 1h30m or 500ms, as Kubernetes uses them.

const UNIT_MS: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
};

/** Returns undefined if the text is not a valid duration. */
export function parseDurationMs(text: string): number | undefined {
  if (text === "0") return 0;
  if (!/^(\d+(\.\d+)?(ms|s|m|h))+$/.test(text)) return undefined;
  return [...text.matchAll(/(\d+(?:\.\d+)?)(ms|s|m|h)/g)]
    .reduce((sum, [, amount = "", unit = ""]) => sum + Number(amount) * (UNIT_MS[unit] ?? 0), 0);
}
