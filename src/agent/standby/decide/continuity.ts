// Pure: decides whether a plain source provably still has the transactions that the standby got from
// it. faults.ts records a proven loss. Without proof either way, the standby keeps following, and the
// doubt holds the cut-over until `verify` finds the data equal or the user approves a plan.

import { parseTime } from "../../../base/clock.ts";
import { filterGtidsBySource, subtractGtidSets } from "../../../mysql/replication/gtid.ts";
import type { SourceSeen } from "../../../mysql/standby/site-record.ts";
import { isSameBoot } from "../../../mysql/standby/source-history.ts";
import type { Difference } from "./differences.ts";
import { heldGtids, shouldFollow, type SiteFacts } from "./facts.ts";

/** The time of the last unproven reconnection, unless a comparison has cleared it since. */
export function deriveUnprovenAt(
  facts: SiteFacts,
  seen: SourceSeen | undefined,
): string | undefined {
  if (!isContinuous(facts, seen)) return facts.time;
  const isVerified = (parseTime(facts.sourceEqualAt) ?? 0) >= (parseTime(seen?.unprovenAt) ?? 0);
  return isVerified ? undefined : seen?.unprovenAt;
}

function isContinuous(facts: SiteFacts, seen: SourceSeen | undefined): boolean {
  const { copiedAt, history, source } = facts;
  if (!source.isReachable || history?.markCheck === undefined) return true;
  // A server can reuse only its own GTIDs. The loss of any other shows in its GTID set.
  const reusable = filterGtidsBySource(heldGtids(facts), source.uuid);
  if (reusable === "") return true;
  // A new source has no mark, but was not restored if it has run since the last observation or copy.
  if (seen?.server !== source.uuid) {
    return history.bootedAt * 1000 <= (parseTime(seen?.at ?? copiedAt) ?? Infinity);
  }
  const { markCheck } = history;
  if (isSameBoot(history, seen)) return markCheck.state !== "changed";
  return markCheck.state === "intact" && subtractGtidSets(reusable, markCheck.kept) === "";
}

/** The text has the time, so that an approval does not cover a later reconnection. */
export function listHistoryDoubts(facts: SiteFacts): Difference[] {
  const at = facts.record.sourceSeen?.unprovenAt;
  if (at === undefined || !shouldFollow(facts)) return [];
  const text = `when the standby reconnected at ${at}, the source's binary logs did not prove ` +
    "that it has kept every transaction. If it was restored, the rows may differ";
  return [{ topic: "History", text }];
}
