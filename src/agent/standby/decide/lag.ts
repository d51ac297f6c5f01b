// Pure: measures a standby's lag by GTID sets. MySQL's Seconds_Behind_Source is 0 whenever the relay
// log is applied, even if the receiver is far behind or its connection is dead.

import { parseTime } from "../../../base/clock.ts";
import type { Channel } from "../../../mysql/replication/channel.ts";
import { GtidSet } from "../../../mysql/replication/gtid.ts";
import { isChannelRunning, MAX_LAG_SECONDS } from "./facts.ts";

/** The source's GTID set at a monotonic time. */
export type SourceSample = {
  readonly at: number;
  readonly executed: string;
  /** A time of day before the set was read. */
  readonly time?: string;
};

const MAX_SAMPLES = 600;

/** Adds a sample, and drops those that the standby has applied. The oldest one gives the lag. */
export function deriveUnappliedSamples(
  samples: readonly SourceSample[],
  latest: SourceSample,
  executed: string,
): readonly SourceSample[] {
  const applied = new GtidSet(executed);
  const all = samples.at(-1)?.executed === latest.executed ? samples : [...samples, latest];
  // The latest sample also decides if the source has changed, and the older ones will never arrive.
  const offered = new GtidSet(latest.executed);
  const first = all.findIndex((sample) => {
    const gtids = new GtidSet(sample.executed);
    return !applied.contains(gtids) && offered.contains(gtids);
  });
  const unapplied = first < 0 ? [] : all.slice(first);
  return unapplied.length > MAX_SAMPLES
    ? unapplied.filter((_, index) => index % 2 === 0)
    : unapplied;
}

export type LagInput = {
  readonly at: number;
  /** The oldest sample that the standby has not applied. */
  readonly oldest: SourceSample | undefined;
  /** When the agent began to sample the source without a gap. */
  readonly sampledSince: number;
  readonly channel: Channel | undefined;
};

/**
 * Returns undefined while a backlog from before the samples may be older than it seems. MySQL's own
 * figure is too low until the applier has reached the oldest transaction.
 */
export function deriveLagSeconds(
  { at, channel, oldest, sampledSince }: LagInput,
): number | undefined {
  if (oldest === undefined) return 0;
  const atLeast = Math.max(Math.floor((at - oldest.at) / 1000), channel?.secondsBehind ?? 0);
  if (oldest.at !== sampledSince) return atLeast;
  if (channel === undefined || !isChannelRunning(channel)) return undefined;
  return channel.isDelaying || atLeast > channel.delaySeconds + MAX_LAG_SECONDS
    ? atLeast
    : undefined;
}

/** The time of the last sample before the first that is not applied, or 0. */
export function deriveAppliedUntil(samples: readonly SourceSample[], executed: string): number {
  const applied = new GtidSet(executed);
  const first = samples.findIndex((sample) => !applied.contains(new GtidSet(sample.executed)));
  return parseTime(samples[(first < 0 ? samples.length : first) - 1]?.time) ?? 0;
}
