// Checks that this member gives each transaction the same GTID as its peers do.
//
// A MySQL bug can make a joining member apply a transaction twice (see act/join-heartbeat.ts). That
// member is then "misnumbered": it gives every later transaction a higher GTID than its peers do.
// It stays ONLINE, and its GTID set looks normal while clients are writing. But a restore from its
// backup and a peer's binary logs would skip a transaction.
//
// The check writes a test transaction, called the probe, on the primary. It then compares the
// probe's GTID in this member's binary log and in a peer's. If the local GTID is higher, the agent
// writes a marker file, which makes the member leave the group. If the member is the only primary,
// leaving is postponed until that is no longer the case.

import type { Finding } from "../../../api/agent/findings.ts";
import { describeError } from "../../../base/errors.ts";
import { readBinlogPosition, readExecutedGtids } from "../../../mysql/binlog/binary-logs.ts";
import { commitProbeTransaction, findProbeTransactionGtid } from "../../../mysql/binlog/probe.ts";
import { type MemberFacts, readMemberFacts, type ViewMember } from "../../../mysql/queries.ts";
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

/** The GTIDs that the primary and another member gave to the same test transaction. */
type ProbeGtids = { readonly onPrimary: Gtid; readonly onReplica: Gtid };

const CHECK_INTERVAL_MS = 30_000;
const APPLY_TIMEOUT_SECONDS = 2;
/**
 * How many times the agent searches the replica's binary log for the test transaction. One search
 * is not enough. The agent first waits for the replica to execute the GTID that the transaction has
 * on the primary. But a replica whose GTIDs are too high gives that GTID to an earlier transaction,
 * so the wait can end too soon.
 */
const PROBE_SEARCHES = 5;
const SEARCH_INTERVAL_MS = 200;

export class GtidMismatchDetector implements Task {
  readonly name = "gtid-numbering";
  readonly #options: GtidMismatchDetectorOptions;
  readonly #failure = new ConsecutiveFailureCounter(
    "checking that this member and its peers assign the same GTIDs",
    "Until the check succeeds, the agent cannot detect whether this member applied a transaction twice",
  );
  /**
   * `seen` is the current Group Replication view. `checked` is the last view in which the GTID
   * check passed.
   */
  #views = { seen: "", checked: "" };
  #findings: readonly Finding[] = [];

  constructor(options: GtidMismatchDetectorOptions) {
    this.#options = options;
  }

  get findings(): readonly Finding[] {
    return [...this.#findings, ...this.#failure.findings];
  }

  poll({ isSteady, local }: TaskInput, scheduler: TaskScheduler): void {
    if (local.server !== "up") return;
    const { data, member } = local;
    // A misnumbered secondary leaves the group, and is then reported as "Diverged" instead.
    const isReported = data?.isMisnumbered === true && isPrimary(member);
    this.#findings = isReported ? [misnumberedPrimaryFinding(data.conflict)] : [];
    const peer = isSteady && !data?.isMisnumbered ? choosePeer(member) : undefined;
    if (peer === undefined) return this.#failure.succeeded();
    // GTID numbering can go wrong only during a join, and every join starts a new Group Replication
    // view. So one successful check per view is enough.
    const view = `${member.viewId} ${peer.uuid}`;
    if (view === this.#views.checked) return;
    if (view !== this.#views.seen) scheduler.hurry();
    this.#views.seen = view;
    scheduler.startIfDue(async () => {
      const isChecked = await this.#check(addressOf(peer), isCoordinatingPrimary(member));
      if (isChecked) this.#views.checked = view;
      return CHECK_INTERVAL_MS;
    });
  }

  /** Compares this member with the peer at `address`. Returns false if that was inconclusive. */
  async #check(address: string, isLocalPrimary: boolean): Promise<boolean> {
    const { local, log } = this.#options;
    let opened: Session | undefined;
    try {
      const peer = opened = await openPeerSession(address, this.#options);
      const gtids = await local.withSession((own) =>
        isLocalPrimary ? this.#probe(own, peer) : this.#probe(peer, own)
      );
      this.#failure.succeeded();
      if (gtids === undefined) return false;
      if (isLocalPrimary) await this.#markIfHigher(gtids.onPrimary, gtids.onReplica);
      else await this.#markIfHigher(gtids.onReplica, gtids.onPrimary);
      return true;
    } catch (error) {
      // A lost connection does not count as a failed comparison.
      if (sqlErrno(error) !== undefined) this.#failure.failed(error);
      log.debug("cannot compare this member's GTIDs with a peer's", { err: describeError(error) });
      return false;
    } finally {
      opened?.close();
    }
  }

  // Writes a test transaction on the primary, and returns the GTID that each of the two servers
  // gave it. Returns undefined if the test is skipped or inconclusive.
  //
  // Equal GTID sets on both servers give no reason for suspicion, so the test is then skipped. A
  // member that applied a transaction twice has one GTID more than its peer once it has caught up.
  async #probe(primary: Session, replica: Session): Promise<ProbeGtids | undefined> {
    const { clock } = this.#options;
    if (await readExecutedGtids(replica) === await readExecutedGtids(primary)) return undefined;
    const replicaStart = await readBinlogPosition(replica);
    const primaryStart = await readBinlogPosition(primary);
    const member = await readMemberFacts(primary);
    if (!isPrimary(member) || member.superReadOnly) return undefined;
    const id = Math.floor(clock.random() * Number.MAX_SAFE_INTEGER);
    await commitProbeTransaction(primary, id);
    const onPrimary = await findProbeTransactionGtid(primary, id, primaryStart);
    if (onPrimary === undefined) return undefined;
    await waitForExecutedGtids(replica, formatGtid(onPrimary), APPLY_TIMEOUT_SECONDS);
    for (let search = 0; search < PROBE_SEARCHES; search++) {
      const onReplica = await findProbeTransactionGtid(replica, id, replicaStart);
      if (onReplica !== undefined) return { onPrimary, onReplica };
      await clock.sleep(SEARCH_INTERVAL_MS, new AbortController().signal);
    }
    return undefined;
  }

  // Compares the GTIDs that this member and a peer gave to the same transaction. A member that
  // applied an earlier transaction twice counts one too high, so the member with the higher GTID is
  // marked as faulty. If that is the peer, its own agent marks it.
  async #markIfHigher(own: Gtid, peer: Gtid): Promise<void> {
    if (own.number <= peer.number) return;
    const { local, log, misnumbering } = this.#options;
    const gtids = { own: formatGtid(own), peer: formatGtid(peer) };
    log.warn("this member gave a transaction a higher GTID than its peer did", gtids);
    // This text is written to the marker file, and users see it in the Cluster's status.
    await misnumbering.write(
      `it applied a transaction twice when it joined, and gave the group's transaction ` +
        `${gtids.peer} the GTID ${gtids.own}. Take a new backup, and do not use a backup made ` +
        "since that join for point-in-time recovery",
    );
    local.invalidateData();
  }
}

/** The member to compare with: the primary or, on the primary itself, another ONLINE member. */
function choosePeer(member: MemberFacts): ViewMember | undefined {
  if (!isCoordinatingPrimary(member)) return primariesOf(member)[0];
  return member.members.find(({ state, uuid }) => state === "ONLINE" && uuid !== member.uuid);
}

function misnumberedPrimaryFinding(evidence: string): Finding {
  return {
    reason: "ErrantTransactions",
    message: `The primary needs a clone: ${evidence}. Switch over to another member; the former ` +
      "primary then leaves the group and offers a recovery plan",
  };
}
