// Drains a stopping Pod (drain-gate.ts verifies that it is stopping): performs a switchover, moves
// the primary Service and fences clients. On timeout, or if no member can take over, it skips the
// switchover, and the group elects a primary when mysqld stops.
//
// This file also performs optional switchovers. Those wait while a client would block them, whereas
// a drain kills that client's connection.

import { startDeadline } from "../../base/clock.ts";
import { describeError } from "../../base/errors.ts";
import { pods } from "../../api/kinds.ts";
import type { ViewMember } from "../../mysql/queries.ts";
import { isConnectionLimitError, sqlErrno } from "../../mysql/session.ts";
import { address } from "../../mysql/shell/request.ts";
import type { Uses } from "../context.ts";
import { TRANSACTIONS_SECONDS } from "../decide/blockers.ts";
import { addressOf, isPrimary, type LocalView, ownRow, primariesOf } from "../decide/facts.ts";
import type { Roles } from "../publish/roles.ts";
import { ownEndpoint, podOfMember } from "../settings.ts";
import type { Blockers } from "./blockers.ts";
import { ActionError, SwitchoverPostponed, type SwitchoverRequest } from "./call.ts";
import { DrainRefusals } from "./drain-refusals.ts";

type DrainParts = "identity" | "multiPrimary" | "lease" | "shell" | "client" | "clock" | "log";
export type DrainOptions = Uses<DrainParts> & {
  readonly roles: Roles;
  readonly observe: (signal: AbortSignal) => Promise<LocalView>;
  readonly blockersOf: (primary: ViewMember) => Blockers;
  /** Kills the application connections on the local server. */
  readonly endClients: () => Promise<unknown>;
  /** Kills the application connections and refuses new ones. */
  readonly close: () => Promise<unknown>;
};

/** Timeout for the entire drain. The Pod's grace period must also cover mysqld's shutdown. */
const DRAIN_TIMEOUT_MS = 45_000;
const POLL_MS = 200;
/**
 * Delay between the Pod's deletion and the switchover. kube-proxy applies an EndpointSlice change
 * at once, but then pauses for 1 s (the default minSyncPeriod for iptables and nftables). Deleting
 * this Pod is one such change, and the other Pods of a drained node cause a second sync. The
 * Service's move to the new primary must not queue behind those.
 */
const KUBE_PROXY_DELAY_MS = 2_500;
/** A shorter grace period leaves no time for optional waits. */
const SHORT_GRACE_SECONDS = 30;
/**
 * Timeout for rollbacks and for the new primary to catch up. Other clients keep writing meanwhile.
 */
const PREPARE_TIMEOUT_MS = 25_000;
const SHORT_PREPARE_TIMEOUT_MS = 2_000;
const ROLLING_BACK = "a killed statement is still being rolled back";
/** MySQL Shell may hit max_connections on a member before its agent has opened the reserve. */
const SHELL_TRIES = 3;
const CONFIRM_EVERY_MS = 50;
/** How long to wait for the new primary after MySQL Shell has exited. */
const CONFIRM_TIMEOUT_MS = 5_000;
/** If mysqld is still running after this long, the stop did not happen and clients may return. */
const FENCE_DURATION_MS = 60_000;

export class Drainer {
  readonly refusals: DrainRefusals;
  readonly #options: DrainOptions;
  #draining = 0;
  #fencedAt = -Infinity;

  constructor(options: DrainOptions) {
    this.#options = options;
    this.refusals = new DrainRefusals(options.clock);
  }

  /** Whether a drain is in progress. */
  get draining(): boolean {
    return this.#draining > 0;
  }

  /** Whether clients must stay fenced because mysqld is about to stop. */
  get closed(): boolean {
    return this.#options.clock.monotonic() - this.#fencedAt < FENCE_DURATION_MS;
  }

  /** Call when mysqld has stopped, so that the next mysqld may admit clients. */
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

  // On shutdown, mysqld leaves the group before it closes connections, which allows stale reads.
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
      if (candidatesOf(local).length === 0) return "no other ONLINE member";
      const pod = first ? await this.#readDeletionState(signal) : undefined;
      // The Pod was force-deleted. MySQL Shell connects by name and would reach the replacement.
      if (pod === "gone") return "the Pod is gone, and its name may now resolve to a replacement";
      if (pod === "shortGrace") prepareMs = SHORT_PREPARE_TIMEOUT_MS;
      // During this wait the server stays ready and keeps accepting connections and writes.
      if (pod === "longGrace") {
        await clock.sleep(KUBE_PROXY_DELAY_MS, signal);
        continue;
      }
      const held = await lease.tryAcquire("set-primary-instance", signal);
      if (held === undefined) {
        await clock.sleep(POLL_MS, signal);
        continue;
      }
      try {
        return await this.#prepareAndSwitch({ prepareMs, isStillHeld: held.isStillHeld }, signal);
      } catch (error) {
        const isUnreachable = error instanceof ActionError && error.kind === "unreachable";
        if (!isUnreachable || tries++ === SHELL_TRIES) throw error;
      } finally {
        await held.release();
      }
    }
  }

  // longGrace: the Pod is being deleted, with enough time to wait for kube-proxy.
  // shortGrace: the Pod is being deleted with a short grace period.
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
    // A container restart changes nothing for kube-proxy.
    if (deletionTimestamp === undefined) return undefined;
    return deletionGracePeriodSeconds >= SHORT_GRACE_SECONDS ? "longGrace" : "shortGrace";
  }

  async #prepareAndSwitch(
    { prepareMs, isStillHeld }: { prepareMs: number; isStillHeld: () => boolean },
    signal: AbortSignal,
  ): Promise<string> {
    const { blockersOf, clock, observe } = this.#options;
    const until = clock.monotonic() + prepareMs;
    let blockers: Blockers | undefined;
    try {
      // Members may stop or be elected during the wait, so each iteration chooses a target again.
      for (;;) {
        const local = await observe(signal);
        const own = local.server === "up" && isPrimary(local.member) && ownRow(local.member);
        if (!own) return "not the primary";
        const target = await this.#chooseTarget(candidatesOf(local), signal);
        if (target === undefined) return "every other member is stopping too";
        blockers ??= blockersOf(own);
        const state = await this.#prepare(blockers, target);
        if (state !== "ready" && clock.monotonic() < until) {
          await clock.sleep(POLL_MS, signal);
          continue;
        }
        // A switchover would wait for the rollback. An election after mysqld has left does not.
        if (state === "blocked") throw new Error(ROLLING_BACK);
        if (!isStillHeld()) throw new Error("the Lease was lost");
        return await this.#switchTo(target, blockers, signal);
      }
    } finally {
      blockers?.close();
    }
  }

  // Kills blocking connections. If that fails, the switchover is still attempted, except that a
  // server at max_connections is retried first.
  async #prepare(blockers: Blockers, target: ViewMember): Promise<"ready" | "blocked" | "soon"> {
    try {
      if ((await blockers.end()).length > 0) return "blocked";
      return await blockers.catchesUp(target) ? "ready" : "soon";
    } catch (error) {
      this.#options.log.warn("cannot prepare the switchover", { err: describeError(error) });
      return isConnectionLimitError(sqlErrno(error)) ? "soon" : "ready";
    }
  }

  /**
   * Makes the member at that address, possibly the local one, the primary. The caller holds the
   * Lease.
   * @throws SwitchoverPostponed if it would block writes now, or another error if it fails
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
      const hold = force
        ? await this.#killBlockers(blockers, signal)
        : await blockers.findBlockingReason(target);
      if (hold !== undefined) throw new SwitchoverPostponed(hold);
      await this.#switchTo(target, blockers, signal);
    } finally {
      blockers.close();
    }
  }

  // A forced switchover waits only for the rollback of killed statements. @throws on timeout
  async #killBlockers(blockers: Blockers, signal: AbortSignal): Promise<undefined> {
    const { clock } = this.#options;
    const until = clock.monotonic() + PREPARE_TIMEOUT_MS;
    while ((await blockers.end()).length > 0) {
      if (clock.monotonic() >= until) throw new Error(ROLLING_BACK);
      await clock.sleep(POLL_MS, signal);
    }
  }

  async #switchTo(target: ViewMember, blockers: Blockers, signal: AbortSignal): Promise<string> {
    const { identity, roles, shell } = this.#options;
    // A label change also triggers a kube-proxy sync, so hold labels until the Service has moved.
    roles.hold();
    void blockers.keepKilling(signal);
    const switching = shell.run(
      {
        type: "set-primary-instance",
        target: { host: target.host, port: target.port },
        runningTransactionsTimeoutSeconds: TRANSACTIONS_SECONDS,
      },
      ownEndpoint(identity),
      signal,
    );
    try {
      // The group switches before MySQL Shell finishes its checks. Move the Service as soon as the
      // new primary is visible, so that writes resume sooner.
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
      const pod = podOfMember(identity, target);
      if (pod !== undefined) await roles.pointPrimary(pod, viewId, signal);
      // Disconnect clients so that they reconnect to the new primary. If the local server is the
      // new primary, the old primary's guard does that.
      if (addressOf(target) !== address(ownEndpoint(identity))) await this.#options.endClients();
      return `switched over to ${pod ?? target.host}`;
    } finally {
      roles.release();
      await switching.catch(() => {}); // keep the Lease until MySQL Shell exits
    }
  }

  // Picks the most up-to-date candidate whose Pod exists and is not being deleted.
  async #chooseTarget(
    candidates: readonly ViewMember[],
    signal: AbortSignal,
  ): Promise<ViewMember | undefined> {
    const { client, identity } = this.#options;
    for (const candidate of candidates) {
      const name = podOfMember(identity, candidate);
      if (name === undefined) return candidate;
      const ref = { namespace: identity.namespace, name };
      const pod = await client.of(pods).get(ref, signal);
      if (pod !== undefined && pod.metadata.deletionTimestamp === undefined) return candidate;
    }
    return undefined;
  }

  // Polls until the target is the primary, and returns the view ID. Failed polls are expected,
  // because the old primary rejects queries during a switchover.
  async #awaitNewPrimary(
    target: ViewMember,
    switching: Promise<unknown>,
    signal: AbortSignal,
  ): Promise<string | undefined> {
    const { clock, observe } = this.#options;
    let until = Infinity;
    const ended = (): number => until = clock.monotonic() + CONFIRM_TIMEOUT_MS;
    switching.then(ended, ended);
    while (clock.monotonic() < until) {
      const local = await observe(signal);
      const members = local.server === "up" ? local.member.members : [];
      const row = members.find(({ uuid }) => uuid === target.uuid);
      if (local.server === "up" && row?.role === "PRIMARY" && row.state === "ONLINE") {
        return local.member.viewId;
      }
      await clock.sleep(CONFIRM_EVERY_MS, signal);
    }
    return undefined;
  }
}

/** ONLINE members other than this one, the most up to date first. */
export function candidatesOf(local: LocalView): readonly ViewMember[] {
  if (local.server !== "up") return [];
  const own = ownRow(local.member);
  return local.member.members
    .filter(({ state, uuid }) => state === "ONLINE" && uuid !== own?.uuid)
    .toSorted((a, b) => a.queued - b.queued);
}
