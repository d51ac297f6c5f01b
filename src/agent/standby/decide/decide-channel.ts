// Pure: decides how the primary of a standby keeps its channel from the source running.

import { sameJson } from "../../../base/json.ts";
import type { Channel } from "../../../mysql/replication/channel.ts";
import { subtractGtidSets } from "../../../mysql/replication/gtid.ts";
import { isSiteOpen } from "../../../mysql/standby/site-record.ts";
import {
  foreignGtids,
  internalGtids,
  intersectGtidSets,
  isDamaged,
  peerOf,
  type ReachableSource,
  shouldFollow,
  type SiteFacts,
  type SiteStep,
  SOURCE_GRACE_MS,
} from "./facts.ts";

export function decideChannel(facts: SiteFacts): SiteStep | undefined {
  const { channel, disabledEvents, extra, record, source, viewId } = facts;
  if (isSiteOpen(record, viewId)) return decideSkip(facts);
  if (!shouldFollow(facts) || extra.errant !== "") return channel && { type: "remove-channel" };
  // The applier needs no source: it works through the relay log.
  if (isDamaged(record) && channel?.receiver.isRunning) return { type: "stop-receiver" };
  const applier = decideReplay(facts) ?? (channel && decideApplier(facts, channel));
  if (applier !== undefined || !source.isReachable) return applier;
  if (isDamaged(record) || channel?.isReplay) return undefined;
  if (source.disabledEvents !== undefined && !sameJson(source.disabledEvents, disabledEvents)) {
    return { type: "record-events", disabled: source.disabledEvents };
  }
  return extra.unchecked === "" ? decideReceiver(facts, source) : undefined;
}

/** Applies saved relay logs while the source cannot send their transactions again. */
function decideReplay(facts: SiteFacts): SiteStep | undefined {
  const { channel, executed, record, saved, source } = facts;
  const unapplied = subtractGtidSets(saved?.gtids ?? "", executed);
  const isOnlyCopy = unapplied !== "" &&
    (source.isReachable
      ? isDamaged(record) || intersectGtidSets(unapplied, source.purged) !== ""
      : source.failingMs >= SOURCE_GRACE_MS);
  if (channel?.isReplay) {
    const isOver = unapplied === "" || source.isReachable && !isOnlyCopy;
    return isOver ? { type: "remove-channel" } : undefined;
  }
  if (saved === undefined || !isOnlyCopy || record.fault?.cause === "Errant") return undefined;
  if (channel === undefined) return { type: "replay-saved", saved };
  const hasMore = subtractGtidSets(unapplied, channel.received) !== "" &&
    subtractGtidSets(channel.received, executed, unapplied) === "";
  return hasMore ? { type: "remove-channel" } : undefined;
}

function decideApplier(facts: SiteFacts, channel: Channel): SiteStep | undefined {
  const { executed, mayRetry, spec } = facts;
  const newDelaySeconds = spec?.delaySeconds === channel.delaySeconds
    ? undefined
    : spec?.delaySeconds;
  // With both threads stopped, the change would discard the relay log. A removal saves it.
  const wouldDiscard = newDelaySeconds !== undefined && !channel.receiver.isRunning &&
    subtractGtidSets(channel.received, executed) !== "";
  if (wouldDiscard) return { type: "remove-channel" };
  const isDue = newDelaySeconds !== undefined || !channel.applier.isRunning && mayRetry.applier;
  return isDue ? { type: "restart-applier", newDelaySeconds } : undefined;
}

function decideReceiver(facts: SiteFacts, source: ReachableSource): SiteStep | undefined {
  const { channel, mayRetry, wasSourceAway } = facts;
  const { address } = source;
  const isCurrent = sameJson(address, channel?.address) && !channel?.reconnects;
  const newAddress = isCurrent ? undefined : address;
  const isConnected = channel?.receiver.isRunning && channel.sourceUuid === source.uuid &&
    !wasSourceAway;
  if (newAddress === undefined && (isConnected || !mayRetry.receiver)) return undefined;
  return decideSkip(facts) ??
    (channel ? { type: "restart-receiver", newAddress } : { type: "create-channel", address });
}

/**
 * Marks the peer's internal transactions as executed. This site then never asks for them, although
 * the peer may have purged them, and a backup of the peer contains no GTID that this site lacks.
 */
function decideSkip(facts: SiteFacts): SiteStep | undefined {
  const { executed, source } = facts;
  const peer = peerOf(facts);
  if (peer === undefined || !source.isReachable) return undefined;
  const internal = foreignGtids(facts, internalGtids(peer.id, peer, source.executed));
  const gtids = subtractGtidSets(internal, executed);
  return gtids === "" ? undefined : { type: "skip-transactions", gtids };
}
