// Counts the consecutive failures of a periodic task. From the third failure on, it produces a
// warning (a `Finding`) for the agent's instance report.

import type { Finding } from "../../api/agent/findings.ts";
import { describeError } from "../../base/errors.ts";
import { hasErrno } from "../../mysql/sql-error.ts";

/** Consecutive failures before a warning. One or two are normal during a restart or an election. */
const FAILURE_THRESHOLD = 3;

/** `when` is true for the errors that show the cause which `text` removes. */
export type Remedy = { readonly when: (error: unknown) => boolean; readonly text: string };

/** The password violates the policy (1819), or was used before (3638). */
export const isPasswordRejection = hasErrno([1819, 3638]);

export class ConsecutiveFailureCounter {
  readonly #activity: string;
  readonly #effect: string | undefined;
  readonly #remedy: Remedy | undefined;
  #advice = "";
  #count = 0;
  #cause = "";

  /**
   * The warning reads "<activity> keeps failing: <cause>. <effect>. <remedy>". An example of
   * `activity` is "reloading the TLS certificates".
   */
  constructor(activity: string, effect?: string, remedy?: Remedy) {
    this.#activity = activity;
    this.#effect = effect;
    this.#remedy = remedy;
  }

  get findings(): readonly Finding[] {
    if (this.#count < FAILURE_THRESHOLD) return [];
    const message = `${this.#activity} keeps failing: ${this.#cause}. ${this.#advice}`;
    return [{ reason: "ActionFailing", message }];
  }

  failed(error: unknown): void {
    const cause = describeError(error);
    const remedy = this.#remedy?.when(error) ? this.#remedy.text : undefined;
    this.#advice = [this.#effect, remedy].filter(Boolean).join(". ") ||
      "See the agent's log on this member";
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
