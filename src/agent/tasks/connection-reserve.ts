// Keeps the local server reachable for the agents, MySQL Shell and joining members when clients
// have used up max_connections, and reports the exhaustion. To open the reserve, it raises the
// connection limits temporarily. The original limits are saved on the Pod's memory volume, so that
// a restarted agent can restore them.

import { existsSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import type { Finding } from "../../api/agent/findings.ts";
import {
  changeConnectionLimits,
  type ConnectionLimits,
  readConnectionUse,
  withReserve,
} from "../../mysql/config/connection-limits.ts";
import { isConnectionLimitError, type Session } from "../../mysql/session.ts";
import type { Uses } from "../context.ts";
import { needsReserve } from "../decide/reserve.ts";
import { RepeatedFailure } from "../observe/failures.ts";
import type { LocalObserver } from "../observe/local.ts";
import type { Task, TaskRounds, TaskView } from "./task.ts";

export type ReserveOptions = Uses<"identity" | "open" | "login" | "clock" | "log"> & {
  readonly runDirectory: string;
  readonly local: Pick<LocalObserver, "anySession">;
};

const INTERVAL_MS = 2_000;
const TIMEOUT_MS = 3_000;
/** The finding stays for this long after the last refused connection, so that it does not flap. */
const REPORTED_MS = 30_000;

export class ConnectionReserve implements Task {
  readonly name = "connection-reserve";
  readonly #options: ReserveOptions;
  readonly #file: string;
  readonly #failure = new RepeatedFailure(
    "reserving connections for the agents",
    "Close client connections, or raise max_connections in spec.mysqld",
  );
  /** The limits without the reserve, while it is open; "unread" until the file has been read. */
  #original: ConnectionLimits | undefined | "unread" = "unread";
  #refusedCount = Infinity;
  #fullAt = -Infinity;
  #limit = 0;

  constructor(options: ReserveOptions) {
    this.#options = options;
    this.#file = `${options.runDirectory}/connection-limits.json`;
  }

  get findings(): readonly Finding[] {
    const { findings } = this.#failure;
    if (this.#options.clock.monotonic() - this.#fullAt >= REPORTED_MS) return findings;
    const message = `all ${this.#limit} connections are in use, and new clients are refused. ` +
      "performance_schema.users shows which accounts hold them. Shrink their pools, or raise " +
      "max_connections in spec.mysqld";
    return [{ reason: "ConnectionsExhausted", message }, ...findings];
  }

  poll({ cluster, local }: TaskView, rounds: TaskRounds): void {
    const isLockedOut = local.server === "unusable" && isConnectionLimitError(local.errno);
    if (local.server !== "up" && !isLockedOut) return this.#failure.succeeded();
    rounds.startIfDue(() => this.#round(cluster?.paused === true));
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
    return this.#original === undefined ? INTERVAL_MS : 0;
  }

  /** A missing admin interface is not an error here: the reason TooManyConnections reports it. */
  async #openAdmin(): Promise<Session | undefined> {
    const { clock, identity: { admin: server }, log, login, open } = this.#options;
    if (server === undefined) return undefined;
    const timeouts = { connectTimeoutMs: TIMEOUT_MS, queryTimeoutMs: TIMEOUT_MS };
    return await open({ server, login: await login(), clock, ...timeouts }).catch((err: unknown) =>
      void log.debug("cannot use the admin interface", { err })
    );
  }

  async #adjust(session: Session, isPaused: boolean): Promise<void> {
    if (this.#original === "unread") this.#original = this.#readOriginal();
    const use = await readConnectionUse(session);
    const original = this.#original;
    const now = this.#options.clock.monotonic();
    // A restart of mysqld, or an administrator, has replaced the raised limit.
    const isStale = original !== undefined && use.total !== withReserve(original).total;
    if (isStale) return await this.#closeReserve(session, original);
    const limit = (original ?? use).total;
    if (use.connected >= limit || use.refused > this.#refusedCount) {
      this.#fullAt = now;
      this.#limit = limit;
    }
    this.#refusedCount = use.refused;
    const isOpen = original !== undefined;
    const isNeeded = !isPaused &&
      needsReserve({ isOpen, limit, connected: use.connected, sinceFullMs: now - this.#fullAt });
    if (isOpen && !isNeeded) await this.#closeReserve(session, original);
    if (!isOpen && isNeeded) {
      await this.#openReserve(session, { total: limit, perAccount: use.perAccount });
    }
  }

  async #openReserve(session: Session, original: ConnectionLimits): Promise<void> {
    writeFileSync(`${this.#file}.new`, JSON.stringify(original));
    renameSync(`${this.#file}.new`, this.#file);
    this.#original = original;
    await changeConnectionLimits(session, { from: original, to: withReserve(original) });
    this.#options.log.warn("max_connections reached; opened the connection reserve", original);
  }

  async #closeReserve(session: Session, original: ConnectionLimits): Promise<void> {
    await changeConnectionLimits(session, { from: withReserve(original), to: original });
    rmSync(this.#file, { force: true });
    this.#original = undefined;
    this.#options.log.info("closed the connection reserve", original);
  }

  #readOriginal(): ConnectionLimits | undefined {
    return existsSync(this.#file) ? JSON.parse(readFileSync(this.#file, "utf8")) : undefined;
  }
}
