// Checks that this member gives each transaction the same GTID as the primary does.
//
// A MySQL bug can make a joining member apply a transaction twice (see act/join-heartbeat.ts). That
// member is then "misnumbered": it gives every later transaction a higher GTID than its peers do.
// It stays ONLINE, and its GTID set looks normal while clients are writing. But a restore from its
// backup and a peer's binary logs would skip a transaction.
//
// The check writes a test transaction, called the probe, on the primary. It then compares the
// probe's GTID in the two binary logs. If the local GTID is higher, this member leaves the group.

import type { Finding } from "../../../api/agent/findings.ts";
import { describeError } from "../../../base/errors.ts";
import { readBinlogPosition, readExecutedGtids } from "../../../mysql/binlog/binary-logs.ts";
import { commitProbeTransaction, findProbeTransactionGtid } from "../../../mysql/binlog/probe.ts";
import { readMemberFacts } from "../../../mysql/queries.ts";
import { waitForExecutedGtids } from "../../../mysql/replication/applier.ts";
import { formatGtid, type Gtid } from "../../../mysql/replication/gtid-set.ts";
import { type Session, sqlErrno } from "../../../mysql/session.ts";
import type { ContextFields } from "../../context.ts";
import { addressOf, isCoordinatingPrimary, isPrimary, primariesOf } from "../../decide/facts.ts";
import { ConsecutiveFailureCounter } from "../../observe/failures.ts";
import type { LocalServerObserver } from "../../observe/local.ts";
import type { GtidMisnumberingMarkerFile } from "../../observe/misnumbering.ts";
import { openPeerSession, type PeerConnectionOptions } from "../../observe/peers.ts";
import type { Task, TaskInput, TaskScheduler } from "../task.ts";

export type GtidMismatchDetectorOptions = PeerConnectionOptions & ContextFields<"log"> & {
  readonly local: Pick<LocalServerObserver, "withSession" | "invalidateData">;
  readonly misnumbering: Pick<GtidMisnumberingMarkerFile, "write">;
};

/** The GTIDs that this member and the primary gave to the same test transaction. */
type ProbeGtids = { readonly own: Gtid; readonly primary: Gtid };

const CHECK_INTERVAL_MS = 30_000;
const APPLY_TIMEOUT_SECONDS = 2;
/**
 * How many times the local binary log is searched for the test transaction. Before searching, the
 * agent waits until this member has executed the GTID that the primary assigned. If this member's
 * GTIDs are too high, that wait ends before the test transaction is applied, so the first search
 * can miss it.
 */
const PROBE_SEARCHES = 5;
const SEARCH_INTERVAL_MS = 200;

export class GtidMismatchDetector implements Task {
  readonly name = "gtid-numbering";
  readonly #options: GtidMismatchDetectorOptions;
  readonly #failure = new ConsecutiveFailureCounter(
    "checking that this member and the primary assign the same GTIDs",
    "Until the check succeeds, the agent cannot detect whether this member applied a transaction twice",
  );
  /**
   * `seen` is the current Group Replication view. `checked` is the last view in which the GTID
   * check passed.
   */
  #views = { seen: "", checked: "" };
  #mismatch = "";

  constructor(options: GtidMismatchDetectorOptions) {
    this.#options = options;
  }

  get findings(): readonly Finding[] {
    const mismatch = this.#mismatch === "" ? [] : [mismatchFinding(this.#mismatch)];
    return [...mismatch, ...this.#failure.findings];
  }

  poll({ isSteady, local }: TaskInput, scheduler: TaskScheduler): void {
    if (local.server !== "up") return;
    const { data, member } = local;
    const [primary] = isSteady && !isCoordinatingPrimary(member) ? primariesOf(member) : [];
    if (primary === undefined) {
      this.#failure.succeeded();
      this.#mismatch = isSteady && data?.isMisnumbered ? data.conflict : "";
      return;
    }
    // GTID numbering can go wrong only during a join, and every join starts a new Group Replication
    // view. So one successful check per view is enough.
    const view = `${member.viewId} ${primary.uuid}`;
    if (view === this.#views.checked) return;
    if (view !== this.#views.seen) scheduler.hurry();
    this.#views.seen = view;
    scheduler.startIfDue(async () => {
      if (await this.#check(addressOf(primary))) this.#views.checked = view;
      return CHECK_INTERVAL_MS;
    });
  }

  /** Returns true if the check confirms that this member assigns the same GTIDs as the primary. */
  async #check(address: string): Promise<boolean> {
    const { local, log } = this.#options;
    let primary: Session | undefined;
    try {
      const peer = primary = await openPeerSession(address, this.#options);
      const gtids = await local.withSession((session) => this.#probe(session, peer));
      this.#failure.succeeded();
      return gtids !== undefined && await this.#judge(gtids);
    } catch (error) {
      // A lost connection does not count as a failed comparison.
      if (sqlErrno(error) !== undefined) this.#failure.failed(error);
      log.debug("cannot compare this member's GTIDs with the primary's", {
        err: describeError(error),
      });
      return false;
    } finally {
      primary?.close();
    }
  }

  // Writes a test transaction on the primary, and returns the GTID that each of the two servers
  // gave it. Returns undefined if the test is skipped or inconclusive.
  // The test is skipped if both servers have the same GTID set. A member that had applied a
  // transaction twice would have an extra GTID once it had caught up.
  async #probe(session: Session, primary: Session): Promise<ProbeGtids | undefined> {
    const { clock } = this.#options;
    if (await readExecutedGtids(session) === await readExecutedGtids(primary)) return undefined;
    const ownStart = await readBinlogPosition(session);
    const primaryStart = await readBinlogPosition(primary);
    const member = await readMemberFacts(primary);
    if (!isPrimary(member) || member.superReadOnly) return undefined;
    const id = Math.floor(clock.random() * Number.MAX_SAFE_INTEGER);
    await commitProbeTransaction(primary, id);
    const theirs = await findProbeTransactionGtid(primary, id, primaryStart);
    if (theirs === undefined) return undefined;
    await waitForExecutedGtids(session, formatGtid(theirs), APPLY_TIMEOUT_SECONDS);
    for (let search = 0; search < PROBE_SEARCHES; search++) {
      const own = await findProbeTransactionGtid(session, id, ownStart);
      if (own !== undefined) return { own, primary: theirs };
      await clock.sleep(SEARCH_INTERVAL_MS, new AbortController().signal);
    }
    return undefined;
  }

  async #judge({ own, primary }: ProbeGtids): Promise<boolean> {
    const { local, log, misnumbering } = this.#options;
    if (formatGtid(own) === formatGtid(primary)) {
      this.#mismatch = "";
      return true;
    }
    const gtids = { own: formatGtid(own), primary: formatGtid(primary) };
    log.warn("the member and the primary gave one transaction different GTIDs", gtids);
    if (own.number < primary.number) {
      this.#mismatch = "the primary applied a transaction twice while joining the group. Since " +
        "then, each transaction gets a higher GTID on the primary than on this member";
      return false;
    }
    // Write the marker file that makes this member leave the group. The status shows the file's
    // text after the words "this member needs a clone and stays outside the group:".
    await misnumbering.write(
      `it applied a transaction twice when it joined, and gave the primary's transaction ` +
        `${gtids.primary} the GTID ${gtids.own}`,
    );
    local.invalidateData();
    return false;
  }
}

function mismatchFinding(evidence: string): Finding {
  return {
    reason: "ErrantTransactions",
    message: `The members assign different GTIDs to the same transactions: ${evidence}. ` +
      "Switch over to another member, replace the former primary's data with a clone, and take a new backup",
  };
}
