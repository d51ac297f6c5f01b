// Pure: parses and merges GTID sets as text, including tags (`uuid:1-5:tag:1-3`, from MySQL 8.3).
// This module does not compare sets. The agent lets MySQL compare them, with GTID_SUBTRACT and
// GTID_SUBSET. Code that reads the binary log archive has no MySQL server, and uses gtid-set.ts.

export type GtidInterval = {
  readonly source: string;
  readonly tag: string;
  readonly first: bigint;
  readonly last: bigint;
};

/** Returns the intervals in the order written, or undefined if the text is not a GTID set. */
export function parseGtidSet(text: string): readonly GtidInterval[] | undefined {
  return parseNormalised(normaliseGtidSet(text));
}

const SOURCE_UUID = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;

function parseNormalised(text: string): GtidInterval[] | undefined {
  const intervals: GtidInterval[] = [];
  for (const part of text.toLowerCase().split(",")) {
    if (part === "") continue;
    const fields = part.split(":");
    const source = fields[0] ?? "";
    if (!SOURCE_UUID.test(source)) return undefined;
    let tag = "";
    for (let n = 1; n < fields.length; n++) {
      const field = fields[n] ?? "";
      const match = /^(\d+)(?:-(\d+))?$/.exec(field);
      if (match === null) {
        if (!/^[a-z_][a-z0-9_]{0,31}$/.test(field)) return undefined;
        tag = field;
        continue;
      }
      const first = BigInt(match[1] ?? "0");
      intervals.push({
        source,
        tag,
        first,
        last: match[2] === undefined ? first : BigInt(match[2]),
      });
    }
  }
  return intervals;
}

/** Counts the transactions in a set. Returns 0 if the text is not a GTID set. */
export function countTransactions(text: string): number {
  const intervals = parseGtidSet(text) ?? [];
  return Number(intervals.reduce((sum, { first, last }) => sum + last - first + 1n, 0n));
}

/** Removes the line breaks and spaces that MySQL puts after the commas in a GTID set. */
export function normaliseGtidSet(text: string): string {
  return text.replace(/\s+/g, "");
}

/**
 * Returns the union of GTID sets in MySQL's canonical form, so equal sets give equal text. If an
 * argument is not a valid GTID set, returns the arguments joined with commas instead.
 */
export function unionGtidSets(...sets: readonly string[]): string {
  const distinct = new Set(sets.map(normaliseGtidSet)); // skip duplicate sets, which are common
  const text = [...distinct].filter((set) => set !== "").join(",");
  const intervals = parseNormalised(text);
  if (intervals === undefined) return text;
  const merged: GtidInterval[] = [];
  for (const next of intervals.sort(compareIntervals)) {
    const before = merged.at(-1);
    const same = before?.source === next.source && before.tag === next.tag;
    if (!same || next.first > before.last + 1n) merged.push(next);
    else if (next.last > before.last) merged[merged.length - 1] = { ...before, last: next.last };
  }
  return merged.map(({ source, tag, first, last }, n) => {
    const before = merged[n - 1];
    const sourcePrefix = before?.source === source
      ? ""
      : `${before === undefined ? "" : ","}${source}`;
    const tagPrefix = tag === "" || (sourcePrefix === "" && before?.tag === tag) ? "" : `:${tag}`;
    return `${sourcePrefix}${tagPrefix}:${first === last ? first : `${first}-${last}`}`;
  }).join("");
}

// Sorts intervals as MySQL does: by source UUID, then by tag (untagged first), then by number.
function compareIntervals(a: GtidInterval, b: GtidInterval): number {
  if (a.source !== b.source) return a.source < b.source ? -1 : 1;
  if (a.tag !== b.tag) return a.tag < b.tag ? -1 : 1;
  return a.first < b.first ? -1 : 1;
}

/** Returns the part of a canonical set that comes from one source UUID. */
export function filterGtidsBySource(set: string, source: string): string {
  return normaliseGtidSet(set).split(",").filter((part) => part.startsWith(`${source}:`)).join(",");
}

/** Shortens a GTID set to its first three source UUIDs, for use in messages. */
export function describeGtidSet(text: string): string {
  const parts = normaliseGtidSet(text).split(",").filter((part) => part !== "");
  if (parts.length === 0) return "(empty)";
  const more = parts.length > 3 ? ` and ${parts.length - 3} more sources` : "";
  return parts.slice(0, 3).join(",") + more;
}

/**
 * Extracts the GTID from the Info column of a SHOW BINLOG EVENTS row. Returns undefined if the row
 * is not a GTID event.
 */
export function gtidOfEvent(info: string): string | undefined {
  return /GTID_NEXT\s*=\s*'([^']+)'/.exec(info)?.[1];
}

/** The GTIDs that `filterGtidsBySource` leaves out. */
export function withoutGtidsOfSource(gtids: string, uuid: string): string {
  return normaliseGtidSet(gtids).split(",")
    .filter((part) => filterGtidsBySource(part, uuid) === "").join(",");
}
