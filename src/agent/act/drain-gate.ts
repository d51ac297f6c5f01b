// Authorises requests to the agent's HTTP endpoint /drain, which the Pod's preStop hook calls.
// Draining means moving the primary role to another member and disconnecting clients before mysqld
// stops. It is not a node drain.
//
// The kubelet's request carries no credentials and looks like any other caller's. So the agent
// drains only if it can confirm that the Pod is stopping:
//
//   1. The agent drains if the API server shows that the Pod is being deleted or is gone.
//   2. Otherwise the agent answers 403. The kubelet sends SIGTERM despite that answer. The agent
//     drains when the wrapper script mysqld.sh reports the signal (init/stop-signal.ts).
//
// Step 2 is needed if the API server is unreachable, or if the Pod stops without being deleted
// (graceful node shutdown, node-pressure eviction, a container restart).

import { existsSync, rmSync, writeFileSync } from "node:fs";
import { type Pod, pods } from "../../api/kinds.ts";
import { startDeadline } from "../../base/clock.ts";
import { describeError, isAbortError } from "../../base/errors.ts";
import type { ContextFields } from "../context.ts";
import { AGENT_WILL_DRAIN_MARKER_FILE, DRAIN_REQUEST_MARKER_FILE } from "../init/stop-signal.ts";
import { coalesceConcurrentCalls } from "../shared-read.ts";

export type PreStopRequestAuthorizerOptions =
  & ContextFields<"identity" | "client" | "clock" | "log">
  & {
    readonly runDirectory: string;
    /** Moves the primary role away and disconnects clients. Returns a summary, and never throws. */
    readonly drain: () => Promise<string>;
    readonly onRefused?: () => void;
  };
export type PreStopHookResponse = { readonly status: number; readonly body: string };

/** Timeout for reading the Pod, including retries. This time counts against the grace period. */
const READ_TIMEOUT_MS = 5_000;
/**
 * How long the agent watches for SIGTERM after it has refused a request for /drain. If the request
 * came from the kubelet, SIGTERM normally follows at once.
 */
const SIGTERM_TIMEOUT_MS = 30_000;
const POLL_INTERVAL_MS = 100;

/** True if the Pod with this uid is being deleted or no longer exists. "" matches any uid. */
export function isPodTerminating(pod: Pod | undefined, uid: string): boolean {
  if (pod === undefined || uid !== "" && pod.metadata.uid !== uid) return true;
  return pod.metadata.deletionTimestamp !== undefined;
}

export class PreStopRequestAuthorizer {
  readonly #options: PreStopRequestAuthorizerOptions;
  readonly #lifetime: AbortSignal;
  readonly #offerFile: string;
  readonly #requestFile: string;
  readonly #readRefusal: () => Promise<string | undefined>;
  #draining: Promise<string> | undefined;
  /** When the agent will stop watching for SIGTERM. Undefined while it is not watching. */
  #watchDeadline: number | undefined;

  constructor(options: PreStopRequestAuthorizerOptions, lifetime: AbortSignal) {
    this.#options = options;
    this.#lifetime = lifetime;
    this.#offerFile = `${options.runDirectory}/${AGENT_WILL_DRAIN_MARKER_FILE}`;
    this.#requestFile = `${options.runDirectory}/${DRAIN_REQUEST_MARKER_FILE}`;
    this.#readRefusal = coalesceConcurrentCalls(options.clock, () => this.#findRefusalReason());
    // A killed agent process may have left the file "drain.offered" or "drain.requested" behind.
    // Remove both. Otherwise, on SIGTERM, mysqld.sh would wait for a drain that no agent will run.
    this.#removeSignalFiles();
  }

  /** The answer to GET /drain: 200 after draining, or 403. */
  async answer(): Promise<PreStopHookResponse> {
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
    using deadline = startDeadline(clock, READ_TIMEOUT_MS);
    try {
      const pod = await client.of(pods).get({ namespace, name }, deadline.signal);
      return isPodTerminating(pod, podUid) ? undefined : "the Pod is not terminating";
    } catch (error) {
      // The details stay in the log: the caller is not authenticated.
      log.warn("cannot read the Pod for a drain request", { err: describeError(error) });
      return "the API server did not confirm that the Pod is terminating";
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
      if (!isAbortError(error)) log.warn("cannot watch for SIGTERM", { err: describeError(error) });
    });
  }

  async #watchForSigterm(): Promise<void> {
    const { clock } = this.#options;
    try {
      writeFileSync(this.#offerFile, "");
      while (existsSync(this.#offerFile) && clock.monotonic() < (this.#watchDeadline ?? 0)) {
        await clock.sleep(POLL_INTERVAL_MS, this.#lifetime);
      }
      // mysqld.sh requests a drain by renaming the file "drain.offered" to "drain.requested".
      // Remove "drain.offered" before the last check for "drain.requested". Otherwise the rename
      // could happen after that check, and the request would be missed.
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
