// Makes a primary with a full or stalled disk leave the group, so that another member is elected.
//
// Any action that writes to this primary hangs until the disk recovers, and keeps the Lease. So the
// failover runs beside the other actions and takes no Lease. That is safe because the group must
// tolerate the loss of its primary at any time.

import { formatTime } from "../../base/clock.ts";
import { describeError, isAbortError } from "../../base/errors.ts";
import type { AgentAction } from "../decide/actions.ts";
import { type ActionRunnerOptions, permitWithoutLease, type RunningAction } from "./call.ts";

const ACTION = "leave-group";
const RETRY_DELAY_MS = 2_000;

export function isDiskFailover(action: AgentAction): boolean {
  return action.type === "leave-group" && action.diskFailover === true;
}

export class DiskFailover {
  readonly #options: Omit<ActionRunnerOptions, "lease">;
  #running: RunningAction | undefined;
  #done: Promise<void> = Promise.resolve();
  #isLeaving = false;
  #failures = 0;
  #retryAt = -Infinity;

  constructor(options: Omit<ActionRunnerOptions, "lease">) {
    this.#options = options;
  }

  get running(): RunningAction | undefined {
    return this.#running;
  }

  /** True from the confirmed decision until the attempt to leave has ended. */
  get isLeaving(): boolean {
    return this.#isLeaving;
  }

  /** Resolves when no attempt is running. */
  get done(): Promise<void> {
    return this.#done;
  }

  /** Starts an attempt, unless one is running or has just failed. */
  startIfDue(signal: AbortSignal): void {
    const { clock, ended } = this.#options;
    if (this.#running !== undefined || clock.monotonic() < this.#retryAt) return;
    this.#running = { type: ACTION, since: formatTime(clock.now()), attempt: this.#failures + 1 };
    this.#done = this.#run(signal).finally(() => {
      this.#running = undefined;
      this.#isLeaving = false;
      ended();
    });
  }

  async #run(signal: AbortSignal): Promise<void> {
    const { clock, decide, log, metrics, observeAgain, perform } = this.#options;
    const startedAt = clock.monotonic();
    const elapsedMs = (): number => Math.round(clock.monotonic() - startedAt);
    const fields = { action: ACTION, attempt: this.#failures + 1 };
    try {
      // The Cluster's status shows whether the other members' disks have failed too.
      const facts = await observeAgain("withApi", signal);
      const action = decide(facts);
      if (!isDiskFailover(action)) return;
      this.#isLeaving = true;
      log.info("instance action begins", { ...action, ...fields });
      await perform(action, facts, permitWithoutLease(() => false, signal));
      this.#failures = 0;
      log.info("instance action", { action: ACTION, durationMs: elapsedMs() });
      metrics.actionEnded(ACTION, "ok", elapsedMs());
    } catch (error) {
      if (isAbortError(error)) return;
      this.#failures++;
      this.#retryAt = clock.monotonic() + RETRY_DELAY_MS;
      log.warn("instance action failed", { ...fields, err: describeError(error) });
      metrics.actionEnded(ACTION, "other", elapsedMs());
    }
  }
}
