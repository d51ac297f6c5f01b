// Pure: exponential backoff with jitter. The caller counts the attempts and supplies the
// randomness.

/**
 * The delay starts at `baseMs` and doubles with each attempt, up to `maxMs`. A `jitter` of 0.5
 * lengthens each delay by a random 0 to 50 %.
 */
export type BackoffOptions = { baseMs: number; maxMs: number; jitter: number };

/** Delay in milliseconds before retry number `attempt` (0 is the first), never above maxMs × (1 + jitter). */
export function backoffDelay(
  attempt: number,
  options: BackoffOptions,
  random: () => number,
): number {
  // For a very large `attempt` the power overflows to Infinity, which Math.min caps at `maxMs`. A
  // negative `attempt` is treated as 0.
  const delayMs = Math.min(options.maxMs, options.baseMs * 2 ** Math.max(0, attempt));
  return Math.round(delayMs * (1 + options.jitter * random()));
}
