// Pure: what the primary's agent knows about its site and the source, and the steps it can take.

import type { ReplicaSpec } from "../../../api/cluster/replica-fields.ts";
import type { Channel, ChannelAddress } from "../../../mysql/replication/channel.ts";
import {
  filterGtidsBySource,
  subtractGtidSets,
  unionGtidSets,
} from "../../../mysql/replication/gtid.ts";
import type { SavedRelayLogs } from "../../../mysql/standby/saved-relay-logs.ts";
import {
  recordUuidOf,
  type SiteRecord,
  type SourceSeen,
} from "../../../mysql/standby/site-record.ts";
import type { ForcedRestart, SourceHistory } from "../../../mysql/standby/source-history.ts";
import type { SourceState } from "../../../mysql/standby/source-state.ts";
import type { WriteLock } from "../../../mysql/standby/write-lock.ts";
import type { Comparison } from "./differences.ts";

/** The facts that need no answer from the source. */
export type LocalSiteFacts = {
  readonly id: string;
  readonly viewId: string;
  readonly record: SiteRecord | undefined;
  readonly lock: WriteLock;
  readonly channel: Channel | undefined;
  readonly executed: string;
  /** The UUIDs under which this site's group and members commit transactions. */
  readonly ownUuids: readonly string[];
  readonly disabledEvents: readonly string[] | undefined;
  readonly spec: ReplicaSpec | undefined;
  /** The role that the spec asks for. Undefined if the Cluster is paused or was never read. */
  readonly wanted: "Active" | "Standby" | undefined;
  readonly approvedPlan: string | undefined;
  /** Differences in the data that the Cluster's status records. */
  readonly knownDifferences?: readonly string[] | undefined;
  /** The start of the last `verify`, if that found the standby equal to its source. */
  readonly sourceEqualAt?: string | undefined;
  /** When the copy or backup that the data comes from started. */
  readonly copiedAt?: string | undefined;
  /** The forced restart by which this site's group started, if it did. */
  readonly restart?: ForcedRestart | undefined;
  /** The saved relay logs on this member that hold unapplied transactions. */
  readonly saved?: SavedRelayLogs | undefined;
  /** The current time, in RFC 3339 format. */
  readonly time: string;
};

export type ReachableSource = SourceState & {
  readonly isReachable: true;
  readonly address: ChannelAddress;
  /** How long the source has been read-only. */
  readonly lockedMs: number;
  /** How long, and since when, it has been read-only and has committed only `heartbeats`. */
  readonly quietMs: number;
  readonly quietSince: number;
  /** Transactions of a locked or former source that changed no application data. */
  readonly heartbeats: string;
};

export type SourceFacts =
  | ReachableSource
  | { readonly isReachable: false; readonly error: string; readonly failingMs: number };

/** The classification of `extraGtids`. */
export type ExtraTransactions = {
  readonly unchecked: string;
  readonly internal: string;
  /** These changed application data, or are no longer in the binary logs. */
  readonly errant: string;
};

export const NO_EXTRA: ExtraTransactions = { unchecked: "", internal: "", errant: "" };

export type SiteFacts = LocalSiteFacts & {
  readonly record: SiteRecord;
  readonly source: SourceFacts;
  readonly extra: ExtraTransactions;
  /** Undefined until the standby has been compared with its source. */
  readonly comparison: Comparison | undefined;
  /** False for a thread of the channel that was restarted recently. */
  readonly mayRetry: { readonly receiver: boolean; readonly applier: boolean };
  /** True if the source has been away since the receiver started, so its connection may be dead. */
  readonly wasSourceAway: boolean;
  /** Read after `source`, if that is reachable and a peer, or is followed. */
  readonly history?: SourceHistory | undefined;
  /** The last observation of the source, if that is newer than the record's. */
  readonly seen?: SourceSeen | undefined;
  /** For a holder: its transactions after `history` was read, with those that were committing. */
  readonly committing?: string | undefined;
};

export type SiteStep =
  | { readonly type: "admit-administrators" | "lock-writes" | "unlock-writes" | "remove-channel" }
  | { readonly type: "stop-receiver" }
  | { readonly type: "replay-saved"; readonly saved: SavedRelayLogs }
  | { readonly type: "write-record"; readonly record: SiteRecord; readonly why: string }
  | { readonly type: "skip-transactions"; readonly gtids: string }
  | { readonly type: "record-events"; readonly disabled: readonly string[] }
  | { readonly type: "create-channel"; readonly address: ChannelAddress }
  | { readonly type: "restart-receiver"; readonly newAddress: ChannelAddress | undefined }
  | { readonly type: "restart-applier"; readonly newDelaySeconds: number | undefined };

/** A shorter absence of the source, such as its failover, is not reported as a failure. */
export const SOURCE_GRACE_MS = 10_000;
/** A greater lag, in addition to any delay, is reported as a failure. */
export const MAX_LAG_SECONDS = 30;

export function intersectGtidSets(one: string, other: string): string {
  return subtractGtidSets(one, subtractGtidSets(one, other));
}

/** The transactions that this member has applied, or can apply without the source. */
export function heldGtids({ channel, executed, saved }: LocalSiteFacts): string {
  return unionGtidSets(executed, channel?.received ?? "", saved?.gtids ?? "");
}

/** True if the site has a fault that only a new copy or an approved promotion ends. */
export function isDamaged({ fault }: SiteRecord): boolean {
  return fault !== undefined && fault.cause !== "Errant" && fault.cause !== "Purged";
}

/** False once the site has taken writes, was recreated, or has seen the source lose transactions. */
export function isReplayable(saved: SavedRelayLogs, id: string, record: SiteRecord): boolean {
  const { holder, sourceSeen } = record;
  return saved.site === id && holder !== id && saved.losses === (sourceSeen?.losses ?? 0);
}

type SourcedFacts = Pick<SiteFacts, "executed" | "id" | "record" | "source" | "spec">;

/** The peer's record and ID. Undefined if there is no peer, or if it does not answer. */
export function peerOf({ source, spec }: SourcedFacts): SiteRecord & { id: string } | undefined {
  if (!spec?.peer || !source.isReachable || source.record === undefined) return undefined;
  return { ...source.record, id: source.groupName };
}

/** True if this site has taken writes more recently than its peer. */
function isAheadOfPeer(facts: SourcedFacts): boolean {
  const peer = peerOf(facts);
  return peer !== undefined && (peer.activeIn ?? 0) < (facts.record.activeIn ?? 0);
}

/** Whether the source has the newer data, so that this site must replicate from it. */
export function shouldFollow(facts: SourcedFacts): boolean {
  const { id, record, spec } = facts;
  return spec !== undefined && record.mayFollow && record.holder !== id && !isAheadOfPeer(facts);
}

/** A site's transactions that are known to change no application data. */
export function internalGtids(id: string, record: SiteRecord, executed: string): string {
  return unionGtidSets(record.internal, filterGtidsBySource(executed, recordUuidOf(id)));
}

/** The transactions that a following site has and its source lacks, except known internal ones. */
export function extraGtids(
  { executed, id, record }: SourcedFacts,
  source: ReachableSource,
): string {
  return subtractGtidSets(executed, source.executed, internalGtids(id, record, executed));
}

/** Those of `gtids` that this site did not commit itself. */
export function foreignGtids({ id, ownUuids }: LocalSiteFacts, gtids: string): string {
  const own = [...ownUuids, recordUuidOf(id)].map((uuid) => filterGtidsBySource(gtids, uuid));
  return subtractGtidSets(gtids, ...own);
}

export function isPeerWritable(facts: SiteFacts): boolean {
  const { source } = facts;
  return source.isReachable && !source.isReadOnly && peerOf(facts)?.openIn !== undefined;
}

export function isChannelRunning(channel: Channel | undefined): boolean {
  return channel !== undefined && channel.receiver.isRunning && channel.applier.isRunning;
}
