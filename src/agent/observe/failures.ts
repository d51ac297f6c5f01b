// Counts the consecutive failures of a periodic task. From the third failure on, it produces a
// warning (a `Finding`) for the agent's instance report.

import type { Finding } from "../../api/agent/findings.ts";
import { describeError } from "../../base/errors.ts";

/** Consecutive failures before a warning. One or two are normal during a restart or an election. */
const FAILURE_THRESHOLD = 3;

export class ConsecutiveFailureCounter {
  readonly #activity: string;
  readonly #remedy: string;
  #count = 0;
  #cause = "";
  #causeRemedy: string | undefined;

  /**
   * The warning reads "<activity> keeps failing: <cause>. <remedy>". An example of `activity` is
   * "reloading the TLS certificates".
   */
  constructor(activity: string, remedy: string) {
    this.#activity = activity;
    this.#remedy = remedy;
  }

  get findings(): readonly Finding[] {
    if (this.#count < FAILURE_THRESHOLD) return [];
    const remedy = this.#causeRemedy ?? this.#remedy;
    const message = `${this.#activity} keeps failing: ${this.#cause}. ${remedy}`;
    return [{ reason: "ActionFailing", message }];
  }

  failed(error: unknown, remedy?: string): void {
    this.#causeRemedy = remedy;
    const cause = describeError(error);
    this.#count++;
    // Errors that differ only in a port, duration or connection ID count as the same cause.
    // Otherwise each one would cause an update of the instance report on the Pod.
    if (withoutNumbers(cause) !== withoutNumbers(this.#cause)) this.#cause = cause;
  }

  /** Resets the failure count. */
  succeeded(): void {
    this.#count = 0;
    this.#cause = "";
  }
}

function withoutNumbers(text: string): string {
  return text.replace(/\d+/g, "");
}
