// Pure: detects that replication can no longer make the two sides equal, and decides what the site
// record must remember of that. MySQL skips a transaction whose GTID a replica has, and the sets
// look equal again as soon as a lost GTID is reused. So a fault must be recorded when it is seen,
// and a standby compares the source with its record before each new connection.

import { parseTime } from "../../../base/clock.ts";
import { sameJson } from "../../../base/json.ts";
import {
  filterGtidsBySource,
  subtractGtidSets,
  unionGtidSets,
} from "../../../mysql/replication/gtid.ts";
import {
  groupStartOf,
  isSiteOpen,
  type SiteFault,
  type SiteRecord,
  type SourceSeen,
} from "../../../mysql/standby/site-record.ts";
import {
  type ForcedRestart,
  isSameBoot,
  type SourceHistory,
} from "../../../mysql/standby/source-history.ts";
import type { ClusterFacts } from "../../decide/facts.ts";
import { deriveUnprovenAt } from "./continuity.ts";
import {
  foreignGtids,
  heldGtids,
  internalGtids,
  intersectGtidSets,
  isDamaged,
  type LocalSiteFacts,
  peerOf,
  type ReachableSource,
  shouldFollow,
  type SiteFacts,
} from "./facts.ts";

const SEEN_INTERVAL_MS = 10_000;
/** A forced restart is recorded just before it starts the group. */
const MAX_RESTART_MS = 600_000;
const CLOCK_TOLERANCE_MS = 60_000;
/** A view ID starts with the time at which the group started, in units of 100 ns. */
const VIEW_TICKS_PER_MS = 10_000;

/** The forced restart by which the running group started, if it did. */
export function findForcedRestart(
  restarts: ClusterFacts["restarts"],
  { id, viewId }: Pick<LocalSiteFacts, "id" | "viewId">,
): ForcedRestart | undefined {
  const last = restarts.at(-1);
  if (last === undefined) return undefined;
  const age = Number(groupStartOf(viewId)) / VIEW_TICKS_PER_MS - (parseTime(last.at) ?? NaN);
  return age > -CLOCK_TOLERANCE_MS && age < MAX_RESTART_MS
    ? { id: last.at, kept: filterGtidsBySource(last.gtids, id) }
    : undefined;
}

/** The change of the record that needs no answer from the source. */
export function decideLocalFault(
  { channel, restart, spec, viewId }: LocalSiteFacts,
  record: SiteRecord,
): SiteRecord | undefined {
  const isOpen = isSiteOpen(record, viewId);
  if (restart !== undefined && restart.id !== record.restart?.id) {
    // The restart may have brought back a record from before the sites were peers.
    const mayHavePeer = record.peer !== undefined || (spec?.peer ?? !isOpen);
    const kept = mayHavePeer ? record.restart?.kept ?? restart.kept : undefined;
    return { ...record, restart: { id: restart.id, kept } };
  }
  const hasMetAnonymous = /anonymous transaction/i.test(channel?.receiver.error ?? "");
  return hasMetAnonymous && !isOpen && !isDamaged(record)
    ? { ...record, fault: { cause: "Anonymous", gtids: "" } }
    : undefined;
}

/** Records that this site has lost transactions of its own that its peer has. */
export function decideRollback(facts: SiteFacts): SiteRecord | undefined {
  const { committing, history, id, record, source, viewId } = facts;
  const peer = peerOf(facts);
  if (peer === undefined || !source.isReachable) return undefined;
  const { restart } = record;
  const isOpen = isSiteOpen(record, viewId);
  // The peer of a site that stays open finds the loss itself.
  if (isOpen && (restart?.kept === undefined || peer.term <= record.term)) {
    return restart?.kept === undefined ? undefined : { ...record, restart: { id: restart.id } };
  }
  const { channel, seen } = history?.peer ?? {};
  const atPeer = filterGtidsBySource(unionGtidSets(source.executed, channel?.received ?? ""), id);
  const isHolder = record.holder === id;
  // MySQL Shell has reused the first lost GTIDs, and the peer may have received those since.
  const atRestart = seen?.start === groupStartOf(viewId) ? seen.had : atPeer;
  // A site that was a standby throughout has lost only internal transactions.
  const mayHaveWritten = isHolder || peer.term > record.term;
  const gtids = unionGtidSets(
    restart?.kept !== undefined && mayHaveWritten ? subtractGtidSets(atRestart, restart.kept) : "",
    isHolder && !isOpen ? subtractGtidSets(atPeer, committing ?? facts.executed) : "",
  );
  const isNew = gtids !== "" && !isDamaged(record);
  if (!isNew && restart?.kept === undefined) return undefined;
  return {
    ...record,
    openIn: undefined,
    restart: restart && { id: restart.id },
    ...isNew && { fault: { cause: "RolledBack", gtids } },
  };
}

/** True if the source's group has restarted, and more may have arrived than the facts show. */
export function mustStopToCompare({ channel, history, record }: SiteFacts): boolean {
  const isRestarted = !!history?.start && history.start !== record.sourceSeen?.start;
  return isRestarted && record.sourceSeen !== undefined && !!channel?.receiver.isRunning;
}

/** The change of a following site's record: its fault, or what it has seen of the source. */
export function decideFollowerRecord(facts: SiteFacts): SiteRecord | undefined {
  const { record, source, time } = facts;
  if (!shouldFollow(facts) || isDamaged(record)) return undefined;
  const fault = deriveFault(facts);
  if (!sameJson(fault, record.fault)) return { ...record, fault };
  const seen = deriveSourceSeen(facts);
  const stored = record.sourceSeen;
  if (seen === undefined) return undefined;
  const isSameHistory = stored !== undefined && isSameBoot(seen, stored) &&
    (["server", "start", "restart", "losses", "unprovenAt"] as const).every((key) =>
      seen[key] === stored[key]
    );
  const age = (parseTime(time) ?? 0) - (parseTime(stored?.at) ?? 0);
  const mayWait = source.isReachable && Math.abs(age) < SEEN_INTERVAL_MS;
  return isSameHistory &&
      (seen.gtids === stored.gtids && sameJson(seen.mark, stored.mark) || mayWait)
    ? undefined
    : { ...record, sourceSeen: seen };
}

function deriveFault(facts: SiteFacts): SiteFault | undefined {
  const { channel, executed, extra, history, record: { fault }, source } = facts;
  if (!source.isReachable) return fault;
  if (history?.hasAnonymous) return { cause: "Anonymous", gtids: "" };
  const peer = peerOf(facts);
  if (peer?.differsFrom?.site === facts.id) {
    return { cause: "Superseded", gtids: peer.differsFrom.gtids };
  }
  const held = heldGtids(facts);
  const reused = history ? intersectGtidSets(lostAtSource(facts, source, history), held) : "";
  if (reused !== "") return { cause: "Reused", gtids: reused };
  const stillErrant = fault?.cause === "Errant" && extra.unchecked !== ""
    ? subtractGtidSets(fault.gtids, source.executed)
    : "";
  const errant = extra.errant || stillErrant;
  if (errant !== "") return { cause: "Errant", gtids: errant };
  const skipped = peer ? internalGtids(peer.id, peer, source.executed) : "";
  const purged = subtractGtidSets(source.purged, executed, held, skipped);
  if (purged === "") return undefined;
  // The source keeps purging, and the first answer says enough.
  if (fault?.cause === "Purged") return fault;
  return channel?.receiver.error ? { cause: "Purged", gtids: purged } : undefined;
}

/** The GTIDs that the source once had and has lost, among those that it can assign again. */
function lostAtSource(facts: SiteFacts, source: ReachableSource, history: SourceHistory): string {
  const seen = facts.seen ?? facts.record.sourceSeen;
  const held = heldGtids(facts);
  // A running group loses nothing, although a member may not have applied everything yet.
  const isRestarted = history.start !== "" &&
    (seen === undefined ? source.isPrimary : seen.start !== history.start);
  const lost = unionGtidSets(
    subtractGtidSets(held, history.committing),
    subtractGtidSets(seen?.gtids ?? "", history.keptInLogs ?? history.committing),
  );
  // A recovering member of the source may show the new start before it has the record of the restart.
  const beforeRestart = isRestarted ? filterGtidsBySource(held, source.groupName) : seen?.had ?? "";
  const known = history.restarts.findIndex(({ id }) => id === seen?.restart);
  const restarts = seen?.group !== source.groupName || history.start === ""
    ? []
    : history.restarts.slice(known + 1);
  // A formerly active site may have skipped internal transactions that its peer then lost.
  const { openedWith } = peerOf(facts) ?? {};
  const isFirstSinceActive = seen === undefined && facts.record.openedWith !== undefined;
  return unionGtidSets(
    isFirstSinceActive && openedWith !== undefined
      ? subtractGtidSets(filterGtidsBySource(held, source.groupName), openedWith)
      : "",
    filterGtidsBySource(lost, source.uuid),
    isRestarted ? filterGtidsBySource(lost, source.groupName) : "",
    ...restarts.map(({ kept }) => subtractGtidSets(beforeRestart, kept)),
  );
}

/** What the standby knows of the source after this observation, if that shows no lasting fault. */
export function deriveSourceSeen(facts: SiteFacts): SourceSeen | undefined {
  const { history, record, source, time } = facts;
  const seen = facts.seen ?? record.sourceSeen;
  if (!source.isReachable || history === undefined) return seen;
  // A member outside its group may be behind, and says nothing about the group's history.
  if (history.start === "" && source.groupName !== "" && seen?.start) return seen;
  const hadBefore = seen?.group === source.groupName
    ? filterGtidsBySource(heldGtids(facts), source.groupName)
    : "";
  return {
    at: time,
    server: source.uuid,
    bootedAt: history.bootedAt,
    log: history.log,
    position: history.position,
    gtids: foreignGtids(facts, source.executed),
    group: source.groupName,
    start: history.start,
    had: seen?.start === history.start ? seen.had : hadBefore,
    restart: history.restarts.at(-1)?.id ?? "",
    losses: (seen?.losses ?? 0) + Number(lostAtSource(facts, source, history) !== ""),
    mark: history.mark,
    unprovenAt: deriveUnprovenAt(facts, seen),
  };
}
