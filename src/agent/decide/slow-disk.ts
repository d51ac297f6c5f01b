// Pure: judges disks by mysqld's own timings, because a throttle may spare the agent's container.

import type { DiskActivity } from "../../mysql/clients/commits.ts";

export type DiskSample = DiskActivity & { readonly at: number };

/** Above the pauses that a CPU limit causes. */
export const SLOW_SYNC_MS = 250;
/** A disk that moves this much is busy, and the load would follow the primary to the next member. */
const BUSY_BYTES_PER_MS = 1_000;
const MIN_SPEED_RATIO = 10;

/** Judges the time since `from`. `start` is earlier during a slow period, so that a burst cannot end it. */
export function classifyDisk(
  from: DiskSample,
  to: DiskSample,
  start = from,
): "slow" | "fine" | "idle" {
  const isBusy = to.bytes - start.bytes >= BUSY_BYTES_PER_MS * (to.at - start.at);
  const isRestarted = to.syncs < from.syncs;
  if (isBusy || isRestarted) return "fine";
  if (to.syncs === from.syncs && (from.pending === 0 || to.pending === 0)) return "idle";
  return meanSyncMs(from, to) >= SLOW_SYNC_MS ? "slow" : "fine";
}

type Period = readonly [from: DiskSample, to: DiskSample];

/** A secondary without a sync has already stored what the primary still waits for, unless it hangs. */
export function isFarFaster([from, to]: Period, primary: Period): boolean {
  if (to.syncs <= from.syncs) return to.syncs === from.syncs && from.pending + to.pending === 0;
  const syncMs = meanSyncMs(from, to);
  return syncMs < SLOW_SYNC_MS && syncMs * MIN_SPEED_RATIO <= meanSyncMs(...primary);
}

/** A sync that has not ended has lasted the whole time. */
export function meanSyncMs(from: DiskSample, to: DiskSample): number {
  if (to.syncs === from.syncs) return to.at - from.at;
  return (to.syncMs - from.syncMs) / (to.syncs - from.syncs);
}
