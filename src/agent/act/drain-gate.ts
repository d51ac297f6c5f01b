// Decides whether a request for /drain may drain the Pod. The kubelet's preStop hook carries no
// credentials, and neither its address nor its headers distinguish it from other callers. So the
// request only prompts the agent to look for one of two proofs that the Pod is stopping:
//
//  - The API server shows that the Pod is being deleted, or is gone.
//  - mysqld.sh reports SIGTERM (init/stop-signal.ts). The kubelet ignores the hook's 403 and sends
//    the signal next. This covers stops that set no deletionTimestamp (graceful node shutdown,
//    node-pressure eviction, a container restart) and an unreachable API server.

import { existsSync, rmSync, writeFileSync } from "node:fs";
import { type Pod, pods } from "../../api/kinds.ts";
import { startDeadline } from "../../base/clock.ts";
import { describeError, isAbort } from "../../base/errors.ts";
import type { Uses } from "../context.ts";
import { DRAIN_OFFERED_FILE, DRAIN_REQUESTED_FILE } from "../init/stop-signal.ts";
import { sharedRead } from "../shared-read.ts";

export type DrainGateOptions = Uses<"identity" | "client" | "clock" | "log"> & {
  readonly runDirectory: string;
  /** Drains the Pod and describes the result; never throws. */
  readonly drain: () => Promise<string>;
  readonly onRefused?: () => void;
};
export type DrainAnswer = { readonly status: number; readonly body: string };

/** Timeout for reading the Pod, including retries. This time counts against the grace period. */
const READ_TIMEOUT_MS = 5_000;
/**
 * How long the agent watches for SIGTERM after it has refused a request for /drain. If the request
 * came from the kubelet, SIGTERM normally follows at once.
 */
const SIGTERM_TIMEOUT_MS = 30_000;
const POLL_INTERVAL_MS = 100;

/** True if the Pod with this uid is being deleted or no longer exists. "" matches any uid. */
export function isTerminating(pod: Pod | undefined, uid: string): boolean {
  if (pod === undefined || uid !== "" && pod.metadata.uid !== uid) return true;
  return pod.metadata.deletionTimestamp !== undefined;
}

export class DrainGate {
  readonly #options: DrainGateOptions;
  readonly #lifetime: AbortSignal;
  readonly #offerFile: string;
  readonly #requestFile: string;
  readonly #readRefusal: () => Promise<string | undefined>;
  #draining: Promise<string> | undefined;
  /** When the agent will stop watching for SIGTERM. Undefined while it is not watching. */
  #watchDeadline: number | undefined;

  constructor(options: DrainGateOptions, lifetime: AbortSignal) {
    this.#options = options;
    this.#lifetime = lifetime;
    this.#offerFile = `${options.runDirectory}/${DRAIN_OFFERED_FILE}`;
    this.#requestFile = `${options.runDirectory}/${DRAIN_REQUESTED_FILE}`;
    this.#readRefusal = sharedRead(options.clock, () => this.#findRefusalReason());
    // Remove any files that a killed agent left behind, or mysqld.sh would wait for that agent.
    this.#removeSignalFiles();
  }

  /** The answer to GET /drain: 200 after draining, or 403. */
  async answer(): Promise<DrainAnswer> {
    const error = await this.#readRefusal();
    if (error === undefined) {
      return { status: 200, body: `${JSON.stringify({ result: await this.#drain() })}\n` };
    }
    this.#options.onRefused?.();
    this.#offerDrain(error);
    return { status: 403, body: `${JSON.stringify({ error })}\n` };
  }

  /** Why the request is refused; undefined if the API server shows that the Pod is terminating. */
  async #findRefusalReason(): Promise<string | undefined> {
    const { client, clock, identity: { namespace, podName: name, podUid }, log } = this.#options;
    const deadline = startDeadline(clock, READ_TIMEOUT_MS);
    try {
      const pod = await client.of(pods).get({ namespace, name }, deadline.signal);
      return isTerminating(pod, podUid) ? undefined : "the Pod is not terminating";
    } catch (error) {
      // The details stay in the log: the caller is not authenticated.
      log.warn("cannot read the Pod for a drain request", { err: describeError(error) });
      return "the API server did not confirm that the Pod is terminating";
    } finally {
      deadline.clear();
    }
  }

  #drain(): Promise<string> {
    return this.#draining ??= this.#options.drain().finally(() => this.#draining = undefined);
  }

  #offerDrain(reason: string): void {
    const { clock, log } = this.#options;
    const isWatching = this.#watchDeadline !== undefined;
    this.#watchDeadline = clock.monotonic() + SIGTERM_TIMEOUT_MS;
    if (isWatching) return;
    log.warn("drain request refused; the Pod is drained only if mysqld receives SIGTERM", {
      reason,
    });
    this.#watchForSigterm().catch((error: unknown) => {
      if (!isAbort(error)) log.warn("cannot watch for SIGTERM", { err: describeError(error) });
    });
  }

  async #watchForSigterm(): Promise<void> {
    const { clock } = this.#options;
    try {
      writeFileSync(this.#offerFile, "");
      while (existsSync(this.#offerFile) && clock.monotonic() < (this.#watchDeadline ?? 0)) {
        await clock.sleep(POLL_INTERVAL_MS, this.#lifetime);
      }
      // Remove the file "drain.offered" before checking for "drain.requested". Otherwise mysqld.sh
      // could rename the file after the check, and its request would be missed.
      rmSync(this.#offerFile, { force: true });
      if (existsSync(this.#requestFile)) await this.#drain();
    } finally {
      this.#watchDeadline = undefined;
      this.#removeSignalFiles();
    }
  }

  #removeSignalFiles(): void {
    for (const file of [this.#offerFile, this.#requestFile]) rmSync(file, { force: true });
  }
}
