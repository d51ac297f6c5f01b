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
  isRefusingNewTransactions,
  readClientConnections,
  waitForSecondaryCatchUp,
} from "../../../mysql/clients/activity.ts";
import type { ViewMember } from "../../../mysql/queries.ts";
import { type Login, sqlErrno } from "../../../mysql/session.ts";
import type { ContextFields } from "../../context.ts";
import { describeBlockers, findBlockers, type SwitchoverBlocker } from "../../decide/blockers.ts";
import { podNameOfMember } from "../../settings.ts";
import { MemberSessions } from "./sessions.ts";

export type SwitchoverBlockerKillerOptions =
  & ContextFields<"identity" | "open" | "login" | "clock" | "log">
  & {
    readonly rootAccount: { readonly login: () => Promise<Login> };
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
  readonly #primary: ViewMember;
  readonly #sessions: MemberSessions;
  readonly #killed = new Set<string>(); // server UUID and connection ID
  #initialBlockers: ReadonlySet<number> | undefined;

  constructor(options: SwitchoverBlockerKillerOptions, primary: ViewMember) {
    this.#options = options;
    this.#primary = primary;
    this.#sessions = new MemberSessions(options);
  }

  /** Why a switchover to `target` should wait; undefined if it need not. @throws SqlError */
  async findBlockingReason(target: ViewMember): Promise<string | undefined> {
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
  async catchUpOrUnblock(target: ViewMember): Promise<boolean> {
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

  /** Keeps killing connections that block the running switchover, until close(). Never throws. */
  async keepKilling(signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#options;
    let refusingSince: number | undefined;
    let failure = "";
    while (!this.#sessions.isClosed && !signal.aborted) {
      try {
        const session = await this.#sessions.get(this.#primary);
        const now = clock.monotonic();
        refusingSince = await isRefusingNewTransactions(session) ? refusingSince ?? now : undefined;
        const clients = await readClientConnections(session, AGENT_USER);
        await this.#kill(findBlockers(clients, now - (refusingSince ?? now)));
      } catch (error) {
        const err = describeError(error);
        if (err !== failure && !this.#sessions.isClosed) {
          log.warn("cannot kill blocking clients", { err });
        }
        failure = err;
      }
      await clock.sleep(POLL_INTERVAL_MS, signal).catch(() => {}); // an abort ends the loop
    }
  }

  close(): void {
    this.#sessions.close();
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
      .map(({ id, lock, user }) => ({ id, user, kind: lock ?? "idle transaction" }));
    return idle.length > 0 ? idle : blockers;
  }

  async #checkTarget(
    target: ViewMember,
  ): Promise<{ isCaughtUp: boolean; lockHolders: SwitchoverBlocker[] }> {
    const primary = await this.#sessions.get(this.#primary);
    const secondary = await this.#sessions.get(target);
    const isCaughtUp = await waitForSecondaryCatchUp({ primary, secondary }, MAX_LAG_SECONDS);
    const clients = isCaughtUp
      ? (await readClientConnections(secondary, AGENT_USER)).filter(({ lock }) => lock)
      : await readApplierBlockers(secondary, AGENT_USER);
    return {
      isCaughtUp,
      lockHolders: clients.map(({ id, lock, user }) => ({
        id,
        user,
        kind: lock ?? "metadata lock",
      })),
    };
  }

  async #kill(blockers: readonly SwitchoverBlocker[], member = this.#primary): Promise<void> {
    const { log, rootAccount } = this.#options;
    for (const blocker of blockers) {
      const key = `${member.uuid} ${blocker.id}`;
      if (this.#killed.has(key)) continue;
      try {
        await killConnection(await this.#sessions.get(member), blocker.id);
      } catch (error) {
        // Stored data up to 0.2.0: the agent's account may lack the privilege to kill root's
        // connections, so retry as root.
        if (sqlErrno(error) !== ER_KILL_DENIED) throw error;
        await killConnection(await this.#sessions.get(member, rootAccount.login), blocker.id);
      }
      this.#killed.add(key);
      const fields = { ...blocker, member: this.#nameOf(member) };
      log.warn("ended a connection that blocked the switchover", fields);
    }
  }

  #nameOf(member: ViewMember): string {
    return podNameOfMember(this.#options.identity, member) ?? member.host;
  }
}
