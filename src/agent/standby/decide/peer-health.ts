// Pure: says at the active site why its standby would not have its writes after a disaster.

import type { Finding } from "../../../api/agent/findings.ts";
import { subtractGtidSets } from "../../../mysql/replication/gtid.ts";
import { internalGtids, MAX_LAG_SECONDS, peerOf, type SiteFacts } from "./facts.ts";

export type PeerLag = {
  /** The age of the oldest write that the peer has not applied. */
  readonly seconds: number;
  readonly delaySeconds: number;
};

/** The transactions of an active site that its peer must apply. It skips the internal ones. */
export function replicatedGtids({ executed, id, record }: SiteFacts): string {
  return subtractGtidSets(executed, internalGtids(id, record, executed));
}

export function derivePeerFindings(facts: SiteFacts, lag: PeerLag): Finding[] {
  const cause = describePeerProblem(facts, lag);
  if (cause === undefined) return [];
  const message = `the standby site ${cause}, so losing this site would lose writes. ` +
    "Run kubectl mysql status at that site for the remedy";
  return [{ reason: "PeerNotFollowing", message }];
}

function describePeerProblem(facts: SiteFacts, lag: PeerLag): string | undefined {
  const peer = peerOf(facts);
  if (peer === undefined) return undefined;
  if (peer.fault?.cause === "Purged") return "needs binary logs that this site has purged";
  if (peer.fault !== undefined) return "has diverged and does not follow";
  if (lag.seconds <= lag.delaySeconds + MAX_LAG_SECONDS) return undefined;
  return `is over ${lag.delaySeconds + MAX_LAG_SECONDS} s behind`;
}
