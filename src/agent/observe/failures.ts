// Turns the repeated failure of a periodic task into a finding.

import type { Finding } from "../../api/agent/findings.ts";
import { describeError } from "../../base/errors.ts";

/** One or two failures are normal during a restart or an election. */
const REPORTED_FROM = 3;

export class RepeatedFailure {
  readonly #what: string;
  readonly #remedy: string;
  #count = 0;
  #cause = "";

  /** `what` names the work, as in "reloading the TLS certificates". */
  constructor(what: string, remedy: string) {
    this.#what = what;
    this.#remedy = remedy;
  }

  get findings(): readonly Finding[] {
    if (this.#count < REPORTED_FROM) return [];
    const message = `${this.#what} keeps failing: ${this.#cause}. ${this.#remedy}`;
    return [{ reason: "ActionFailing", message }];
  }

  failed(error: unknown): void {
    const cause = describeError(error);
    this.#count++;
    // Another port, duration or connection id is the same cause, and must not rewrite the report.
    if (withoutNumbers(cause) !== withoutNumbers(this.#cause)) this.#cause = cause;
  }

  /** Also call this when the work is no longer needed. */
  succeeded(): void {
    this.#count = 0;
    this.#cause = "";
  }
}

function withoutNumbers(text: string): string {
  return text.replace(/\d+/g, "");
}
