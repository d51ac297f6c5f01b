// A token bucket rate limiter. The caller supplies the time.

export type TokenBucketOptions = {
  /** The initial and maximum number of tokens. */
  burst: number;
  /** The interval at which tokens are added. */
  everyMs: number;
};

export class TokenBucket {
  readonly #options: TokenBucketOptions;
  #tokens: number;
  #countedAt: number;

  /** The bucket starts full. All times must come from the same monotonic clock. */
  constructor(options: TokenBucketOptions, now: number) {
    this.#options = options;
    this.#tokens = options.burst;
    this.#countedAt = now;
  }

  /** Takes a token if there is one. */
  take(now: number): boolean {
    this.#refill(now);
    if (this.#tokens < 1) return false;
    this.#tokens -= 1;
    return true;
  }

  /**
   * Takes a token in advance, even if the bucket is empty. Returns how many milliseconds the caller
   * must wait before using it.
   */
  reserveMs(now: number): number {
    this.#refill(now);
    this.#tokens -= 1;
    return Math.max(0, -this.#tokens * this.#options.everyMs);
  }

  #refill(now: number): void {
    const { burst, everyMs } = this.#options;
    this.#tokens = Math.min(burst, this.#tokens + (now - this.#countedAt) / everyMs);
    this.#countedAt = now;
  }
}
