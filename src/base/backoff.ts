// Pure: exponential backoff with jitter. The caller counts the attempts and supplies the
// randomness.

/** The delay starts at baseMs and doubles up to maxMs. A jitter of 0.5 adds up to 50 %. */
export type BackoffOptions = { baseMs: number; maxMs: number; jitter: number };

/** Delay in milliseconds before retry number `attempt` (0 is the first), never above maxMs × (1 + jitter). */
export function backoffDelay(
  attempt: number,
  options: BackoffOptions,
  random: () => number,
): number {
  // 2 ** 1024 is Infinity, which Math.min handles; a negative attempt counts as the first.
  const delayMs = Math.min(options.maxMs, options.baseMs * 2 ** Math.max(0, attempt));
  return Math.round(delayMs * (1 + options.jitter * random()));
}
