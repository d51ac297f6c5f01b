// Schedules periodic background work for a loop that must not wait for it. The loop calls
// `startIfDue` on every iteration, so no timer is needed. Two rounds never run at the same time.

import type { Clock } from "./clock.ts";

export class Rounds {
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
      // A call of hurry() during the round has set an earlier time, which is kept.
      this.#dueAt = Math.min(this.#dueAt, this.#clock.monotonic() + delayMs);
    });
  }

  /** Makes the next round due now or, if a round is running, as soon as that one has ended. */
  hurry(): void {
    this.#dueAt = -Infinity;
  }
}
