// Reports refused requests for /drain, unless the Pod turns out to be stopping.

import type { Finding } from "../../api/agent/findings.ts";
import type { Clock } from "../../base/clock.ts";

/** Delay before reporting. The kubelet's request can be refused too, but SIGTERM follows it. */
const SIGTERM_MS = 5_000;
/**
 * How long the finding lasts. Callers are not authenticated, so this limits them to causing two
 * report updates in this time.
 */
const REPORTED_MS = 10 * 60_000;

const FINDING: Finding = {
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
    return now - this.#firstAt >= SIGTERM_MS && now - this.#lastAt < REPORTED_MS ? [FINDING] : [];
  }

  noteRefused(): void {
    const now = this.#clock.monotonic();
    if (now - this.#lastAt >= REPORTED_MS) this.#firstAt = now;
    this.#lastAt = now;
  }

  noteDrained(): void {
    this.#lastAt = -Infinity;
  }
}
