// Checks that a member that has joined gives each transaction the same GTID as the primary does.
//
// A member that applied a transaction twice while joining (see act/join-heartbeat.ts) gives every
// later transaction a higher number than its peers. It stays ONLINE, and while clients write, its
// GTID set looks normal. A restore that combined its backup with a peer's binary logs would skip a
// transaction. The check writes one probe transaction on the primary and looks it up in both binary
// logs. A member whose number is higher is recorded as misnumbered, and then leaves the group.

import type { Finding } from "../../../api/agent/findings.ts";
import { describeError } from "../../../base/errors.ts";
import { executedGtids, readLogPosition } from "../../../mysql/binlog/binary-logs.ts";
import { findProbe, writeProbe } from "../../../mysql/binlog/probe.ts";
import { readMember } from "../../../mysql/queries.ts";
import { waitForExecutedGtids } from "../../../mysql/replication/applier.ts";
import { formatGtid, type Gtid } from "../../../mysql/replication/gtid-set.ts";
import { type Session, sqlErrno } from "../../../mysql/session.ts";
import type { Uses } from "../../context.ts";
import { addressOf, isCoordinatingPrimary, isPrimary, primariesOf } from "../../decide/facts.ts";
import { RepeatedFailure } from "../../observe/failures.ts";
import type { LocalObserver } from "../../observe/local.ts";
import type { MisnumberingRecord } from "../../observe/misnumbering.ts";
import { openPeer, type PeerOptions } from "../../observe/peers.ts";
import type { Task, TaskInput, TaskRounds } from "../task.ts";

export type GtidNumberingCheckOptions = PeerOptions & Uses<"log"> & {
  readonly local: Pick<LocalObserver, "withSession" | "invalidateData">;
  readonly misnumbering: Pick<MisnumberingRecord, "write">;
};

/** The GTIDs that the two servers gave to the probe. */
type ProbeGtids = { readonly own: Gtid; readonly primary: Gtid };

const CHECK_INTERVAL_MS = 30_000;
const APPLY_TIMEOUT_SECONDS = 2;
/** A misnumbered member applies the probe after the transaction that has the primary's number. */
const PROBE_SEARCHES = 5;
const SEARCH_INTERVAL_MS = 200;

export class GtidNumberingCheck implements Task {
  readonly name = "gtid-numbering";
  readonly #options: GtidNumberingCheckOptions;
  readonly #failure = new RepeatedFailure(
    "comparing the GTID numbering with the primary's",
    "A transaction that was applied twice is not detected until the comparison succeeds",
  );
  /** The group view in which the member was last seen, and the last one in which it was checked. */
  #views = { seen: "", checked: "" };
  #mismatch = "";

  constructor(options: GtidNumberingCheckOptions) {
    this.#options = options;
  }

  get findings(): readonly Finding[] {
    const mismatch = this.#mismatch === "" ? [] : [mismatchFinding(this.#mismatch)];
    return [...mismatch, ...this.#failure.findings];
  }

  poll({ isSteady, local }: TaskInput, rounds: TaskRounds): void {
    if (local.server !== "up") return;
    const { data, member } = local;
    const [primary] = isSteady && !isCoordinatingPrimary(member) ? primariesOf(member) : [];
    if (primary === undefined) {
      this.#failure.succeeded();
      this.#mismatch = isSteady && data?.isMisnumbered ? data.conflict : "";
      return;
    }
    // Every join starts a new view, so one conclusive check per view is enough.
    const view = `${member.viewId} ${primary.uuid}`;
    if (view === this.#views.checked) return;
    if (view !== this.#views.seen) rounds.hurry();
    this.#views.seen = view;
    rounds.startIfDue(async () => {
      if (await this.#check(addressOf(primary))) this.#views.checked = view;
      return CHECK_INTERVAL_MS;
    });
  }

  /** Returns true if the member is known to number transactions as the primary does. */
  async #check(address: string): Promise<boolean> {
    const { local, log } = this.#options;
    let primary: Session | undefined;
    try {
      const peer = primary = await openPeer(address, this.#options);
      const gtids = await local.withSession((session) => this.#probe(session, peer));
      this.#failure.succeeded();
      return gtids !== undefined && await this.#judge(gtids);
    } catch (error) {
      // A lost connection does not count as a failed comparison.
      if (sqlErrno(error) !== undefined) this.#failure.failed(error);
      log.debug("cannot compare the GTID numbering", { err: describeError(error) });
      return false;
    } finally {
      primary?.close();
    }
  }

  // Returns undefined if the result is inconclusive. Nothing is written while the GTID sets are
  // equal, because a misnumbered member that has caught up has more GTIDs than the primary.
  async #probe(session: Session, primary: Session): Promise<ProbeGtids | undefined> {
    const { clock } = this.#options;
    if (await executedGtids(session) === await executedGtids(primary)) return undefined;
    const ownStart = await readLogPosition(session);
    const primaryStart = await readLogPosition(primary);
    const member = await readMember(primary);
    if (!isPrimary(member) || member.superReadOnly) return undefined;
    const id = Math.floor(clock.random() * Number.MAX_SAFE_INTEGER);
    await writeProbe(primary, id);
    const theirs = await findProbe(primary, id, primaryStart);
    if (theirs === undefined) return undefined;
    await waitForExecutedGtids(session, formatGtid(theirs), APPLY_TIMEOUT_SECONDS);
    for (let search = 0; search < PROBE_SEARCHES; search++) {
      const own = await findProbe(session, id, ownStart);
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
      this.#mismatch = "the primary applied a transaction twice when it joined, and gives " +
        "transactions higher GTIDs than this member does";
      return false;
    }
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
    message: `The members number transactions differently: ${evidence}. Switch over to another ` +
      "member, replace the former primary's data with a clone, and take a new backup",
  };
}
