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
//
// A member is unfit (see api/agent/fitness.ts) from its join until its first passed check. If it is
// elected anyway, it compares itself with every peer. One peer is not enough, because a peer that
// has recovered from this member shares its numbering. In multi-primary mode, each primary's
// transactions are numbered from a block of their own, so the probe is written on every primary.

import type { Finding } from "../../../api/agent/findings.ts";
import { readBinlogPosition, readExecutedGtids } from "../../../mysql/binlog/binary-logs.ts";
import { commitProbeTransaction, findProbeTransactionGtid } from "../../../mysql/binlog/probe.ts";
import { type MemberFacts, readMemberFacts, type ViewMember } from "../../../mysql/queries.ts";
import { waitForExecutedGtids } from "../../../mysql/replication/applier.ts";
import { formatGtid, type Gtid } from "../../../mysql/replication/gtid.ts";
import type { Session } from "../../../mysql/session.ts";
import type { ContextFields } from "../../context.ts";
import {
  addressOf,
  isOnline,
  isPrimary,
  ownMemberRow,
  type RunningServer,
  stateOf,
} from "../../decide/facts.ts";
import type { LocalServerObserver } from "../../observe/local.ts";
import type { GtidMisnumberingMarkerFile } from "../../observe/misnumbering.ts";
import { type PeerConnectionOptions, withPeerSession } from "../../observe/peers.ts";
import type { InstanceReportTaskFields } from "../../publish/report.ts";
import {
  isLostConnection,
  type RunResult,
  type Task,
  type TaskDeclaration,
  type TaskView,
} from "../task.ts";

export type GtidMismatchDetectorOptions = PeerConnectionOptions & ContextFields<"log"> & {
  readonly local: Pick<LocalServerObserver, "withSession" | "invalidateData" | "noteDrift">;
  readonly misnumbering: Pick<GtidMisnumberingMarkerFile, "write">;
};

/** The GTIDs that the primary and another member gave to the same test transaction. */
type ProbeGtids = { readonly onPrimary: Gtid; readonly onReplica: Gtid };

/** One comparison with a peer. `isLocalPrimary` says on which of the two the probe is written. */
type Comparison = { readonly peer: ViewMember; readonly isLocalPrimary: boolean };

/** "idle" means equal without a probe, and undefined means inconclusive. */
type CheckResult = "agreed" | "higher" | "idle" | undefined;

const CHECK_INTERVAL_MS = 30_000;
/** The interval until the member has passed its first check. */
const FIRST_CHECK_INTERVAL_MS = 2_000;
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
  static readonly declaration: TaskDeclaration = {
    name: "gtid-numbering",
    runsOn: "online",
    whilePaused: "observe",
    writes: ["probe transactions on the primary", "the record of shifted GTIDs on the volume"],
    intervalMs: CHECK_INTERVAL_MS,
    retryMs: FIRST_CHECK_INTERVAL_MS,
    activity: "checking that this member and its peers assign the same GTIDs",
    effect:
      "Until the check succeeds, the agent cannot detect whether this member applied a transaction twice",
    testedBy: "contract/mysql-joins.test.ts",
  };
  readonly #options: GtidMismatchDetectorOptions;
  /** The current Group Replication view, and the comparisons in which a probe has agreed. */
  #view = { id: "", checked: new Set<string>() };
  /** Replaced at every join, so that a check that is still running cannot pass the new one. */
  #join = { hasPassed: false };
  #due: readonly Comparison[] = [];
  #isMisnumbered = false;
  findings: readonly Finding[] = [];

  constructor(options: GtidMismatchDetectorOptions) {
    this.#options = options;
    options.local.noteDrift({ isNumberingUnchecked: true });
  }

  get report(): InstanceReportTaskFields {
    if (this.#isMisnumbered) return { gtidNumbering: "failed" };
    return { gtidNumbering: this.#join.hasPassed ? "passed" : "unchecked" };
  }

  readonly isExpected = isLostConnection;

  observe({ local }: TaskView): void {
    // A server that is only slow to answer is still the same member.
    if (local.server === "unusable") return;
    if (local.server !== "up" || stateOf(local.member) !== "ONLINE") {
      this.#join = { hasPassed: false };
    }
    if (local.server === "up") this.#observeServer(local);
    this.#options.local.noteDrift({ isNumberingUnchecked: !this.#join.hasPassed });
  }

  isNeeded(): boolean {
    return !this.#isMisnumbered && this.#due.length > 0;
  }

  rerunKey(): string {
    return this.#view.id;
  }

  #observeServer({ data, member }: RunningServer): void {
    this.#isMisnumbered = data?.isMisnumbered === true;
    // A misnumbered secondary leaves the group, and is then reported as "Diverged" instead.
    const isReported = data?.isMisnumbered === true && isPrimary(member);
    this.findings = isReported ? [misnumberedPrimaryFinding(data.conflict)] : [];
    if (this.#isMisnumbered || !isOnline(member)) return;
    const comparisons = listComparisons(member);
    // The numbering of the only ONLINE member is the group's numbering.
    if (isPrimary(member) && comparisons.length === 0) this.#join.hasPassed = true;
    // GTID numbering can go wrong only during a join, and every join starts a new Group Replication
    // view. So one successful check per view and peer is enough.
    const id = `${member.viewId} ${comparisons.map(keyOf)}`;
    if (id !== this.#view.id) this.#view = { id, checked: new Set() };
    this.#due = comparisons.filter((one) => !this.#view.checked.has(keyOf(one)));
  }

  async run({ isSteady, mayWrite }: TaskView): Promise<RunResult> {
    const [{ checked }, join, due] = [this.#view, this.#join, this.#due];
    const errors: unknown[] = [];
    const results: CheckResult[] = [];
    for (const comparison of due) {
      const result = await this.#check(comparison, isSteady && mayWrite)
        .catch((error) => void errors.push(error));
      if (result === "agreed") checked.add(keyOf(comparison));
      results.push(result);
      if (result === "higher") break;
    }
    // A lagging peer must not keep this member unfit, so one answer to a local probe is enough.
    const isAnswered = (index: number): boolean => results[index] !== undefined;
    const isOpen = due.some(({ isLocalPrimary }, index) => !isLocalPrimary && !isAnswered(index));
    if (results.includes("higher")) join.hasPassed = false;
    else if (!isOpen && (checked.size > 0 || results.includes("idle"))) join.hasPassed = true;
    if (errors.length > 0) throw errors[0];
    const delayMs = join.hasPassed ? CHECK_INTERVAL_MS : FIRST_CHECK_INTERVAL_MS;
    return results.includes(undefined) ? { skippedForMs: delayMs } : delayMs;
  }

  async #check(
    { isLocalPrimary, peer: row }: Comparison,
    mayWrite: boolean,
  ): Promise<CheckResult> {
    const { local } = this.#options;
    return await withPeerSession<CheckResult>(addressOf(row), this.#options, async (peer) => {
      const gtids = await local.withSession(async (own) => {
        const [primary, replica] = isLocalPrimary ? [own, peer] : [peer, own];
        if (await this.#areIdleAndEqual(primary, replica)) return "idle";
        return mayWrite ? await this.#probe(primary, replica) : undefined;
      });
      if (gtids === undefined || gtids === "idle") return gtids;
      const { onPrimary, onReplica } = gtids;
      const [own, other] = isLocalPrimary ? [onPrimary, onReplica] : [onReplica, onPrimary];
      // A member that applied an earlier transaction twice counts one too high, so the member with
      // the higher GTID is faulty. If that is the peer, its own agent marks it.
      if (own.number <= other.number) return "agreed";
      await this.#mark(own, other);
      return "higher";
    });
  }

  // A member that applied a transaction twice has one GTID more than its peer once it has caught
  // up. If it is one transaction behind, the GTID sets are equal. So they prove something only if
  // they stay the same for a while, and nothing waits to be applied.
  async #areIdleAndEqual(primary: Session, replica: Session): Promise<boolean> {
    const gtids = await readExecutedGtids(replica);
    if (await readExecutedGtids(primary) !== gtids) return false;
    await this.#options.clock.sleep(SEARCH_INTERVAL_MS, new AbortController().signal);
    for (const session of [primary, replica]) {
      if (ownMemberRow(await readMemberFacts(session))?.queued !== 0) return false;
      if (await readExecutedGtids(session) !== gtids) return false;
    }
    return true;
  }

  // Writes a test transaction on the primary, and returns the GTID that each of the two servers
  // gave it. Returns undefined if the test is inconclusive.
  async #probe(primary: Session, replica: Session): Promise<ProbeGtids | undefined> {
    const { clock } = this.#options;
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

  async #mark(own: Gtid, peer: Gtid): Promise<void> {
    const { local, log, misnumbering } = this.#options;
    const gtids = { own: formatGtid(own), peer: formatGtid(peer) };
    log.warn("this member gave a transaction a higher GTID than its peer did", gtids);
    // This text is written to the marker file, and users see it in the Cluster's status.
    await misnumbering.write(
      `it applied a transaction twice when it joined, and gave the group's transaction ` +
        `${gtids.peer} the GTID ${gtids.own}. Take a new backup afterwards`,
    );
    local.invalidateData();
  }
}

/** A secondary compares itself with the primary, and a primary with every other ONLINE member. */
function listComparisons(member: MemberFacts): Comparison[] {
  return member.members.filter(({ state, uuid }) => state === "ONLINE" && uuid !== member.uuid)
    .flatMap((peer) => [
      ...peer.role === "PRIMARY" ? [{ peer, isLocalPrimary: false }] : [],
      ...isPrimary(member) ? [{ peer, isLocalPrimary: true }] : [],
    ]);
}

function misnumberedPrimaryFinding(evidence: string): Finding {
  return {
    reason: "ErrantTransactions",
    message: `The primary needs a clone: ${evidence}. Switch over to another member; the former ` +
      "primary then leaves the group and offers a recovery plan",
  };
}

const keyOf = ({ isLocalPrimary, peer }: Comparison): string => `${peer.uuid} ${isLocalPrimary}`;
