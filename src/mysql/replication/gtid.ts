// Pure: GTID sets, including tags (`uuid:1-5:tag:1-3`, from MySQL 8.3). The functions take sets as
// text. test/contract/mysql-gtid.test.ts checks the results against MySQL's.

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
  return intervals === undefined ? text : String(new GtidSet(intervals));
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

/** One GTID. `source` is a UUID, or `UUID:tag` for a tagged GTID. */
export type Gtid = { readonly source: string; readonly number: bigint };

type Range = { first: bigint; last: bigint };

export const formatGtid = ({ number, source }: Gtid): string => `${source}:${number}`;

export class GtidSet {
  /**
   * The sorted ranges of transaction numbers for each source UUID. They never overlap or adjoin.
   */
  readonly #ranges = new Map<string, Range[]>();

  /** @throws if the text is not a GTID set */
  constructor(set: string | readonly GtidInterval[] = []) {
    const intervals = typeof set === "string" ? parseGtidSet(set) : set;
    if (intervals === undefined) throw new Error(`"${set.slice(0, 100)}" is not a GTID set`);
    // In this order, each range is appended.
    for (
      const { first, last, source, tag } of intervals.toSorted((a, b) => Number(a.first - b.first))
    ) this.#addRange(tag === "" ? source : `${source}:${tag}`, { first, last });
  }

  get size(): number {
    let count = 0n;
    for (const ranges of this.#ranges.values()) {
      for (const { first, last } of ranges) count += last - first + 1n;
    }
    return Number(count);
  }

  has({ number, source }: Gtid): boolean {
    const ranges = this.#ranges.get(source) ?? [];
    const range = ranges[findRangeEndingAtOrAfter(ranges, number)];
    return range !== undefined && range.first <= number;
  }

  add({ number, source }: Gtid): void {
    this.#addRange(source, { first: number, last: number });
  }

  addAll(other: GtidSet): void {
    for (const [source, ranges] of other.#ranges) {
      for (const range of ranges) this.#addRange(source, range);
    }
  }

  contains(other: GtidSet): boolean {
    return other.minus(this).size === 0;
  }

  /** Returns the GTIDs that are in this set but not in `other`. */
  minus(other: GtidSet): GtidSet {
    const result = new GtidSet();
    for (const [source, ranges] of this.#ranges) {
      const taken = other.#ranges.get(source) ?? [];
      for (const { first, last } of ranges) {
        let next = first;
        for (let index = findRangeEndingAtOrAfter(taken, first); next <= last; index++) {
          const range = taken[index];
          const end = range === undefined || range.first > last ? last : range.first - 1n;
          if (end >= next) result.#addRange(source, { first: next, last: end });
          next = (range?.last ?? last) + 1n;
        }
      }
    }
    return result;
  }

  intersect(other: GtidSet): GtidSet {
    return this.minus(this.minus(other));
  }

  /** Formats the set as MySQL does, but without line breaks. */
  toString(): string {
    let [text, previous] = ["", ""];
    for (const [source, ranges] of [...this.#ranges].sort(([a], [b]) => a < b ? -1 : 1)) {
      const [uuid = "", tag] = source.split(":");
      text += uuid === previous ? `:${tag}` : `,${source}`;
      previous = uuid;
      for (const { first, last } of ranges) {
        text += first === last ? `:${first}` : `:${first}-${last}`;
      }
    }
    return text.slice(1);
  }

  #addRange(source: string, { first, last }: Range): void {
    const ranges = this.#ranges.getOrInsert(source, []);
    const from = findRangeEndingAtOrAfter(ranges, first - 1n);
    const merged = { first, last };
    let to = from;
    for (let range = ranges[to]; range && range.first <= last + 1n; range = ranges[++to]) {
      if (range.first < merged.first) merged.first = range.first;
      if (range.last > merged.last) merged.last = range.last;
    }
    ranges.splice(from, to - from, merged);
  }
}

function findRangeEndingAtOrAfter(ranges: readonly Range[], number: bigint): number {
  let low = 0;
  let high = ranges.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((ranges[middle]?.last ?? 0n) < number) low = middle + 1;
    else high = middle;
  }
  return low;
}

export function subtractGtidSets(set: string, ...others: readonly string[]): string {
  return new GtidSet(set).minus(new GtidSet(unionGtidSets(...others))).toString();
}
