// Temporarily raises the local server's connection limits when clients have used up
// max_connections, and reports a warning. The extra connections, called the reserve, let the
// agents, MySQL Shell and joining members still connect. The original limits are saved on the Pod's
// memory-backed volume, so that a restarted agent can restore them.

import { z } from "zod";
import type { Finding } from "../../../api/agent/findings.ts";
import {
  changeConnectionLimits,
  CONNECTION_LIMITS,
  type ConnectionLimits,
  raisedConnectionLimits,
  readConnectionUsage,
} from "../../../mysql/config/connection-limits.ts";
import type { Session } from "../../../mysql/session.ts";
import type { ContextFields } from "../../context.ts";
import { shouldRaiseMaxConnections } from "../../decide/reserve.ts";
import { StateFile } from "../../init/state-file.ts";
import type { LocalServerObserver } from "../../observe/local.ts";

export type ConnectionReserveOptions =
  & ContextFields<"identity" | "open" | "login" | "clock" | "log">
  & {
    readonly runDirectory: string;
    readonly local: Pick<LocalServerObserver, "anySession">;
  };

const limitsSchema = z.object({ total: z.number(), perAccount: z.number() });

const ADMIN_SESSION_TIMEOUT_MS = 3_000;
/**
 * The ConnectionsExhausted warning stays for this long after the server was last at its connection
 * limit, so that the warning does not flap.
 */
const WARNING_DURATION_MS = 30_000;

export class ConnectionReserve {
  readonly #options: ConnectionReserveOptions;
  readonly #file: StateFile<ConnectionLimits>;
  /** The limits to restore. Undefined while the reserve is closed. */
  original: ConnectionLimits | undefined;
  #refusedCount = Infinity;
  #fullAt = -Infinity;
  #limit = 0;

  constructor(options: ConnectionReserveOptions) {
    this.#options = options;
    this.#file = new StateFile(`${options.runDirectory}/connection-limits.json`, limitsSchema);
    this.original = this.#file.readSync();
  }

  get findings(): readonly Finding[] {
    if (this.#options.clock.monotonic() - this.#fullAt >= WARNING_DURATION_MS) return [];
    const message = `all ${this.#limit} connections are in use, so new clients are refused once ` +
      "their account has used its share of a small reserve. " +
      "performance_schema.users shows the number of connections per account. Shrink the " +
      "applications' connection pools, or raise max_connections in spec.mysqld";
    return [{ reason: "ConnectionsExhausted", message }];
  }

  /** Opens or closes the reserve. A full server allows no new session, except on its admin port. */
  async adjust(mayOpen: boolean): Promise<void> {
    const shared = this.#options.local.anySession;
    if (shared !== undefined) return await this.#adjust(shared, mayOpen);
    using admin = await this.#openAdmin();
    if (admin !== undefined) await this.#adjust(admin, mayOpen);
  }

  /** Closes the reserve before one of its variables changes. The next `adjust` reopens it. */
  async makeWayFor(session: Session, names: readonly string[]): Promise<void> {
    if (this.original && names.some((name) => name in CONNECTION_LIMITS)) {
      await this.#closeReserve(session, this.original);
    }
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

  async #adjust(session: Session, mayOpen: boolean): Promise<void> {
    const use = await readConnectionUsage(session);
    const original = this.original;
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
    const isNeeded = (mayOpen || isOpen) &&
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
    await this.#file.write(original);
    this.original = original;
    await changeConnectionLimits(session, { from: original, to: raisedConnectionLimits(original) });
    this.#options.log.warn(
      "max_connections reached; raised the connection limits temporarily",
      original,
    );
  }

  async #closeReserve(session: Session, original: ConnectionLimits): Promise<void> {
    await changeConnectionLimits(session, { from: raisedConnectionLimits(original), to: original });
    await this.#file.remove();
    this.original = undefined;
    this.#options.log.info("restored the original connection limits", original);
  }
}
