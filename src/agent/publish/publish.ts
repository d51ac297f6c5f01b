// Writes the instance report (the member's status) to an annotation on the agent's Pod. Writes run
// in the background, one at a time. A write is skipped if only the report's timestamp has changed.
// The patch includes the Pod's UID, so it never changes a replacement Pod with the same name.

import { AGENT_REPORT_ANNOTATION } from "../../api/labels.ts";
import {
  type InstanceReport,
  isSameInstanceReport,
  renderInstanceReport,
} from "../../api/agent/instance-report.ts";
import { describeError, isAbortError } from "../../base/errors.ts";
import { pods } from "../../api/kinds.ts";
import type { ContextFields } from "../context.ts";

export type InstanceReportPublisherOptions = ContextFields<"client" | "identity" | "clock" | "log">;

const WRITE_RETRY_DELAY_MS = 2_000;

export class InstanceReportPublisher {
  readonly #options: InstanceReportPublisherOptions;
  #published: InstanceReport | undefined;
  /**
   * True after a write has failed. The annotation's value is then unknown, because the API server
   * may have applied the write anyway.
   */
  #uncertain = false;
  #writing = false;
  #notBefore = -Infinity;
  #failing = false;

  constructor(options: InstanceReportPublisherOptions) {
    this.#options = options;
  }

  /** The last report that was written successfully. */
  get published(): InstanceReport | undefined {
    return this.#published;
  }

  /**
   * Starts writing the instance report if it has changed and no write is in progress. The agent's
   * main loop calls this in every iteration.
   */
  publish(report: InstanceReport, signal: AbortSignal): void {
    if (this.#writing || !this.#uncertain && isSameInstanceReport(this.#published, report)) return;
    if (this.#options.clock.monotonic() < this.#notBefore) return;
    this.#writing = true;
    this.#write(report, signal).then(() => {
      this.#published = report;
      this.#uncertain = false;
      this.#failing = false;
    }, (error: unknown) => {
      this.#uncertain = true;
      this.#notBefore = this.#options.clock.monotonic() + WRITE_RETRY_DELAY_MS;
      if (!this.#failing && !isAbortError(error)) {
        this.#options.log.warn("cannot publish the instance report", { err: describeError(error) });
      }
      this.#failing = true; // log only the first failure; the next publish() retries
    }).finally(() => this.#writing = false);
  }

  async #write(report: InstanceReport, signal: AbortSignal): Promise<void> {
    const { client, identity } = this.#options;
    const metadata = {
      annotations: { [AGENT_REPORT_ANNOTATION]: renderInstanceReport(report) },
      ...(identity.podUid === "" ? {} : { uid: identity.podUid }),
    };
    const ref = { namespace: identity.namespace, name: identity.podName };
    await client.of(pods).patch(ref, { body: { metadata } }, signal);
  }
}
