// Pure: decides which binary logs a member purges. The logs are limited to a share of the volume,
// and the oldest are purged first. A log that the archive or another member needs is kept until the
// volume runs low on space. deploy/docs/configure.md has the same rules for users.

import { clampSize } from "../config/cache-sizes.ts";

const MIB = 2 ** 20;
const GIB = 2 ** 30;

export type LogFile = { readonly number: number; readonly bytes: number };

/** A consumer of binary logs (the archiver or another member), and the oldest log that it needs. */
export type LogConsumer = { readonly name: string; readonly needsFrom: number };

export type LogRetentionInput = {
  /** The server's binary logs, oldest first. The last one is the active log. */
  readonly logs: readonly LogFile[];
  /** The volume's size in bytes: the file system's size or the PVC's size, whichever is smaller. */
  readonly capacity: number;
  /** Free bytes of the file system, which may be the node's entire disk. */
  readonly free: number;
  readonly readers: readonly LogConsumer[];
  /** True if the member is RECOVERING, or is ONLINE in a group with quorum. */
  readonly isInGroup: boolean;
};

export type Retention = {
  /** Logs with a lower number are purged. Undefined if nothing is purged. */
  readonly keepFrom: number | undefined;
  /** The names of the consumers (archiver or members) that still need a log that is purged. */
  readonly givenUp: readonly string[];
  /**
   * The names of the consumers that keep logs from being purged although the logs exceed their size
   * limit.
   */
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

export function computeLogSpaceLimits(capacity: number): BinaryLogSpaceLimits {
  return {
    share: capacity / 4,
    file: clampSize(capacity / 64, MIB, GIB),
    reserve: Math.min(capacity / 4, Math.max(GIB, capacity / 20)),
  };
}

export function decideRetention(facts: LogRetentionInput): Retention {
  const { capacity, isInGroup, logs, readers } = facts;
  const { file, reserve, share } = computeLogSpaceLimits(capacity);
  const before = logs.reduce((sum, { bytes }) => sum + bytes, 0);
  const givenUp = new Set<string>();
  let total = before;
  let keepFrom: number | undefined;
  for (const { bytes, number } of logs.slice(0, -1)) {
    // Stop once the logs take up no more than two full files. Purging those would free almost
    // nothing, and could force a lagging member to clone or leave a gap in the archive.
    if (total <= 2 * file) break;
    // Limit the free space to what is left of the PVC's size. On a hostPath volume, the file system
    // reports the free space of the node's entire disk.
    const free = Math.min(facts.free + before - total, capacity - total);
    const isOverShare = total > share;
    const isAtRisk = free < reserve;
    const isAlmostFull = free < reserve / 4;
    const waitingReaders = readers.filter(({ needsFrom }) => needsFrom <= number).map(({ name }) =>
      name
    );
    // A server outside the group purges logs only when its volume is almost full. Its logs may hold
    // the only copy of a transaction, which may be needed to recover from an outage.
    const mayPurge = waitingReaders.length === 0
      ? isAlmostFull || isInGroup && (isOverShare || isAtRisk)
      : isInGroup && (isAlmostFull || isOverShare && isAtRisk);
    if (!mayPurge) {
      const retainedFor = isInGroup && isOverShare ? waitingReaders : [];
      return { keepFrom, givenUp: [...givenUp], retainedFor };
    }
    for (const name of waitingReaders) givenUp.add(name);
    total -= bytes;
    keepFrom = number + 1;
  }
  return { keepFrom, givenUp: [...givenUp], retainedFor: [] };
}
