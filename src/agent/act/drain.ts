// Prepares a stopping Pod for the shutdown of mysqld, which is called a drain here. A drain
// performs a switchover, points the primary Service at the new primary and disconnects clients.
// drain-gate.ts first verifies that the Pod is stopping. If the drain times out, or no member can
// be promoted, the group elects a primary when mysqld stops.
//
// This file also runs planned switchovers (user request, scale-down, agent upgrade). If a client
// blocks a planned switchover, the agent waits. In a drain or a forced switchover, the agent kills
// that client's connection.

import { startDeadline } from "../../base/clock.ts";
import { describeError } from "../../base/errors.ts";
import { pods } from "../../api/kinds.ts";
import type { ViewMember } from "../../mysql/queries.ts";
import { isConnectionLimitError, sqlErrno } from "../../mysql/session.ts";
import { formatEndpoint } from "../../mysql/shell/request.ts";
import type { ContextFields } from "../context.ts";
import { SWITCHOVER_TRANSACTION_TIMEOUT_SECONDS } from "../decide/blockers.ts";
import {
  addressOf,
  isPrimary,
  type LocalServerState,
  ownMemberRow,
  primariesOf,
} from "../decide/facts.ts";
import type { RoleLabelWriter } from "../publish/roles.ts";
import { ownEndpoint, podNameOfMember } from "../settings.ts";
import type { SwitchoverBlockerKiller } from "./blockers.ts";
import { chooseSwitchoverTarget, switchoverCandidates } from "./switchover-target.ts";
import { ActionError, SwitchoverPostponed, type SwitchoverRequest } from "./call.ts";
import { RefusedPreStopRequestTracker } from "./drain-refusals.ts";

type Dependencies = "identity" | "multiPrimary" | "lease" | "shell" | "client" | "clock" | "log";
export type SwitchoverAndShutdownOptions = ContextFields<Dependencies> & {
  readonly roles: RoleLabelWriter;
  readonly observe: (signal: AbortSignal) => Promise<LocalServerState>;
  readonly blockersOf: (primary: ViewMember) => SwitchoverBlockerKiller;
  /** Kills the application connections on the local server. */
  readonly endClients: () => Promise<unknown>;
  /** Kills the application connections and refuses new ones. */
  readonly close: () => Promise<unknown>;
};

/** Timeout for the entire drain. The Pod's grace period must also cover mysqld's shutdown. */
const DRAIN_TIMEOUT_MS = 45_000;
const POLL_INTERVAL_MS = 200;
/**
 * How long a drain waits before the switchover, so that kube-proxy can route clients to the new
 * primary at once. kube-proxy pauses for 1 s after each EndpointSlice change (its default
 * minSyncPeriod for iptables and nftables). Deleting this Pod causes one such pause. In a node
 * drain, deleting the node's other Pods causes a second one. This delay outlasts both.
 */
const KUBE_PROXY_DELAY_MS = 2_500;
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
const PRIMARY_POLL_INTERVAL_MS = 50;
/** How long to wait for the new primary after MySQL Shell has exited. */
const NEW_PRIMARY_TIMEOUT_MS = 5_000;
/** After a drain, the agent refuses clients for this long if mysqld unexpectedly keeps running. */
const FENCE_DURATION_MS = 60_000;

export class SwitchoverAndShutdownHandler {
  readonly refusals: RefusedPreStopRequestTracker;
  readonly #options: SwitchoverAndShutdownOptions;
  #draining = 0;
  #fencedAt = -Infinity;

  constructor(options: SwitchoverAndShutdownOptions) {
    this.#options = options;
    this.refusals = new RefusedPreStopRequestTracker(options.clock);
  }

  /** Whether a drain is in progress. */
  get draining(): boolean {
    return this.#draining > 0;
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
    deadline.clear();
    await this.#fenceClients();
    this.#draining--;
    log.info("drained", { result, durationMs: Math.round(clock.monotonic() - startedAt) });
    return result;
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
        const target = await chooseSwitchoverTarget(this.#options, candidates, signal);
        if (target === undefined) return "every other member is stopping too";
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
        return await this.#switchTo(target, blockers, signal);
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
   * @throws SwitchoverPostponed if a switchover would block writes now, or another error if it
   * fails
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
      if (force) {
        await this.#killBlockers(blockers, signal);
        await blockers.catchUpOrUnblock(target);
      } else {
        const hold = await blockers.findBlockingReason(target);
        if (hold !== undefined) throw new SwitchoverPostponed(hold);
      }
      await this.#switchTo(target, blockers, signal);
    } finally {
      blockers.close();
    }
  }

  // Kills the blocking connections, and waits until they have rolled back. @throws on timeout
  async #killBlockers(blockers: SwitchoverBlockerKiller, signal: AbortSignal): Promise<void> {
    const { clock } = this.#options;
    const deadline = clock.monotonic() + PREPARE_TIMEOUT_MS;
    while ((await blockers.end()).length > 0) {
      if (clock.monotonic() >= deadline) throw new Error(ROLLBACK_PENDING_MESSAGE);
      await clock.sleep(POLL_INTERVAL_MS, signal);
    }
  }

  async #switchTo(
    target: ViewMember,
    blockers: SwitchoverBlockerKiller,
    signal: AbortSignal,
  ): Promise<string> {
    const { identity, roles, shell } = this.#options;
    // Postpone changes to the Pods' role labels until the primary Service has been updated. Each
    // label change makes kube-proxy wait for its minSyncPeriod, which would delay the Service
    // update.
    roles.hold();
    void blockers.keepKilling(signal);
    const switching = shell.run(
      {
        type: "set-primary-instance",
        target: { host: target.host, port: target.port },
        runningTransactionsTimeoutSeconds: SWITCHOVER_TRANSACTION_TIMEOUT_SECONDS,
      },
      ownEndpoint(identity),
      signal,
    );
    try {
      // The group has its new primary before MySQL Shell exits. Update the primary Service as soon
      // as the new primary is visible, so that writes resume sooner.
      const viewId = await this.#awaitNewPrimary(target, switching, signal);
      blockers.close();
      if (viewId === undefined) {
        const outcome = await switching;
        if (outcome.ok) {
          throw new Error("MySQL Shell succeeded, but the target did not become the primary");
        }
        const { kind, message } = outcome.failure;
        throw new ActionError(kind === "unreachable" ? kind : "other", message);
      }
      const pod = podNameOfMember(identity, target);
      if (pod !== undefined) await roles.pointServiceToPrimary(pod, viewId, signal);
      // Disconnect clients so that they reconnect to the new primary. If the local server is the
      // new primary, the old primary's agent disconnects them.
      if (addressOf(target) !== formatEndpoint(ownEndpoint(identity))) {
        await this.#options.endClients();
      }
      return `switched over to ${pod ?? target.host}`;
    } finally {
      roles.release();
      await switching.catch(() => {}); // keep the Lease until MySQL Shell exits
    }
  }

  // Polls until the target is the primary, and returns the view ID. Failed polls are expected,
  // because the old primary rejects queries during a switchover.
  async #awaitNewPrimary(
    target: ViewMember,
    switching: Promise<unknown>,
    signal: AbortSignal,
  ): Promise<string | undefined> {
    const { clock, observe } = this.#options;
    let deadline = Infinity;
    const ended = (): number => deadline = clock.monotonic() + NEW_PRIMARY_TIMEOUT_MS;
    switching.then(ended, ended);
    while (clock.monotonic() < deadline) {
      const local = await observe(signal);
      const members = local.server === "up" ? local.member.members : [];
      const row = members.find(({ uuid }) => uuid === target.uuid);
      if (local.server === "up" && row?.role === "PRIMARY" && row.state === "ONLINE") {
        return local.member.viewId;
      }
      await clock.sleep(PRIMARY_POLL_INTERVAL_MS, signal);
    }
    return undefined;
  }
}
