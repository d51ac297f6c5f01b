// Tells the applications' writes at a locked or former source from its heartbeats. A managed service
// keeps updating a table in the mysql schema, which the standby filters out anyway.

import type { Clock } from "../../../base/clock.ts";
import { GtidSet } from "../../../mysql/replication/gtid-set.ts";
import { type Session, sqlErrno } from "../../../mysql/session.ts";
import {
  findInternalTransactions,
  readScanStart,
  type ScanStart,
} from "../../../mysql/source/extra-transactions.ts";
import type { SourceState } from "../../../mysql/source/source-state.ts";
import type { ReachableSource } from "../../replica/facts.ts";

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
    const now = this.#clock.monotonic();
    if (this.#watch?.key !== key) {
      const known = new GtidSet(taken ?? state.executed);
      const heartbeats = this.#watch?.heartbeats ?? new GtidSet();
      known.addAll(heartbeats);
      this.#watch = { key, since: now, quietSince: now, known, heartbeats, starts: [] };
    }
    const watch = this.#watch;
    if (!isPeer) await this.#classify(session, watch, new GtidSet(state.executed));
    const heartbeats = watch.heartbeats.toString();
    if (!state.isReadOnly) return { ...UNLOCKED, heartbeats };
    const { quietSince, since } = watch;
    return {
      heartbeats,
      quietSince,
      lockedMs: now - since,
      quietMs: Math.max(0, readAt - quietSince),
    };
  }

  async #classify(session: Session, watch: Watch, executed: GtidSet): Promise<void> {
    const added = executed.minus(watch.known);
    if (added.size === 0 && watch.starts.length > 0) return;
    const internal = new GtidSet();
    try {
      if (added.size > 0 && added.size <= MAX_TRANSACTIONS_TO_READ) {
        internal.addAll(await findInternalTransactions(session, added, watch.starts[0]));
      }
      watch.starts = [...watch.starts.slice(-1), await readScanStart(session)];
    } catch (error) {
      // If the source refuses to show its log, the transactions count as writes.
      if (sqlErrno(error) === undefined) throw error;
    }
    watch.known.addAll(added);
    watch.heartbeats.addAll(internal);
    if (!internal.contains(added)) watch.quietSince = this.#clock.monotonic();
  }
}
