// Tells the applications' writes at a locked or former source from its heartbeats. A managed service
// keeps updating a table in the mysql schema, which the standby filters out anyway.

import type { Clock } from "../../base/clock.ts";
import { GtidSet } from "../../mysql/replication/gtid.ts";
import { type Session, sqlErrno } from "../../mysql/session.ts";
import {
  findInternalTransactions,
  readScanStart,
  type ScanStart,
} from "../../mysql/standby/extra-transactions.ts";
import type { SourceState } from "../../mysql/standby/source-state.ts";
import type { ReachableSource } from "./decide/facts.ts";

export type SourceWrites = Pick<
  ReachableSource,
  "heartbeats" | "lockedMs" | "quietMs" | "quietSince"
>;

type Watch = {
  readonly key: string;
  readonly since: number;
  quietSince: number;
  /** The transactions that need no classification, or have had it. */
  readonly known: GtidSet;
  readonly heartbeats: GtidSet;
  /** The last two positions. A transaction is logged before it counts as executed. */
  starts: readonly ScanStart[];
};

/** More transactions than this count as writes, because reading them would take too long. */
const MAX_TRANSACTIONS_TO_READ = 100_000;
const UNLOCKED: SourceWrites = { heartbeats: "", lockedMs: 0, quietMs: 0, quietSince: Infinity };

export class SourceWriteWatcher {
  readonly #clock: Clock;
  #watch: Watch | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Starts the quiet period again. Known heartbeats stay known, because logs get purged. */
  reset(): void {
    if (this.#watch !== undefined) this.#watch = { ...this.#watch, key: "" };
  }

  /**
   * `readAt` is the time before `state` was read. `taken` is the Cluster's GTID set once it has taken
   * over. A peer's later transactions are not watched, because it ends its clients' sessions.
   * @throws SqlError
   */
  async update(
    session: Session,
    state: SourceState,
    { isPeer, readAt, taken }: { isPeer: boolean; readAt: number; taken: string | undefined },
  ): Promise<SourceWrites> {
    if (!state.isReadOnly && taken === undefined) {
      this.reset();
      return UNLOCKED;
    }
    const key = `${state.uuid} ${state.isReadOnly}`;
    if (this.#watch?.key !== key) {
      // The quiet period begins after this position, so no earlier part of a log has to be read.
      const start = isPeer ? undefined : await readScanStart(session).catch(ifRefused(undefined));
      const known = new GtidSet(taken ?? state.executed);
      const heartbeats = this.#watch?.heartbeats ?? new GtidSet();
      known.addAll(heartbeats);
      if (start !== undefined && taken === undefined) known.addAll(start.before);
      const since = this.#clock.monotonic();
      this.#watch = {
        key,
        since,
        quietSince: since,
        known,
        heartbeats,
        starts: start ? [start] : [],
      };
    }
    const watch = this.#watch;
    if (!isPeer) await this.#classify(session, watch, new GtidSet(state.executed));
    const heartbeats = watch.heartbeats.toString();
    if (!state.isReadOnly) return { ...UNLOCKED, heartbeats };
    const { quietSince, since } = watch;
    return {
      heartbeats,
      quietSince,
      lockedMs: this.#clock.monotonic() - since,
      quietMs: Math.max(0, readAt - quietSince),
    };
  }

  async #classify(session: Session, watch: Watch, executed: GtidSet): Promise<void> {
    const added = executed.minus(watch.known);
    if (added.size === 0) return;
    const internal = added.size > MAX_TRANSACTIONS_TO_READ
      ? new GtidSet()
      : await findInternalTransactions(session, added, { hint: watch.starts[0] }).catch(
        ifRefused(new GtidSet()),
      );
    const start = await readScanStart(session).catch(ifRefused(undefined));
    if (start !== undefined) watch.starts = [...watch.starts.slice(-1), start];
    watch.known.addAll(added);
    watch.heartbeats.addAll(internal);
    if (!internal.contains(added)) watch.quietSince = this.#clock.monotonic();
  }
}

/** If the source refuses to show its log, its transactions count as writes. */
function ifRefused<T>(fallback: T): (error: unknown) => T {
  return (error) => {
    if (sqlErrno(error) === undefined) throw error;
    return fallback;
  };
}
