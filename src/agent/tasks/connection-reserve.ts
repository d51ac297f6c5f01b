// Temporarily raises the local server's connection limits when clients have used up
// max_connections, and reports a warning. The extra connections, called the reserve, let the
// agents, MySQL Shell and joining members still connect. The original limits are saved on the Pod's
// memory-backed volume, so that a restarted agent can restore them.

import { existsSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import type { Finding } from "../../api/agent/findings.ts";
import {
  changeConnectionLimits,
  type ConnectionLimits,
  raisedConnectionLimits,
  readConnectionUsage,
} from "../../mysql/config/connection-limits.ts";
import { isConnectionLimitError, type Session } from "../../mysql/session.ts";
import type { ContextFields } from "../context.ts";
import { shouldRaiseMaxConnections } from "../decide/reserve.ts";
import { ConsecutiveFailureCounter } from "../observe/failures.ts";
import type { LocalServerObserver } from "../observe/local.ts";
import type { Task, TaskInput, TaskScheduler } from "./task.ts";

export type ConnectionLimitRaiserOptions =
  & ContextFields<"identity" | "open" | "login" | "clock" | "log">
  & {
    readonly runDirectory: string;
    readonly local: Pick<LocalServerObserver, "anySession">;
  };

const CHECK_INTERVAL_MS = 2_000;
const ADMIN_SESSION_TIMEOUT_MS = 3_000;
/**
 * The ConnectionsExhausted warning stays for this long after the server was last at its connection
 * limit, so that the warning does not flap.
 */
const WARNING_DURATION_MS = 30_000;

export class ConnectionLimitRaiser implements Task {
  readonly name = "connection-reserve";
  readonly #options: ConnectionLimitRaiserOptions;
  readonly #file: string;
  readonly #failure = new ConsecutiveFailureCounter(
    "reserving connections for the agents",
    "Close client connections, or raise max_connections in spec.mysqld",
  );
  /**
   * The connection limits to restore later, or undefined if the limits are not currently raised.
   * The value is "unread" at startup, until the file with the saved limits has been read.
   */
  #original: ConnectionLimits | undefined | "unread" = "unread";
  #refusedCount = Infinity;
  #fullAt = -Infinity;
  #limit = 0;

  constructor(options: ConnectionLimitRaiserOptions) {
    this.#options = options;
    this.#file = `${options.runDirectory}/connection-limits.json`;
  }

  get findings(): readonly Finding[] {
    const { findings } = this.#failure;
    if (this.#options.clock.monotonic() - this.#fullAt >= WARNING_DURATION_MS) return findings;
    const message = `all ${this.#limit} connections are in use, and new clients are refused. ` +
      "performance_schema.users shows the number of connections per account. Shrink the " +
      "applications' connection pools, or raise max_connections in spec.mysqld";
    return [{ reason: "ConnectionsExhausted", message }, ...findings];
  }

  poll({ cluster, local }: TaskInput, scheduler: TaskScheduler): void {
    const isLockedOut = local.server === "unusable" && isConnectionLimitError(local.errno);
    if (local.server !== "up" && !isLockedOut) return this.#failure.succeeded();
    scheduler.startIfDue(() => this.#round(cluster?.paused === true));
  }

  async #round(isPaused: boolean): Promise<number> {
    let adminSession: Session | undefined;
    try {
      const session = this.#options.local.anySession ?? (adminSession = await this.#openAdmin());
      if (session !== undefined) await this.#adjust(session, isPaused);
      this.#failure.succeeded();
    } catch (error) {
      this.#failure.failed(error);
    } finally {
      adminSession?.close();
    }
    return this.#original === undefined ? CHECK_INTERVAL_MS : 0;
  }

  /**
   * Connects to mysqld's administrative port (admin_port). Returns undefined on failure. This task
   * does not warn about the failure, because the agent's main loop already reports
   * "TooManyConnections".
   */
  async #openAdmin(): Promise<Session | undefined> {
    const { clock, identity: { admin: server }, log, login, open } = this.#options;
    if (server === undefined) return undefined;
    const timeouts = {
      connectTimeoutMs: ADMIN_SESSION_TIMEOUT_MS,
      queryTimeoutMs: ADMIN_SESSION_TIMEOUT_MS,
    };
    return await open({ server, login: await login(), clock, ...timeouts }).catch((err: unknown) =>
      void log.debug("cannot connect to mysqld's admin_port", { err })
    );
  }

  async #adjust(session: Session, isPaused: boolean): Promise<void> {
    if (this.#original === "unread") this.#original = this.#readOriginal();
    const use = await readConnectionUsage(session);
    const original = this.#original;
    const now = this.#options.clock.monotonic();
    // True if the agent raised max_connections, but an administrator or a restart has since changed
    // the value.
    const isStale = original !== undefined && use.total !== raisedConnectionLimits(original).total;
    if (isStale) return await this.#closeReserve(session, original);
    const limit = (original ?? use).total;
    if (use.connected >= limit || use.refused > this.#refusedCount) {
      this.#fullAt = now;
      this.#limit = limit;
    }
    this.#refusedCount = use.refused;
    const isOpen = original !== undefined;
    const isNeeded = !isPaused &&
      shouldRaiseMaxConnections({
        isOpen,
        limit,
        connected: use.connected,
        sinceFullMs: now - this.#fullAt,
      });
    if (isOpen && !isNeeded) await this.#closeReserve(session, original);
    if (!isOpen && isNeeded) {
      await this.#openReserve(session, { total: limit, perAccount: use.perAccount });
    }
  }

  async #openReserve(session: Session, original: ConnectionLimits): Promise<void> {
    writeFileSync(`${this.#file}.new`, JSON.stringify(original));
    renameSync(`${this.#file}.new`, this.#file);
    this.#original = original;
    await changeConnectionLimits(session, { from: original, to: raisedConnectionLimits(original) });
    this.#options.log.warn(
      "max_connections reached; raised the connection limits temporarily",
      original,
    );
  }

  async #closeReserve(session: Session, original: ConnectionLimits): Promise<void> {
    await changeConnectionLimits(session, { from: raisedConnectionLimits(original), to: original });
    rmSync(this.#file, { force: true });
    this.#original = undefined;
    this.#options.log.info("restored the original connection limits", original);
  }

  #readOriginal(): ConnectionLimits | undefined {
    return existsSync(this.#file) ? JSON.parse(readFileSync(this.#file, "utf8")) : undefined;
  }
}
