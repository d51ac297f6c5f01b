// Limits the work that unauthenticated HTTP requests can cause. Without it, a flood of requests
// would reach the API server, or queue on the MySQL session that the agent's loop needs.

import type { Clock } from "../base/clock.ts";

/** The shortest time between the end of one read and the start of the next. */
const GAP_MS = 200;

/**
 * Runs one read at a time. Callers that arrive meanwhile share the next read, so every result was
 * read after its caller arrived.
 */
export function sharedRead<T>(clock: Clock, read: () => Promise<T>): () => Promise<T> {
  let previous: Promise<unknown> = Promise.resolve();
  let next: Promise<T> | undefined;
  let endedAt = -Infinity;
  const run = async (): Promise<T> => {
    await previous;
    const waitMs = endedAt + GAP_MS - clock.monotonic();
    if (waitMs > 0) await new Promise<void>((resolve) => clock.setTimer(waitMs, resolve));
    next = undefined;
    const result = read().finally(() => endedAt = clock.monotonic());
    previous = result.catch(() => {});
    return await result;
  };
  return () => next ??= run();
}
