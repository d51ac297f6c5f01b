// Finds and ends what would block a switchover. It works on the primary's server, which is another
// member's when this one takes over for an agent upgrade.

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
/** A new primary holds writes until it has applied its backlog, which may take this long at most. */
const LAG_SECONDS = 2;

/** The blockers of one primary. It keeps its sessions until it is closed. */
export class Blockers {
  readonly #options: BlockerOptions;
  readonly #primary: ViewMember;
  readonly #sessions = new Map<string, Session>();
  readonly #ended = new Set<number>();
  #first: ReadonlySet<number> | undefined;
  #isClosed = false;

  constructor(options: BlockerOptions, primary: ViewMember) {
    this.#options = options;
    this.#primary = primary;
  }

  /** Why a switchover to `target` should wait; undefined if it need not. @throws SqlError */
  async findHold(target: ViewMember): Promise<string | undefined> {
    const blockers = await this.#find();
    if (blockers.length > 0) return describeBlockers(blockers, this.#nameOf(this.#primary));
    if (await this.catchesUp(target)) return undefined;
    return `the switchover waits for ${
      this.#nameOf(target)
    }, which is more than ${LAG_SECONDS} s ` +
      "behind the primary and would take no writes until it has caught up. Wait, or reduce the " +
      "write load";
  }

  /** Whether `target` has, or soon has, all that the primary has committed. @throws SqlError */
  async catchesUp(target: ViewMember): Promise<boolean> {
    const primary = await this.#session(this.#primary);
    return await catchesUp({ primary, secondary: await this.#session(target) }, LAG_SECONDS);
  }

  /**
   * Ends the blockers before a switchover. Returns those of the first call that are still there: a
   * killed statement blocks until it has been rolled back. Later ones are ended while they are small,
   * and waiting for them would never end if an application keeps retrying. @throws SqlError
   */
  async end(): Promise<readonly Blocker[]> {
    const blockers = await this.#find();
    const first = this.#first ??= new Set(blockers.map(({ id }) => id));
    await this.#kill(blockers);
    return blockers.filter(({ id }) => first.has(id));
  }

  /** Ends every new blocker while a switchover runs, until this is closed. Never throws. */
  async keepEnding(signal: AbortSignal): Promise<void> {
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
      await clock.sleep(POLL_MS, signal).catch(() => {}); // the condition sees the abort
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
    for (const blocker of blockers.filter(({ id }) => !this.#ended.has(id))) {
      try {
        await killConnection(await this.#session(this.#primary), blocker.id);
      } catch (error) {
        // While the primary's agent is of an earlier version, the account may not end root's.
        if (sqlErrno(error) !== KILL_DENIED) throw error;
        await killConnection(await this.#session(this.#primary, rootAccount.login), blocker.id);
      }
      this.#ended.add(blocker.id);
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
