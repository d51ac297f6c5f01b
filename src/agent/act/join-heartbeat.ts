// Works around a MySQL bug that makes a joining member apply a transaction twice.
//
// A joiner fetches missing transactions from a donor's binary log, and must stop exactly where the
// group's live stream begins. Anything that it fetches beyond that point is applied a second time,
// under a different GTID than on the other members. It stops too late if the last missing
// transaction has a tagged GTID and is still being applied when the next one arrives:
// Until_after_gtids in sql/rpl_replica_until_options.cc (8.3 to 9.7) handles only untagged GTIDs.
// MySQL Shell writes tagged transactions right before a join. So during a join the agent keeps
// writing untagged no-op transactions (heartbeats) on the primary, which makes one of those the
// last.

import { readMember } from "../../mysql/queries.ts";
import type { Session } from "../../mysql/session.ts";
import type { Endpoint } from "../../mysql/shell/request.ts";
import { writeEmptyTransaction } from "../../mysql/statements.ts";
import { isPrimary } from "../decide/facts.ts";
import { parseAddress, type PeerOptions } from "../observe/peers.ts";

/** Shorter than the time between MySQL Shell's last statement and the group's new view. */
const INTERVAL_MS = 200;
const TIMEOUT_MS = 2_000;

/**
 * Runs `join` while writing heartbeats on `primary`, as soon as that server is a primary. Rethrows
 * errors from `join`.
 */
export async function withJoinHeartbeat<T>(
  options: PeerOptions,
  primary: Endpoint,
  join: () => Promise<T>,
): Promise<T> {
  const done = new AbortController();
  const heartbeats = writeHeartbeats(options, primary, done.signal);
  try {
    return await join();
  } finally {
    done.abort();
    await heartbeats;
  }
}

/** Writes heartbeats during MySQL's auto-rejoin, which no action of the agent drives. */
export class AutoRejoinHeartbeat {
  readonly #options: PeerOptions;
  #primary: string | undefined;
  #done = new AbortController();

  constructor(options: PeerOptions) {
    this.#options = options;
  }

  /** Starts writing heartbeats on this primary (`host:port`). Undefined stops them. */
  setPrimary(primary: string | undefined): void {
    if (primary === this.#primary) return;
    this.#primary = primary;
    this.#done.abort();
    if (primary === undefined) return;
    this.#done = new AbortController();
    void writeHeartbeats(this.#options, parseAddress(primary), this.#done.signal);
  }
}

// Never throws.
async function writeHeartbeats(
  options: PeerOptions,
  server: Endpoint,
  signal: AbortSignal,
): Promise<void> {
  const { clock, login, open } = options;
  const timeouts = { connectTimeoutMs: TIMEOUT_MS, queryTimeoutMs: TIMEOUT_MS };
  let session: Session | undefined;
  let writeFailed = false;
  while (!signal.aborted && !writeFailed) {
    try {
      session ??= await open({ server, login: await login(), ...timeouts, clock });
      const primary = isPrimary(await readMember(session));
      // Stop after a failed write: without quorum it keeps hanging, and more would pile up.
      if (primary) await writeEmptyTransaction(session).catch(() => writeFailed = true);
    } catch {
      // The primary is probably restarting. The join then fails too, or goes on without heartbeats.
      session?.close();
      session = undefined;
    }
    await clock.sleep(INTERVAL_MS, signal).catch(() => {}); // an abort ends the loop
  }
  session?.close();
}
