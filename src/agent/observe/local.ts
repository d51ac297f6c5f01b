// Looks at the agent's own server: one statement per look over a kept-alive session, more only while the
// server is not ONLINE or its group has changed. Says why when there is no session.

import { describeError } from "../../base/errors.ts";
import type { Ping } from "../../mysql/admin.ts";
import { type DataFacts, type MemberFacts, readData, readMember } from "../../mysql/queries.ts";
import { type Session, SqlError } from "../../mysql/session.ts";
import type { Endpoint } from "../../mysql/shell/request.ts";
import { type LocalView, ownRow, type UpView } from "../decide/facts.ts";
import type { Uses } from "../context.ts";

type LocalOptions = Uses<"login" | "open" | "clock"> & {
  readonly server: Endpoint;
  /** mysqladmin ping; asked only when a session fails without a reason from the server. */
  readonly ping: (signal: AbortSignal) => Promise<Ping>;
  /** Whether the container's loop has a mysqld running. */
  readonly isRunning: () => Promise<boolean>;
  /** Adds what the others say of it. */
  readonly judge: (member: MemberFacts) => MemberFacts;
};

/** What the own server says of itself, and from when. */
export type OwnLook = { readonly at: number; readonly member: MemberFacts };

const CONNECT_MS = 2_000;
/** After a login to a live server has timed out, until one is fast again. */
const SLOW_CONNECT_MS = 6_000;
const QUERY_MS = 3_000;
const DATA_AGE_MS = 30_000;
const PING_EVERY_MS = 5_000;
// Errors that a server gives while it goes away.
const SHUTTING_DOWN = [1053, 1077, 1079];

/** The agent's own server, observed. */
export class LocalObserver {
  readonly #options: LocalOptions;
  #session: Session | undefined;
  #data: { of: string; at: number; facts: DataFacts } | undefined;
  #ping: { at: number; result: Ping } | undefined;
  #everUp = false;
  #connectMs = CONNECT_MS;
  /** Every open session of the agent's own account, MySQL Shell's included. */
  #opened: Session[] = [];
  #turn: Promise<unknown> = Promise.resolve();

  constructor(options: LocalOptions) {
    this.#options = options;
  }

  /** The session of the last look, if there is one. */
  get session(): Session | undefined {
    return this.#session?.broken === false ? this.#session : undefined;
  }

  /** The same, or else any other of the agent's: a full server admits only one administrator. */
  get anySession(): Session | undefined {
    return this.session ?? this.#opened.find(({ broken }) => !broken);
  }

  /** The data is read anew at the next look. */
  forgetData(): void {
    this.#data = undefined;
  }

  /** One observation; never throws. Looks are made one after the other. `share`: somebody else's look at this moment. */
  look(signal: AbortSignal, share?: () => Promise<OwnLook> | undefined): Promise<LocalView> {
    const view = this.#turn.then(() => this.#look(signal, share));
    this.#turn = view;
    return view;
  }

  /** Does this with a session of its own: statements may take long. @throws SqlError */
  async withSession<T>(work: (session: Session) => Promise<T>): Promise<T> {
    const session = await this.open();
    try {
      return await work(session);
    } finally {
      session.close();
    }
  }

  /** A session of one's own, as the agent or as somebody else. @throws SqlError */
  async open(login = this.#options.login): Promise<Session> {
    const { clock, open, server } = this.#options;
    const startedAt = clock.monotonic();
    const session = await open({
      server,
      login: await login(),
      connectTimeoutMs: this.#connectMs,
      queryTimeoutMs: QUERY_MS,
      clock,
    });
    if (clock.monotonic() - startedAt < CONNECT_MS / 2) this.#connectMs = CONNECT_MS;
    if (login === this.#options.login) {
      this.#opened = [...this.#opened.filter(({ broken }) => !broken), session];
    }
    return session;
  }

  close(): void {
    this.#session?.close();
  }

  async #look(
    signal: AbortSignal,
    share?: () => Promise<OwnLook> | undefined,
  ): Promise<LocalView> {
    const now = this.#options.clock.monotonic();
    try {
      if (this.#session === undefined || this.#session.broken) this.#session = await this.open();
      const shared = await share?.()?.catch((error: unknown) => {
        // One that hangs answers no other session either; a session that was ended says so at once.
        if (this.#options.clock.monotonic() - now > QUERY_MS / 2) throw error;
      });
      const { at, member: seen } = shared ?? { at: now, member: await readMember(this.#session) };
      const member = this.#options.judge(seen);
      const data = await this.#dataOf(this.#session, member);
      this.#everUp = true;
      return { server: "up", at, member, data };
    } catch (error) {
      this.#session?.close();
      this.#session = undefined;
      return { at: now, ...await this.#explain(error, signal) };
    }
  }

  // ONLINE: once per view of the group and every half minute. Otherwise always.
  async #dataOf(session: Session, member: MemberFacts): Promise<DataFacts> {
    const now = this.#options.clock.monotonic();
    const state = ownRow(member)?.state ?? "OFFLINE";
    const of = `${member.uuid} ${state} ${member.viewId}`;
    const known = this.#data;
    const fresh = state === "ONLINE" && known?.of === of && now - known.at < DATA_AGE_MS;
    if (fresh) return known.facts;
    const facts = await readData(session);
    this.#data = { of, at: now, facts };
    return facts;
  }

  async #explain(
    error: unknown,
    signal: AbortSignal,
  ): Promise<Omit<Exclude<LocalView, UpView>, "at">> {
    const detail = describeError(error);
    if (!(error instanceof SqlError)) return { server: "unusable", detail };
    if (error.refused) {
      const running = await this.#options.isRunning();
      return { server: running || !this.#everUp ? "starting" : "down", detail };
    }
    if (error.errno !== undefined) {
      const { errno } = error;
      return { server: SHUTTING_DOWN.includes(errno) ? "down" : "unusable", detail, errno };
    }
    const ping = await this.#lastPing(signal);
    const server = ping.state === "down" ? "down" : "unusable";
    if (!error.timedOut) return { server, detail };
    if (ping.state === "alive") this.#connectMs = SLOW_CONNECT_MS;
    // On a starved server the ping times out too.
    return { server, detail, isSlow: server !== "down" || await this.#options.isRunning() };
  }

  async #lastPing(signal: AbortSignal): Promise<Ping> {
    const now = this.#options.clock.monotonic();
    if (this.#ping === undefined || now - this.#ping.at >= PING_EVERY_MS) {
      this.#ping = { at: now, result: await this.#options.ping(signal) };
    }
    return this.#ping.result;
  }
}
