// Works around a MySQL bug that makes a joining member apply a transaction twice.
//
// A joining member first fetches its missing transactions from a donor's binary log. It must stop
// exactly where the group's live stream of transactions begins. If it fetches more, it applies the
// extra transactions twice, the second time under a wrong GTID. The member can miss the stopping
// point if the last missing transaction has a tagged GTID. The cause is that Until_after_gtids in
// MySQL's sql/rpl_replica_until_options.cc (8.3 to 9.7) handles only untagged GTIDs. The bug
// strikes if the next transaction arrives while the tagged one is still being applied.
//
// MySQL Shell writes tagged transactions right before a join. So during a join, the agent writes an
// untagged no-op transaction (a heartbeat) on the primary after every tagged one. The last missing
// transaction is then untagged. If a heartbeat comes too late and the bug strikes anyway,
// tasks/drift/gtid-numbering.ts detects the damage.

import { readExecutedGtids } from "../../mysql/binlog/binary-logs.ts";
import { readMemberFacts } from "../../mysql/queries.ts";
import { parseGtidSet } from "../../mysql/replication/gtid.ts";
import type { Session } from "../../mysql/session.ts";
import type { Endpoint } from "../../mysql/shell/request.ts";
import { writeEmptyTransaction } from "../../mysql/statements.ts";
import { isPrimary } from "../decide/facts.ts";
import { openAgentSession, parseAddress, type PeerConnectionOptions } from "../observe/peers.ts";

/**
 * How often the agent checks the primary for new transactions with tagged GTIDs. After each one,
 * the agent has only about 200 ms to write a heartbeat (a no-op transaction). The joining server
 * then contacts the group, which blocks all commits, including the heartbeat, until it has joined.
 */
const POLL_INTERVAL_MS = 20;
/** Delay before the next poll if this poll failed, or if the server is not a writable primary. */
const RETRY_DELAY_MS = 100;
const SQL_TIMEOUT_MS = 2_000;
/**
 * The agent stops writing heartbeats after this many consecutive failures. Without a limit, hanging
 * writes would pile up on a primary that has lost quorum. The limit is more than one, because a
 * single write can time out on a busy primary.
 */
const MAX_FAILED_WRITES = 5;

/**
 * Runs `join`, and meanwhile writes heartbeats (no-op transactions) on the server `primary`.
 * Heartbeats are written only while that server is a primary. Rethrows errors from `join`.
 *
 * `join` starts only after the heartbeat writer's first attempt to log in and poll. Otherwise, with
 * a slow login, the join could finish before any heartbeat is written.
 */
export async function withNoOpWritesDuringJoin<T>(
  options: PeerConnectionOptions,
  primary: Endpoint,
  join: () => Promise<T>,
): Promise<T> {
  const done = new AbortController();
  const attempted = Promise.withResolvers<void>();
  const heartbeats = writeHeartbeats(options, primary, done.signal, attempted.resolve);
  try {
    await attempted.promise;
    return await join();
  } finally {
    done.abort();
    await heartbeats;
  }
}

/** Writes heartbeats (no-op transactions) during an auto-rejoin, which MySQL starts by itself. */
export class AutoRejoinNoOpWriter {
  readonly #options: PeerConnectionOptions;
  #primary: string | undefined;
  #done = new AbortController();

  constructor(options: PeerConnectionOptions) {
    this.#options = options;
  }

  /**
   * Starts writing heartbeats on this primary (`host:port`). Pass undefined to stop writing them.
   */
  setPrimary(primary: string | undefined): void {
    if (primary === this.#primary) return;
    this.#primary = primary;
    this.#done.abort();
    if (primary === undefined) return;
    this.#done = new AbortController();
    void writeHeartbeats(this.#options, parseAddress(primary), this.#done.signal);
  }
}

// Writes a heartbeat whenever the server has new tagged transactions, until aborted. Never throws.
async function writeHeartbeats(
  options: PeerConnectionOptions,
  server: Endpoint,
  signal: AbortSignal,
  afterAttempt?: () => void,
): Promise<void> {
  let session: Session | undefined;
  let failedWrites = 0;
  /** How many transactions with tagged GTIDs the server had at the last heartbeat. */
  let covered = 0n;
  const poll = async (): Promise<number> => {
    session ??= await openAgentSession(server, options, SQL_TIMEOUT_MS);
    const tagged = countTagged(await readExecutedGtids(session));
    if (tagged === covered) return POLL_INTERVAL_MS;
    const member = await readMemberFacts(session);
    if (!isPrimary(member) || member.superReadOnly) return RETRY_DELAY_MS;
    failedWrites++;
    await writeEmptyTransaction(session);
    failedWrites = 0;
    covered = tagged;
    return POLL_INTERVAL_MS;
  };
  while (!signal.aborted && failedWrites < MAX_FAILED_WRITES) {
    const delayMs = await poll().catch(() => {
      // The primary is unreachable, probably because it is restarting. Reconnect for the next poll.
      session?.close();
      session = undefined;
      return RETRY_DELAY_MS;
    });
    afterAttempt?.();
    await options.clock.sleep(delayMs, signal).catch(() => {}); // an abort ends the loop
  }
  session?.close();
}

function countTagged(gtids: string): bigint {
  const tagged = (parseGtidSet(gtids) ?? []).filter(({ tag }) => tag !== "");
  return tagged.reduce((sum, { first, last }) => sum + last - first + 1n, 0n);
}
