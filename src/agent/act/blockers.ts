// Finds and kills the connections that would block a switchover. It connects to the primary, which
// is a peer when this member takes over for an agent upgrade.

import { AGENT_USER } from "../../api/names.ts";
import { describeError } from "../../base/errors.ts";
import {
  catchesUp,
  KILL_DENIED,
  killConnection,
  readClients,
  refusesTransactions,
  withRowsModified,
} from "../../mysql/clients.ts";
import type { ViewMember } from "../../mysql/queries.ts";
import { type Login, type Session, sqlErrno } from "../../mysql/session.ts";
import { address } from "../../mysql/shell/request.ts";
import type { Uses } from "../context.ts";
import { type Blocker, describeBlockers, findBlockers } from "../decide/blockers.ts";
import { addressOf } from "../decide/facts.ts";
import { ownEndpoint, podOfMember } from "../settings.ts";

export type BlockerOptions = Uses<"identity" | "open" | "login" | "clock" | "log"> & {
  readonly rootAccount: { readonly login: () => Promise<Login> };
};

const TIMEOUT_MS = 3_000;
const POLL_MS = 100;
/** Maximum lag of the target. A new primary blocks writes until it has applied its backlog. */
const MAX_LAG_SECONDS = 2;

/** Finds and kills blockers on one primary. Its sessions stay open until close(). */
export class Blockers {
  readonly #options: BlockerOptions;
  readonly #primary: ViewMember;
  readonly #sessions = new Map<string, Session>();
  readonly #killed = new Set<number>();
  #initialBlockers: ReadonlySet<number> | undefined;
  #isClosed = false;

  constructor(options: BlockerOptions, primary: ViewMember) {
    this.#options = options;
    this.#primary = primary;
  }

  /** Why a switchover to `target` should wait; undefined if it need not. @throws SqlError */
  async findBlockingReason(target: ViewMember): Promise<string | undefined> {
    const blockers = await this.#find();
    if (blockers.length > 0) return describeBlockers(blockers, this.#nameOf(this.#primary));
    if (await this.catchesUp(target)) return undefined;
    return `the switchover waits for ${this.#nameOf(target)}, which is more than ` +
      `${MAX_LAG_SECONDS} s behind the primary and would block writes until it has ` +
      "caught up. Wait, or reduce the write load";
  }

  /** Whether `target` catches up with the primary within the allowed lag. @throws SqlError */
  async catchesUp(target: ViewMember): Promise<boolean> {
    const primary = await this.#session(this.#primary);
    return await catchesUp({ primary, secondary: await this.#session(target) }, MAX_LAG_SECONDS);
  }

  /**
   * Kills the blockers before a switchover. Returns those from the first call that remain, since a
   * killed statement blocks until it is rolled back. Later blockers are killed while still small
   * and are not waited for, as an application may keep retrying. @throws SqlError
   */
  async end(): Promise<readonly Blocker[]> {
    const blockers = await this.#find();
    const first = this.#initialBlockers ??= new Set(blockers.map(({ id }) => id));
    await this.#kill(blockers);
    return blockers.filter(({ id }) => first.has(id));
  }

  /** Kills every new blocker during a switchover, until close(). Never throws. */
  async keepKilling(signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#options;
    let refusingSince: number | undefined;
    let failure = "";
    while (!this.#isClosed && !signal.aborted) {
      try {
        const session = await this.#session(this.#primary);
        const now = clock.monotonic();
        refusingSince = await refusesTransactions(session) ? refusingSince ?? now : undefined;
        const clients = await readClients(session, AGENT_USER);
        await this.#kill(findBlockers(clients, now - (refusingSince ?? now)));
      } catch (error) {
        const err = describeError(error);
        if (err !== failure && !this.#isClosed) log.warn("cannot end blocking clients", { err });
        failure = err;
      }
      await clock.sleep(POLL_MS, signal).catch(() => {}); // an abort ends the loop
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const session of this.#sessions.values()) session.close();
  }

  async #find(): Promise<Blocker[]> {
    const session = await this.#session(this.#primary);
    return findBlockers(await withRowsModified(session, await readClients(session, AGENT_USER)));
  }

  async #kill(blockers: readonly Blocker[]): Promise<void> {
    const { log, rootAccount } = this.#options;
    for (const blocker of blockers.filter(({ id }) => !this.#killed.has(id))) {
      try {
        await killConnection(await this.#session(this.#primary), blocker.id);
      } catch (error) {
        // With an older agent on the primary, the agent account may not kill root's connections.
        if (sqlErrno(error) !== KILL_DENIED) throw error;
        await killConnection(await this.#session(this.#primary, rootAccount.login), blocker.id);
      }
      this.#killed.add(blocker.id);
      log.warn("ended a connection that blocked the switchover", blocker);
    }
  }

  async #session(member: ViewMember, account = this.#options.login): Promise<Session> {
    const { clock, identity, open } = this.#options;
    const login = await account();
    const key = `${login.user}@${addressOf(member)}`;
    const known = this.#sessions.get(key);
    if (known?.broken === false) return known;
    const isLocal = addressOf(member) === address(ownEndpoint(identity));
    const session = await open({
      server: isLocal ? identity.local : { host: member.host, port: member.port },
      login,
      connectTimeoutMs: TIMEOUT_MS,
      queryTimeoutMs: TIMEOUT_MS,
      clock,
    });
    this.#sessions.set(key, session);
    if (this.#isClosed) session.close();
    return session;
  }

  #nameOf(member: ViewMember): string {
    return podOfMember(this.#options.identity, member) ?? member.host;
  }
}
