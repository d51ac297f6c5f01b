// Pure: says what a recorded fault means, and which transactions a standby is known to lack.

import {
  describeGtidSet,
  subtractGtidSets,
  unionGtidSets,
} from "../../../mysql/replication/gtid.ts";
import type { SiteFault } from "../../../mysql/standby/site-record.ts";
import type { SiteFacts } from "./facts.ts";

export function describeFault({ cause, gtids }: SiteFault): string {
  const listed = describeGtidSet(gtids);
  switch (cause) {
    case "Anonymous":
      return "The source has committed a transaction without a GTID, which this Cluster cannot receive";
    case "Reused":
      return `The source has lost some or all of ${listed}, which this Cluster has. It gives their ` +
        "GTIDs to other transactions, which replication would skip";
    case "RolledBack":
      return `This site has lost its transactions ${listed}, which the peer has`;
    case "Superseded":
      return `The peer was promoted although ${listed} may stand for other transactions there`;
    case "Errant":
      return `The source lacks ${listed}, which may have changed data here`;
    case "Purged":
      return `The source has purged binary logs that this standby needs, with ${listed}`;
    default:
      return `A newer agent has recorded the fault ${cause}`;
  }
}

/** Names the transactions that an absent source had, and that are not in the channel either. */
export function describeUnreceived(facts: SiteFacts): string {
  const { channel, executed, record, saved, seen = record.sourceSeen, source } = facts;
  const known = unionGtidSets(seen?.gtids ?? "", saved?.gtids ?? "");
  const missing = subtractGtidSets(known, executed, channel?.received ?? "");
  if (source.isReachable || missing === "") return "";
  return `. The source was seen with ${describeGtidSet(missing)}, which this primary lacks. ` +
    "If an earlier primary has received them, a switchover to that member applies them";
}

/** The sentences that the cost of a promotion must include. Empty, or starts with a full stop. */
export function describeKnownLoss(facts: SiteFacts): string {
  const { fault } = facts.record;
  return (fault === undefined ? "" : `. ${describeFault(fault)}`) + describeUnreceived(facts);
}
