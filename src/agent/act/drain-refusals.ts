// Warns the user when the agent has refused a request to its HTTP endpoint /drain. No warning is
// given if the Pod stops right afterwards, because the request then came from the kubelet.

import type { Finding } from "../../api/agent/findings.ts";
import type { Clock } from "../../base/clock.ts";

/**
 * Delay before the agent warns about a refused request for /drain. The kubelet's preStop request
 * can be refused too. In that case SIGTERM follows within this delay, and no warning is given.
 */
const WARNING_DELAY_MS = 5_000;
/**
 * How long the "DrainRefused" warning stays after the last refused request. Setting or clearing the
 * warning is a write to the API server, and any unauthenticated caller can trigger the warning. The
 * duration is long so that such a caller cannot cause many writes.
 */
const WARNING_DURATION_MS = 10 * 60_000;

const DRAIN_REFUSED_WARNING: Finding = {
  reason: "DrainRefused",
  message: "the agent refused a request for /drain, because its Pod is not stopping. Only " +
    "the kubelet should call /drain. Find the client that sent the request, or close the agent's " +
    "port with a NetworkPolicy",
};

export class RefusedPreStopRequestTracker {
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
