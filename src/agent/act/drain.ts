// Prepares a stopping Pod for the shutdown of mysqld, which is called a drain here. A drain
// performs a switchover, points the primary Service at the new primary and disconnects clients.
// drain-gate.ts first verifies that the Pod is stopping. If the drain times out, or no member can
// be promoted, the group elects a primary when mysqld stops.
//
// This file also runs planned switchovers (user request, scale-down, agent upgrade). If a client
// blocks a planned switchover, the agent waits. In a drain or a forced switchover, the agent kills
// that client's connection.

import { pollUntil, startDeadline } from "../../base/clock.ts";
import { describeError } from "../../base/errors.ts";
import { pods } from "../../api/kinds.ts";
import type { ViewMember } from "../../mysql/queries.ts";
import { isConnectionLimitError, sqlErrno } from "../../mysql/session.ts";
import type { ContextFields } from "../context.ts";
import { addressOf, isOnline, isPrimary, ownMemberRow, primariesOf } from "../decide/facts.ts";
import type { IdleConnectionCloser } from "./switchover/idle-closer.ts";
import {
  type Switchover,
  switchPrimary,
  type SwitchPrimaryOptions,
} from "./switchover/switch-primary.ts";
import type { SwitchoverBlockerKiller } from "./switchover/blockers.ts";
import {
  chooseSwitchoverTarget,
  describeMissingTarget,
  findServiceObstacle,
  switchoverCandidates,
} from "./switchover/target.ts";
import { ActionError, SwitchoverPostponed, type SwitchoverRequest } from "./call.ts";
import { RefusedPreStopRequestTracker } from "./drain-refusals.ts";

type Dependencies = "multiPrimary" | "lease" | "client" | "log";
export type SwitchoverAndShutdownOptions = ContextFields<Dependencies> & SwitchPrimaryOptions & {
  readonly blockersOf: (primary: ViewMember) => SwitchoverBlockerKiller;
  readonly closerOf: (member: ViewMember) => IdleConnectionCloser;
  /** Kills the application connections, refuses new ones and stops scheduled events. */
  readonly close: () => Promise<unknown>;
};

/** Timeout for the entire drain. The Pod's grace period must also cover mysqld's shutdown. */
const DRAIN_TIMEOUT_MS = 45_000;
const POLL_INTERVAL_MS = 200;
/**
 * How long a drain waits before it moves clients, so that kube-proxy can route them to another
 * member at once. kube-proxy pauses for 1 s after each EndpointSlice change (its default
 * minSyncPeriod for iptables and nftables). Deleting this Pod causes one such pause. In a node
 * drain, deleting the node's other Pods causes a second one. This delay outlasts both.
 */
const KUBE_PROXY_DELAY_MS = 2_500;
/** How long a stopping member that needs no switchover waits for its clients' transactions. */
const READER_TRANSACTION_TIMEOUT_MS = 2_000;
/** With a shorter termination grace period than this, the drain skips or shortens its waits. */
const MIN_LONG_GRACE_SECONDS = 30;
/**
 * How long to wait, before a switchover, for killed statements to roll back and for the future
 * primary to catch up. Other clients keep writing meanwhile.
 */
const PREPARE_TIMEOUT_MS = 25_000;
const SHORT_PREPARE_TIMEOUT_MS = 2_000;
const ROLLBACK_PENDING_MESSAGE = "a killed statement is still being rolled back";
/**
 * The maximum number of attempts to run MySQL Shell for the switchover. An attempt can fail because
 * a member is at max_connections, and that member's agent has not yet raised the limit.
 */
const MAX_SHELL_ATTEMPTS = 3;
/** After a drain, the agent refuses clients for this long if mysqld unexpectedly keeps running. */
const FENCE_DURATION_MS = 60_000;

export class SwitchoverAndShutdownHandler {
  readonly refusals: RefusedPreStopRequestTracker;
  readonly #options: SwitchoverAndShutdownOptions;
  #draining = 0;
  #switching = 0;
  #fencedAt = -Infinity;

  constructor(options: SwitchoverAndShutdownOptions) {
    this.#options = options;
    this.refusals = new RefusedPreStopRequestTracker(options.clock);
  }

  /** Whether a drain is in progress. */
  get draining(): boolean {
    return this.#draining > 0;
  }

  /** Whether this agent runs a switchover, and so enforces its deadline. */
  get isSwitching(): boolean {
    return this.#switching > 0;
  }

  /** Whether clients must stay fenced because mysqld is about to stop. */
  get closed(): boolean {
    return this.#options.clock.monotonic() - this.#fencedAt < FENCE_DURATION_MS;
  }

  /** Call when mysqld has stopped, so that clients are admitted again after it restarts. */
  noteStopped(): void {
    this.#fencedAt = -Infinity;
  }

  /** Resolves with a description of the result once mysqld may stop. Never throws. */
  async drain(signal: AbortSignal): Promise<string> {
    const { clock, log } = this.#options;
    const deadline = startDeadline(clock, DRAIN_TIMEOUT_MS, signal);
    const startedAt = clock.monotonic();
    this.#draining++;
    this.refusals.noteDrained();
    const result = await this.#switchOverForDrain(deadline.signal).catch((error: unknown) => {
      log.warn("switchover failed", { err: describeError(error) });
      return `switchover failed: ${describeError(error)}`;
    });
    await this.#moveClientsAway(startedAt, deadline.signal).catch((error: unknown) =>
      log.warn("cannot close idle clients", { err: describeError(error) })
    );
    deadline.clear();
    await this.#fenceClients();
    this.#draining--;
    log.info("drained", { result, durationMs: Math.round(clock.monotonic() - startedAt) });
    return result;
  }

  /** For a requested rejoin, which has taken the member out of the read Services. */
  async prepareToLeave(signal: AbortSignal): Promise<void> {
    await this.#moveClientsAway(this.#options.clock.monotonic(), signal, true);
    this.#fencedAt = this.#options.clock.monotonic();
  }

  // Waits until the Services have dropped this Pod, then closes connections between transactions.
  // That applies only to a Pod that rejoins or is being deleted, because the Services keep the
  // others.
  async #moveClientsAway(startedAt: number, signal: AbortSignal, isRejoin = false): Promise<void> {
    const { clock, closerOf, multiPrimary, observe } = this.#options;
    const local = await observe(signal);
    if (local.server !== "up" || !isOnline(local.member)) return;
    const own = ownMemberRow(local.member);
    // Without another member to connect to, closing connections early gains nothing.
    const hasSubstitute = switchoverCandidates(local).length > 0 &&
      (multiPrimary || !isPrimary(local.member));
    if (own === undefined || !hasSubstitute) return;
    if (!isRejoin && await this.#readDeletionState(signal) !== "longGrace") return;
    const closer = closerOf(own);
    try {
      if (!await closer.prepare()) return;
      await clock.sleep(Math.max(0, startedAt + KUBE_PROXY_DELAY_MS - clock.monotonic()), signal);
      await closer.closeAll(READER_TRANSACTION_TIMEOUT_MS, signal);
    } finally {
      closer.close();
    }
  }

  // Disconnects and refuses clients. On shutdown, mysqld leaves the group before it closes
  // connections, so clients could otherwise read stale data.
  async #fenceClients(): Promise<void> {
    const { clock, close, log } = this.#options;
    this.#fencedAt = clock.monotonic();
    await close().catch((error: unknown) => log.warn("cannot fence clients", { err: error }));
  }

  async #switchOverForDrain(signal: AbortSignal): Promise<string> {
    const { clock, lease, observe, multiPrimary } = this.#options;
    if (multiPrimary) return "multi-primary: no switchover needed";
    let prepareMs = PREPARE_TIMEOUT_MS;
    for (let first = true, tries = 1;; first = false) {
      const local = await observe(signal);
      if (local.server !== "up" || !isPrimary(local.member)) return "not the primary";
      if (switchoverCandidates(local).length === 0) return "no other ONLINE member";
      const pod = first ? await this.#readDeletionState(signal) : undefined;
      // The Pod was force-deleted, so skip the switchover. MySQL Shell connects by DNS name and
      // could reach the Pod that has replaced this one.
      if (pod === "gone") return "the Pod is gone, so the switchover is skipped";
      if (pod === "shortGrace") prepareMs = SHORT_PREPARE_TIMEOUT_MS;
      // Wait out kube-proxy's pause after the Pod's deletion. The server keeps serving meanwhile.
      if (pod === "longGrace") {
        await clock.sleep(KUBE_PROXY_DELAY_MS, signal);
        continue;
      }
      const held = await lease.tryAcquire("set-primary-instance", signal);
      if (held === undefined) {
        await clock.sleep(POLL_INTERVAL_MS, signal);
        continue;
      }
      try {
        return await this.#prepareAndSwitch({ prepareMs, isStillHeld: held.isStillHeld }, signal);
      } catch (error) {
        const isUnreachable = error instanceof ActionError && error.kind === "unreachable";
        if (!isUnreachable || tries++ === MAX_SHELL_ATTEMPTS) throw error;
      } finally {
        await held.release();
      }
    }
  }

  // Returns "gone" if the Pod no longer exists. For a Pod that is being deleted, returns
  // "longGrace" if the grace period leaves time to wait for kube-proxy, and otherwise "shortGrace".
  async #readDeletionState(
    signal: AbortSignal,
  ): Promise<"gone" | "longGrace" | "shortGrace" | undefined> {
    const { client, identity: { namespace, podName: name, podUid } } = this.#options;
    const pod = await client.of(pods).get({ namespace, name }, signal).catch(() =>
      "unknown" as const
    );
    if (pod === "unknown") return undefined;
    if (podUid !== "" && pod?.metadata.uid !== podUid) return "gone";
    const { deletionTimestamp, deletionGracePeriodSeconds = 0 } = pod?.metadata ?? {};
    // A Pod that is not being deleted changes no EndpointSlice, so skip the wait for kube-proxy.
    if (deletionTimestamp === undefined) return undefined;
    return deletionGracePeriodSeconds >= MIN_LONG_GRACE_SECONDS ? "longGrace" : "shortGrace";
  }

  async #prepareAndSwitch(
    { prepareMs, isStillHeld }: { prepareMs: number; isStillHeld: () => boolean },
    signal: AbortSignal,
  ): Promise<string> {
    const { blockersOf, clock, observe } = this.#options;
    const deadline = clock.monotonic() + prepareMs;
    let blockers: SwitchoverBlockerKiller | undefined;
    try {
      // The group can change while this loop waits, so choose the future primary again each time.
      for (;;) {
        const local = await observe(signal);
        const own = local.server === "up" && isPrimary(local.member) && ownMemberRow(local.member);
        if (!own) return "not the primary";
        const candidates = switchoverCandidates(local);
        const choice = await chooseSwitchoverTarget(this.#options, candidates, signal);
        const { lastResort, unfit } = choice;
        const mayWait = clock.monotonic() < deadline &&
          unfit.some(({ cause }) => cause === "unchecked" || cause === "unready");
        // Without a switchover, the group would elect the last resort, and clients would wait longer.
        const target = choice.target ?? (mayWait ? undefined : lastResort);
        if (target === undefined) {
          if (unfit.length === 0) return "every other member is stopping too";
          if (!mayWait) return `no member is fit for a switchover: ${unfit[0]?.message}`;
          await clock.sleep(POLL_INTERVAL_MS, signal);
          continue;
        }
        blockers ??= blockersOf(own);
        const state = await this.#prepare(blockers, target);
        if (state !== "ready" && clock.monotonic() < deadline) {
          await clock.sleep(POLL_INTERVAL_MS, signal);
          continue;
        }
        // A killed statement is still rolling back, and a switchover would block writes meanwhile.
        // So give up. The election after mysqld's shutdown does not wait for the rollback.
        if (state === "blocked") throw new Error(ROLLBACK_PENDING_MESSAGE);
        if (!isStillHeld()) throw new Error("the Lease was lost");
        return await this.#switch({ primary: own, target, blockers }, signal);
      }
    } finally {
      blockers?.close();
    }
  }

  // Kills the connections that block a switchover, and checks the lag of `target`. Returns
  // "blocked" if a killed connection is still open. Returns "soon" (retry) if `target` lags or a
  // server is at max_connections. Otherwise returns "ready", even after an unexpected error.
  async #prepare(
    blockers: SwitchoverBlockerKiller,
    target: ViewMember,
  ): Promise<"ready" | "blocked" | "soon"> {
    try {
      if ((await blockers.end()).length > 0) return "blocked";
      return await blockers.catchUpOrUnblock(target) ? "ready" : "soon";
    } catch (error) {
      this.#options.log.warn("cannot prepare the switchover", { err: describeError(error) });
      return isConnectionLimitError(sqlErrno(error)) ? "soon" : "ready";
    }
  }

  /**
   * Makes the member at the address `to` the primary. The caller must hold the Lease.
   * @throws SwitchoverPostponed if that member is unfit or a switchover would block writes now, or
   * another error if it fails
   */
  async switchOverTo({ force, to }: SwitchoverRequest, signal: AbortSignal): Promise<void> {
    const local = await this.#options.observe(signal);
    const members = local.server === "up" ? local.member.members : [];
    const target = members.find((row) => row.state === "ONLINE" && addressOf(row) === to);
    if (target === undefined) throw new Error(`${to} is not ONLINE any more`);
    const [primary] = local.server === "up" ? primariesOf(local.member) : [];
    if (primary === undefined) throw new Error("the group has no ONLINE primary");
    const blockers = this.#options.blockersOf(primary);
    try {
      const choice = await chooseSwitchoverTarget(this.#options, [target], signal);
      const isRefused = force
        ? choice.unfit.some(({ cause }) => cause === "unready")
        : choice.target === undefined;
      if (isRefused) throw new SwitchoverPostponed(describeMissingTarget(choice));
      if (force) {
        await this.#killBlockers(blockers, signal);
        await blockers.catchUpOrUnblock(target);
      } else {
        const hold = await blockers.findBlockingReason(target) ??
          await findServiceObstacle(this.#options, target, signal);
        if (hold !== undefined) throw new SwitchoverPostponed(hold);
      }
      await this.#switch({ primary, target, blockers }, signal);
    } finally {
      blockers.close();
    }
  }

  async #switch(switchover: Switchover, signal: AbortSignal): Promise<string> {
    this.#switching++;
    try {
      return await switchPrimary(this.#options, switchover, signal);
    } finally {
      this.#switching--;
    }
  }

  // Kills the blocking connections, and waits until they have rolled back. @throws on timeout
  async #killBlockers(blockers: SwitchoverBlockerKiller, signal: AbortSignal): Promise<void> {
    const { clock } = this.#options;
    const poll = { clock, signal, intervalMs: POLL_INTERVAL_MS, timeoutMs: PREPARE_TIMEOUT_MS };
    const haveEnded = await pollUntil(async () => (await blockers.end()).length === 0, poll);
    if (!haveEnded) throw new Error(ROLLBACK_PENDING_MESSAGE);
  }
}
