// Pure: selects the changes that a search lists, in bounded memory.

import { TerminalError } from "../../base/errors.ts";
import type { ArchivedChange } from "./change-runs.ts";

const MAX_STATEMENTS = 200;
const MAX_CHANGES_PER_KIND = 20;
const MAX_COMPLETE_BYTES = 32 << 20;
const MINUTE_MS = 60_000;

export const LIST_TOO_LONG =
  "the list is too long; narrow the search with --match, --since or --until";

export const durationOf = ({ endTime, time }: ArchivedChange): number =>
  Date.parse(endTime) - Date.parse(time);

type Entry = { readonly change: ArchivedChange; readonly weight: number; readonly tables: string };

const GTID_ORDER = new Intl.Collator("en", { numeric: true });

/**
 * Keeps the newest statements, and the largest transactions and runs of each kind. Those that may
 * cascade are ranked apart, because their size is unknown, and never displace one that matches.
 */
export class ChangeRanking {
  readonly #keepsAll: boolean;
  readonly #byKind = new Map<string, Entry[]>();
  readonly #omittedTables = new Set<string>();
  #omitted = 0;
  #bytes = 0;

  constructor(keepsAll: boolean) {
    this.#keepsAll = keepsAll;
  }

  /** @throws TerminalError if a complete list gets too long */
  add(change: ArchivedChange, isMatch: boolean): void {
    const { isUndo, kind, mayCascade, transactions } = change;
    const key = [kind, mayCascade, isUndo, transactions > 1, isMatch].join();
    const kept = this.#byKind.getOrInsert(key, []);
    // Size per minute, so that an application's steady work does not displace a burst.
    const weight = change.rows / Math.max(MINUTE_MS, durationOf(change));
    const entry = { change, weight, tables: change.tables.join() };
    if (this.#keepsAll) {
      kept.push(entry);
      this.#bytes += JSON.stringify(change).length;
      if (this.#bytes > MAX_COMPLETE_BYTES) throw new TerminalError(LIST_TOO_LONG);
      return;
    }
    kept.splice(kept.findLastIndex((one) => one.weight <= weight) + 1, 0, entry);
    if (kept.length <= (kind === "DDL" ? MAX_STATEMENTS : MAX_CHANGES_PER_KIND)) return;
    const [dropped] = kept.splice(findSmallestOfBusiestTables(kept), 1);
    for (const table of dropped?.change.tables ?? []) this.#omittedTables.add(table);
    this.#omitted++;
  }

  get result(): { changes: ArchivedChange[]; omitted: number; omittedTables: string[] } {
    const changes = [...this.#byKind.values()].flat().map(({ change }) => change).sort((a, b) =>
      Date.parse(a.time) - Date.parse(b.time) || GTID_ORDER.compare(a.gtid, b.gtid)
    );
    const omittedTables = [...this.#omittedTables].sort();
    return { changes: markAlteredLater(changes), omitted: this.#omitted, omittedTables };
  }
}

/** An undo refuses rows whose table was altered or renamed since. A dropped table has none left. */
function markAlteredLater(oldestFirst: readonly ArchivedChange[]): ArchivedChange[] {
  const altered = new Set<string>();
  return oldestFirst.toReversed().map((change): ArchivedChange => {
    const { needsCopy, statement = "", tables } = change;
    if (needsCopy === "AltersTable") tables.forEach((table) => altered.add(table));
    if (needsCopy || statement.startsWith("DROP TABLE")) return change;
    const isAltered = tables.some((table) => altered.has(table));
    return isAltered ? { ...change, needsCopy: "AlteredLater" } : change;
  }).reverse();
}

/** Routine work on one table must not displace the only change of another. */
function findSmallestOfBusiestTables(sorted: readonly Entry[]): number {
  const counts = new Map<string, number>();
  for (const { tables } of sorted) counts.set(tables, (counts.get(tables) ?? 0) + 1);
  const most = Math.max(...counts.values());
  return sorted.findIndex(({ tables }) => counts.get(tables) === most);
}
