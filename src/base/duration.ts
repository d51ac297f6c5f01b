// Parses every duration and age: Go's notation, such as 1h30m or 500ms, with days, weeks and the
// units' names.

const UNITS: readonly (readonly [RegExp, number])[] = [
  [/^ms$/, 1],
  [/^(s|secs?|seconds?)$/i, 1_000],
  // A capital M could mean months.
  [/^m$/, 60_000],
  [/^(mins?|minutes?)$/i, 60_000],
  [/^(h|hrs?|hours?)$/i, 3_600_000],
  [/^(d|days?)$/i, 86_400_000],
  [/^(w|weeks?)$/i, 604_800_000],
];
const PART = /(\d+(?:\.\d+)?) ?([a-z]+)(?:,? (?:and )?)?/giy;

/** Returns undefined if the text is not a valid duration. */
export function parseDurationMs(text: string): number | undefined {
  if (text === "0") return 0;
  let ms = 0;
  const rest = text.replace(PART, (_, count: string, unit: string) => {
    ms += Number(count) * (UNITS.find(([names]) => names.test(unit))?.[1] ?? NaN);
    return "";
  });
  return text === "" || rest !== "" || Number.isNaN(ms) ? undefined : Math.round(ms);
}
