// Pure: the order in which archived logs continue a backup, and the time that they are known to
// reach. A restore adds each log's transactions. `backup list` adds what the metadata records.

import { type ArchiveCheckpoint, archivedLogId } from "../api/backup/log-archive.ts";
import { GtidSet } from "../mysql/replication/gtid.ts";
import type { ArchivedLogWithMetadata, BinaryLogArchiveIndex } from "./archive-index.ts";

/** A byte offset in a log, and the server's executed GTID set at that offset. */
export type GtidsAtOffset = Pick<ArchiveCheckpoint, "bytes" | "gtids">;

export class LogChain<Log extends ArchivedLogWithMetadata> {
  readonly recovered: GtidSet;
  /** The logs that may still be needed. */
  readonly unread: Set<Log>;
  readonly #byTime: readonly ArchiveCheckpoint[];
  readonly #byLog: ReadonlyMap<string, readonly ArchiveCheckpoint[]>;

  constructor({ checkpoints, logs }: BinaryLogArchiveIndex<Log>, backupGtids: string) {
    this.recovered = new GtidSet(backupGtids);
    this.unread = new Set(logs.filter(({ end }) => !(end && this.holds(end.after))));
    this.#byTime = checkpoints.toSorted((a, b) => Date.parse(a.until) - Date.parse(b.until));
    this.#byLog = Map.groupBy(checkpoints, ({ log }) => log);
  }

  holds(gtids: string): boolean {
    return this.recovered.contains(new GtidSet(gtids));
  }

  /**
   * A log is next once every transaction that precedes it is recovered. The times in the logs' names
   * cannot give the order, because an old and a new primary may start uploads in the same second.
   */
  next(): Log | undefined {
    for (const log of this.unread) {
      if (log.begin === undefined || !this.holds(log.begin.previous)) continue;
      this.unread.delete(log);
      return log;
    }
    return undefined;
  }

  /** What the checkpoints and `end.json` record about a log. */
  recordsOf({ end, folder }: Log): readonly GtidsAtOffset[] {
    const own = this.#byLog.get(archivedLogId(folder)) ?? [];
    return end === undefined ? own : [...own, { gtids: end.after, bytes: end.bytes }];
  }

  /** The time of the checkpoint before the first one that is not recovered, or -Infinity. */
  findCheckpoint(): { time: number; isLast: boolean } {
    const missed = this.#byTime.findIndex(({ gtids }) => !this.holds(gtids));
    const reached = missed < 0 ? this.#byTime.at(-1) : this.#byTime[missed - 1];
    return { time: reached ? Date.parse(reached.until) : -Infinity, isLast: missed < 0 };
  }
}
