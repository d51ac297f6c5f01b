// Parses every duration and age: Go's notation, such as 1h30m or 500ms, with `d` for days.

const UNIT_MS: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1_000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
};
const PART = /(\d+(?:\.\d+)?)(ms|[smhd])/g;

/** Returns undefined if the text is not a valid duration. */
export function parseDurationMs(text: string): number | undefined {
  if (text === "0") return 0;
  if (text === "" || text.replace(PART, "") !== "") return undefined;
  let ms = 0;
  for (const [, count, unit = ""] of text.matchAll(PART)) {
    ms += Number(count) * (UNIT_MS[unit] ?? 0);
  }
  return Math.round(ms);
}
