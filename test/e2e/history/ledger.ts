// Pure: the record of every committed write, kept outside the cluster. Writes are sent one at a
// time, so the database's contents at any time are those after some prefix of the entries.

/** What a database holds, as facts such as "row t3/17", "table t3", "event e5" or "account app8". */
export type Contents = ReadonlyMap<string, string>;

/** The facts that a write sets; null removes one. */
export type Changes = Readonly<Record<string, string | null>>;

export type Entry = {
  readonly what: string;
  readonly changes: Changes;
  /** The write committed between these two times, in milliseconds since 1970. */
  readonly sentAt: number;
  /** When it was acknowledged, or when a read showed that it had committed. */
  readonly settledAt: number;
  /** Absent if the acknowledgement was lost, and for an in-place restore. */
  readonly gtid?: string | undefined;
};

/** The prefixes that a restore may equal, by their number of entries. Both ends are included. */
export type Prefixes = { readonly shortest: number; readonly longest: number };

export class Ledger {
  readonly #entries: Entry[] = [];
  readonly #contents = new Map<string, string>();

  get entries(): readonly Entry[] {
    return this.#entries;
  }

  /** After the last entry. */
  get contents(): Contents {
    return this.#contents;
  }

  record(entry: Entry): void {
    this.#entries.push(entry);
    applyChanges(this.#contents, entry.changes);
  }

  /**
   * Records an in-place restore as one write that undoes what the restore left out. Earlier times
   * keep the abandoned history, and later times have the new one.
   */
  fork(restored: Contents, entry: Omit<Entry, "changes">): void {
    const keys = differingKeys(this.#contents, restored);
    const changes = Object.fromEntries(keys.map((key) => [key, restored.get(key) ?? null]));
    this.record({ ...entry, changes });
  }

  /** How many writes had certainly committed at this time. */
  settledBy(time: number): number {
    return this.#entries.findLastIndex(({ settledAt }) => settledAt <= time) + 1;
  }

  /** How many writes can have committed at this time. */
  sentBy(time: number): number {
    return this.#entries.findLastIndex(({ sentAt }) => sentAt <= time) + 1;
  }

  /** Empty if `found` equals one of the prefixes; otherwise how it differs from the closest one. */
  compare(found: Contents, { longest, shortest }: Prefixes): string[] {
    const expected = new Map<string, string>();
    for (const { changes } of this.#entries.slice(0, shortest)) applyChanges(expected, changes);
    let closest = diffContents(expected, found);
    for (const { changes } of this.#entries.slice(shortest, longest)) {
      applyChanges(expected, changes);
      const differences = diffContents(expected, found);
      if (differences.length < closest.length) closest = differences;
    }
    return closest;
  }
}

export function applyChanges(contents: Map<string, string>, changes: Changes): void {
  for (const [key, value] of Object.entries(changes)) {
    if (value === null) contents.delete(key);
    else contents.set(key, value);
  }
}

/** One line for each fact that differs. Rows come last, because there can be hundreds. */
export function diffContents(expected: Contents, found: Contents): string[] {
  const isRow = (key: string): number => Number(key.startsWith("row "));
  return differingKeys(expected, found).sort((a, b) => isRow(a) - isRow(b)).map((key) =>
    `${key}: expected ${expected.get(key) ?? "none"}, found ${found.get(key) ?? "none"}`
  );
}

function differingKeys(a: Contents, b: Contents): string[] {
  return [...new Set([...a.keys(), ...b.keys()])].filter((key) => a.get(key) !== b.get(key));
}
