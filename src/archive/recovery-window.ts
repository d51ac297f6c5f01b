// Pure: computes a backup's recovery window, the range of times that it can be restored to. It
// follows the rules of backup/archive/recovery-chain.ts, but uses only the archive's metadata and
// chunk names, not the content of the logs. So the window may be shorter than what a restore can
// reach, but is never longer.

import { contiguousBytes } from "../api/backup/log-archive.ts";
import { formatExactTime } from "../base/clock.ts";
import { GtidSet, parseGtidSet } from "../mysql/replication/gtid.ts";
import type { ArchivedLogWithChunks, BinaryLogArchiveIndex } from "./archive-index.ts";
import { type GtidsAtOffset, LogChain } from "./log-chain.ts";

export type BackupRecoveryWindow = {
  /** The time of the backup. */
  readonly earliest: string;
  /**
   * The last restorable time. It is absent if the archive's metadata cannot confirm any time from
   * `earliest` on.
   */
  readonly latest?: string;
  /**
   * A time after `latest` that may also be restorable. Stored data up to 0.2.0: it is set when the
   * metadata of such logs cannot rule out a gap. Only downloading those logs can confirm this time.
   */
  readonly unconfirmedLatest?: string;
  /**
   * Why the backup cannot be restored up to the Cluster's newest writes:
   *   - noArchive: no binary logs were archived for this backup.
   *   - gap: the archive lacks some transactions.
   *   - superseded: the Cluster's data was later replaced, or the Cluster was re-created.
   *   - unreplayable: the archive has a transaction that a replay cannot apply.
   *   - closed: the Cluster's archive was moved to another storage or turned off.
   */
  readonly limit?: "noArchive" | "gap" | "superseded" | "unreplayable" | "closed";
};

type ReachedTime = {
  readonly time: number;
  readonly isAtEnd: boolean;
  readonly recovered: GtidSet;
};

export function deriveRecoveryWindow(
  index: BinaryLogArchiveIndex<ArchivedLogWithChunks>,
  backup: { readonly copiedAt: string; readonly gtidExecuted: string },
): BackupRecoveryWindow {
  const start = Date.parse(backup.copiedAt);
  const earliest = formatExactTime(start);
  if (index.logs.length === 0) return { earliest, limit: "noArchive" };
  const proven = findReachableTime(index, backup.gtidExecuted, { trustsUnanchored: false });
  const possible = findReachableTime(index, backup.gtidExecuted, { trustsUnanchored: true });
  const held = new GtidSet(backup.gtidExecuted);
  const stops = (index.stops ?? []).filter(({ gtids }) => !held.contains(new GtidSet(gtids)));
  const beforeStop = Math.min(...stops.map(({ until }) => Date.parse(until) - 1));
  const latest = Math.min(proven.time, beforeStop);
  const unconfirmed = Math.min(possible.time, beforeStop);
  const ended = index.isSuperseded ? "superseded" : index.isClosed ? "closed" : undefined;
  const isStopped = stops.length > 0 && (possible.isAtEnd || beforeStop < possible.time);
  const limit = isStopped ? "unreplayable" : possible.isAtEnd ? ended : "gap";
  const isUnconfirmed = unconfirmed > latest && unconfirmed >= start;
  return {
    earliest,
    ...(latest >= start && { latest: formatExactTime(latest) }),
    ...(isUnconfirmed && { unconfirmedLatest: formatExactTime(unconfirmed) }),
    ...(limit !== undefined && { limit }),
  };
}

export function findReachableTime(
  index: BinaryLogArchiveIndex<ArchivedLogWithChunks>,
  backupGtids: string,
  { trustsUnanchored }: { readonly trustsUnanchored: boolean },
): ReachedTime {
  const { head, logs } = index;
  const chain = new LogChain(index, backupGtids);
  const { recovered, unread } = chain;
  let isIntact = true;
  for (let log = chain.next(); log !== undefined; log = chain.next()) {
    const records = chain.recordsOf(log);
    const stored = contiguousBytes(log.chunks);
    const covered = records.filter(({ bytes }) => bytes <= stored);
    const isUsable = trustsUnanchored || isKnownGapFree(log, covered, recovered);
    for (const { gtids } of isUsable ? covered : []) recovered.addAll(new GtidSet(gtids));
    const hasHole = log.chunks.some(({ to }) => to > stored);
    isIntact &&= isUsable && !hasHole && covered.length === records.length;
  }
  const { isLast, time } = chain.findCheckpoint();
  if (head === undefined || !isLast) return { time, isAtEnd: false, recovered };
  if ("gtids" in head) return { time, isAtEnd: true, recovered };
  // Stored data up to 0.2.0: the newest checkpoint (`head`) has a time but no GTID set. Without
  // GTIDs to compare, trust that time only if every log is intact.
  const isAtEnd = isIntact && unread.size === 0 && logs.at(-1)?.begin?.log === undefined;
  return { time: isAtEnd ? Math.max(time, Date.parse(head.until)) : time, isAtEnd, recovered };
}

/**
 * True if the metadata proves that no transaction is missing between `recovered` and this log.
 *
 * A gap normally shows in `begin.previous`, the GTID set that precedes the log.
 * Stored data up to 0.2.0: that field is empty even for a cloned server, which does have preceding
 * transactions. A restore accepts such a log only if the log's first transaction is in `recovered`.
 *
 * This function sees only GTID sets from the metadata (`covered`), not the log itself. Any interval
 * in such a set could start with the log's first transaction. So the first GTID of every interval
 * must be in `recovered`.
 */
function isKnownGapFree(
  { begin, end }: ArchivedLogWithChunks,
  covered: readonly GtidsAtOffset[],
  recovered: GtidSet,
): boolean {
  if (begin?.log !== undefined || begin?.previous !== "" || end?.after === "") return true;
  return covered.some(({ gtids }) => {
    const intervals = parseGtidSet(gtids) ?? [];
    return intervals.length > 0 &&
      intervals.every(({ first, source, tag }) =>
        recovered.has({ source: tag === "" ? source : `${source}:${tag}`, number: first })
      );
  });
}
