// Pure: computes a backup's recovery window, the range of times that it can be restored to. It
// follows the rules of point-in-time/recovery-chain.ts, but uses only the archive's metadata and
// chunk names, not the content of the logs. So the window may be shorter than what a restore can
// reach, but is never longer.

import { type ArchiveCheckpoint, archivedLogId } from "../../api/backup/log-archive.ts";
import { parseGtidSet } from "../../mysql/replication/gtid.ts";
import { GtidSet } from "../../mysql/replication/gtid-set.ts";
import type {
  ArchivedLogWithMetadata,
  BinaryLogArchiveIndex,
} from "../point-in-time/archive-index.ts";
import type { RecoveryBaseBackup } from "../point-in-time/recovery-chain.ts";
import { formatExactTime } from "../point-in-time/target.ts";

export type BackupRecoveryWindow = {
  /** The time of the backup. */
  readonly earliest: string;
  /**
   * The last restorable time. Absent if the archive's metadata does not prove that any time at or
   * after `earliest` is restorable.
   */
  readonly latest?: string;
  /**
   * A time after `latest` that may also be restorable. Only downloading the logs can confirm it,
   * because an earlier operator release archived them with too little metadata.
   */
  readonly unconfirmedLatest?: string;
  /** Why the window does not reach the Cluster's last archived write. */
  readonly limit?: "noArchive" | "gap" | "superseded";
};

type GtidsAtOffset = Pick<ArchiveCheckpoint, "bytes" | "gtids">;
type ReachedTime = { readonly time: number; readonly isAtEnd: boolean };

export function deriveRecoveryWindow(
  index: BinaryLogArchiveIndex,
  backup: RecoveryBaseBackup,
): BackupRecoveryWindow {
  const start = Date.parse(backup.copiedAt);
  const earliest = formatExactTime(start);
  if (index.logs.length === 0) return { earliest, limit: "noArchive" };
  const proven = findReachableTime(index, backup, { trustsUnanchored: false });
  const possible = findReachableTime(index, backup, { trustsUnanchored: true });
  const limit = !possible.isAtEnd ? "gap" : index.isSuperseded ? "superseded" : undefined;
  const isUnconfirmed = possible.time > proven.time && possible.time >= start;
  return {
    earliest,
    ...(proven.time >= start && { latest: formatExactTime(proven.time) }),
    ...(isUnconfirmed && { unconfirmedLatest: formatExactTime(possible.time) }),
    ...(limit !== undefined && { limit }),
  };
}

function findReachableTime(
  { checkpoints, head, logs }: BinaryLogArchiveIndex,
  backup: RecoveryBaseBackup,
  { trustsUnanchored }: { readonly trustsUnanchored: boolean },
): ReachedTime {
  const recovered = new GtidSet(backup.gtidExecuted);
  const holds = (gtids: string): boolean => recovered.contains(new GtidSet(gtids));
  const checkpointsOf = Map.groupBy(checkpoints, ({ log }) => log);
  const unread = new Set(logs.filter(({ end }) => !(end && holds(end.after))));
  const next = (): ArchivedLogWithMetadata | undefined => {
    for (const log of unread) if (log.begin && holds(log.begin.previous)) return log;
    return undefined;
  };
  let isIntact = true;
  for (let log = next(); log !== undefined; log = next()) {
    unread.delete(log);
    const records: GtidsAtOffset[] = [...checkpointsOf.get(archivedLogId(log.folder)) ?? []];
    if (log.end !== undefined) records.push({ gtids: log.end.after, bytes: log.end.bytes });
    const stored = contiguousBytes(log);
    const covered = records.filter(({ bytes }) => bytes <= stored);
    const isUsable = trustsUnanchored || isKnownGapFree(log, covered, recovered);
    for (const { gtids } of isUsable ? covered : []) recovered.addAll(new GtidSet(gtids));
    const hasHole = log.chunks.some(({ to }) => to > stored);
    isIntact &&= isUsable && !hasHole && covered.length === records.length;
  }
  let time = -Infinity;
  const byTime = checkpoints.toSorted((a, b) => Date.parse(a.until) - Date.parse(b.until));
  const firstMissed = byTime.findIndex(({ gtids }) => !holds(gtids));
  for (const { until } of firstMissed < 0 ? byTime : byTime.slice(0, firstMissed)) {
    time = Date.parse(until);
  }
  if (head === undefined || firstMissed >= 0) return { time, isAtEnd: false };
  if ("gtids" in head) return { time, isAtEnd: true };
  // Operator release 696730c recorded the archive's end as a time without a GTID set. That time is
  // restorable only if every log can be read to its end.
  const isAtEnd = isIntact && unread.size === 0 && logs.at(-1)?.begin?.log === undefined;
  return { time: isAtEnd ? Math.max(time, Date.parse(head.until)) : time, isAtEnd };
}

function contiguousBytes({ chunks }: ArchivedLogWithMetadata): number {
  return chunks.reduce((end, { from, to }) => from <= end ? Math.max(end, to) : end, 0);
}

/**
 * True if there is certainly no gap between the transactions in `recovered` and this log.
 *
 * Each log's metadata has `previous`, the GTID set that precedes the log. Earlier operator releases
 * left `previous` empty even for a cloned server, which can hide a gap. A restore accepts such a
 * log only if the log's first transaction is already recovered.
 *
 * This function cannot read the log, so it does not know which transaction is the first. It
 * therefore checks every candidate: the first GTID of each interval in `covered`.
 */
function isKnownGapFree(
  { begin, end }: ArchivedLogWithMetadata,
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
