// Pure: how far the local member is behind its group, and what follows from that.
//
// The lag is the time for which the oldest unapplied transaction has waited on this member. The agent
// samples the member's queue, and times the samples with its own monotonic clock. Clock skew, an idle
// group and a standby's delay therefore do not count.

import type { MemberQueue } from "../../mysql/replication/member-queue.ts";

/** `queue` is undefined if it could not be read. */
type Sample = { readonly at: number; readonly queue: MemberQueue | undefined };

export type LagState = {
  /** The member lags by a few seconds or more, and should lose elections. */
  readonly isBehind: boolean;
  /** When the member exceeded the limit, unless it has stayed well below it since. */
  readonly staleSince?: number;
  /** False while transactions wait that arrived before the agent started. The lag may be higher. */
  readonly isExact: boolean;
  /** The samples that are not yet applied in full, oldest first. */
  readonly samples: readonly Sample[];
  /** Since when a stale member's lag has been below half the limit. */
  readonly recoveredAt?: number;
};

export type LagOption = { readonly lag?: { readonly state: LagState } };

export const DEFAULT_MAX_LAG_SECONDS = 60;
export const NO_LAG: LagState = { isBehind: false, isExact: true, samples: [] };
export const UNMEASURED_LAG: LagState = { ...NO_LAG, isExact: false };

const BEHIND_MS = 2_500;
const RECOVERY_MS = 15_000;
/** The time that the read Services get to move to other members, before a stale one is fenced. */
const LAG_FENCE_DELAY_MS = 10_000;
/** Samples that are closer than this part of the lag are merged, which bounds their number. */
const RESOLUTION = 0.01;

export type LagInput = {
  readonly now: number;
  readonly limitMs: number;
  readonly queue: MemberQueue | "empty" | undefined;
};

export function deriveLag(before: LagState, { limitMs, now, queue }: LagInput): LagState {
  const samples = queue === "empty" ? [] : updateSamples(before, now, queue);
  const oldestAt = samples[0]?.at ?? now;
  const isExact = before.isExact || samples.length === 0 ||
    (before.samples[0]?.at ?? oldestAt) < oldestAt;
  // Only the commit times show how long a transaction waited before the agent started. They can
  // come from several primaries' clocks, so they count only for a member that is seen to be behind.
  const isBehind = now - oldestAt > BEHIND_MS;
  const earlierMs = isBehind && !isExact && typeof queue === "object" ? queue.committedMs : 0;
  const lagMs = Math.max(now - oldestAt, earlierMs);
  const measured = { isBehind, isExact, samples };
  const { recoveredAt = now, staleSince } = before;
  if (staleSince === undefined) return { ...measured, ...lagMs > limitMs && { staleSince: now } };
  if (lagMs > limitMs / 2) return { ...measured, staleSince };
  return now - recoveredAt < RECOVERY_MS ? { ...measured, staleSince, recoveredAt } : measured;
}

/** Whether the member must refuse applications. */
export function decideLagFence(lag: LagState, now: number, isFenced: boolean): boolean {
  // A restarted agent keeps its predecessor's verdict until it has measured the lag.
  if (lag.staleSince === undefined) return isFenced && !lag.isExact;
  return isFenced || now - lag.staleSince >= LAG_FENCE_DELAY_MS;
}

function updateSamples(
  { isExact, samples }: LagState,
  now: number,
  queue: MemberQueue | undefined,
): readonly Sample[] {
  if (queue === undefined) {
    return samples.some((one) => !one.queue) ? samples : [...samples, { at: now, queue }];
  }
  if (!isPending(queue, queue)) return [];
  // Transactions that waited unread or without a GTID are now somewhere in the relay log.
  const known = samples.map(({ at, queue: earlier }, n) => {
    const isKnown = earlier &&
      (earlier.uncertified === 0 || n === samples.length - 1 || isUncertified(earlier, queue));
    return { at, queue: isKnown ? earlier : { ...queue, uncertified: 0 } };
  });
  const from = known.findIndex((one) => isPending(one.queue, queue));
  const kept = from < 0 ? [] : known.slice(from);
  const [oldest, newest] = [kept[0], kept.at(-1)];
  if (!oldest || !newest) return [{ at: isExact ? now : now - queue.applyingMs, queue }];
  return now - newest.at < (now - oldest.at) * RESOLUTION
    ? kept.with(-1, { at: newest.at, queue })
    : [...kept, { at: now, queue }];
}

/** Whether any transaction of the `earlier` queue still waits. */
function isPending(earlier: MemberQueue, current: MemberQueue): boolean {
  return earlier.unapplied.minus(current.unapplied).size < earlier.unapplied.size ||
    isUncertified(earlier, current);
}

function isUncertified(earlier: MemberQueue, current: MemberQueue): boolean {
  return current.uncertified > 0 && earlier.uncertified > current.certified - earlier.certified;
}

export type LagCause =
  | { readonly type: "clients"; readonly clients: string }
  | { readonly type: "transaction"; readonly transaction: string }
  | { readonly type: "disk" | "rate" | "worker" | "unknown" };

export function describeLag(limitSeconds: number, cause: LagCause): string {
  return `fell more than ${limitSeconds} s behind the group, so it serves no applications. ` +
    describeCause(cause);
}

function describeCause(cause: LagCause): string {
  switch (cause.type) {
    case "clients":
      return `Replication waits for the locks of ${cause.clients}. Wait if that is a dump or a ` +
        "clone. Otherwise use KILL on this member";
    case "transaction":
      return `The member is applying a long ${cause.transaction}. Wait for it to finish`;
    case "disk":
      return "The member's volume accepts no writes. Expand or repair it";
    case "rate":
      return "The member applies transactions too slowly for the write load. Give it more CPU or " +
        "a faster volume, or set spec.groupReplication.flowControl.maxQuota";
    case "worker":
      return "The member's single applier worker, which a cascading foreign key needs, is too slow " +
        "for the write load. Give it a faster volume or CPU, or set " +
        "spec.groupReplication.flowControl.maxQuota. Raising replica_parallel_workers in " +
        "spec.mysqld risks applier errors, and rows that differ silently between the members";
    case "unknown":
      return "mysqld does not answer the agent's queries about the cause. See its log";
  }
}
