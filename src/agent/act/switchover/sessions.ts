// The SQL sessions of one switchover: at most one per member and account.

import { KeptSession } from "../../../mysql/kept-session.ts";
import type { Session } from "../../../mysql/session.ts";
import { type Endpoint, formatEndpoint } from "../../../mysql/shell/request.ts";
import type { ContextFields } from "../../context.ts";
import { ownEndpoint } from "../../settings.ts";

export type MemberSessionsOptions = ContextFields<"identity" | "open" | "login" | "clock">;

const SQL_TIMEOUT_MS = 3_000;

export class MemberSessions {
  readonly #options: MemberSessionsOptions;
  readonly #sessions = new Map<string, KeptSession>();
  #isClosed = false;

  constructor(options: MemberSessionsOptions) {
    this.#options = options;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Returns the open session, or opens one. The default account is the agent's. @throws SqlError */
  async get(member: Endpoint, account = this.#options.login): Promise<Session> {
    const { clock, identity, open } = this.#options;
    const login = await account();
    const key = `${login.user}@${formatEndpoint(member)}`;
    const kept = this.#sessions.getOrInsert(key, new KeptSession());
    const isLocal = formatEndpoint(member) === formatEndpoint(ownEndpoint(identity));
    const server = isLocal ? identity.local : { host: member.host, port: member.port };
    const timeouts = { connectTimeoutMs: SQL_TIMEOUT_MS, queryTimeoutMs: SQL_TIMEOUT_MS };
    const session = await kept.get(() => open({ server, login, clock, ...timeouts }));
    if (this.#isClosed) session.close();
    return session;
  }

  close(): void {
    this.#isClosed = true;
    for (const session of this.#sessions.values()) session.close();
  }
}
