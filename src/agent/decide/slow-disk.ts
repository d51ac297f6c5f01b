// Pure: judges disks by mysqld's own timings, because a throttle may spare the agent's container.

import type { DiskActivity } from "../../mysql/clients/commits.ts";

export type DiskSample = DiskActivity & { readonly at: number };

/** Above the pauses that a CPU limit causes. */
export const SLOW_SYNC_MS = 250;
/** A disk that moves this much is busy, and the load would follow the primary to the next member. */
const BUSY_BYTES_PER_MS = 1_000;
const MIN_SPEED_RATIO = 10;
const MIN_SYNCS = 3;

export function classifyDisk(from: DiskSample, to: DiskSample): "slow" | "fine" | "unknown" {
  const isBusy = to.bytes - from.bytes >= BUSY_BYTES_PER_MS * (to.at - from.at);
  const isRestarted = to.syncs < from.syncs;
  if (isBusy || isRestarted) return "fine";
  if (to.syncs === from.syncs) return "unknown";
  return meanSyncMs(from, to) >= SLOW_SYNC_MS ? "slow" : "fine";
}

type Period = readonly [from: DiskActivity, to: DiskActivity];

/** A secondary that has hardly synced has proved nothing. */
export function isFarFaster([from, to]: Period, primary: Period): boolean {
  const syncMs = meanSyncMs(from, to);
  return to.syncs - from.syncs >= MIN_SYNCS && syncMs < SLOW_SYNC_MS &&
    syncMs * MIN_SPEED_RATIO <= meanSyncMs(...primary);
}

function meanSyncMs(from: DiskActivity, to: DiskActivity): number {
  return (to.syncMs - from.syncMs) / (to.syncs - from.syncs);
}
