// Looks for transactions that a replay cannot apply, in a binary log that is being archived. Each
// one is recorded as a gap, so that the recovery window starts only at the next backup.
//
// Every byte is scanned once, before it is uploaded. Row events are skipped by their headers.

import { recordGap } from "../../../archive/gaps.ts";
import { formatTime } from "../../../base/clock.ts";
import { describeError } from "../../../base/errors.ts";
import { BinlogScanner, type BinlogTransaction } from "../../../mysql/archive/file.ts";
import {
  findReplayObstacle,
  mayOpenViews,
  readViewsOnMetadata,
  REPLAY_OBSTACLES,
} from "../../../mysql/archive/replay-obstacles.ts";
import { isTimeout } from "../../../mysql/dictionary/pace.ts";
import { formatGtid, GtidSet } from "../../../mysql/replication/gtid.ts";
import type { Session } from "../../../mysql/session.ts";
import type { ObjectStore } from "../../../objectstore/object-store.ts";
import type { ContextFields } from "../../context.ts";
import { readLogPieces } from "./read-log.ts";

export type LogInspectorOptions = ContextFields<"clock" | "log"> & {
  readonly signal: AbortSignal;
  readonly openRootSession: () => Promise<Session>;
  /** Called after a gap has been recorded. */
  readonly onGap: () => void;
};

export type InspectedLog = {
  readonly store: ObjectStore;
  readonly epochFolder: string;
  readonly path: string;
  /** The GTID set before this log. */
  readonly previous: string;
  /** The offset of a transaction up to which the log was inspected earlier, or 0. */
  readonly inspected: number;
};

/** Enough for the log's first event, which tells the scanner whether events have checksums. */
const HEAD_BYTES = 256;
const UNCHECKED = "may not be replayable: listing the views that it can depend on timed out";

export class BinlogInspector {
  readonly #options: LogInspectorOptions;
  readonly #log: InspectedLog;
  readonly #scanner = new BinlogScanner((transaction) => this.#take(transaction));
  #scanned = 0;
  /** The scanned transactions that need a closer look. They are kept until that has succeeded. */
  #pending: BinlogTransaction[] = [];
  #lastCommit = 0;
  #isUnreadable = false;

  constructor(options: LogInspectorOptions, log: InspectedLog) {
    this.#options = options;
    this.#log = log;
  }

  /** Inspects the log up to the offset `until`. @throws StoreError */
  async inspect(until: number): Promise<void> {
    const found = await this.#findObstacles(until);
    const [first] = found;
    if (first !== undefined) {
      const gtids = new GtidSet(found.map(({ gtid }) => formatGtid(gtid)).join());
      const cause = `transaction ${formatGtid(first.gtid)} ${first.problem}`;
      await this.#recordGap({ gtids, cause, at: first.committedAt });
    }
    this.#pending = [];
  }

  /** Whether a replay can apply what the log adds to `held`. Records nothing. */
  async isReplayable(until: number, held: GtidSet): Promise<boolean> {
    return (await this.#findObstacles(until)).every(({ gtid }) => held.has(gtid)) &&
      !this.#isUnreadable;
  }

  async #findObstacles(until: number): Promise<(BinlogTransaction & { problem: string })[]> {
    const { inspected } = this.#log;
    if (this.#scanned === 0 && inspected > HEAD_BYTES) {
      await this.#scan(HEAD_BYTES);
      this.#scanner.skipTo(this.#scanned = inspected);
    }
    await this.#scan(until);
    const needsViews = this.#pending.some(({ statement }) => statement && mayOpenViews(statement));
    const views = needsViews ? await this.#readViewsOnMetadata() : [];
    return this.#pending.flatMap(
      (transaction): (BinlogTransaction & { problem: string })[] => {
        const { statement } = transaction;
        const obstacle = findReplayObstacle(transaction, views ?? []);
        if (obstacle !== undefined) {
          return [{ ...transaction, problem: REPLAY_OBSTACLES[obstacle] }];
        }
        const isUnchecked = views === undefined && statement !== undefined &&
          mayOpenViews(statement);
        return isUnchecked ? [{ ...transaction, problem: UNCHECKED }] : [];
      },
    );
  }

  /**
   * Call with the server's GTID set after each upload. A restore cannot read past damage either, so
   * in a damaged log the gap grows until the log ends.
   * @throws StoreError
   */
  async noteUploaded(executed: string): Promise<void> {
    if (!this.#isUnreadable) return;
    const cause = "one of the primary's binary logs is damaged";
    await this.#recordGap({ gtids: new GtidSet(executed), cause, at: this.#lastCommit });
  }

  /**
   * Returns undefined if the query does not finish. Archiving must go on even then, and if root
   * cannot log in or mysqld has exited.
   */
  async #readViewsOnMetadata(): Promise<string[] | undefined> {
    const { log, openRootSession } = this.#options;
    let isConnected = false;
    try {
      using session = await openRootSession();
      isConnected = true;
      return await readViewsOnMetadata(session);
    } catch (error) {
      log.warn("cannot list the views on the metadata schema", { err: describeError(error) });
      return isConnected && isTimeout(error) ? undefined : [];
    }
  }

  async #scan(until: number): Promise<void> {
    if (this.#isUnreadable) return;
    for await (const piece of readLogPieces(this.#log.path, this.#scanned, until)) {
      this.#scanned += piece.length;
      try {
        this.#scanner.push(piece);
      } catch (error) {
        this.#options.log.warn("a binary log is damaged", { err: describeError(error) });
        this.#isUnreadable = true;
        return;
      }
    }
  }

  #take(transaction: BinlogTransaction): void {
    const { committedAt, statement } = transaction;
    this.#lastCommit = committedAt;
    const dependsOnViews = statement !== undefined && mayOpenViews(statement);
    if (dependsOnViews || findReplayObstacle(transaction)) this.#pending.push(transaction);
  }

  async #recordGap(gap: ReplayGap): Promise<void> {
    if (await recordReplayGap(gap, this.#log, this.#options)) this.#options.onGap();
  }
}

/** `at` is the first commit time of `gtids`, in milliseconds since 1970. */
type ReplayGap = { readonly at: number; readonly cause: string; readonly gtids: GtidSet };

/** Returns false if the gap was recorded before. @throws StoreError */
export async function recordReplayGap(
  { at, cause, gtids }: ReplayGap,
  { epochFolder, previous, store }: Pick<InspectedLog, "epochFolder" | "previous" | "store">,
  { clock, log, signal }: Pick<LogInspectorOptions, "clock" | "log" | "signal">,
): Promise<boolean> {
  const stop = { until: new Date(at).toISOString(), gtids: String(gtids) };
  // The earlier transactions fill the holes between the GTIDs, which keeps the set short.
  const covered = new GtidSet(previous);
  covered.addAll(gtids);
  const gap = { until: formatTime(clock.now() + 999), gtids: String(covered), cause, stop };
  const isNew = await recordGap({ epochFolder, store }, gap, signal);
  if (isNew) log.warn("point-in-time recovery needs a new backup", { cause });
  return isNew;
}
