// Waiting for a fact, with a limit and with what was last seen in the error. Nothing here waits for
// time to pass: a probe that succeeds at once costs nothing.

import process from "node:process";
import { setTimeout as pause } from "node:timers/promises";

/** scripts/test-plan.ts lengthens the timeouts of files that share the CPU with other tests. */
const TIMEOUT_FACTOR = Number(process.env["E2E_TIMEOUT_FACTOR"] ?? 1);
const POLL_INTERVAL_MS = 300;
/** If set, the default poll interval grows to a tenth of the time waited, up to this limit. */
const MAX_POLL_INTERVAL_MS = Number(process.env["E2E_MAX_POLL_INTERVAL_MS"] ?? POLL_INTERVAL_MS);
/** A probe that starts in time may finish after the wait's timeout, but must not hang. */
const MIN_PROBE_TIMEOUT_MS = 120_000;

/** What a probe says: `true` when the fact holds, otherwise what it saw instead. */
export type Seen = true | string;

/** Like `expectWithin`, for a timeout that only guards against a hang and may be lengthened. */
export function waitFor(
  fact: string,
  limitMs: number,
  probe: () => Promise<Seen>,
  everyMs?: number,
): Promise<void> {
  return expectWithin(fact, limitMs * TIMEOUT_FACTOR, probe, everyMs);
}

/**
 * Calls `probe` until it returns `true`. A probe that throws counts as not yet true. Use this where
 * the product promises a time, because the timeout is never lengthened.
 * @throws Error that names the fact, the timeout and what was seen last
 */
export async function expectWithin(
  fact: string,
  timeoutMs: number,
  probe: () => Promise<Seen>,
  everyMs?: number,
): Promise<void> {
  const start = Date.now();
  let seen: Seen = "nothing yet";
  while (Date.now() - start < timeoutMs) {
    seen = await runProbe(probe, Math.max(timeoutMs, MIN_PROBE_TIMEOUT_MS), seen);
    if (seen === true) return;
    const grownMs = Math.max(POLL_INTERVAL_MS, (Date.now() - start) / 10);
    await pause(everyMs ?? Math.min(grownMs, MAX_POLL_INTERVAL_MS));
  }
  throw new Error(`${fact}: not within ${timeoutMs / 1000} s; last seen: ${seen}`);
}

async function runProbe(
  probe: () => Promise<Seen>,
  timeoutMs: number,
  previous: string,
): Promise<Seen> {
  let timer: NodeJS.Timeout | undefined;
  const hung = new Promise<Seen>((resolve) => {
    timer = setTimeout(resolve, timeoutMs, `${previous}; the next probe did not return`);
  });
  try {
    return await Promise.race([probe().catch((error: unknown) => String(error)), hung]);
  } finally {
    clearTimeout(timer);
  }
}
