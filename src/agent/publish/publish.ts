// Writes the instance report (the member's status) to an annotation on the agent's Pod. Writes run
// in the background, one at a time. A write is skipped if only the report's timestamp has changed.
// The patch includes the Pod's UID, so it never changes a replacement Pod with the same name.
//
// If the API server answers but refuses that write, as it does while an admission webhook is down,
// the report goes into the Cluster's `status.refusedReports` until the Pod can be updated again.

import { AGENT_REPORT_ANNOTATION } from "../../api/labels.ts";
import {
  type InstanceReport,
  isSameInstanceReport,
  renderInstanceReport,
} from "../../api/agent/instance-report.ts";
import { findWriteProblem } from "../../api/agent/writes.ts";
import { describeError, isAbortError } from "../../base/errors.ts";
import { clusters } from "../../api/group.ts";
import { pods } from "../../api/kinds.ts";
import type { ContextFields } from "../context.ts";
import { isOwnPod } from "../observe/pods.ts";

export type InstanceReportPublisherOptions = ContextFields<"client" | "identity" | "clock" | "log">;

const WRITE_RETRY_DELAY_MS = 2_000;
/** A single refusal can be the last failure of an API server that has just returned. */
const REFUSALS_BEFORE_FALLBACK = 2;

export class InstanceReportPublisher {
  readonly #options: InstanceReportPublisherOptions;
  #published: InstanceReport | undefined;
  /** The report in the Cluster's status, if this agent has put one there. */
  #fallback: InstanceReport | undefined;
  /** True after a failed write, which the API server may have applied anyway, and on request. */
  #mustWrite = false;
  #mustWriteFallback = false;
  #writing = false;
  #notBefore = -Infinity;
  #failing = false;
  #refusals = 0;
  #latest: InstanceReport | undefined;

  constructor(options: InstanceReportPublisherOptions) {
    this.#options = options;
  }

  /** The last report that was written successfully, in either place. */
  get published(): InstanceReport | undefined {
    return this.#fallback ?? this.#published;
  }

  get isFrozenAsPrimary(): boolean {
    return this.#failing && this.published?.role === "primary";
  }

  /** True while the published report lacks the news that commits are blocked or slow. */
  get hidesFailingWrites(): boolean {
    const problem = findWriteProblem(this.#latest);
    return problem !== undefined && problem !== "ConnectionsExhausted" &&
      findWriteProblem(this.published) === undefined;
  }

  /** Makes the next `publish` write the report even if it is unchanged. */
  republish(): void {
    if (this.#writing && !this.#failing) return;
    this.#mustWrite = true;
    this.#mustWriteFallback = true;
  }

  /**
   * Starts writing the instance report if it has changed and no write is in progress. The agent's
   * main loop calls this in every iteration.
   */
  publish(report: InstanceReport, signal: AbortSignal): void {
    const { clock, log } = this.#options;
    this.#latest = report;
    if (this.#writing || !this.#mustWrite && isSameInstanceReport(this.#published, report)) return;
    if (clock.monotonic() < this.#notBefore) return;
    this.#writing = true;
    this.#write(report, signal).then(() => {
      this.#mustWrite = false;
      this.#failing = false;
    }, (error: unknown) => {
      this.#mustWrite = true;
      this.#notBefore = clock.monotonic() + WRITE_RETRY_DELAY_MS;
      if (!this.#failing && !isAbortError(error)) {
        log.warn("cannot publish the instance report", { err: describeError(error) });
      }
      this.#failing = true; // log only the first failure; the next publish() retries
    }).finally(() => this.#writing = false);
  }

  async #write(report: InstanceReport, signal: AbortSignal): Promise<void> {
    const { client, identity } = this.#options;
    const podUid = identity.podUid || undefined;
    const metadata = {
      annotations: { [AGENT_REPORT_ANNOTATION]: renderInstanceReport({ ...report, podUid }) },
      ...(identity.podUid === "" ? {} : { uid: identity.podUid }),
    };
    const ref = { namespace: identity.namespace, name: identity.podName };
    try {
      await client.of(pods).patch(ref, { body: { metadata } }, signal);
    } catch (error) {
      const pod = await client.of(pods).get(ref, signal).catch(() => undefined);
      this.#refusals = pod !== undefined && isOwnPod(pod, identity) ? this.#refusals + 1 : 0;
      if (this.#refusals >= REFUSALS_BEFORE_FALLBACK) await this.#fallBack(report, error, signal);
      throw error;
    }
    this.#published = report;
    this.#refusals = 0;
    if (this.#fallback === undefined) return;
    await this.#patchStatus(null, signal);
    this.#fallback = undefined;
  }

  async #fallBack(report: InstanceReport, error: unknown, signal: AbortSignal): Promise<void> {
    if (!this.#mustWriteFallback && isSameInstanceReport(this.#fallback, report)) return;
    const refusal = { podUid: this.#options.identity.podUid, error: describeError(error) };
    await this.#patchStatus(renderInstanceReport({ ...report, refusal }), signal);
    this.#fallback = report;
    this.#mustWriteFallback = false;
  }

  async #patchStatus(entry: string | null, signal: AbortSignal): Promise<void> {
    const { client, identity: { clusterName: name, namespace, podName } } = this.#options;
    const body = { status: { refusedReports: { [podName]: entry } } };
    await client.of(clusters).patch({ namespace, name }, { subresource: "status", body }, signal);
  }
}
