// Reports refused requests for /drain, unless the Pod turns out to be stopping.

import type { Finding } from "../../api/agent/findings.ts";
import type { Clock } from "../../base/clock.ts";

/**
 * Delay before a refused request is reported. The kubelet's own request can be refused too. SIGTERM
 * then follows within this time and starts a drain, which cancels the report.
 */
const WARNING_DELAY_MS = 5_000;
/**
 * How long the "DrainRefused" warning stays after the last refused request. Callers are not
 * authenticated, and a long duration keeps them from causing more than two updates of the instance
 * report in this time.
 */
const WARNING_DURATION_MS = 10 * 60_000;

const DRAIN_REFUSED_WARNING: Finding = {
  reason: "DrainRefused",
  message: "the agent was asked for /drain although its Pod is not stopping, and refused. Only " +
    "the kubelet should call it: find the client, or close the agent's port with a NetworkPolicy",
};

export class DrainRefusals {
  readonly #clock: Clock;
  #firstAt = -Infinity;
  #lastAt = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get findings(): readonly Finding[] {
    const now = this.#clock.monotonic();
    return now - this.#firstAt >= WARNING_DELAY_MS && now - this.#lastAt < WARNING_DURATION_MS
      ? [DRAIN_REFUSED_WARNING]
      : [];
  }

  noteRefused(): void {
    const now = this.#clock.monotonic();
    if (now - this.#lastAt >= WARNING_DURATION_MS) this.#firstAt = now;
    this.#lastAt = now;
  }

  noteDrained(): void {
    this.#lastAt = -Infinity;
  }
}
