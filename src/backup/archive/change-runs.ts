// Pure: joins similar transactions into runs. A user reverts a run's GTID set as a whole, so in doubt
// a run is split: it has one session, one shape and one pace.

import {
  type ChangeTransaction,
  type LoggedChange,
  RowTotals,
} from "../../mysql/archive/changes.ts";
import { formatGtid, GtidSet } from "../../mysql/replication/gtid.ts";

/** A transaction, or a run of them. */
export type ArchivedChange = LoggedChange & {
  readonly time: string;
  readonly endTime: string;
  /** The first transaction. */
  readonly gtid: string;
  /** Exactly its transactions. Absent if the set has too many ranges; it is never shortened. */
  readonly gtids?: string;
  readonly transactions: number;
  /** Also set if the sessions are unknown. */
  readonly hasSeveralSessions?: true;
  /** Set if the run continues outside the searched period. The other fields leave that part out. */
  readonly isPartial?: true;
  /** Set if it does not match the search, and is listed only because it may have cascaded. */
  readonly isOtherTable?: true;
};

export type RunOptions = {
  readonly from: number;
  readonly to: number;
  /** Forms no runs. */
  readonly each: boolean;
  readonly maxRanges: number;
  readonly onChange: (change: ArchivedChange) => void;
};

/** A longer pause ends every run. */
export const MAX_PAUSE_MS = 30_000;
/** A single pause up to this length is taken for a lock wait or a slow disk. */
const MAX_STALL_MS = 5_000;
/** Paces faster than this vary too much with the server's load to tell them apart. */
const MIN_PAUSE_MS = 250;
/** The factor by which a pace or a number of rows must stand out. */
const CONTRAST = 10;
/** How many transactions on each side a transaction is compared with. */
const NEIGHBOURS = 6;
const MIN_LENGTH = { oneSession: 3, severalSessions: 10 };
const SWEEP_INTERVAL_MS = 5_000;
/** Bounds the memory of all unfinished runs. */
const MAX_OPEN_RANGES = 400_000;

type Transactions = readonly ChangeTransaction[];

const pausesOf = (list: Transactions): number[] =>
  list.slice(1).map(({ committedAt }, at) => Math.abs(committedAt - (list[at]?.committedAt ?? 0)));
const median = (values: readonly number[]): number =>
  values.toSorted((a, b) => a - b)[(values.length - 1) >> 1] ?? 0;

/** True if a burst starts or ends between two lists of transactions. */
function changesPace(before: Transactions, after: Transactions): boolean {
  const pause = (after[0]?.committedAt ?? 0) - (before.at(-1)?.committedAt ?? Infinity);
  if (pause <= MIN_PAUSE_MS) return false;
  const bordersOn = (burst: readonly number[], other: readonly number[]): boolean => {
    const limit = Math.max(MIN_PAUSE_MS, CONTRAST * median(burst));
    return burst.length > 1 && (burst[0] ?? 0) <= limit && pause > limit &&
      (pause > MAX_STALL_MS || median(other) > limit);
  };
  const [earlier, later] = [pausesOf(before).reverse(), pausesOf(after)];
  return pause > MAX_PAUSE_MS || bordersOn(earlier, later) || bordersOn(later, earlier);
}

export class Run {
  readonly #options: RunOptions;
  readonly #totals = new RowTotals();
  #gtids: GtidSet | undefined = new GtidSet();
  #first: ChangeTransaction | undefined;
  #endAt = 0;
  #transactions = 0;
  #hasSeveralSessions = false;
  #isPartial = false;
  ranges = 0;

  constructor(options: RunOptions) {
    this.#options = options;
  }

  add(transaction: ChangeTransaction): this {
    const { change, committedAt, gtid, session } = transaction;
    // Listed times have whole milliseconds, and users copy them into --until.
    if (committedAt < this.#options.from || Math.floor(committedAt) > this.#options.to) {
      this.#isPartial = true;
      return this;
    }
    this.#first ??= transaction;
    this.#endAt = Math.max(this.#endAt, committedAt);
    this.#transactions++;
    const isSameSession = session !== undefined && session === this.#first.session;
    this.#hasSeveralSessions ||= this.#transactions > 1 && !isSameSession;
    this.#totals.add(change.counts, change.bytes, change.mayCascade);
    if (this.#gtids?.has({ source: gtid.source, number: gtid.number - 1n }) === false) {
      this.ranges++;
    }
    this.#gtids?.add(gtid);
    if (this.ranges > this.#options.maxRanges) this.dropGtids();
    return this;
  }

  dropGtids(): void {
    this.#gtids = undefined;
    this.ranges = 0;
  }

  report(): void {
    if (this.#first === undefined) return;
    this.#options.onChange({
      time: new Date(this.#first.committedAt).toISOString(),
      endTime: new Date(this.#endAt).toISOString(),
      gtid: formatGtid(this.#first.gtid),
      ...this.#gtids && { gtids: String(this.#gtids) },
      transactions: this.#transactions,
      ...this.#first.change,
      ...this.#totals.change,
      ...this.#hasSeveralSessions && { hasSeveralSessions: true },
      ...this.#isPartial && { isPartial: true },
    });
  }
}

type SeriesOptions = RunOptions & {
  readonly minLength: number;
  /** Gets the transactions that are too few for a run. */
  readonly onLeftover: (transaction: ChangeTransaction) => void;
};

/** Splits transactions of one shape into runs. */
class Series {
  readonly #options: SeriesOptions;
  readonly #ahead: ChangeTransaction[] = [];
  /** The last transactions of the current run, or all while they are too few for one. */
  #behind: ChangeTransaction[] = [];
  run: Run | undefined;

  constructor(options: SeriesOptions) {
    this.#options = options;
  }

  get lastAt(): number {
    return this.#ahead.at(-1)?.committedAt ?? 0;
  }

  /** No later leftover is older than this. */
  get undecidedSince(): number {
    return (!this.run && this.#behind[0] || this.#ahead[0])?.committedAt ?? Infinity;
  }

  add(transaction: ChangeTransaction): void {
    if (this.#ahead.push(transaction) > NEIGHBOURS) this.#placeNext();
  }

  end(): void {
    while (this.#ahead.length > 0) this.#placeNext();
    this.#endRun();
  }

  #placeNext(): void {
    if (changesPace(this.#behind, this.#ahead)) this.#endRun();
    const next = this.#ahead.shift();
    if (next === undefined) return;
    // A statement that has lost its WHERE must not vanish among its harmless neighbours.
    const others = [...this.#behind, ...this.#ahead];
    if (
      others.length > 0 && others.every(({ change }) => change.rows * CONTRAST < next.change.rows)
    ) {
      return new Run(this.#options).add(next).report();
    }
    this.#behind.push(next);
    if (this.run) {
      this.run.add(next);
      this.#behind = this.#behind.slice(-NEIGHBOURS);
    } else if (this.#behind.length === this.#options.minLength) {
      this.run = this.#behind.reduce((run, one) => run.add(one), new Run(this.#options));
    }
  }

  #endRun(): void {
    if (this.run) this.run.report();
    else this.#behind.forEach(this.#options.onLeftover);
    this.run = undefined;
    this.#behind = [];
  }
}

class SeriesByKey {
  readonly #options: SeriesOptions;
  readonly #series = new Map<string, Series>();

  constructor(options: SeriesOptions) {
    this.#options = options;
  }

  add(key: string, transaction: ChangeTransaction): void {
    this.#series.getOrInsertComputed(key, () => new Series(this.#options)).add(transaction);
  }

  /** Ends the series that have paused for too long, and returns the others. */
  endIdle(now: number): Series[] {
    for (const [key, series] of this.#series) {
      if (now - series.lastAt <= MAX_PAUSE_MS) continue;
      series.end();
      this.#series.delete(key);
    }
    return [...this.#series.values()];
  }
}

/**
 * Takes one history's transactions in the order of the log. Those that form no run within their
 * session, or whose session is unknown, are then compared across sessions, because a script may
 * reconnect for each statement.
 */
export class RunFinder {
  readonly #options: RunOptions;
  readonly #bySession: SeriesByKey;
  readonly #byShape: SeriesByKey;
  #leftovers: ChangeTransaction[] = [];
  #sweptAt = 0;

  constructor(options: RunOptions) {
    this.#options = options;
    this.#bySession = new SeriesByKey({
      ...options,
      minLength: MIN_LENGTH.oneSession,
      onLeftover: (one) => this.#leftovers.push(one),
    });
    this.#byShape = new SeriesByKey({
      ...options,
      minLength: MIN_LENGTH.severalSessions,
      onLeftover: (one) => new Run(options).add(one).report(),
    });
  }

  add(transaction: ChangeTransaction): void {
    const { change, committedAt, session, shape } = transaction;
    if (this.#options.each || change.kind === "DDL") {
      return new Run(this.#options).add(transaction).report();
    }
    if (Math.abs(committedAt - this.#sweptAt) > SWEEP_INTERVAL_MS) this.#sweep(committedAt);
    if (session === undefined) this.#leftovers.push(transaction);
    else this.#bySession.add(`${session} ${shape}`, transaction);
  }

  end(): void {
    this.#sweep(Infinity);
  }

  #sweep(now: number): void {
    this.#sweptAt = now;
    const open = this.#bySession.endIdle(now);
    const decidedUntil = open.reduce((at, series) => Math.min(at, series.undecidedSince), now);
    const leftovers = this.#leftovers.sort((a, b) => a.committedAt - b.committedAt);
    this.#leftovers = [];
    for (const one of leftovers) {
      if (one.committedAt < decidedUntil) this.#byShape.add(one.shape, one);
      else this.#leftovers.push(one);
    }
    const runs = [...open, ...this.#byShape.endIdle(decidedUntil)].flatMap(({ run }) => run ?? []);
    let ranges = 0;
    for (const run of runs.sort((a, b) => a.ranges - b.ranges)) {
      if ((ranges += run.ranges) > MAX_OPEN_RANGES) run.dropGtids();
    }
  }
}
