// Pure: says why a requested cut-over waits, and builds the plan that would force it.

import { type RecoveryPlan, renderApprovalCommand } from "../../../api/agent/recovery-plan.ts";
import { formatTime } from "../../../base/clock.ts";
import { describeGtidSet, subtractGtidSets } from "../../../mysql/replication/gtid.ts";
import type { AppliedTransaction } from "../../../mysql/standby/last-applied.ts";
import type { Identity } from "../../settings.ts";
import { type Cutover, type CutoverObstacle, hashPromotion, listReservations } from "./cutover.ts";
import { describeDifferences } from "./differences.ts";
import { describeKnownLoss } from "./describe-fault.ts";
import { isPeerWritable, peerOf, type SiteFacts } from "./facts.ts";

const WAITS: Readonly<Record<Extract<Cutover, { type: "waiting" }>["on"], string>> = {
  Source: "The source has not answered yet",
  Quiet: "The source is read-only, but must also commit nothing for a second",
  Applier: "The standby is applying the source's remaining transactions",
  Comparison: "The standby is comparing itself with the source",
};

const OBSTACLES: Readonly<Record<CutoverObstacle, string>> = {
  NoSource: "spec.replica was removed before the cut-over. Add it again with enabled: false",
  Restored: "The Cluster was restored, so the source may have newer data. To follow the source, " +
    "set spec.replica.enabled to true",
  Unreachable:
    "The source does not answer, so it may have more transactions. Restore the connection",
  PeerNotAsked: "The peer does not answer, and may have been promoted while this site was " +
    "unavailable. Restore the connection",
  PeerNotReleased: "The peer has not passed on the right to write. Set spec.replica.enabled to " +
    "true on the site that should be the standby, and check that each site reaches the other",
  SourceIsSite:
    "The source is a Cluster that is a standby or has a peer, so its read_only proves " +
    "nothing. Set spec.replica.peer on both Clusters",
  SourceNotOrigin: "The source is a replica or a secondary, so it may receive more transactions. " +
    "Point spec.replica.source to the primary",
  SourceWritable: "The source still takes writes. Stop the applications, and run " +
    "SET PERSIST super_read_only = ON at the source; on a managed service, set the parameter read_only",
  SourceNotQuiet:
    "The source is read-only, but an administrator or an event keeps writing there. " +
    "Stop that writer, or run SET PERSIST super_read_only = ON at the source",
  Reservations: "The standby has all of the source's transactions, but the cut-over is not safe",
  Diverged:
    "The Cluster has transactions that the source lacks. Decide which of them has the right data",
  Damaged: "Replication cannot make the Cluster equal to its source; see the condition " +
    "Replicating. Decide which of them has the right data",
  Behind: "The standby lacks transactions, and is delayed or has stopped. Remove " +
    "spec.replica.delaySeconds, or see the condition Replicating",
};

const PEER_WAS_PROMOTED = "The peer was promoted by an approved plan and takes writes. If this " +
  "site has just returned, set spec.replica.enabled to true here, and approve nothing. " +
  "For a planned site switchover, this applies instead";

export function describeCutover(
  facts: SiteFacts,
  cutover: Cutover,
  identity: Pick<Identity, "clusterName" | "namespace">,
): string {
  if (cutover.type === "proven") return "The Cluster is opening for writes";
  if (cutover.type === "waiting") return WAITS[cutover.on];
  const command = renderApprovalCommand(hashPromotion(facts, cutover.obstacle), identity);
  const isSuperseded = isPeerWritable(facts) && peerOf(facts)?.openedBy !== undefined;
  const reason = (isSuperseded ? `${PEER_WAS_PROMOTED}: ` : "") + OBSTACLES[cutover.obstacle];
  const reasons = [reason, ...describeDifferences(listReservations(facts))];
  return `${
    reasons.join(". ")
  }. To take writes anyway, read the cost in status.plans and run: ${command}`;
}

export function planPromotion(
  facts: SiteFacts,
  obstacle: CutoverObstacle,
  lastApplied: AppliedTransaction | undefined,
): RecoveryPlan {
  // A diverged Cluster's data does not end with a transaction of the source.
  const last = obstacle === "Diverged" ? undefined : lastApplied;
  const promotion = {
    cost: [
      ...obstacle === "Reservations" ? [] : [describeCost(facts)],
      ...describeDifferences(listReservations(facts)),
    ].join(". "),
    ...last && { lastTransaction: last.gtid },
    // MySQL 5.7 records no commit times.
    ...last && last.committedAt > 0 && { lastTransactionTime: formatTime(last.committedAt) },
  };
  return {
    hash: hashPromotion(facts, obstacle),
    action: "Promote",
    seed: "",
    members: [],
    promotion,
  };
}

function describeCost(facts: SiteFacts): string {
  const { channel, executed, source } = facts;
  const known = source.isReachable ? source.executed : channel?.received ?? "";
  const missing = subtractGtidSets(known, executed);
  return "This Cluster will lack every transaction of the source that it has not applied" +
    (missing === "" ? "" : `, including ${describeGtidSet(missing)}`) + describeKnownLoss(facts) +
    (isPeerWritable(facts)
      ? ". The peer takes writes now. It will become read-only, and may have to be recreated"
      : ". A source that is still running may keep taking writes, which this Cluster will lack " +
        "too: stop its applications first");
}
