// Drains a Pod that is stopping (drain-gate.ts checks that it is): switches the primary over, moves the
// primary Service, fences clients, then returns. It also returns when time is up or no member can take
// over; the group then elects a primary when mysqld stops.
//
// It also carries out the switchovers that can wait. Those do not start while a client would block
// them, whereas a drain ends that client's connection.

import { startDeadline } from "../../base/clock.ts";
import { describeError } from "../../base/errors.ts";
import { pods } from "../../api/kinds.ts";
import type { ViewMember } from "../../mysql/queries.ts";
import { isFull, sqlErrno } from "../../mysql/session.ts";
import { address } from "../../mysql/shell/request.ts";
import type { Uses } from "../context.ts";
import { TRANSACTIONS_SECONDS } from "../decide/blockers.ts";
import { addressOf, isPrimary, type LocalView, ownRow, primariesOf } from "../decide/facts.ts";
import type { Roles } from "../publish/roles.ts";
import { ownEndpoint, podOfMember } from "../settings.ts";
import type { Blockers } from "./blockers.ts";
import { ActionError, SwitchoverHeld, type SwitchoverRequest } from "./call.ts";
import { DrainRefusals } from "./drain-refusals.ts";

type DrainParts = "identity" | "multiPrimary" | "lease" | "shell" | "client" | "clock" | "log";
export type DrainOptions = Uses<DrainParts> & {
  readonly roles: Roles;
  readonly look: (signal: AbortSignal) => Promise<LocalView>;
  readonly blockersOf: (primary: ViewMember) => Blockers;
  /** Ends the connections of applications to the own server. */
  readonly endClients: () => Promise<unknown>;
  /** Does so, and lets no new ones in. */
  readonly close: () => Promise<unknown>;
};

/** All of it; the grace period of the Pod must be longer by what mysqld needs to stop. */
const LIMIT_MS = 45_000;
const POLL_MS = 200;
/**
 * kube-proxy takes changes of EndpointSlices in at once, but then not again for 1 s (the default of iptables and
 * nftables.minSyncPeriod, counted from the end of the last time). The deletion of the Pod is such a change, and the
 * others of a drained node follow in the next turn: the new primary must not have to wait for its own.
 */
const PROXIES_BUSY_MS = 2_500;
/** With less than this every second is needed to stop. */
const SHORT_GRACE_SECONDS = 30;
/** Longest wait for rollbacks and for the new primary to catch up. Other clients write meanwhile. */
const PREPARE_MS = 25_000;
const SHORT_PREPARE_MS = 2_000;
const ROLLING_BACK = "a killed statement is still being rolled back";
/** MySQL Shell may find a member full before that member's agent has opened its reserve. */
const SHELL_TRIES = 3;
const CONFIRM_EVERY_MS = 50;
/** How long the switch is waited for after MySQL Shell has ended. */
const CONFIRM_MS = 5_000;
/** If mysqld is still running after this long, the stop did not happen and clients may return. */
const CLOSED_MS = 60_000;

export class Drainer {
  readonly refusals: DrainRefusals;
  readonly #options: DrainOptions;
  #draining = 0;
  #closedAt = -Infinity;

  constructor(options: DrainOptions) {
    this.#options = options;
    this.refusals = new DrainRefusals(options.clock);
  }

  /** Whether a hand-over is going on. */
  get draining(): boolean {
    return this.#draining > 0;
  }

  /** Whether clients are to stay outside: mysqld is about to stop. */
  get closed(): boolean {
    return this.#options.clock.monotonic() - this.#closedAt < CLOSED_MS;
  }

  /** To be told when mysqld has stopped: the next one lets clients in. */
  noteStopped(): void {
    this.#closedAt = -Infinity;
  }

  /** Resolves when nothing more is to be done before mysqld stops; never throws. */
  async drain(signal: AbortSignal): Promise<string> {
    const { clock, log } = this.#options;
    const deadline = startDeadline(clock, LIMIT_MS, signal);
    const startedAt = clock.monotonic();
    this.#draining++;
    this.refusals.noteDrained();
    const result = await this.#handOver(deadline.signal).catch((error: unknown) => {
      log.warn("not handed over", { err: describeError(error) });
      return `not handed over: ${describeError(error)}`;
    });
    deadline.clear();
    await this.#close();
    this.#draining--;
    log.info("drained", { result, durationMs: Math.round(clock.monotonic() - startedAt) });
    return result;
  }

  // mysqld leaves its group first and ends connections later: what is read between the two may be old.
  async #close(): Promise<void> {
    const { clock, close, log } = this.#options;
    this.#closedAt = clock.monotonic();
    await close().catch((error: unknown) => log.warn("clients not kept out", { err: error }));
  }

  async #handOver(signal: AbortSignal): Promise<string> {
    const { clock, lease, look, multiPrimary } = this.#options;
    if (multiPrimary) return "multi-primary: nothing to hand over";
    let prepareMs = PREPARE_MS;
    for (let first = true, tries = 1;; first = false) {
      const local = await look(signal);
      if (local.server !== "up" || !isPrimary(local.member)) return "not the primary";
      if (candidatesOf(local).length === 0) return "no other ONLINE member";
      const pod = first ? await this.#ownPod(signal) : undefined;
      // Deleted by force. MySQL Shell would be told to connect to the own name.
      if (pod === "gone") return "its Pod is gone: its name leads to another one by now";
      if (pod === "inAHurry") prepareMs = SHORT_PREPARE_MS;
      // Until then this server takes writes, over new connections too: it is ready, and the Service has no other.
      if (pod === "keepsProxiesBusy") {
        await clock.sleep(PROXIES_BUSY_MS, signal);
        continue;
      }
      const held = await lease.tryAcquire("set-primary-instance", signal);
      if (held === undefined) {
        await clock.sleep(POLL_MS, signal);
        continue;
      }
      try {
        return await this.#switch({ prepareMs, stillMine: held.stillMine }, signal);
      } catch (error) {
        const isUnreachable = error instanceof ActionError && error.kind === "unreachable";
        if (!isUnreachable || tries++ === SHELL_TRIES) throw error;
      } finally {
        await held.release();
      }
    }
  }

  // keepsProxiesBusy: it is being deleted, and there is time to wait for what follows from that.
  // inAHurry: it is being deleted with a short grace period.
  async #ownPod(
    signal: AbortSignal,
  ): Promise<"gone" | "keepsProxiesBusy" | "inAHurry" | undefined> {
    const { client, identity: { namespace, podName: name, podUid } } = this.#options;
    const pod = await client.of(pods).get({ namespace, name }, signal).catch(() =>
      "unknown" as const
    );
    if (pod === "unknown") return undefined;
    if (podUid !== "" && pod?.metadata.uid !== podUid) return "gone";
    const { deletionTimestamp, deletionGracePeriodSeconds = 0 } = pod?.metadata ?? {};
    // A container that is only started anew changes nothing for kube-proxy.
    if (deletionTimestamp === undefined) return undefined;
    return deletionGracePeriodSeconds >= SHORT_GRACE_SECONDS ? "keepsProxiesBusy" : "inAHurry";
  }

  async #switch(
    { prepareMs, stillMine }: { prepareMs: number; stillMine: () => boolean },
    signal: AbortSignal,
  ): Promise<string> {
    const { blockersOf, clock, look } = this.#options;
    const until = clock.monotonic() + prepareMs;
    let blockers: Blockers | undefined;
    try {
      // Members may stop or be elected while this waits, so each round chooses again.
      for (;;) {
        const local = await look(signal);
        const own = local.server === "up" && isPrimary(local.member) && ownRow(local.member);
        if (!own) return "not the primary";
        const target = await this.#choose(candidatesOf(local), signal);
        if (target === undefined) return "every other member is stopping too";
        blockers ??= blockersOf(own);
        const state = await this.#prepare(blockers, target);
        if (state !== "ready" && clock.monotonic() < until) {
          await clock.sleep(POLL_MS, signal);
          continue;
        }
        // A switchover would wait for the rollback. An election after mysqld has left does not.
        if (state === "blocked") throw new Error(ROLLING_BACK);
        if (!stillMine()) throw new Error("the Lease was lost");
        return await this.#switchTo(target, blockers, signal);
      }
    } finally {
      blockers?.close();
    }
  }

  // Ends what would block a switchover. If that fails for a lasting reason, the switchover is still tried.
  async #prepare(blockers: Blockers, target: ViewMember): Promise<"ready" | "blocked" | "soon"> {
    try {
      if ((await blockers.end()).length > 0) return "blocked";
      return await blockers.catchesUp(target) ? "ready" : "soon";
    } catch (error) {
      this.#options.log.warn("cannot prepare the switchover", { err: describeError(error) });
      return isFull(sqlErrno(error)) ? "soon" : "ready";
    }
  }

  /**
   * Makes the member at that address the primary, perhaps the own, under the caller's Lease.
   * @throws SwitchoverHeld if that would stop writes now; another error if it does not become one
   */
  async handOverTo({ force, to }: SwitchoverRequest, signal: AbortSignal): Promise<void> {
    const local = await this.#options.look(signal);
    const members = local.server === "up" ? local.member.members : [];
    const target = members.find((row) => row.state === "ONLINE" && addressOf(row) === to);
    if (target === undefined) throw new Error(`${to} is not ONLINE any more`);
    const [primary] = local.server === "up" ? primariesOf(local.member) : [];
    if (primary === undefined) throw new Error("the group has no ONLINE primary");
    const blockers = this.#options.blockersOf(primary);
    try {
      const hold = force ? await this.#endAll(blockers, signal) : await blockers.findHold(target);
      if (hold !== undefined) throw new SwitchoverHeld(hold);
      await this.#switchTo(target, blockers, signal);
    } finally {
      blockers.close();
    }
  }

  // A forced switchover waits only for the rollback of what it has ended. @throws if that takes long
  async #endAll(blockers: Blockers, signal: AbortSignal): Promise<undefined> {
    const { clock } = this.#options;
    const until = clock.monotonic() + PREPARE_MS;
    while ((await blockers.end()).length > 0) {
      if (clock.monotonic() >= until) throw new Error(ROLLING_BACK);
      await clock.sleep(POLL_MS, signal);
    }
  }

  async #switchTo(target: ViewMember, blockers: Blockers, signal: AbortSignal): Promise<string> {
    const { identity, roles, shell } = this.#options;
    // A role label is a change for kube-proxy too: none before the Service's.
    roles.hold();
    void blockers.keepEnding(signal);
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
      // The group has switched before MySQL Shell has looked at everybody and said so: no write waits for that.
      const viewId = await this.#confirm(target, switching, signal);
      blockers.close();
      if (viewId === undefined) {
        const outcome = await switching;
        if (outcome.ok) throw new Error("the new primary was not seen");
        const { kind, message } = outcome.failure;
        throw new ActionError(kind === "unreachable" ? kind : "other", message);
      }
      const pod = podOfMember(identity, target);
      if (pod !== undefined) await roles.pointPrimary(pod, viewId, signal);
      // Their next connection finds the new primary. If that is here, its guard ends those of the one before.
      if (addressOf(target) !== address(ownEndpoint(identity))) await this.#options.endClients();
      return `handed over to ${pod ?? target.host}`;
    } finally {
      roles.release();
      await switching.catch(() => {}); // under the Lease to its end
    }
  }

  // The most up to date first; not one whose Pod is being deleted, if that can be seen.
  async #choose(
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

  // Asks while it is switching, and for some time after. A server that is handing over refuses even to be looked at.
  async #confirm(
    target: ViewMember,
    switching: Promise<unknown>,
    signal: AbortSignal,
  ): Promise<string | undefined> {
    const { clock, look } = this.#options;
    let until = Infinity;
    const ended = (): number => until = clock.monotonic() + CONFIRM_MS;
    switching.then(ended, ended);
    while (clock.monotonic() < until) {
      const local = await look(signal);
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
