// Pure: judges a primary's commits from repeated samples of those that are still waiting. The cause
// does not matter, and a commit that never ends counts too.

import type { WaitingCommit } from "../../mysql/clients/commits.ts";

export type CommitSample = {
  readonly at: number;
  readonly waiting: readonly WaitingCommit[];
  /** Needed only if a waiting statement is a second old. */
  readonly committedBytes: number;
};

export type CommitHistory = {
  /** When each waiting commit was first seen, by connection. */
  readonly seenAt: ReadonlyMap<number, number>;
  /** How long the oldest of them has waited at least. */
  readonly waitMs: number;
  /** The current series of slow commits. */
  readonly series?: {
    readonly since: number;
    readonly lastAt: number;
    readonly committedBytes: number;
  } | undefined;
};

export const NO_COMMITS: CommitHistory = { seenAt: new Map(), waitMs: 0 };
export const SLOW_COMMIT_MS = 3_000;
/** Leaves time to report within 30 s. */
const REPORT_AFTER_MS = 20_000;
/** A series ends after this long without a slow commit. */
const MAX_GAP_MS = 10_000;
/** Commits that store this much are slow because they are large, and begin a new series. */
const BULK_BYTES_PER_MS = 100;

export function deriveCommitHistory(before: CommitHistory, sample: CommitSample): CommitHistory {
  const { at, committedBytes, waiting } = sample;
  const seenAt = new Map(waiting.map(({ id, statementMs }) => {
    const first = before.seenAt.get(id) ?? at;
    // The server counts whole seconds. A younger statement is the connection's next one.
    const isSameCommit = statementMs > 0 && statementMs + 1_000 > at - first;
    return [id, isSameCommit ? first : at];
  }));
  const oldest = seenAt.values().reduce((a, b) => Math.min(a, b), at);
  const waitMs = at - oldest;
  let { series } = before;
  if (series !== undefined && at - series.lastAt > MAX_GAP_MS) series = undefined;
  if (waitMs < SLOW_COMMIT_MS) return { seenAt, waitMs, series };
  const fresh = { since: oldest, committedBytes };
  const known = series ?? fresh;
  const bulkBytes = BULK_BYTES_PER_MS * Math.max(REPORT_AFTER_MS, at - known.since);
  const start = committedBytes - known.committedBytes < bulkBytes ? known : fresh;
  return { seenAt, waitMs, series: { ...start, lastAt: at } };
}

export function areCommitsSlow({ series }: CommitHistory, now: number): boolean {
  if (series === undefined || now - series.lastAt > MAX_GAP_MS) return false;
  return series.lastAt - series.since >= REPORT_AFTER_MS;
}
