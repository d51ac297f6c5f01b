// Reports errant transactions on an ONLINE member. Without this check, the member would look
// healthy until its next restart, because Group Replication compares GTID sets only at a join.
//
// A member is compared with the primary. If it is promoted while it is under suspicion, it is
// compared with its peers instead, so that the promotion does not hide its errant transactions.

import type { Finding } from "../../../api/agent/findings.ts";
import { readExecutedGtids } from "../../../mysql/binlog/binary-logs.ts";
import { hasStalledCommit, readGtidsUnknownToServer } from "../../../mysql/replication/applier.ts";
import { readMemberFacts, subtractGtids } from "../../../mysql/queries.ts";
import { unionGtidSets } from "../../../mysql/replication/gtid.ts";
import type { ContextFields } from "../../context.ts";
import { addressOf, isCoordinatingPrimary, primariesOf, stateOf } from "../../decide/facts.ts";
import type { LocalServerObserver } from "../../observe/local.ts";
import { type PeerConnectionOptions, withPeerSession } from "../../observe/peers.ts";
import {
  isLostConnection,
  type RunResult,
  type ServerView,
  type Task,
  type TaskDeclaration,
  type TaskView,
} from "../task.ts";

export type ErrantTransactionObserverOptions =
  & PeerConnectionOptions
  & ContextFields<"log">
  & {
    readonly local: Pick<LocalServerObserver, "session" | "noteDrift">;
  };

const CHECK_INTERVAL_MS = 30_000;
/**
 * The delay before a suspected errant transaction is checked again. A replicated transaction can
 * briefly look errant, because a secondary may commit it just before the primary does. After this
 * delay, the primary has committed it too.
 */
const RECHECK_DELAY_MS = 10_000;
/**
 * The check for errant transactions is postponed if a commit on the primary has been stalled this
 * long. The secondary may already have committed that transaction, which would look errant.
 */
const STALLED_COMMIT_SECONDS = 5;

export class ErrantTransactionObserver implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "errant-transactions",
    runsOn: "online",
    whilePaused: "run",
    writes: [],
    intervalMs: CHECK_INTERVAL_MS,
    activity: "comparing the GTID set with the primary's",
    effect: "Errant transactions are not detected until the comparison succeeds",
    testedBy: "simulation",
  };
  readonly #options: ErrantTransactionObserverOptions;
  /** The local transactions that were unknown to the other server at two consecutive checks. */
  #errant = "";
  /** The local transactions that were unknown to the other server at the previous check. */
  #suspects = "";
  #checkedAt = -Infinity;

  constructor(options: ErrantTransactionObserverOptions) {
    this.#options = options;
  }

  get findings(): readonly Finding[] {
    return this.#errant === "" ? [] : [ERRANT_FINDING];
  }

  readonly isExpected = isLostConnection;

  /**
   * The main loop reports the errant transactions of a member outside the group as "Diverged". A
   * server that does not answer may still be a member.
   */
  observe({ local }: TaskView): void {
    const isMember = local.server === "up"
      ? stateOf(local.member) === "ONLINE"
      : local.server === "unusable";
    if (!isMember) this.#remember("", "");
  }

  async run({ local: { member } }: ServerView): Promise<RunResult> {
    const { clock, local: { session }, log } = this.#options;
    const isPromoted = isCoordinatingPrimary(member);
    const others = isPromoted
      ? member.members.filter(({ state, uuid }) => state === "ONLINE" && uuid !== member.uuid)
      : primariesOf(member).slice(0, 1);
    if (others.length === 0 || isPromoted && this.#suspects === "") return 0;
    // A run can come early after an interruption, and must not confirm a suspicion then.
    const isEarly = this.#suspects !== "" && clock.monotonic() - this.#checkedAt < RECHECK_DELAY_MS;
    if (!session || isEarly) return { skippedForMs: 0 };
    const gtids = isPromoted ? this.#suspects : await readExecutedGtids(session);
    const sets = await Promise.all(
      others.map((one) => this.#readUnknown(addressOf(one), gtids, isPromoted)),
    );
    if (!sets.every((set) => set !== undefined)) return { skippedForMs: RECHECK_DELAY_MS };
    const unknown = unionGtidSets(...sets);
    const arrived = await subtractGtids(session, this.#suspects, unknown);
    const errant = await subtractGtids(session, this.#suspects, arrived);
    if (errant !== "" && errant !== this.#errant) {
      log.warn("the member has errant transactions", { gtids: errant });
    }
    this.#checkedAt = clock.monotonic();
    this.#remember(errant, unknown);
    return unknown === "" ? CHECK_INTERVAL_MS : RECHECK_DELAY_MS;
  }

  /** The part of `gtids` that the server at `address` lacks, or undefined if it cannot tell now. */
  async #readUnknown(
    address: string,
    gtids: string,
    isPromoted: boolean,
  ): Promise<string | undefined> {
    return await withPeerSession(address, this.#options, async (other) => {
      // A commit that is stalled on the primary would look errant on this secondary. Check for a
      // stall before comparing GTIDs. In the other order, a stall that ended between the two
      // queries would go unnoticed.
      if (await hasStalledCommit(other, STALLED_COMMIT_SECONDS)) return undefined;
      const unknown = await readGtidsUnknownToServer(other, gtids);
      return isPromoted || isCoordinatingPrimary(await readMemberFacts(other))
        ? unknown
        : undefined;
    });
  }

  #remember(errant: string, suspects: string): void {
    this.#errant = errant;
    this.#suspects = suspects;
    this.#options.local.noteDrift({ errant });
  }
}

const ERRANT_FINDING: Finding = {
  reason: "ErrantTransactions",
  message: "This member is ONLINE but has transactions that other members lack, so its rows may " +
    "differ. It is no target for a switchover. Approve its plan in status.plans, which lists the " +
    "GTIDs. The member then leaves the group, saves those transactions and is cloned",
};
