// A workqueue like client-go's, with delays and the same default rate limits. A key is processed by
// at most one worker at a time. All state changes are synchronous, so workers never see a partial
// update.

import { backoffDelay } from "../base/backoff.ts";
import type { Clock } from "../base/clock.ts";
import { TokenBucket } from "../base/token-bucket.ts";
import { type ControllerMetricsOptions, registerWorkqueueMetrics } from "./metrics.ts";

const RETRY_BACKOFF = { baseMs: 5, maxMs: 1_000_000, jitter: 0 };
// The rate limit for all keys together: a burst of 100 retries, then ten per second.
const OVERALL_RATE_LIMIT = { burst: 100, everyMs: 100 };

export type WorkqueueOptions = ControllerMetricsOptions & {
  /**
   * The minimum delay between the end of a key's reconcile and the start of its next one. A burst
   * of changes then causes only one more reconcile.
   */
  readonly debounceMs?: number;
};

export class Workqueue {
  readonly #clock: Clock;
  readonly #metrics: ReturnType<typeof registerWorkqueueMetrics>;
  readonly #overall: TokenBucket;
  /**
   * The queued keys in order, with the time at which each was added. A queued key that a worker is
   * still processing is not handed out until that worker is done.
   */
  readonly #dirty = new Map<string, number>();
  readonly #processing = new Map<string, number>(); // keys in progress, with their start times
  /** The monotonic due time and the timer of each delayed key. */
  readonly #delayed = new Map<string, { dueAt: number; cancel: () => void }>();
  readonly #debounceMs: number;
  readonly #debouncing = new Map<string, () => void>(); // maps each key in its debounce delay to a function that cancels the delay's timer
  readonly #failures = new Map<string, number>(); // consecutive failures per key
  readonly #waiters: ((key: string | undefined) => void)[] = []; // pending get() calls
  readonly #drained = Promise.withResolvers<void>();
  #shuttingDown = false;

  constructor(options: WorkqueueOptions) {
    this.#clock = options.clock;
    this.#debounceMs = options.debounceMs ?? 0;
    this.#metrics = registerWorkqueueMetrics(options, {
      waiting: this.#dirty,
      working: this.#processing,
    });
    this.#overall = new TokenBucket(OVERALL_RATE_LIMIT, options.clock.monotonic());
  }

  /** Queues the key, unless it is already waiting. */
  add(key: string): void {
    if (this.#shuttingDown || this.#dirty.has(key)) return;
    this.#dirty.set(key, this.#clock.monotonic());
    this.#metrics.added();
    this.#dispatch();
  }

  /**
   * Queues the key after `ms`. If the key is already scheduled, the earlier of the two times is
   * kept.
   */
  addAfter(key: string, ms: number): void {
    if (this.#shuttingDown) return;
    this.#metrics.retried();
    if (ms <= 0) return this.add(key);
    const dueAt = this.#clock.monotonic() + ms;
    const known = this.#delayed.get(key);
    if (known && known.dueAt <= dueAt) return;
    known?.cancel();
    const cancel = this.#clock.setTimer(ms, () => {
      this.#delayed.delete(key);
      this.add(key);
    });
    this.#delayed.set(key, { dueAt, cancel });
  }

  /**
   * Queues the key after its backoff, which doubles from 5 ms to 1000 s until forget() is called.
   * The overall rate limit may delay it further.
   */
  addRateLimited(key: string): void {
    const failures = this.#failures.get(key) ?? 0;
    this.#failures.set(key, failures + 1);
    const backoffMs = backoffDelay(failures, RETRY_BACKOFF, () => 0);
    this.addAfter(key, Math.max(backoffMs, this.#overall.reserveMs(this.#clock.monotonic())));
  }

  /** Resets the key's backoff. */
  forget(key: string): void {
    this.#failures.delete(key);
  }

  /**
   * Waits for the next key. The caller must call done() after processing it. Resolves to undefined
   * after the queue has shut down.
   */
  get(): Promise<string | undefined> {
    return new Promise((resolve) => {
      this.#waiters.push(resolve);
      this.#dispatch();
    });
  }

  /** Marks the key as no longer being processed, whether or not the work succeeded. */
  done(key: string): void {
    this.#metrics.finished(key);
    this.#processing.delete(key);
    const queuedAt = this.#dirty.get(key);
    if (queuedAt !== undefined) {
      this.#dirty.delete(key); // moves the key to the end of the queue
      this.#dirty.set(key, queuedAt);
    }
    if (this.#debounceMs > 0 && !this.#shuttingDown) {
      const release = () => {
        this.#debouncing.delete(key);
        this.#dispatch();
      };
      this.#debouncing.set(key, this.#clock.setTimer(this.#debounceMs, release));
    }
    this.#dispatch();
  }

  /** Stops accepting keys and drops the delayed ones. Resolves when all queued keys are done. */
  shutDown(): Promise<void> {
    this.#shuttingDown = true;
    for (const { cancel } of this.#delayed.values()) cancel();
    for (const cancel of this.#debouncing.values()) cancel();
    this.#debouncing.clear();
    this.#dispatch();
    return this.#drained.promise;
  }

  // Hands queued keys to waiting workers.
  #dispatch(): void {
    for (const key of this.#dirty.keys()) {
      // Skip a key while a worker is processing it, and for `debounceMs` afterwards. #dispatch() is
      // called again when the key becomes available.
      if (this.#processing.has(key) || this.#debouncing.has(key)) continue;
      const waiter = this.#waiters.shift();
      if (!waiter) return;
      this.#metrics.started(key);
      this.#dirty.delete(key);
      this.#processing.set(key, this.#clock.monotonic());
      waiter(key);
    }
    if (!this.#shuttingDown) return;
    for (const waiter of this.#waiters.splice(0)) waiter(undefined);
    if (this.#dirty.size + this.#processing.size === 0) this.#drained.resolve();
  }
}
