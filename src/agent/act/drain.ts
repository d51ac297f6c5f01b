// Drains a Pod that is stopping (drain-gate.ts checks that it is): switches the primary over, moves the
// primary Service, fences clients, then returns. It also returns when time is up or no member can take
// over; the group then elects a primary when mysqld stops.

import { startDeadline } from "../../base/clock.ts";
import { describeError } from "../../base/errors.ts";
import { pods } from "../../api/kinds.ts";
import type { ViewMember } from "../../mysql/queries.ts";
import { address } from "../../mysql/shell-request.ts";
import type { Uses } from "../context.ts";
import { addressOf, isPrimary, type LocalView, ownRow } from "../decide/facts.ts";
import type { Roles } from "../tell/roles.ts";
import { ownEndpoint, podOfMember } from "../settings.ts";

type DrainParts = "identity" | "multiPrimary" | "lease" | "shell" | "client" | "clock" | "log";
export type DrainOptions = Uses<DrainParts> & {
  readonly roles: Roles;
  readonly look: (signal: AbortSignal) => Promise<LocalView>;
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
/**
 * How long running transactions may go on before they are cut off. Short: as long as one of them is open, the primary
 * refuses everybody else's queries on tables, reads too (error 4094).
 */
const TRANSACTIONS_SECONDS = 2;
const CONFIRM_EVERY_MS = 50;
/** How long the switch is waited for after MySQL Shell has ended. */
const CONFIRM_MS = 5_000;
/** If mysqld is still running after this long, the stop did not happen and clients may return. */
const CLOSED_MS = 60_000;

export class Drainer {
  readonly #options: DrainOptions;
  #draining = 0;
  #closedAt = -Infinity;

  constructor(options: DrainOptions) {
    this.#options = options;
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
    for (let first = true;; first = false) {
      const local = await look(signal);
      if (local.server !== "up" || !isPrimary(local.member)) return "not the primary";
      if (candidatesOf(local).length === 0) return "no other ONLINE member";
      const pod = first ? await this.#ownPod(signal) : undefined;
      // Deleted by force. MySQL Shell would be told to connect to the own name.
      if (pod === "gone") return "its Pod is gone: its name leads to another one by now";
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
        return await this.#switch(signal, held.stillMine);
      } finally {
        await held.release();
      }
    }
  }

  // keepsProxiesBusy: it is being deleted, and there is time to wait for what follows from that.
  async #ownPod(signal: AbortSignal): Promise<"gone" | "keepsProxiesBusy" | undefined> {
    const { client, identity: { namespace, podName: name, podUid } } = this.#options;
    const pod = await client.of(pods).get({ namespace, name }, signal).catch(() =>
      "unknown" as const
    );
    if (pod === "unknown") return undefined;
    if (podUid !== "" && pod?.metadata.uid !== podUid) return "gone";
    const { deletionTimestamp, deletionGracePeriodSeconds = 0 } = pod?.metadata ?? {};
    // A container that is only started anew changes nothing for kube-proxy.
    const isBusy = deletionTimestamp !== undefined &&
      deletionGracePeriodSeconds >= SHORT_GRACE_SECONDS;
    return isBusy ? "keepsProxiesBusy" : undefined;
  }

  async #switch(signal: AbortSignal, stillMine: () => boolean): Promise<string> {
    const local = await this.#options.look(signal);
    if (local.server !== "up" || !isPrimary(local.member)) return "not the primary";
    const target = await this.#choose(candidatesOf(local), signal);
    if (target === undefined) return "every other member is stopping too";
    if (!stillMine()) throw new Error("the Lease was lost");
    return await this.#switchTo(target, signal);
  }

  /** Makes the member at that address the primary, perhaps the own, under the caller's Lease. @throws when it does not become one */
  async handOverTo(to: string, signal: AbortSignal): Promise<void> {
    const local = await this.#options.look(signal);
    const members = local.server === "up" ? local.member.members : [];
    const target = members.find((row) => row.state === "ONLINE" && addressOf(row) === to);
    if (target === undefined) throw new Error(`${to} is not ONLINE any more`);
    await this.#switchTo(target, signal);
  }

  async #switchTo(target: ViewMember, signal: AbortSignal): Promise<string> {
    const { identity, roles, shell } = this.#options;
    // A role label is a change for kube-proxy too: none before the Service's.
    roles.hold();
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
      if (viewId === undefined) {
        const outcome = await switching;
        throw new Error(outcome.ok ? "the new primary was not seen" : outcome.failure.message);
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
