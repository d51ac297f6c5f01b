// Runs periodic work in the background, so that the calling loop (such as the agent's main loop)
// does not wait for it. One run of the work is called a round. The calling loop invokes
// `startIfDue` on every iteration, so no timer is needed.

import type { Clock } from "./clock.ts";

/** Schedules the runs ("rounds") of one periodic background job. Two runs never overlap. */
export class PeriodicRunner {
  readonly #clock: Clock;
  #dueAt = -Infinity;
  #isRunning = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Starts `round` if one is due and none is running. `round` resolves to the delay before the next
   * round, in milliseconds, and must not reject.
   */
  startIfDue(round: () => Promise<number>): void {
    if (this.#isRunning || this.#clock.monotonic() < this.#dueAt) return;
    this.#isRunning = true;
    this.#dueAt = Infinity;
    void round().then((delayMs) => {
      this.#isRunning = false;
      // If hurry() was called during this round, the next round is already due. Math.min() keeps it
      // so.
      this.#dueAt = Math.min(this.#dueAt, this.#clock.monotonic() + delayMs);
    });
  }

  /** Makes the next round due at once. A round that is already running finishes first. */
  hurry(): void {
    this.#dueAt = -Infinity;
  }
}
