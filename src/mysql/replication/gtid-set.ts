// Pure: a GTID set that can be compared and extended without a server.
// test/contract/mysql-gtid.test.ts checks its results against MySQL's.

import { parseGtidSet, unionGtidSets } from "./gtid.ts";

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
  constructor(text = "") {
    const intervals = parseGtidSet(text);
    if (intervals === undefined) throw new Error(`"${text.slice(0, 100)}" is not a GTID set`);
    for (const { first, last, source, tag } of intervals) {
      this.#addRange(tag === "" ? source : `${source}:${tag}`, { first, last });
    }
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

  /** Formats the set as MySQL does, but without line breaks. */
  toString(): string {
    const parts = [...this.#ranges].map(([source, ranges]) =>
      source + ranges.map(({ first, last }) => `:${first}-${last}`).join("")
    );
    return unionGtidSets(parts.join(","));
  }

  #addRange(source: string, { first, last }: Range): void {
    const ranges = this.#ranges.get(source) ?? [];
    this.#ranges.set(source, ranges);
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
