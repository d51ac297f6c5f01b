// Queries the other members' servers (the peers) over SQL. The agent does this only when it needs
// their state to choose an action. The queries run in parallel and have short timeouts. A peer that
// has timed out is skipped for a while, so that it does not delay every iteration of the agent's
// main loop.

import { describeError } from "../../base/errors.ts";
import { readGtidsAndMetadata, readMemberFacts } from "../../mysql/queries.ts";
import { KeptSession } from "../../mysql/kept-session.ts";
import { type Session, SqlError } from "../../mysql/session.ts";
import type { Endpoint } from "../../mysql/shell/request.ts";
import type { ContextFields } from "../context.ts";
import type { PeerState } from "../decide/facts.ts";

export type PeerConnectionOptions = ContextFields<"login" | "open" | "clock">;

const CONNECT_TIMEOUT_MS = 1_500;
const QUERY_TIMEOUT_MS = 2_000;
/** Minimum interval between two queries to the same peer. */
const MIN_QUERY_INTERVAL_MS = 250;
/**
 * How long a peer is skipped after a timeout. A peer that refuses the connection is retried at the
 * normal interval.
 */
const TIMEOUT_BACKOFF_MS = 2_000;

type Peer = { readonly session: KeptSession; view?: PeerState; notBefore: number };

/** Keeps a session to each peer and caches its last observation. */
export class PeerObserver {
  readonly #options: PeerConnectionOptions;
  readonly #peers = new Map<string, Peer>();

  constructor(options: PeerConnectionOptions) {
    this.#options = options;
  }

  /**
   * Returns one observation per address, in the same order.
   *
   * With `fresh`, cached observations are ignored and every session is reopened. Reopening resolves
   * the DNS names again, so the agent sees the same servers that MySQL Shell will connect to. An
   * old session may still be connected to a Pod that has since been replaced.
   */
  async observe(addresses: readonly string[], fresh = false): Promise<PeerState[]> {
    return await Promise.all(addresses.map((address) => this.#observePeer(address, fresh)));
  }

  /** The open session to a peer, if its last query succeeded. */
  sessionOf(address: string): Session | undefined {
    return this.#peers.get(address)?.session.current;
  }

  /** Closes all sessions. The next observation opens new ones. */
  close(): void {
    for (const peer of this.#peers.values()) peer.session.close();
    this.#peers.clear();
  }

  async #observePeer(address: string, fresh: boolean): Promise<PeerState> {
    const { clock } = this.#options;
    const peer = this.#peers.get(address) ?? { session: new KeptSession(), notBefore: -Infinity };
    this.#peers.set(address, peer);
    const at = clock.monotonic();
    if (peer.view !== undefined && at < peer.notBefore && !fresh) return peer.view;
    if (fresh) peer.session.close();
    let session: Session | undefined;
    try {
      session = await peer.session.get(() => openPeerSession(address, this.#options));
      const member = await readMemberFacts(session);
      const data = await readGtidsAndMetadata(session);
      peer.view = { address, at, reachable: true, member, data };
      peer.notBefore = at + MIN_QUERY_INTERVAL_MS;
    } catch (error) {
      session?.close();
      const slow = clock.monotonic() - at > CONNECT_TIMEOUT_MS / 2;
      peer.notBefore = clock.monotonic() + (slow ? TIMEOUT_BACKOFF_MS : MIN_QUERY_INTERVAL_MS);
      const alive = error instanceof SqlError && error.alive;
      const isBusy = session !== undefined && error instanceof SqlError && error.timedOut;
      peer.view = { address, at, reachable: false, alive, isBusy, detail: describeError(error) };
    }
    return peer.view;
  }
}

/** Logs in as the agent. `timeoutMs` limits the login and each statement. @throws SqlError */
export async function openAgentSession(
  server: Endpoint,
  { clock, login, open }: PeerConnectionOptions,
  timeoutMs: number,
): Promise<Session> {
  const timeouts = { connectTimeoutMs: timeoutMs, queryTimeoutMs: timeoutMs };
  return await open({ server, login: await login(), clock, ...timeouts });
}

/** Opens a session to a peer. @throws SqlError */
export async function openPeerSession(
  address: string,
  { clock, login, open }: PeerConnectionOptions,
): Promise<Session> {
  return await open({
    server: parseAddress(address),
    login: await login(),
    connectTimeoutMs: CONNECT_TIMEOUT_MS,
    queryTimeoutMs: QUERY_TIMEOUT_MS,
    clock,
  });
}

/** Runs `work` on a new session to a peer. @throws SqlError */
export async function withPeerSession<T>(
  address: string,
  options: PeerConnectionOptions,
  work: (session: Session) => Promise<T>,
): Promise<T> {
  using session = await openPeerSession(address, options);
  return await work(session);
}

/** Splits `host:port`. */
export function parseAddress(address: string): Endpoint {
  const colon = address.lastIndexOf(":");
  return { host: address.slice(0, colon), port: Number(address.slice(colon + 1)) };
}
