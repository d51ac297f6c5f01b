// Pure: decides which binary logs a member purges. The logs are limited to a share of the volume,
// and the oldest are purged first. A log that the archive or another member needs is kept until the
// volume runs low on space. If an application may read the logs, they exceed their share while an
// in-place Restore would still fit. deploy/docs/configure.md has the same rules for users.

import { clampAndRoundToMiB } from "../config/sizing.ts";

const MIB = 2 ** 20;
const GIB = 2 ** 30;

export type BinlogFile = { readonly number: number; readonly bytes: number };

/** A consumer of binary logs (the archiver or another member), and the oldest log that it needs. */
export type BinlogConsumer = { readonly name: string; readonly needsFrom: number };

export type BinlogRetentionInput = {
  /** The server's binary logs, oldest first. The last one is the active log. */
  readonly logs: readonly BinlogFile[];
  /** The volume's size in bytes: the file system's size or the PVC's size, whichever is smaller. */
  readonly capacity: number;
  /** Free bytes of the file system, which may be the node's entire disk. */
  readonly free: number;
  readonly readers: readonly BinlogConsumer[];
  /** True if the member is catching up, or is ONLINE in a group with quorum. */
  readonly isInGroup: boolean;
  /** Set if an application may read the logs: the bytes of the data, and of all files but the logs. */
  readonly forApplications?: { readonly data: number; readonly occupied: number } | undefined;
};

export type BinlogPurgeDecision = {
  /** Logs with a lower number are purged. Undefined if nothing is purged. */
  readonly keepFrom: number | undefined;
  /** The consumers (archiver or members) that will lose a log that they still need, by name. */
  readonly givenUp: readonly string[];
  /** The names of the consumers that still need old logs, and so keep the total over its limit. */
  readonly retainedFor: readonly string[];
};

export type BinaryLogSpaceLimits = {
  /** How many bytes of the volume the binary logs may use. */
  readonly share: number;
  /** The size of one binary log file in bytes, used as max_binlog_size. */
  readonly file: number;
  /** The volume counts as low on space when it has fewer free bytes than this. */
  readonly reserve: number;
};

export function computeBinlogSpaceLimits(capacity: number): BinaryLogSpaceLimits {
  return {
    share: capacity / 4,
    file: clampAndRoundToMiB(capacity / 64, MIB, GIB),
    reserve: Math.min(capacity / 4, Math.max(GIB, capacity / 20)),
  };
}

/**
 * True if less than half of the reserve is free. That is the time to warn, because needed logs are
 * purged once less than a quarter of it is free.
 */
export function isVolumeSpaceLow(facts: BinlogRetentionInput): boolean {
  return usableBytes(facts) < computeBinlogSpaceLimits(facts.capacity).reserve / 2;
}

/**
 * The free space, limited to what the logs leave of the PVC's size. On a hostPath volume, the file
 * system reports the free space of the node's entire disk.
 */
function usableBytes({ capacity, free, logs }: BinlogRetentionInput): number {
  return Math.min(free, capacity - totalBytes(logs));
}

export function totalBytes(logs: readonly BinlogFile[]): number {
  return logs.reduce((sum, { bytes }) => sum + bytes, 0);
}

export function decideBinlogPurge(facts: BinlogRetentionInput): BinlogPurgeDecision {
  const { capacity, forApplications, isInGroup, logs, readers } = facts;
  const { file, reserve, share } = computeBinlogSpaceLimits(capacity);
  const givenUp = new Set<string>();
  let total = totalBytes(logs);
  let free = usableBytes(facts);
  let keepFrom: number | undefined;
  for (const { bytes, number } of logs.slice(0, -1)) {
    // Stop purging once the remaining logs are no larger than two full files. Purging further would
    // free almost nothing. It could also force a lagging member to clone, or leave a gap in the
    // archive.
    if (total <= 2 * file) break;
    const isKeptForApplications = forApplications !== undefined &&
      Math.min(free, capacity - forApplications.occupied - total) > forApplications.data + reserve;
    const isOverShare = total > share && !isKeptForApplications;
    const isAtRisk = free < reserve;
    const isAlmostFull = free < reserve / 4;
    const waitingReaders = readers.filter(({ needsFrom }) => needsFrom <= number).map(({ name }) =>
      name
    );
    // A server outside the group may hold the only copy of a transaction, which may be needed to
    // recover from an outage. So it purges a log only if the volume is almost full and no consumer
    // needs the log.
    const mayPurge = waitingReaders.length === 0
      ? isAlmostFull || isInGroup && (isOverShare || isAtRisk)
      : isInGroup && (isAlmostFull || isOverShare && isAtRisk);
    if (!mayPurge) {
      const retainedFor = isInGroup && isOverShare ? waitingReaders : [];
      return { keepFrom, givenUp: [...givenUp], retainedFor };
    }
    for (const name of waitingReaders) givenUp.add(name);
    total -= bytes;
    free += bytes;
    keepFrom = number + 1;
  }
  return { keepFrom, givenUp: [...givenUp], retainedFor: [] };
}
