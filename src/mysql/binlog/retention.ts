// Pure: which binary logs a member purges. The logs keep to a share of the volume, and the oldest go
// first. A log that the archive or another member needs stays until the volume is at risk.
// deploy/configure.md has the same rules for users.

import { between } from "../config/cache-sizes.ts";

const MIB = 2 ** 20;
const GIB = 2 ** 30;

export type LogFile = { readonly number: number; readonly bytes: number };

/** The archive or another member, and the number of the oldest log that it needs. */
export type LogReader = { readonly name: string; readonly needsFrom: number };

export type RetentionFacts = {
  /** The oldest first; the server writes to the last one. */
  readonly logs: readonly LogFile[];
  /** The smaller of the file system's size and the claim's. */
  readonly capacity: number;
  /** Of the file system, which can be a node's whole disk. */
  readonly free: number;
  readonly readers: readonly LogReader[];
  /** ONLINE with quorum, or RECOVERING. */
  readonly isInGroup: boolean;
};

export type Retention = {
  /** The logs before this number are purged; undefined if none is. */
  readonly keepFrom: number | undefined;
  /** The readers that lose logs by this. */
  readonly givenUp: readonly string[];
  /** The readers for which the logs stay above their share. */
  readonly retainedFor: readonly string[];
};

export type LogBudget = {
  readonly share: number;
  /** max_binlog_size. */
  readonly file: number;
  /** With less free space the volume is at risk. */
  readonly reserve: number;
};

export function logBudget(capacity: number): LogBudget {
  return {
    share: capacity / 4,
    file: between(capacity / 64, MIB, GIB),
    reserve: Math.min(capacity / 4, Math.max(GIB, capacity / 20)),
  };
}

export function decideRetention(facts: RetentionFacts): Retention {
  const { capacity, isInGroup, logs, readers } = facts;
  const { file, reserve, share } = logBudget(capacity);
  const before = logs.reduce((sum, { bytes }) => sum + bytes, 0);
  const givenUp = new Set<string>();
  let total = before;
  let keepFrom: number | undefined;
  for (const { bytes, number } of logs.slice(0, -1)) {
    // Purging the last few logs would cost a clone or a gap in the archive, and free almost nothing.
    if (total <= 2 * file) break;
    // Nothing enforces the claim's size on a host folder, so the logs must also fit into that.
    const free = Math.min(facts.free + before - total, capacity - total);
    const isOverShare = total > share;
    const isAtRisk = free < reserve;
    const isAlmostFull = free < reserve / 4;
    const needing = readers.filter(({ needsFrom }) => needsFrom <= number).map(({ name }) => name);
    // Outside the group a log can hold the only copy of a transaction, which recovery plans read.
    const mayPurge = needing.length === 0
      ? isAlmostFull || isInGroup && (isOverShare || isAtRisk)
      : isInGroup && (isAlmostFull || isOverShare && isAtRisk);
    if (!mayPurge) {
      const retainedFor = isInGroup && isOverShare ? needing : [];
      return { keepFrom, givenUp: [...givenUp], retainedFor };
    }
    for (const name of needing) givenUp.add(name);
    total -= bytes;
    keepFrom = number + 1;
  }
  return { keepFrom, givenUp: [...givenUp], retainedFor: [] };
}
