// Runs the agent's actions, at most one at a time. Actions run in the background, so that
// observations, probes and role labels stay current.
//
// The agents of a Cluster share one Lease as a lock. The servers' state may change while an agent
// waits for the Lease. So after acquiring it, the agent observes and decides again. It runs the
// action only if the new decision has the same action type.
//
// Even START GROUP_REPLICATION on the local server needs the Lease. Another agent may be adding a
// member, and MySQL Shell then resets the passwords of all recovery accounts. A server that starts
// Group Replication at that moment would fail to log in to its donor for a minute.
//
// A clone or a catch-up only begins under the Lease, and releases it for the copy.
//
// The one exception is the failover from a failed disk, which runs beside any other action and
// without the Lease (disk-failover.ts).
//
// This file also tracks failures and their backoff. The actions themselves are in perform.ts.

import type { Finding } from "../../api/agent/findings.ts";
import { backoffDelay } from "../../base/backoff.ts";
import { formatTime } from "../../base/clock.ts";
import { describeError, isAbortError } from "../../base/errors.ts";
import type { HeldLease } from "../../runtime/lease.ts";
import {
  type ActionType,
  type AgentAction,
  hasSideEffects,
  isMaintenanceAction,
} from "../decide/actions.ts";
import { type ActionFailureHistory, type Facts, NO_FAILURES } from "../decide/facts.ts";
import { adviceForFailingAction, deriveCloneRetryFindings } from "../decide/remedy.ts";
import { ConsecutiveFailureCounter } from "../observe/failures.ts";
import { ApplyCrash } from "./apply-received.ts";
import {
  ActionError,
  type ActionPermit,
  type ActionProgress,
  type ActionRunnerOptions,
  type RunningAction,
  SwitchoverPostponed,
} from "./call.ts";
import { DiskFailover, isDiskFailover } from "./disk-failover.ts";

const LEASE_RETRY_DELAY_MS = 700;
const RETRY_BACKOFF = { baseMs: 1_000, maxMs: 60_000, jitter: 0.3 };
/** Initial backoff for failures that a retry is unlikely to fix. */
const PERSISTENT_BACKOFF_MS = 30_000;
/**
 * Backoff after an action could not reach a server. Repeated failures of this kind do not lengthen
 * the backoff.
 */
const UNREACHABLE_BACKOFF_MS = 2_000;
/**
 * Delay before a switchover is retried after it was found to be blocked. Meanwhile, the periodic
 * check in tasks/switchover-check.ts has time to find the client connection that blocks it.
 */
const SWITCHOVER_RETRY_DELAY_MS = 3_000;
const PERSISTENT_FAILURE_KINDS: ReadonlySet<string> = new Set([
  "incompatible",
  "denied",
  "usage",
  "diverged",
]);

/** The actions with which a member rejoins by itself. They never turn super_read_only off. */
const SELF_REJOIN_ACTIONS: ReadonlySet<ActionType> = new Set([
  "start-group-replication",
  "catch-up",
]);

export class ActionRunner {
  readonly #options: ActionRunnerOptions;
  readonly #failover: DiskFailover;
  #history: ActionFailureHistory = NO_FAILURES;
  #running: RunningAction | undefined;
  #progress: ActionProgress | undefined;
  #done: Promise<void> = Promise.resolve();
  #leaseHolder: string | undefined;
  #leaseTriedAt = -Infinity;
  #stopped = false;
  #hasStarted = false;
  #performing = false;
  #endedAt = -Infinity;
  #isSwitchoverBlocked = false;
  /**
   * The maintenance action (such as a switchover) that keeps failing, if any. The member is still
   * reported as healthy, so the failure is reported as a separate warning.
   */
  #failingMaintenance:
    | { readonly type: string; readonly failure: ConsecutiveFailureCounter }
    | undefined;

  constructor(options: ActionRunnerOptions) {
    this.#options = options;
    this.#failover = new DiskFailover(options);
  }

  get history(): ActionFailureHistory {
    return this.#isSwitchoverBlocked
      ? { ...this.#history, isSwitchoverBlocked: true }
      : this.#history;
  }

  get findings(): readonly Finding[] {
    return this.#progress?.findings ?? this.#failingMaintenance?.failure.findings ??
      deriveCloneRetryFindings(this.#running?.type, this.#history);
  }

  /** What the running action has reported. */
  get progress(): string | undefined {
    return this.#progress?.progress;
  }

  /** Records whether the periodic check found that the pending switchover is blocked. */
  setSwitchoverBlocked(isBlocked: boolean): void {
    this.#isSwitchoverBlocked = isBlocked;
  }

  /** The action in progress, if any. */
  get running(): RunningAction | undefined {
    return this.#failover.running ?? this.#running;
  }

  /**
   * Whether an action may have changed super_read_only since `at` (monotonic milliseconds). If so,
   * the fencing loop (guard.ts) does not turn super_read_only on. An action that is still waiting
   * for the Lease is ignored here, so that a slow API server cannot delay fencing.
   */
  ranSince(at: number): boolean {
    return this.#performing || this.#failover.isLeaving || this.#endedAt >= at;
  }

  /**
   * The type of the executing action. Set only for actions that may turn super_read_only off, and
   * only after the agent has acquired the Lease.
   */
  get performing(): string | undefined {
    if (this.#failover.isLeaving) return "leave-group";
    return this.#performing ? this.#running?.type : undefined;
  }

  /** The current holder of the Lease, while this agent waits for it. */
  get leaseHolder(): string | undefined {
    return this.#leaseHolder;
  }

  /** Starts the action, unless another is running. A disk failover starts in any case. */
  startIfIdle(action: AgentAction, signal: AbortSignal): void {
    if (this.#stopped) return;
    if (isDiskFailover(action)) return this.#failover.startIfDue(signal);
    if (this.running !== undefined) return;
    const { failures } = this.#history;
    const isNewMaintenance = isMaintenanceAction(action) && failures[action.type] === undefined;
    // The action "steady" and maintenance actions are chosen only for a healthy member. So the
    // member has recovered, and its earlier failures can be forgotten.
    if (isNewMaintenance || (action.type === "steady" && action.postponed !== true)) {
      this.#history = NO_FAILURES;
      this.#failingMaintenance = undefined;
    }
    if (!hasSideEffects(action)) {
      this.#leaseHolder = undefined;
      return;
    }
    const now = this.#options.clock.monotonic();
    if (this.#leaseHolder !== undefined && now - this.#leaseTriedAt < LEASE_RETRY_DELAY_MS) return;
    const attempt = (this.#history.failures[action.type] ?? 0) + 1;
    const since = formatTime(this.#options.clock.now());
    this.#running = { type: action.type, since, attempt };
    this.#done = this.#run(action, signal).finally(() => {
      this.#running = undefined;
      this.#progress = undefined;
      this.#options.ended();
    });
  }

  /** Records the start time of MySQL's auto-rejoin, or clears that time if `trying` is false. */
  noteAutoRejoin(trying: boolean): void {
    const since = this.#history.autoRejoinSince;
    if (trying === (since !== undefined)) return;
    const now = this.#options.clock.monotonic();
    this.#history = { ...this.#history, autoRejoinSince: trying ? now : undefined };
  }

  /** Prevents new actions, and resolves when the running one has ended. */
  async stop(): Promise<void> {
    this.#stopped = true;
    await Promise.all([this.#done, this.#failover.done]);
  }

  async #run(action: AgentAction, signal: AbortSignal): Promise<void> {
    const { clock, log, metrics } = this.#options;
    const startedAt = clock.monotonic();
    this.#hasStarted = false;
    try {
      const outcome = await this.#underLease(action, signal);
      if (outcome !== "done") return;
      this.#failingMaintenance = undefined;
      if (action.type === "catch-up") {
        this.#history = { ...this.#history, caughtUpAt: clock.monotonic() };
      }
      const durationMs = Math.round(clock.monotonic() - startedAt);
      log.info("instance action", { action: action.type, durationMs });
      metrics.actionEnded(action.type, "ok", durationMs);
    } catch (error) {
      const durationMs = Math.round(clock.monotonic() - startedAt);
      if (error instanceof SwitchoverPostponed) this.#postpone(error);
      else if (!isAbortError(error)) this.#recordFailure(action, error, durationMs);
    }
  }

  #postpone({ message }: SwitchoverPostponed): void {
    const { clock, log } = this.#options;
    // A postponed switchover is not a failure, but it still needs an entry in `failures`. Without
    // one, `startIfIdle` would reset the failure history, including the `retryAt` that is set
    // below.
    const failures = { "set-primary": 0, ...this.#history.failures };
    this.#history = {
      ...this.#history,
      failures,
      retryAt: clock.monotonic() + SWITCHOVER_RETRY_DELAY_MS,
    };
    log.info("switchover held", { reason: message });
  }

  async #underLease(action: AgentAction, signal: AbortSignal): Promise<"done" | "changed"> {
    const { lease, observeAgain } = this.#options;
    this.#leaseTriedAt = this.#options.clock.monotonic();
    // If the API server is down, a member rejoins without the Lease. A conflict with another agent's
    // action is unlikely, because no agent can renew the Lease without the API server.
    const proceedWithoutLease = (error: unknown): "withoutLease" => {
      const isRejoin = SELF_REJOIN_ACTIONS.has(action.type) ||
        action.type === "stop-copy" && !action.needsLease;
      if (isRejoin && !signal.aborted) return "withoutLease";
      throw error;
    };
    const observeWithoutApi = (): Promise<Facts> => observeAgain("withoutApi", signal);
    const held = await lease.tryAcquire(action.type, signal).catch(proceedWithoutLease);
    if (held === "withoutLease") {
      const permit = this.#createPermit(undefined, signal);
      return await this.#decideAgain(action, await observeWithoutApi(), permit);
    }
    this.#leaseHolder = held === undefined ? lease.holder || "another agent" : undefined;
    if (held === undefined) return "changed";
    const permit = this.#createPermit(held, signal);
    try {
      const facts = await observeAgain("withApi", signal)
        .catch((error: unknown) => proceedWithoutLease(error) && observeWithoutApi());
      return await this.#decideAgain(action, facts, permit);
    } finally {
      await held.release();
    }
  }

  #createPermit(lease: HeldLease | undefined, signal: AbortSignal): ActionPermit {
    let held = lease;
    return {
      signal,
      isStillHeld: () => (held?.isStillHeld() ?? true) && !this.#stopped,
      release: async () => {
        await held?.release();
        held = undefined;
      },
      report: (progress) => this.#progress = progress,
    };
  }

  async #decideAgain(
    { type }: AgentAction,
    facts: Facts,
    permit: ActionPermit,
  ): Promise<"done" | "changed"> {
    const again = this.#options.decide(facts);
    return again.type === type ? await this.#perform(again, facts, permit) : "changed";
  }

  async #perform(action: AgentAction, facts: Facts, permit: ActionPermit): Promise<"done"> {
    const { attempt } = this.#running ?? { attempt: 1 };
    this.#options.log.info("instance action begins", { ...action, action: action.type, attempt });
    this.#hasStarted = true;
    // `#performing` stops the fencing loop (guard.ts) from turning super_read_only on. Set it only
    // for actions that may need a writable server.
    this.#performing = !SELF_REJOIN_ACTIONS.has(action.type) && !isMaintenanceAction(action);
    // Failed rejoins of the old data must not cause another clone.
    if (action.type === "clone" || action.type === "reclone-instance") {
      this.#history = { ...this.#history, rejoinsNeedingClone: 0 };
    }
    try {
      await this.#options.perform(action, facts, permit);
    } finally {
      this.#performing = false;
      this.#endedAt = this.#options.clock.monotonic();
    }
    return "done";
  }

  #recordFailure(action: AgentAction, error: unknown, durationMs: number): void {
    const { clock, log, metrics } = this.#options;
    const kind = error instanceof ActionError ? error.kind : "other";
    const { needsClone, unsupportedTables } = error instanceof ActionError ? error.diagnosis : {};
    // Counted failures lengthen the backoff and change the way to join. Neither helps against an
    // unreachable API server, or a primary without free connections.
    const isCounted = this.#hasStarted && kind !== "unreachable";
    const failures = (this.#history.failures[action.type] ?? 0) + (isCounted ? 1 : 0);
    const retry = PERSISTENT_FAILURE_KINDS.has(kind)
      ? { ...RETRY_BACKOFF, baseMs: PERSISTENT_BACKOFF_MS }
      : {
        ...RETRY_BACKOFF,
        baseMs: kind === "unreachable" ? UNREACHABLE_BACKOFF_MS : RETRY_BACKOFF.baseMs,
      };
    const delayMs = backoffDelay(failures - 1, retry, () => clock.random());
    const lastFailure = describeError(error);
    this.#history = {
      ...this.#history,
      failures: { ...this.#history.failures, [action.type]: failures },
      retryAt: clock.monotonic() + delayMs,
      lastFailure,
      unsupportedTables,
      ...needsClone && action.type === "rejoin-instance" &&
        { rejoinsNeedingClone: (this.#history.rejoinsNeedingClone ?? 0) + 1 },
      ...error instanceof ApplyCrash && { applyCrashes: (this.#history.applyCrashes ?? 0) + 1 },
      streak: (this.#history.streak ?? 0) + 1,
    };
    if (isMaintenanceAction(action)) this.#noteFailedMaintenance(action, error);
    log.warn("instance action failed", {
      action: action.type,
      kind,
      attempt: failures,
      durationMs,
      retryInMs: delayMs,
      err: lastFailure,
    });
    metrics.actionEnded(action.type, kind, durationMs);
  }

  #noteFailedMaintenance({ type }: AgentAction, error: unknown): void {
    if (this.#failingMaintenance?.type !== type) {
      this.#failingMaintenance = {
        type,
        failure: new ConsecutiveFailureCounter(type, adviceForFailingAction(type)),
      };
    }
    this.#failingMaintenance.failure.failed(error);
  }
}
