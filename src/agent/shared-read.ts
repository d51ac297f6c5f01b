// Limits the work that unauthenticated HTTP requests to the agent can cause. Without this limit, a
// flood of requests would reach the API server, or delay the agent's main loop by queuing on its
// MySQL session.

import type { Clock } from "../base/clock.ts";

/** The shortest time between the end of one read and the start of the next. */
const MIN_DELAY_BETWEEN_READS_MS = 200;

/**
 * Wraps `read` so that only one call runs at a time. Callers that arrive during a call wait, and
 * then share one new call. So a caller never gets a result that is older than its own request.
 */
export function coalesceConcurrentCalls<T>(clock: Clock, read: () => Promise<T>): () => Promise<T> {
  let previous: Promise<unknown> = Promise.resolve();
  let next: Promise<T> | undefined;
  let endedAt = -Infinity;
  const run = async (): Promise<T> => {
    await previous;
    const waitMs = endedAt + MIN_DELAY_BETWEEN_READS_MS - clock.monotonic();
    if (waitMs > 0) await new Promise<void>((resolve) => clock.setTimer(waitMs, resolve));
    next = undefined;
    const result = read().finally(() => endedAt = clock.monotonic());
    previous = result.catch(() => {});
    return await result;
  };
  return () => next ??= run();
}
