// Turns the repeated failure of a periodic task into a finding.

import type { Finding } from "../../api/agent/findings.ts";
import { describeError } from "../../base/errors.ts";

/** One or two failures are normal during a restart or an election. */
const FAILURE_THRESHOLD = 3;

export class RepeatedFailure {
  readonly #activity: string;
  readonly #remedy: string;
  #count = 0;
  #cause = "";

  /** `activity` starts the message, as in "reloading the TLS certificates". `remedy` ends it. */
  constructor(activity: string, remedy: string) {
    this.#activity = activity;
    this.#remedy = remedy;
  }

  get findings(): readonly Finding[] {
    if (this.#count < FAILURE_THRESHOLD) return [];
    const message = `${this.#activity} keeps failing: ${this.#cause}. ${this.#remedy}`;
    return [{ reason: "ActionFailing", message }];
  }

  failed(error: unknown): void {
    const cause = describeError(error);
    this.#count++;
    // Errors that differ only in a port, duration or connection ID count as the same cause, so that
    // they do not rewrite the report.
    if (withoutNumbers(cause) !== withoutNumbers(this.#cause)) this.#cause = cause;
  }

  /** Records whether `work` succeeds or fails, and passes on its result or its error. */
  async track<T>(work: Promise<T>): Promise<T> {
    try {
      const result = await work;
      this.succeeded();
      return result;
    } catch (error) {
      this.failed(error);
      throw error;
    }
  }

  /** Clears the failure. Also call this when the work is no longer needed. */
  succeeded(): void {
    this.#count = 0;
    this.#cause = "";
  }
}

function withoutNumbers(text: string): string {
  return text.replace(/\d+/g, "");
}
