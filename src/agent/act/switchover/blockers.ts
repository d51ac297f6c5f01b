// Finds and kills the client connections ("blockers") on the primary that would block a switchover.
// The primary is usually the local server. During an agent upgrade it is another server, because a
// secondary's agent then runs the switchover.
//
// A client of the future primary is a blocker too, if its lock stops that member from applying
// transactions. A new primary accepts writes only after it has applied its backlog. An explicit lock
// there counts even if nothing waits for it yet, because it would block the new primary's writes.

import { AGENT_USER } from "../../../api/names.ts";
import { describeError } from "../../../base/errors.ts";
import { readBufferPoolActivity } from "../../../mysql/buffer-pool.ts";
import { readApplierBlockers, readLockHolders } from "../../../mysql/clients/applier-blockers.ts";
import { ER_KILL_DENIED, killConnection } from "../../../mysql/clients/connections.ts";
import { WARM_UP_MINUTES } from "../../../mysql/config/sizing.ts";
import {
  addModifiedRowCounts,
  type Client,
  isRefusingNewTransactions,
  isSwitchoverRunBy,
  readClientConnections,
  readOpenTransactions,
  waitForSecondaryCatchUp,
} from "../../../mysql/clients/activity.ts";
import { readApplicationFilter } from "../../../mysql/clients/idle.ts";
import { type Login, sqlErrno } from "../../../mysql/session.ts";
import { type Endpoint, formatEndpoint } from "../../../mysql/shell/request.ts";
import type { ContextFields } from "../../context.ts";
import { describeBlockers, findBlockers, type SwitchoverBlocker } from "../../decide/blockers.ts";
import {
  decideOverdueClients,
  describeStalledSwitchover,
} from "../../decide/switchover-deadline.ts";
import { podNameOfMember } from "../../settings.ts";
import { MemberSessions } from "./sessions.ts";
import type { SwitchoverWarnings } from "./warnings.ts";

export type SwitchoverBlockerKillerOptions =
  & ContextFields<"identity" | "open" | "login" | "clock" | "log">
  & {
    readonly rootAccount: { readonly login: () => Promise<Login> };
    readonly switchoverWarnings: SwitchoverWarnings;
  };

const POLL_INTERVAL_MS = 100;
/**
 * The maximum replication lag of the member to be promoted. A new primary blocks writes until it
 * has applied its backlog.
 */
const MAX_LAG_SECONDS = 2;

/**
 * Finds and kills the connections that block a switchover on one primary. The sessions that this
 * class opens stay open until close().
 */
export class SwitchoverBlockerKiller {
  readonly #options: SwitchoverBlockerKillerOptions;
  readonly #primary: Endpoint;
  readonly #sessions: MemberSessions;
  readonly #closed = new AbortController();
  /** The IDs of the killed connections, by the address of their server. */
  readonly #killed = new Map<string, Set<number>>();
  #administrators: readonly string[] | undefined;
  #refusal: { readonly since: number; readonly earlierIds: ReadonlySet<number> } | undefined;
  #initialBlockers: ReadonlySet<number> | undefined;

  constructor(options: SwitchoverBlockerKillerOptions, primary: Endpoint) {
    this.#options = options;
    this.#primary = primary;
    this.#sessions = new MemberSessions(options);
  }

  /** Why a switchover to `target` should wait; undefined if it need not. @throws SqlError */
  async findBlockingReason(target: Endpoint): Promise<string | undefined> {
    const blockers = await this.#withIdleHolders(await this.#find());
    if (blockers.length > 0) return describeBlockers(blockers, this.#nameOf(this.#primary));
    if ((await readBufferPoolActivity(await this.#sessions.get(target))).isWarmingUp) {
      return `the switchover waits for ${this.#nameOf(target)} to reload its buffer pool, ` +
        `at most until ${WARM_UP_MINUTES} minutes after that member's start`;
    }
    const { isCaughtUp, lockHolders } = await this.#checkTarget(target);
    if (lockHolders.length > 0) return describeBlockers(lockHolders, this.#nameOf(target));
    if (isCaughtUp) return undefined;
    return `the switchover waits for ${this.#nameOf(target)}, which is more than ` +
      `${MAX_LAG_SECONDS} s behind the primary and would block writes until it has ` +
      "caught up. Wait, or reduce the write load";
  }

  /**
   * Waits up to MAX_LAG_SECONDS for `target` to catch up with the primary, and returns whether it
   * did. Kills the connections on `target` whose locks would block it as the primary.
   * @throws SqlError
   */
  async catchUpOrUnblock(target: Endpoint): Promise<boolean> {
    const { isCaughtUp, lockHolders } = await this.#checkTarget(target);
    await this.#kill(lockHolders, target);
    return isCaughtUp;
  }

  /**
   * Kills the connections that would block a switchover, and returns those that are still open. A
   * killed statement keeps blocking until it is rolled back, so call this until the result is
   * empty.
   *
   * Connections that start to block after the first call are killed too, but are not returned.
   * Otherwise an application that keeps reconnecting would make the caller wait forever.
   * @throws SqlError
   */
  async end(): Promise<readonly SwitchoverBlocker[]> {
    const blockers = await this.#find();
    const first = this.#initialBlockers ??= new Set(blockers.map(({ id }) => id));
    await this.#kill(blockers);
    return blockers.filter(({ id }) => first.has(id));
  }

  /**
   * Keeps killing connections that block the running switchover, until close(). It takes no signal,
   * because MySQL continues a switchover after MySQL Shell has been interrupted. Never throws.
   */
  async keepKilling(target: Endpoint): Promise<void> {
    await this.#readAdministrators();
    // Two loops, so that a slow target does not delay the deadline.
    await Promise.all([
      this.#repeatUntilClosed(async () => {
        if (await this.enforceDeadline()) return;
        const session = await this.#sessions.get(this.#primary);
        await this.#kill(findBlockers(await readClientConnections(session, AGENT_USER)));
      }),
      this.#repeatUntilClosed(async () => {
        const holders = await this.#findExplicitLocks(target);
        if (!this.#sessions.isClosed) await this.#kill(holders.map(asLockHolder), target);
      }),
    ]);
  }

  async #repeatUntilClosed(killBlockers: () => Promise<void>): Promise<void> {
    const { clock, log } = this.#options;
    const { signal } = this.#closed;
    let failure = "";
    while (!signal.aborted) {
      try {
        await killBlockers();
      } catch (error) {
        const err = describeError(error);
        if (err !== failure && !signal.aborted) log.warn("cannot kill blocking clients", { err });
        failure = err;
      }
      await clock.sleep(POLL_INTERVAL_MS, signal).catch(() => {}); // an abort ends the loop
    }
  }

  /**
   * Returns whether the primary refuses new transactions. If so, kills the clients that are
   * overdue, and reports what a slow switchover waits for.
   * @throws SqlError
   */
  async enforceDeadline(): Promise<boolean> {
    const { clock, switchoverWarnings } = this.#options;
    const session = await this.#sessions.get(this.#primary);
    if (!await isRefusingNewTransactions(session)) {
      this.#forgetRefusal();
      return false;
    }
    const now = clock.monotonic();
    const clients = await readClientConnections(session, AGENT_USER);
    const transactions = await readOpenTransactions(session);
    if (this.#sessions.isClosed) return true;
    this.#refusal ??= { since: now, earlierIds: new Set(clients.map(({ id }) => id)) };
    const { earlierIds, since } = this.#refusal;
    const administrators = this.#administrators;
    const refusal = { elapsedMs: now - since, clients, transactions, earlierIds, administrators };
    switchoverWarnings.stall = describeStalledSwitchover(refusal, {
      closedIds: this.#killedOn(this.#primary),
      member: this.#nameOf(this.#primary),
    });
    await this.#kill(decideOverdueClients(refusal));
    return true;
  }

  /** Whether an agent's MySQL Shell has begun a switchover that is still running. @throws SqlError */
  async hasAgentBegunSwitchover(): Promise<boolean> {
    return await isSwitchoverRunBy(await this.#sessions.get(this.#primary), AGENT_USER);
  }

  close(): void {
    this.#closed.abort();
    this.#sessions.close();
    this.#forgetRefusal();
  }

  #forgetRefusal(): void {
    if (this.#refusal !== undefined) this.#options.switchoverWarnings.stall = undefined;
    this.#refusal = undefined;
  }

  // The primary refuses this query once the switchover has begun.
  async #readAdministrators(): Promise<void> {
    try {
      const session = await this.#sessions.get(this.#primary);
      this.#administrators = (await readApplicationFilter(session, AGENT_USER)).sparedUsers;
    } catch (error) {
      this.#options.log.warn("cannot list the administrators", { err: describeError(error) });
    }
  }

  async #find(): Promise<SwitchoverBlocker[]> {
    const session = await this.#sessions.get(this.#primary);
    return findBlockers(
      await addModifiedRowCounts(session, await readClientConnections(session, AGENT_USER)),
    );
  }

  // A statement may be long only because it waits for an idle transaction, which the user must end.
  async #withIdleHolders(blockers: SwitchoverBlocker[]): Promise<SwitchoverBlocker[]> {
    if (blockers[0] === undefined) return [];
    const session = await this.#sessions.get(this.#primary);
    const holders = await readLockHolders(session, blockers[0].id);
    if (holders.length === 0) return blockers;
    const idle = (await readClientConnections(session, AGENT_USER))
      .filter(({ id, statement }) => holders.includes(id) && statement === undefined)
      .map(({ id, lock, user }) => ({ id, user, kind: lock ?? "idle, and holds a lock" }));
    return idle.length > 0 ? idle : blockers;
  }

  async #checkTarget(
    target: Endpoint,
  ): Promise<{ isCaughtUp: boolean; lockHolders: SwitchoverBlocker[] }> {
    const primary = await this.#sessions.get(this.#primary);
    const secondary = await this.#sessions.get(target);
    const isCaughtUp = await waitForSecondaryCatchUp({ primary, secondary }, MAX_LAG_SECONDS);
    const clients = isCaughtUp
      ? await this.#findExplicitLocks(target)
      : await readApplierBlockers(secondary, AGENT_USER);
    return { isCaughtUp, lockHolders: clients.map(asLockHolder) };
  }

  async #findExplicitLocks(member: Endpoint): Promise<Client[]> {
    const clients = await readClientConnections(await this.#sessions.get(member), AGENT_USER);
    return clients.filter(({ lock }) => lock);
  }

  // Tries every connection before it throws, so that one refused KILL spares no other client.
  async #kill(blockers: readonly SwitchoverBlocker[], member = this.#primary): Promise<void> {
    const { log, switchoverWarnings } = this.#options;
    const killed = this.#killedOn(member);
    const errors: unknown[] = [];
    for (const blocker of blockers.filter(({ id }) => !killed.has(id))) {
      const session = await this.#sessions.get(member);
      try {
        await killConnection(session, blocker.id).catch(async (error: unknown) => {
          // Stored data up to 0.2.0: the agent's account may lack the privilege to kill root's
          // connections, so retry as root.
          if (sqlErrno(error) !== ER_KILL_DENIED) throw error;
          const asRoot = await this.#sessions.get(member, this.#options.rootAccount.login);
          await killConnection(asRoot, blocker.id);
        });
      } catch (error) {
        errors.push(error);
        continue;
      }
      killed.add(blocker.id);
      const name = this.#nameOf(member);
      switchoverWarnings.closed.add({ ...blocker, member: name }, "switchover");
      log.warn("ended a connection that blocked the switchover", { ...blocker, member: name });
    }
    if (errors.length > 0) throw errors[0];
  }

  #killedOn(member: Endpoint): Set<number> {
    return this.#killed.getOrInsert(formatEndpoint(member), new Set());
  }

  #nameOf(member: Endpoint): string {
    return podNameOfMember(this.#options.identity, member) ?? member.host;
  }
}

function asLockHolder({ id, lock, user }: Client): SwitchoverBlocker {
  return { id, user, kind: lock ?? "metadata lock" };
}
