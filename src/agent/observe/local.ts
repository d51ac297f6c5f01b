// Reads the local server's state over a persistent session. This normally takes one SQL statement.
// It takes more while the server is not ONLINE, and after the group's membership has changed. If
// the server does not answer, the result says why.

import { describeError } from "../../base/errors.ts";
import type { PingResult } from "../../mysql/admin.ts";
import {
  type DataFacts,
  type MemberFacts,
  readGtidsAndMetadata,
  readMemberFacts,
} from "../../mysql/queries.ts";
import { readLastCloneTime } from "../../mysql/replication/last-clone.ts";
import { KeptSession } from "../../mysql/kept-session.ts";
import { type Session, SqlError } from "../../mysql/session.ts";
import type { Endpoint } from "../../mysql/shell/request.ts";
import { type LocalServerState, ownMemberRow, type RunningServer } from "../decide/facts.ts";
import type { ContextFields } from "../context.ts";
import type { ApplierErrorRecord } from "./applier-error.ts";
import type { CloneCounter } from "./clone-count.ts";
import type { PageRecords } from "./damage.ts";
import type { GtidMisnumberingMarkerFile } from "./misnumbering.ts";

type LocalOptions = ContextFields<"login" | "open" | "clock"> & {
  readonly server: Endpoint;
  /** Runs mysqladmin ping. Used only when a session fails without a MySQL error number. */
  readonly ping: (signal: AbortSignal) => Promise<PingResult>;
  /** Whether the wrapper script mysqld.sh currently has a mysqld process running. */
  readonly isRunning: () => Promise<boolean>;
  /** Sets `expelledIn` if a peer has shown that this member was expelled (see expulsion.ts). */
  readonly checkExpulsion: (member: MemberFacts) => MemberFacts;
  /**
   * The marker file which records that this server assigns different GTIDs than its group does (see
   * tasks/drift/gtid-numbering.ts). Undefined in simulation tests, which have no files.
   */
  readonly misnumbering?: Pick<GtidMisnumberingMarkerFile, "read"> | undefined;
  readonly applierErrors?: ApplierErrorRecord | undefined;
  readonly clones?: CloneCounter | undefined;
  readonly pages?: Pick<PageRecords, "readMark"> | undefined;
};

/** The local server's membership state, and when it was read. */
export type MemberStateObservation = { readonly at: number; readonly member: MemberFacts };

const CONNECT_TIMEOUT_MS = 2_000;
/**
 * A longer connect timeout, for an overloaded server. `withSession` always uses it. Other sessions
 * use it after a login has timed out while mysqld was running. They return to CONNECT_TIMEOUT_MS
 * after the next fast login.
 */
const SLOW_CONNECT_TIMEOUT_MS = 6_000;
const QUERY_TIMEOUT_MS = 3_000;
const DATA_CACHE_TTL_MS = 30_000;
const PING_INTERVAL_MS = 5_000;
// MySQL errors that mean the server is shutting down.
const SHUTDOWN_ERRNOS = [1053, 1077, 1079];

/** Observes the local server and opens sessions to it. */
export class LocalServerObserver {
  /** Set by tasks/slow-disk.ts. Later observations include it. */
  fasterMember: RunningServer["fasterMember"];
  readonly #options: LocalOptions;
  readonly #session = new KeptSession();
  #data: { key: string; at: number; facts: DataFacts } | undefined;
  #ping: { at: number; result: PingResult } | undefined;
  /** The time of the last clone, and the session on which it was read. */
  #clone: { session: Session; at: number } | undefined;
  #drift: NonNullable<RunningServer["drift"]> = {};
  #everUp = false;
  #connectMs = CONNECT_TIMEOUT_MS;
  /**
   * All sessions that this class has opened with the agent's account. Some may have closed since.
   */
  #opened: Session[] = [];
  #queue: Promise<unknown> = Promise.resolve();

  constructor(options: LocalOptions) {
    this.#options = options;
  }

  /** The session of the last observation, if it is still open. */
  get session(): Session | undefined {
    return this.#session.current;
  }

  /**
   * Returns any session that is already open, for callers that cannot open a new one. That happens
   * at max_connections, for example, where MySQL has only one spare connection for administrators.
   * A session in a long statement is not lent, because the borrower's timeout would close it.
   */
  get anySession(): Session | undefined {
    return this.session ?? this.#opened.find(({ isIdle }) => isIdle);
  }

  /** Drops the cached GTID sets and metadata, so that the next observation reads them again. */
  invalidateData(): void {
    this.#data = undefined;
  }

  /** Records a result of the checks in tasks/drift/. Later observations include it. */
  noteDrift(drift: RunningServer["drift"]): void {
    this.#drift = { ...this.#drift, ...drift };
  }

  /**
   * Observes the local server once, and never throws. Concurrent calls are serialised. The optional
   * `share` reads the member state through the fencing loop (act/guard.ts). That loop polls the
   * same state, so one SQL query can serve both.
   */
  observe(
    signal: AbortSignal,
    share?: () => Promise<MemberStateObservation> | undefined,
  ): Promise<LocalServerState> {
    const view = this.#queue.then(() => this.#observe(signal, share));
    this.#queue = view;
    return view;
  }

  /** Runs `work` on a separate session, for statements that may be slow. @throws SqlError */
  async withSession<T>(work: (session: Session) => Promise<T>): Promise<T> {
    using session = await this.open(this.#options.login, SLOW_CONNECT_TIMEOUT_MS);
    return await work(session);
  }

  /** Opens a separate session, by default with the agent's account. @throws SqlError */
  async open(login = this.#options.login, connectTimeoutMs = this.#connectMs): Promise<Session> {
    const { clock, open, server } = this.#options;
    const startedAt = clock.monotonic();
    const session = await open({
      server,
      login: await login(),
      connectTimeoutMs,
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
    this.#session.close();
  }

  async #observe(
    signal: AbortSignal,
    share?: () => Promise<MemberStateObservation> | undefined,
  ): Promise<LocalServerState> {
    const now = this.#options.clock.monotonic();
    try {
      const session = await this.#session.get(() => this.open());
      const shared = await share?.()?.catch((error: unknown) => {
        // The query has failed on the fencing loop's session (act/guard.ts). A quick failure means
        // that only that session was closed, so repeat the query below on the observer's own
        // session. A slow failure means that the server is hanging, so give up.
        if (this.#options.clock.monotonic() - now > QUERY_TIMEOUT_MS / 2) throw error;
      });
      const { at, member: seen } = shared ??
        { at: now, member: await readMemberFacts(session) };
      const member = this.#options.checkExpulsion(seen);
      let data = await this.#dataOf(session, member);
      if (this.#clone?.session !== session) {
        this.#clone = { session, at: await readLastCloneTime(session) };
      }
      // The volume decides. What the server shows can be a moment older.
      const mark = await this.#options.pages?.readMark(this.#clone.at);
      if (this.#options.pages && data.damage !== mark?.damage) {
        data = { ...data, damage: mark?.damage };
      }
      const lastApplierError = await this.#options.applierErrors?.update(data);
      const isOnline = ownMemberRow(member)?.state === "ONLINE";
      const clonesSinceOnline = await this.#options.clones?.update(this.#clone.at, isOnline);
      this.#everUp = true;
      return {
        server: "up",
        at,
        member,
        data,
        clonedAt: this.#clone.at,
        ...clonesSinceOnline ? { clonesSinceOnline } : {},
        drift: this.#drift,
        ...this.fasterMember !== undefined && { fasterMember: this.fasterMember },
        ...lastApplierError && { lastApplierError },
      };
    } catch (error) {
      this.#session.close();
      return { at: now, ...await this.#diagnose(error, signal) };
    }
  }

  // Reads the GTID sets and the metadata. While the member is ONLINE, they are cached until the
  // group's view changes, for at most 30 s.
  async #dataOf(session: Session, member: MemberFacts): Promise<DataFacts> {
    const now = this.#options.clock.monotonic();
    const state = ownMemberRow(member)?.state ?? "OFFLINE";
    const key = `${member.uuid} ${state} ${member.viewId}`;
    const cached = this.#data;
    const fresh = state === "ONLINE" && cached?.key === key && now - cached.at < DATA_CACHE_TTL_MS;
    if (fresh) return cached.facts;
    const data = await readGtidsAndMetadata(session);
    const conflict = await this.#options.misnumbering?.read(session);
    const facts = conflict ? { ...data, conflict, isMisnumbered: true } : data;
    this.#data = { key, at: now, facts };
    return facts;
  }

  async #diagnose(
    error: unknown,
    signal: AbortSignal,
  ): Promise<Omit<Exclude<LocalServerState, RunningServer>, "at">> {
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
    const server = ping === "down" ? "down" : "unusable";
    if (!error.timedOut) return { server, detail };
    if (ping === "alive") this.#connectMs = SLOW_CONNECT_TIMEOUT_MS;
    // On an overloaded server the ping times out too, so also check whether mysqld is running.
    return { server, detail, isSlow: server !== "down" || await this.#options.isRunning() };
  }

  async #lastPing(signal: AbortSignal): Promise<PingResult> {
    const now = this.#options.clock.monotonic();
    if (this.#ping === undefined || now - this.#ping.at >= PING_INTERVAL_MS) {
      this.#ping = { at: now, result: await this.#options.ping(signal) };
    }
    return this.#ping.result;
  }
}
