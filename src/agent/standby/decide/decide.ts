// Pure: decides when a site takes writes. The agent performs one step, and then observes again.
//
// At most one site takes writes, unless a user approves a plan, because:
//   1. A site unlocks only while its own record names it as the holder and is open.
//   2. The holder names a successor, in a higher term, only while it is closed and locked, and
//      after it has ended its clients' sessions.
//   3. The successor adopts that term only after it has applied all of the old holder's transactions.
// An approved plan also raises the term, so the other site locks itself when it sees the record.

import type { ClusterSpec } from "../../../api/cluster/cluster.ts";
import { filterGtidsBySource, unionGtidSets } from "../../../mysql/replication/gtid.ts";
import {
  CLOSED_RECORD,
  groupStartOf,
  isSiteOpen,
  type SiteRecord,
} from "../../../mysql/standby/site-record.ts";
import { classifyCutover, hashPromotion } from "./cutover.ts";
import { decideChannel } from "./decide-channel.ts";
import { isDamaged, type LocalSiteFacts, peerOf, type SiteFacts, type SiteStep } from "./facts.ts";
import {
  decideFollowerRecord,
  decideLocalFault,
  decideRollback,
  mustStopToCompare,
} from "./faults.ts";

const FIRST_TERM = 1;
export const FOLLOWER_RECORD_REASON = "the source has changed";

const write = (why: string, record: SiteRecord): SiteStep => ({
  type: "write-record",
  record,
  why,
});

/** The record of a new group. Only an empty Cluster starts with the right to write. */
export function buildFirstRecord(
  { initFrom, replica }: Pick<ClusterSpec, "initFrom" | "replica">,
  group: { readonly id: string; readonly internal: string; readonly isRestoredInPlace: boolean },
): SiteRecord {
  const { id, internal, isRestoredInPlace } = group;
  if (isRestoredInPlace || replica?.enabled) return { ...CLOSED_RECORD, internal };
  if (initFrom === undefined) {
    return {
      term: FIRST_TERM,
      holder: id,
      mayFollow: true,
      internal,
      openedWith: filterGtidsBySource(internal, id),
    };
  }
  return { ...CLOSED_RECORD, mayFollow: initFrom.source !== undefined, internal };
}

/** True if a locked site that is to become a standby gives up the right to write with `next`. */
export function isRelease({ id, lock, record, wanted }: LocalSiteFacts, next: SiteRecord): boolean {
  return wanted === "Standby" && lock.isReadOnly && record?.holder === id && next.holder !== id;
}

/** The next step that needs no answer from the source. These steps come first. */
export function decideLocally(facts: LocalSiteFacts): SiteStep | undefined {
  const { channel, id, lock, record, spec, time, viewId, wanted } = facts;
  if (lock.isSuperReadOnly) {
    return lock.survivesElection ? { type: "admit-administrators" } : undefined;
  }
  if (record === undefined) {
    if (spec === undefined || wanted === undefined) return undefined;
    if (lock.survivesElection) return write("the record is lost", CLOSED_RECORD);
    const active = {
      term: FIRST_TERM,
      activeIn: FIRST_TERM,
      holder: id,
      openIn: groupStartOf(viewId),
      openedWith: filterGtidsBySource(facts.executed, id),
    };
    return write("spec.replica was added", { ...active, mayFollow: true, internal: "" });
  }
  const noted = decideLocalFault(facts, record);
  const noting = noted && write("a forced restart or a fault is noted", noted);
  if (isSiteOpen(record, viewId) && wanted !== "Standby") {
    if (channel !== undefined) return { type: "remove-channel" };
    return lock.survivesElection ? { type: "unlock-writes" } : noting;
  }
  if (!lock.isReadOnly || !lock.survivesElection || lock.runsEvents) return { type: "lock-writes" };
  if (noting !== undefined) return noting;
  if (wanted === "Active" && record.requestedAt === undefined) {
    return write("a cut-over is requested", { ...record, openIn: undefined, requestedAt: time });
  }
  if (wanted !== "Standby") return undefined;
  if (record.openIn !== undefined || record.requestedAt !== undefined || !record.mayFollow) {
    const standby = { openIn: undefined, requestedAt: undefined, mayFollow: true };
    return write("the spec asks for a standby", { ...record, ...standby });
  }
  if (record.holder === id && !spec?.peer) {
    return write("the source takes the writes", { ...record, holder: "", activeIn: undefined });
  }
  return undefined;
}

/** The next step once `decideLocally` has none. */
export function decideWithSource(facts: SiteFacts): SiteStep | undefined {
  if (facts.lock.isSuperReadOnly) return undefined;
  const compared = decideRollback(facts);
  if (compared !== undefined) return write("the restart is compared with the peer", compared);
  // Even a paused site must stop taking writes when its peer has been promoted.
  const yielding = decideYield(facts);
  if (yielding !== undefined || facts.wanted === undefined) return yielding;
  if (mustStopToCompare(facts)) return { type: "stop-receiver" };
  const followed = decideFollowerRecord(facts);
  if (followed !== undefined) return write(FOLLOWER_RECORD_REASON, followed);
  return decideBookkeeping(facts) ?? decideChannel(facts) ??
    (facts.wanted === "Standby" ? decideRelease(facts) : decidePromotion(facts));
}

/** Adopts the peer's record if that gives another site the right to write. */
function decideYield(facts: SiteFacts): SiteStep | undefined {
  const { id, record, viewId, wanted } = facts;
  const peer = peerOf(facts);
  if (peer === undefined || peer.holder === id) return undefined;
  // Two sites claim one term if they were created or promoted independently.
  const losesTie = peer.term === record.term && record.holder === id &&
    !isSiteOpen(record, viewId) &&
    (wanted === "Standby" || peer.openIn !== undefined);
  if (peer.term <= record.term && !losesTie) return undefined;
  const { holder, term } = peer;
  return write("another site has the right to write", {
    ...record,
    holder,
    term,
    openIn: undefined,
  });
}

function decideBookkeeping(facts: SiteFacts): SiteStep | undefined {
  const { extra, record, spec, viewId } = facts;
  const isOpen = isSiteOpen(record, viewId);
  // A closed site remembers its peer, so that no edit of the spec can replace the peer's answer.
  const withoutPeer = isOpen ? undefined : record.peer;
  const peer = spec?.peer ? peerOf(facts)?.id ?? record.peer ?? "" : withoutPeer;
  if (peer !== record.peer) {
    const openIn = isOpen ? groupStartOf(viewId) : undefined;
    return write("the peer has changed", { ...record, peer, openIn });
  }
  if (extra.internal === "") return undefined;
  const internal = unionGtidSets(record.internal, extra.internal);
  return write("internal transactions were found", { ...record, internal });
}

/** Passes the right to write to a peer that asks for it, even if this site has never used it. */
function decideRelease(facts: SiteFacts): SiteStep | undefined {
  const { id, record } = facts;
  const peer = peerOf(facts);
  if (peer?.requestedAt === undefined || peer.peer !== id || !peer.mayFollow) return undefined;
  const { holder, term } = peer.term > record.term ? peer : record;
  if (holder !== id) return undefined;
  return write("the peer asks for the right to write", {
    ...record,
    holder: peer.id,
    term: term + 1,
  });
}

function decidePromotion(facts: SiteFacts): SiteStep | undefined {
  const { approvedPlan, id, record, viewId } = facts;
  if (isSiteOpen(record, viewId)) return undefined;
  const cutover = classifyCutover(facts);
  const opened = (term: number, openedBy?: string): SiteRecord => ({
    ...record,
    openedBy,
    openedWith: record.holder === id ? record.openedWith : filterGtidsBySource(facts.executed, id),
    term,
    activeIn: term,
    holder: id,
    openIn: groupStartOf(viewId),
    requestedAt: undefined,
    mayFollow: true,
    fault: undefined,
    differsFrom: record.peer && record.fault && isDamaged(record)
      ? { site: record.peer, gtids: record.fault.gtids }
      : record.differsFrom,
    sourceSeen: undefined,
    restart: record.restart && { id: record.restart.id },
  });
  if (cutover.type === "proven") {
    return isDamaged(record) ? undefined : write("the cut-over is safe", opened(cutover.term));
  }
  if (cutover.type === "waiting" || approvedPlan !== hashPromotion(facts, cutover.obstacle)) {
    return undefined;
  }
  // A holder that could not ask its peer keeps its term, so that a promoted peer still wins.
  const term = cutover.obstacle === "PeerNotAsked"
    ? record.term
    : Math.max(record.term, peerOf(facts)?.term ?? 0, FIRST_TERM) + 1;
  return write(`the plan ${approvedPlan} is approved`, opened(term, approvedPlan));
}
