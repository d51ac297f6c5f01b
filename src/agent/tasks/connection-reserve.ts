// Keeps the local server reachable for the agents, MySQL Shell and joining members when clients have
// used up max_connections, and reports that. The limits to restore are kept in a file on the Pod's
// memory volume, so that an agent can close the reserve that its predecessor opened.

import { existsSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import type { Finding } from "../../api/agent/findings.ts";
import { Rounds } from "../../base/rounds.ts";
import {
  changeConnectionLimits,
  type ConnectionLimits,
  readConnectionUse,
  withReserve,
} from "../../mysql/config/connection-limits.ts";
import { isFull, type Session } from "../../mysql/session.ts";
import type { Uses } from "../context.ts";
import { needsReserve } from "../decide/reserve.ts";
import { RepeatedFailure } from "../observe/failures.ts";
import type { LocalObserver } from "../observe/local.ts";
import type { Task, TaskView } from "../observe/task.ts";

export type ReserveOptions = Uses<"identity" | "open" | "login" | "clock" | "log"> & {
  readonly config: { readonly runDirectory: string };
  readonly local: Pick<LocalObserver, "anySession">;
};

const EVERY_MS = 2_000;
const TIMEOUT_MS = 3_000;
/** The finding outlasts the last refusal, so that a server at its limit does not flap. */
const REPORTED_MS = 30_000;

export class ConnectionReserve implements Task {
  readonly #options: ReserveOptions;
  readonly #rounds: Rounds;
  readonly #file: string;
  readonly #failure = new RepeatedFailure(
    "reserving connections for the agents",
    "Close client connections, or raise max_connections in spec.mysqld",
  );
  /** The limits without the reserve, while it is open; "unread" until the file has been read. */
  #original: ConnectionLimits | undefined | "unread" = "unread";
  #refused = Infinity;
  #fullAt = -Infinity;
  #limit = 0;

  constructor(options: ReserveOptions) {
    this.#options = options;
    this.#rounds = new Rounds(options.clock);
    this.#file = `${options.config.runDirectory}/connection-limits.json`;
  }

  get findings(): readonly Finding[] {
    const { findings } = this.#failure;
    if (this.#options.clock.monotonic() - this.#fullAt >= REPORTED_MS) return findings;
    const message = `all ${this.#limit} connections are in use, and new clients are refused. ` +
      "performance_schema.users shows which accounts hold them. Shrink their pools, or raise " +
      "max_connections in spec.mysqld";
    return [{ reason: "ConnectionsExhausted", message }, ...findings];
  }

  look({ cluster, local }: TaskView): void {
    const isLockedOut = local.server === "unusable" && isFull(local.errno);
    if (local.server !== "up" && !isLockedOut) return this.#failure.succeeded();
    this.#rounds.begin(() => this.#round(cluster?.paused === true));
  }

  async #round(isPaused: boolean): Promise<number> {
    let own: Session | undefined;
    try {
      const session = this.#options.local.anySession ?? (own = await this.#openAdmin());
      if (session !== undefined) await this.#adjust(session, isPaused);
      this.#failure.succeeded();
    } catch (error) {
      this.#failure.failed(error);
    } finally {
      own?.close();
    }
    return this.#original === undefined ? EVERY_MS : 0;
  }

  /** A server without an admin interface is no failure: the wait TooManyConnections reports it. */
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
    if (isStale) return await this.#close(session, original);
    const limit = (original ?? use).total;
    if (use.connected >= limit || use.refused > this.#refused) {
      this.#fullAt = now;
      this.#limit = limit;
    }
    this.#refused = use.refused;
    const isOpen = original !== undefined;
    const isNeeded = !isPaused &&
      needsReserve({ isOpen, limit, connected: use.connected, sinceFullMs: now - this.#fullAt });
    if (isOpen && !isNeeded) await this.#close(session, original);
    if (!isOpen && isNeeded) {
      await this.#open(session, { total: limit, perAccount: use.perAccount });
    }
  }

  async #open(session: Session, original: ConnectionLimits): Promise<void> {
    writeFileSync(`${this.#file}.new`, JSON.stringify(original));
    renameSync(`${this.#file}.new`, this.#file);
    this.#original = original;
    await changeConnectionLimits(session, { from: original, to: withReserve(original) });
    this.#options.log.warn("connections are used up; opened the reserve", original);
  }

  async #close(session: Session, original: ConnectionLimits): Promise<void> {
    await changeConnectionLimits(session, { from: withReserve(original), to: original });
    rmSync(this.#file, { force: true });
    this.#original = undefined;
    this.#options.log.info("closed the connection reserve", original);
  }

  #readOriginal(): ConnectionLimits | undefined {
    return existsSync(this.#file) ? JSON.parse(readFileSync(this.#file, "utf8")) : undefined;
  }
}
