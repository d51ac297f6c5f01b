// Observes the local server over a persistent session. An observation normally takes one statement,
// and more while the server is not ONLINE or after a view change. If the server does not answer,
// the observation says why.

import { describeError } from "../../base/errors.ts";
import type { Ping } from "../../mysql/admin.ts";
import { type DataFacts, type MemberFacts, readData, readMember } from "../../mysql/queries.ts";
import { type Session, SqlError } from "../../mysql/session.ts";
import type { Endpoint } from "../../mysql/shell/request.ts";
import { type LocalView, ownRow, type UpView } from "../decide/facts.ts";
import type { Uses } from "../context.ts";

type LocalOptions = Uses<"login" | "open" | "clock"> & {
  readonly server: Endpoint;
  /** Runs mysqladmin ping. Used only when a session fails without a MySQL error number. */
  readonly ping: (signal: AbortSignal) => Promise<Ping>;
  /** Whether mysqld.sh has a mysqld process running. */
  readonly isRunning: () => Promise<boolean>;
  /** Adds the peers' evidence of an expulsion (expulsion.ts). */
  readonly checkExpulsion: (member: MemberFacts) => MemberFacts;
};

/** The local server's membership state, and when it was read. */
export type MemberReading = { readonly at: number; readonly member: MemberFacts };

const CONNECT_TIMEOUT_MS = 2_000;
/** Connect timeout after a login to a running server has timed out, until a login is fast again. */
const SLOW_CONNECT_TIMEOUT_MS = 6_000;
const QUERY_TIMEOUT_MS = 3_000;
const DATA_TTL_MS = 30_000;
const PING_EVERY_MS = 5_000;
// MySQL errors that mean the server is shutting down.
const SHUTDOWN_ERRNOS = [1053, 1077, 1079];

/** Observes the local server and opens sessions to it. */
export class LocalObserver {
  readonly #options: LocalOptions;
  #session: Session | undefined;
  #data: { key: string; at: number; facts: DataFacts } | undefined;
  #ping: { at: number; result: Ping } | undefined;
  #everUp = false;
  #connectMs = CONNECT_TIMEOUT_MS;
  /** Every open session of the agent's own account, MySQL Shell's included. */
  #opened: Session[] = [];
  #queue: Promise<unknown> = Promise.resolve();

  constructor(options: LocalOptions) {
    this.#options = options;
  }

  /** The session of the last observation, if it is still open. */
  get session(): Session | undefined {
    return this.#session?.broken === false ? this.#session : undefined;
  }

  /** Any open session of the agent. A server at max_connections admits only one administrator. */
  get anySession(): Session | undefined {
    return this.session ?? this.#opened.find(({ broken }) => !broken);
  }

  /** Drops the cached GTID sets and metadata, so that the next observation reads them again. */
  invalidateData(): void {
    this.#data = undefined;
  }

  /**
   * Makes one observation and never throws. Concurrent calls are serialised. `share` may supply a
   * result that the guard is reading at the same moment, which saves a statement.
   */
  observe(
    signal: AbortSignal,
    share?: () => Promise<MemberReading> | undefined,
  ): Promise<LocalView> {
    const view = this.#queue.then(() => this.#observe(signal, share));
    this.#queue = view;
    return view;
  }

  /** Runs `work` on a separate session, for statements that may be slow. @throws SqlError */
  async withSession<T>(work: (session: Session) => Promise<T>): Promise<T> {
    const session = await this.open();
    try {
      return await work(session);
    } finally {
      session.close();
    }
  }

  /** Opens a separate session, by default with the agent's account. @throws SqlError */
  async open(login = this.#options.login): Promise<Session> {
    const { clock, open, server } = this.#options;
    const startedAt = clock.monotonic();
    const session = await open({
      server,
      login: await login(),
      connectTimeoutMs: this.#connectMs,
      queryTimeoutMs: QUERY_TIMEOUT_MS,
      clock,
    });
    if (clock.monotonic() - startedAt < CONNECT_TIMEOUT_MS / 2) {
      this.#connectMs = CONNECT_TIMEOUT_MS;
    }
    if (login === this.#options.login) {
      this.#opened = [...this.#opened.filter(({ broken }) => !broken), session];
    }
    return session;
  }

  close(): void {
    this.#session?.close();
  }

  async #observe(
    signal: AbortSignal,
    share?: () => Promise<MemberReading> | undefined,
  ): Promise<LocalView> {
    const now = this.#options.clock.monotonic();
    try {
      if (this.#session === undefined || this.#session.broken) this.#session = await this.open();
      const shared = await share?.()?.catch((error: unknown) => {
        // A slow failure means that the server hangs, so a retry would hang too. A quick failure
        // means that only the guard's session was closed.
        if (this.#options.clock.monotonic() - now > QUERY_TIMEOUT_MS / 2) throw error;
      });
      const { at, member: seen } = shared ?? { at: now, member: await readMember(this.#session) };
      const member = this.#options.checkExpulsion(seen);
      const data = await this.#dataOf(this.#session, member);
      this.#everUp = true;
      return { server: "up", at, member, data };
    } catch (error) {
      this.#session?.close();
      this.#session = undefined;
      return { at: now, ...await this.#diagnose(error, signal) };
    }
  }

  // While the member is ONLINE, the data is cached until the view changes, for at most 30 s.
  async #dataOf(session: Session, member: MemberFacts): Promise<DataFacts> {
    const now = this.#options.clock.monotonic();
    const state = ownRow(member)?.state ?? "OFFLINE";
    const key = `${member.uuid} ${state} ${member.viewId}`;
    const cached = this.#data;
    const fresh = state === "ONLINE" && cached?.key === key && now - cached.at < DATA_TTL_MS;
    if (fresh) return cached.facts;
    const facts = await readData(session);
    this.#data = { key, at: now, facts };
    return facts;
  }

  async #diagnose(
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
      return { server: SHUTDOWN_ERRNOS.includes(errno) ? "down" : "unusable", detail, errno };
    }
    const ping = await this.#lastPing(signal);
    const server = ping.state === "down" ? "down" : "unusable";
    if (!error.timedOut) return { server, detail };
    if (ping.state === "alive") this.#connectMs = SLOW_CONNECT_TIMEOUT_MS;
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
