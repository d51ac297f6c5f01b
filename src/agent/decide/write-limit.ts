// Pure: the write limit that a member asks for while it does not gain on the group. MySQL's own flow
// control cannot help: it ignores a server outside the group, and stays above 1,000 commits a second.

import type { GapSample } from "./catch-up.ts";

/** Both are in transactions a second. */
export type WriteLimit = { readonly quota: number; readonly floor: number };

export type Pursuit = {
  /** The samples since the last step. Each has more executed transactions than the one before. */
  readonly samples: readonly GapSample[];
  readonly limit?: WriteLimit | undefined;
  /** When the member was last seen applying a backlog. */
  readonly neededAt: number;
};

type Rates = { readonly applied: number; readonly written: number };

export const NO_PURSUIT: Pursuit = { samples: [], neededAt: -Infinity };

const STEP_MS = 15_000;
/** This bridges a join or a failover. A limit does not help a member that is stalled for longer. */
const LAPSE_MS = 60_000;
/** The floor is this share of the write rate before the first step, and at least MIN_QUOTA. */
const FLOOR_SHARE = 0.1;
const MIN_QUOTA = 10;
/** Shares of the member's apply rate: it gains below the first, and a step aims at the second. */
const GAINING_SHARE = 0.9;
const TARGET_SHARE = 0.6;
/**
 * A limit aims at this share instead if that closes the gap within SPRINT_SECONDS. The clients lose
 * no more commits in total, and the group has its redundancy back sooner.
 */
const SPRINT_SHARE = 0.3;
const SPRINT_SECONDS = 180;
/** A member that closes its gap within this time gains, however slowly. */
const SOON_SECONDS = 60;
/** A member with less work than this is not behind. */
const CURRENT_SECONDS = 1;

export function deriveCurrentLimit(pursuit: Pursuit, now: number): WriteLimit | undefined {
  return now - pursuit.neededAt < LAPSE_MS ? pursuit.limit : undefined;
}

/** Adds a sample, and takes a step if the samples cover enough time. */
export function decidePursuit(pursuit: Pursuit, sample: GapSample): Pursuit {
  const last = pursuit.samples.at(-1);
  if (last?.executed === sample.executed) return pursuit;
  if (last === undefined || sample.at - last.at >= LAPSE_MS) {
    return { ...NO_PURSUIT, samples: [sample] };
  }
  const limit = deriveCurrentLimit(pursuit, sample.at);
  const applied = 1_000 * (sample.executed - last.executed) / (sample.at - last.at);
  const isBehind = sample.gap > applied * CURRENT_SECONDS;
  if (!isBehind) return { ...pursuit, samples: [sample] };
  const samples = [...pursuit.samples, sample];
  const rates = deriveRates(samples);
  return rates === undefined
    ? { samples, limit, neededAt: sample.at }
    : { samples: [sample], limit: decideStep(limit, rates, sample.gap), neededAt: sample.at };
}

// The longest interval is left out, so that one long statement does not count.
function deriveRates(samples: readonly GapSample[]): Rates | undefined {
  const intervals = samples.slice(1).map((to, index) => {
    const from = samples[index] ?? to;
    const applied = to.executed - from.executed;
    return { ms: to.at - from.at, applied, written: applied + to.gap - from.gap };
  }).toSorted((a, b) => b.ms - a.ms).slice(1);
  const sum = (field: "ms" | keyof Rates): number =>
    intervals.reduce((total, interval) => total + interval[field], 0);
  if (sum("ms") < STEP_MS) return undefined;
  const seconds = sum("ms") / 1_000;
  return { applied: sum("applied") / seconds, written: sum("written") / seconds };
}

// The group can write more than the quota, because each primary has the whole quota, and each
// waiting client commits once a second. So a step scales the quota by the measured rates.
function decideStep(
  limit: WriteLimit | undefined,
  { applied, written }: Rates,
  gap: number,
): WriteLimit | undefined {
  const isSprint = limit !== undefined && gap <= (1 - SPRINT_SHARE) * applied * SPRINT_SECONDS;
  const target = (isSprint ? SPRINT_SHARE : TARGET_SHARE) * applied;
  const isNearTarget = written <= target * GAINING_SHARE / TARGET_SHARE;
  if (isNearTarget || gap <= (applied - written) * SOON_SECONDS) {
    if (limit === undefined) return undefined;
    const raised = Math.min(limit.quota * Math.min(target / Math.max(written, 1), 2), target);
    return { ...limit, quota: Math.max(limit.quota, round(raised)) };
  }
  const floor = limit?.floor ?? Math.max(MIN_QUOTA, round(FLOOR_SHARE * written));
  if (written <= floor) return limit;
  const lowered = Math.min(limit?.quota ?? written, written) * Math.max(target / written, 0.5);
  return { floor, quota: Math.max(floor, round(lowered)) };
}

function round(rate: number): number {
  return Math.round(Number(rate.toPrecision(2)));
}
