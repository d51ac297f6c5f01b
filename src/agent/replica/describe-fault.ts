// Pure: says what a recorded fault means, and which transactions a standby is known to lack.

import { describeGtidSet } from "../../mysql/replication/gtid.ts";
import type { SiteFault } from "../../mysql/source/site-record.ts";
import { heldGtids, type SiteFacts, subtractGtidSets } from "./facts.ts";

export function describeFault({ cause, gtids }: SiteFault): string {
  const listed = describeGtidSet(gtids);
  switch (cause) {
    case "Anonymous":
      return "The source has committed a transaction without a GTID, which this Cluster cannot receive";
    case "Reused":
      return `The source has lost ${listed}, which this Cluster has, and gives these GTIDs to ` +
        "other transactions, which replication would skip";
    case "RolledBack":
      return `This site has lost its transactions ${listed}, which the peer has`;
    case "Errant":
      return `The source lacks ${listed}, which may have changed data here`;
    case "Purged":
      return `The source has purged binary logs that this standby needs, with ${listed}`;
    default:
      return `A newer agent has recorded the fault ${cause}`;
  }
}

/** Names the transactions that an absent source had, and that this member cannot apply. */
export function describeUnreceived(facts: SiteFacts): string {
  const seen = facts.seen ?? facts.record.sourceSeen;
  const missing = subtractGtidSets(seen?.gtids ?? "", heldGtids(facts));
  if (facts.source.isReachable || missing === "") return "";
  return `. The source was seen with ${describeGtidSet(missing)}, which this primary lacks. ` +
    "If an earlier primary has received them, a switchover to that member applies them";
}

/** The sentences that the cost of a promotion must include. Empty, or starts with a full stop. */
export function describeKnownLoss(facts: SiteFacts): string {
  const { fault } = facts.record;
  return (fault === undefined ? "" : `. ${describeFault(fault)}`) + describeUnreceived(facts);
}
