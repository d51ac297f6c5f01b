// Reports errant transactions on an ONLINE member. Without this check, the member would look
// healthy until its next restart, because Group Replication compares GTID sets only at a join.

import type { Finding } from "../../../api/agent/findings.ts";
import { describeError } from "../../../base/errors.ts";
import { readExecutedGtids } from "../../../mysql/binlog/binary-logs.ts";
import { hasStalledCommit, readGtidsUnknownToServer } from "../../../mysql/replication/applier.ts";
import { readMemberFacts, subtractGtids } from "../../../mysql/queries.ts";
import { type Session, sqlErrno } from "../../../mysql/session.ts";
import type { ContextFields } from "../../context.ts";
import { addressOf, isCoordinatingPrimary, isOnline, primariesOf } from "../../decide/facts.ts";
import { ConsecutiveFailureCounter } from "../../observe/failures.ts";
import type { LocalServerObserver } from "../../observe/local.ts";
import { openPeerSession, type PeerConnectionOptions } from "../../observe/peers.ts";
import type { Task, TaskInput, TaskScheduler } from "../task.ts";

export type ErrantTransactionObserverOptions =
  & PeerConnectionOptions
  & ContextFields<"identity" | "log">
  & {
    readonly local: Pick<LocalServerObserver, "session">;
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
  readonly name = "errant-transactions";
  readonly #options: ErrantTransactionObserverOptions;
  readonly #failure = new ConsecutiveFailureCounter(
    "comparing the GTID set with the primary's",
    "Errant transactions are not detected until the comparison succeeds",
  );
  #isConfirmed = false;
  /** The local transactions that the primary lacked at the previous check. */
  #suspects = "";

  constructor(options: ErrantTransactionObserverOptions) {
    this.#options = options;
  }

  get findings(): readonly Finding[] {
    const errant = this.#isConfirmed
      ? [errantTransactionsFinding(this.#options.identity.podName)]
      : [];
    return [...errant, ...this.#failure.findings];
  }

  poll({ local }: TaskInput, scheduler: TaskScheduler): void {
    // Check only ONLINE secondaries. A member outside the group needs no check here, because the
    // agent's main loop already reports its errant transactions as "Diverged".
    const member = local.server === "up" && isOnline(local.member) ? local.member : undefined;
    const [primary] = member === undefined || isCoordinatingPrimary(member)
      ? []
      : primariesOf(member);
    const { session } = this.#options.local;
    if (primary === undefined) {
      this.#failure.succeeded();
      this.#isConfirmed = false;
      this.#suspects = "";
    } else if (session !== undefined) {
      scheduler.startIfDue(() => this.#compare(session, addressOf(primary)));
    }
  }

  async #compare(session: Session, address: string): Promise<number> {
    const { log } = this.#options;
    let primary: Session | undefined;
    try {
      const executed = await readExecutedGtids(session);
      primary = await openPeerSession(address, this.#options);
      // A commit that is stalled on the primary would look errant on this secondary. Check for a
      // stall before comparing GTIDs. In the other order, a stall that ended between the two
      // queries would go unnoticed.
      if (await hasStalledCommit(primary, STALLED_COMMIT_SECONDS)) return RECHECK_DELAY_MS;
      const unknown = await readGtidsUnknownToServer(primary, executed);
      if (!isCoordinatingPrimary(await readMemberFacts(primary))) return RECHECK_DELAY_MS;
      const arrived = await subtractGtids(session, this.#suspects, unknown);
      const isConfirmed = arrived !== this.#suspects;
      if (isConfirmed && !this.#isConfirmed) {
        log.warn("the member has errant transactions", { gtids: unknown });
      }
      this.#failure.succeeded();
      this.#isConfirmed = isConfirmed;
      this.#suspects = unknown;
      return unknown === "" ? CHECK_INTERVAL_MS : RECHECK_DELAY_MS;
    } catch (error) {
      // A lost connection does not count as a failed comparison.
      if (sqlErrno(error) !== undefined) this.#failure.failed(error);
      log.debug("cannot compare the GTID set with the primary's", { err: describeError(error) });
      return CHECK_INTERVAL_MS;
    } finally {
      primary?.close();
    }
  }
}

function errantTransactionsFinding(pod: string): Finding {
  return {
    reason: "ErrantTransactions",
    message: "This member is ONLINE but has transactions that the primary lacks. The agent's log " +
      "lists their GTIDs. Do not switch over to this member, because its rows may differ. " +
      `Delete the Pod ${pod}. After the restart, the member reports Diverged and proposes a ` +
      "recovery plan. That plan saves the extra transactions and then clones the primary",
  };
}
