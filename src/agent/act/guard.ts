// Keeps the own server's switches as decide/guards.ts says, with nobody's agreement. A loop of its own, with a session of
// its own, so that it waits for nothing but that server: not for peers, the API server or an action.

import type { Clock } from "../../base/clock.ts";
import { describeError } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import { AGENT_USER } from "../../api/names.ts";
import { type MemberFacts, readMember } from "../../mysql/queries.ts";
import type { Session } from "../../mysql/session.ts";
import {
  endClientConnections,
  enterOfflineMode,
  fence,
  leaveOfflineMode,
  liftFence,
  refuseClients,
} from "../../mysql/statements.ts";
import { BEGUN_MS, decideGuards, type Guard, isOpenOutside } from "../decide/guards.ts";
import { type DiskTrouble, isClosed, isOnline, isPrimary, stateOf } from "../decide/facts.ts";
import { CatchUp } from "./catch-up.ts";
import type { ExpulsionObserver } from "../observe/expulsion.ts";
import type { OwnLook } from "../observe/local.ts";

/** What the agent knows beside the server. */
export type Known = {
  /** An own action works on the server, or has since the look: that may show it outside the group that it is in by now. */
  readonly acting: boolean;
  /** That action takes it out of the group. */
  readonly leaving: boolean;
  readonly recorded: boolean;
  readonly paused: boolean;
  readonly disk: DiskTrouble | undefined;
};

export type GuardOptions = {
  readonly open: () => Promise<Session>;
  /** `at`: when the look began, by the monotonic clock. */
  readonly known: (at: number) => Known;
  readonly expulsion: Pick<ExpulsionObserver, "asks" | "doubts" | "judge">;
  readonly clock: Clock;
  readonly log: Logger;
};

/**
 * Poll interval while the group is healthy. It also paces the queries to peers, so it must not
 * exceed their interval (observe/expulsion.ts).
 */
const STEADY_MS = 500;
const BUSY_MS = 200;
/** While the others are asked whether they went on without it. */
const DOUBT_MS = 100;
/** Who looks so soon after somebody else began to takes the same answer. */
const SAME_MS = 10;
/** How long MySQL Shell keeps a server writable that it brings back; longer means that it died. */
const WRITABLE_MS = 5_000;
/** Another one may do that before the next look; but so does a START that fails, which restores what was before it. */
const AGAIN_MS = 2_500;

const ACTS: Readonly<Record<Guard, (session: Session) => Promise<unknown>>> = {
  enterOfflineMode,
  leaveOfflineMode,
  refuseClients,
  fence,
  liftFence,
  endClients: (session) => endClientConnections(session, AGENT_USER),
};

export class ServerGuard {
  readonly #options: GuardOptions;
  readonly #catchUp: CatchUp;
  #session: Session | undefined;
  #acts = false;
  #reading: { at: number; member: Promise<MemberFacts> } | undefined;
  #before: MemberFacts | undefined;
  #readOnlyAt = -Infinity;
  #fencedAt = -Infinity;
  #isOwnFence = false;
  #fencedPrimarySince: number | undefined;
  #openSince: number | undefined;
  #fencedSince: number | undefined;
  #failed = "";

  constructor(options: GuardOptions) {
    this.#options = options;
    this.#catchUp = new CatchUp(options.open);
  }

  /** Looks until aborted. */
  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const pauseMs = await this.#look();
      await this.#options.clock.rest(pauseMs, signal).catch(() => {}); // the condition sees the abort
    }
    this.#catchUp.close();
    this.#session?.close();
  }

  /**
   * For the loop, which wakes in the same moment: a statement costs more than all that is done with its answer. Undefined
   * while there is no session, or it sets a switch, which may take long.
   */
  share(): Promise<OwnLook> | undefined {
    const session = this.#session;
    return session?.broken !== false || this.#acts ? undefined : this.#read(session);
  }

  async #read(session: Session): Promise<OwnLook> {
    const now = this.#options.clock.monotonic();
    if (this.#reading === undefined || now - this.#reading.at > SAME_MS) {
      this.#reading = { at: now, member: readMember(session) };
    }
    const { at, member } = this.#reading;
    return { at, member: await member };
  }

  // How long to wait for the next look; never throws.
  async #look(): Promise<number> {
    const { clock, expulsion, log, open } = this.#options;
    let at = clock.monotonic();
    let member: MemberFacts | undefined;
    try {
      if (this.#session?.broken !== false) this.#session = await open();
      const seen = await this.#read(this.#session);
      at = seen.at;
      member = expulsion.judge(seen.member);
    } catch {
      this.#session?.close(); // the loop says why there is none
    }
    const before = this.#before;
    this.#before = member;
    // One that stood still lets everybody in as soon as it goes on.
    if (member === undefined || this.#session === undefined) return BUSY_MS;
    this.#acts = true;
    try {
      await this.#act(this.#session, { at, before, member });
      this.#failed = "";
    } catch (error) {
      const text = describeError(error);
      if (text !== this.#failed) log.error("guard failed, and is tried again", { err: error });
      this.#failed = text;
    }
    this.#acts = false;
    if (expulsion.asks) return DOUBT_MS;
    const calm = member.members.every(({ state }) => state === "ONLINE");
    return calm && isOnline(member) && !isClosed(member) ? STEADY_MS : BUSY_MS;
  }

  async #act(
    session: Session,
    { at, before, member }: { at: number; before: MemberFacts | undefined; member: MemberFacts },
  ): Promise<void> {
    if (member.superReadOnly) this.#readOnlyAt = at;
    else this.#isOwnFence = false;
    const { acting, disk, leaving, paused, recorded } = this.#options.known(at);
    const isShut = this.#isOwnFence && isPrimary(member) && !acting;
    this.#fencedPrimarySince = isShut ? this.#fencedPrimarySince ?? at : undefined;
    const fencedMs = at - (this.#fencedPrimarySince ?? at);
    this.#openSince = isOpenOutside(member) ? this.#openSince ?? at : undefined;
    const openMs = at - (this.#openSince ?? at);
    // Whoever ends an outage brings the other members back: makes an account on each of them, opens and starts it.
    const justNow = member.offlineMode || openMs < BEGUN_MS;
    const isNew = at - this.#readOnlyAt < WRITABLE_MS || at - this.#fencedAt < AGAIN_MS;
    const helped = justNow && isNew;
    const busy = acting || helped;
    const { doubts } = this.#options.expulsion;
    // A member that leaves gets no answer from the group, and mysqld would wait a minute for it before it ends.
    if (leaving) this.#catchUp.close();
    const caughtUp = !leaving && this.#catchUp.judge(member);
    const own = { before, member, openMs, fencedMs, caughtUp, doubts };
    for (const guard of decideGuards({ ...own, busy, leaving, recorded, paused })) {
      if (guard === "fence" && this.#options.known(at).acting) return; // it has begun meanwhile
      // Waits for the commits that wait for the disk, and so would the next one: each is a connection of the server.
      if (guard === "fence" && disk !== undefined) {
        if (this.#fencedSince === disk.since) continue;
        this.#fencedSince = disk.since;
      }
      const result = await ACTS[guard](session);
      if (guard === "fence") {
        this.#fencedAt = this.#options.clock.monotonic();
        this.#isOwnFence = true;
      }
      if (result === 0) continue; // there was no client
      const { expelledIn } = member;
      this.#options.log.info("guard", { guard, state: stateOf(member), expelledIn, ended: result });
    }
  }
}
