// Pure: how a server gets the group's data before it joins. A server that clones or catches up
// inside the group keeps every new transaction in memory, throttles the primary, and counts for the
// quorum. So both steps run outside the group, and the server joins only when little is missing.

import { findRefusal } from "../../api/agent/fitness.ts";
import type { WaitReason } from "../../api/agent/instance-report.ts";
import type { RecoveryPlan } from "../../api/agent/recovery-plan.ts";
import type { DataFacts } from "../../mysql/queries.ts";
import { countTransactions, subtractGtidSets } from "../../mysql/replication/gtid.ts";
import { type AgentAction, wait, waitForApiServer, waitForPrimary } from "./actions.ts";
import {
  type Facts,
  findLastingError,
  hasData,
  isAtCloneLimit,
  type ReachablePeer,
  type RunningServer,
  type ServerWithData,
} from "./facts.ts";
import type { Group, RunningGroup } from "./group.ts";
import { isUnfitBeyondDamage, listIntactDonors, waitForIntactDonor } from "./recovery/damage.ts";
import { mayCrashOnJoin, podNameOf } from "./recovery/outage.ts";
import { approvalCommand, isPlanApproved, withPlanHash } from "./recovery/recovery-plan.ts";
import { listUnfitDonors, planRepair, waitForRepairOf } from "./recovery/repair.ts";

/** A server that lacks more transactions catches up first. It is low, as a transaction can be large. */
const CATCH_UP_THRESHOLD = 100;
/** After a failed catch-up, a server that lacks at most this many recovers inside the group. */
const FALLBACK_THRESHOLD = 10_000;
/** How long after a catch-up the server may join, whatever it lacks by then. */
const CAUGHT_UP_VALID_MS = 15_000;
/** After this many rejoins that failed on missing or damaged logs, the server is cloned once. */
const REJOIN_TRIES = 3;
const LOGS_PURGED_AGAIN =
  "the group has again purged binary logs that it needs. Keep the logs for " +
  "longer than a clone takes (deploy/docs/configure.md#binary-logs), and fix any failure in this " +
  "member's log";

/** Whether a clone or a catch-up may still change the server's GTID set. */
export function hasUnfinishedCopy(data: DataFacts): boolean {
  const isHalfErased = data.awaitsClone && (data.executed !== "" || data.metadata !== undefined);
  return data.cloneDonor !== undefined || data.hasCatchUpChannel === true || isHalfErased === true;
}

/** The action for what a restart of the agent or of mysqld has left of a copy, if anything. */
export function decideUnfinishedCopy(local: ServerWithData, group: Group): AgentAction | undefined {
  const { data } = local;
  if (data.cloneDonor !== undefined) return { type: "clone", donor: data.cloneDonor };
  if (!hasUnfinishedCopy(data)) return undefined;
  // The channel's applier error is the only evidence of a conflict. It must go only for a reboot.
  const isEvidence = findLastingError(local) !== "" && !data.awaitsClone && group.type === "group";
  if (isEvidence) return undefined;
  const mayBeKeptOut = mayCrashOnJoin(data) || data.crashesOnApply === true;
  return { type: "stop-copy", ...mayBeKeptOut && { needsLease: true } };
}

/**
 * The copy that a server needs before it joins, if any. A clone loses no data here, because a
 * diverged server never reaches this point.
 */
export function decideCopy(
  facts: Facts,
  local: ServerWithData,
  group: RunningGroup,
): AgentAction | undefined {
  const {
    history: { caughtUpAt = -Infinity, rejoinsNeedingClone = 0, unsupportedTables },
    now,
    relation,
  } = facts;
  const repair = decideDamagedCopy(facts, local, group);
  if (repair !== undefined) return repair;
  // Another way to copy would only hide an applier error, or meet it again inside the group.
  const failures = local.lastApplierError ? {} : facts.history.failures;
  const hasDamagedLogs = rejoinsNeedingClone >= REJOIN_TRIES && !local.lastApplierError;
  if (relation?.purged !== "" || (hasDamagedLogs && !local.clonesSinceOnline)) {
    return isAtCloneLimit(local)
      ? cloneAfterLimit(facts, local, group, LOGS_PURGED_AGAIN)
      : cloneOrWait(facts, local, group);
  }
  // The binary logs lack rows that were written with sql_log_bin off.
  if (!hasData(local.data) && group.online.some(({ data }) => data.hasApplicationTable)) {
    const clone = cloneOrWait(facts, local, group);
    // The logs can replace a donor of another release series, but a busy donor is worth the wait.
    if (clone.type !== "wait" || clone.reason !== "IncompatibleServer") return clone;
  }
  const missing = countTransactions(relation.missing);
  const threshold = failures["catch-up"] ? FALLBACK_THRESHOLD : CATCH_UP_THRESHOLD;
  // MySQL Shell checks this server's own tables, so their correction must arrive before the retry.
  const isBehind = missing > threshold || unsupportedTables !== undefined;
  // A server that has aborted may do so again, and in a group of two it would take the quorum along.
  const isSuspect = local.data.pageCheck === "requested";
  if (!(isBehind || isSuspect) || now - caughtUpAt < CAUGHT_UP_VALID_MS) return undefined;
  const source = chooseSource(facts, local, group);
  return source && { type: "catch-up", source: source.address };
}

function decideDamagedCopy(
  facts: Facts,
  local: ServerWithData,
  group: RunningGroup,
): AgentAction | undefined {
  const online = listIntactDonors(facts, local, group);
  if (online.length === 0) return waitForIntactDonor(facts, local, group);
  const donors = { ...group, online };
  if (isUnfitBeyondDamage(facts)) {
    const plan = planRepair(facts, local, "")?.plan ?? planOneClone(facts, local, "Differs");
    const offer = "this member is damaged and stays outside the group. Its data may also differ " +
      "from the group's. To replace it with a clone";
    return cloneWithApproval(facts, local, donors, { plan, offer, reason: "Diverged" });
  }
  return isAtCloneLimit(local)
    ? cloneAfterLimit(facts, local, donors, "it is damaged again. Check its volume and its node")
    : cloneOrWait(facts, local, donors);
}

// The primary is the best source: it never lags, and sending its logs costs it little.
function chooseSource(
  facts: Facts,
  { data: { executed } }: ServerWithData,
  { online, primary }: RunningGroup,
): ReachablePeer | undefined {
  const complete = online.filter(({ data }) => subtractGtidSets(data.purged, executed) === "");
  return complete.find(({ address }) => address === primary) ??
    complete.find(({ address }) => !findRefusal("logs", podNameOf(facts, address), facts.cluster));
}

export function cloneOrWait(facts: Facts, local: ServerWithData, group: RunningGroup): AgentAction {
  if (facts.cluster === undefined) return waitForApiServer();
  if (group.primary === undefined) return waitForPrimary();
  const donor = chooseDonor(facts, local, group);
  return typeof donor === "string" ? { type: "clone", donor } : donor;
}

/** Each approval permits one more clone, because the plan's hash covers the time of the last one. */
function planOneClone(
  facts: Facts,
  local: RunningServer,
  fate: "Reclone" | "Differs",
): RecoveryPlan {
  const cost = fate === "Reclone"
    ? "The member is cloned once more. No transaction is lost"
    : "A clone replaces the member's data. Tables and rows that only this member has are lost";
  const members = [{ name: facts.self.pod, fate }];
  const occasion = [local.member.uuid, local.clonedAt ?? 0];
  return withPlanHash({ action: "Reclone", seed: "", members, cost }, occasion);
}

function cloneAfterLimit(
  facts: Facts,
  local: ServerWithData,
  group: RunningGroup,
  cause: string,
): AgentAction {
  const plan = planOneClone(facts, local, "Reclone");
  const offer = `this member was cloned ${local.clonesSinceOnline} times without joining, and ` +
    `${cause}. To clone it once more`;
  return cloneWithApproval(facts, local, group, { plan, offer, reason: "ActionFailed" });
}

function cloneWithApproval(
  facts: Facts,
  local: ServerWithData,
  group: RunningGroup,
  { offer, plan, reason }: { plan: RecoveryPlan; offer: string; reason: WaitReason },
): AgentAction {
  if (facts.cluster === undefined) return waitForApiServer();
  if (isPlanApproved(plan, facts.cluster)) return cloneOrWait(facts, local, group);
  return { ...wait(reason, `${offer}: ${approvalCommand(plan, facts)}`), plan };
}

/**
 * The address of the member to clone, or the reason to wait. A secondary is preferred unless it
 * lags, and each failure moves on to the next member.
 */
export function chooseDonor(
  facts: Facts,
  { member: { version } }: RunningServer,
  { online, primary }: RunningGroup,
  plan?: RecoveryPlan,
): string | AgentAction {
  const podOf = ({ address }: ReachablePeer): string => podNameOf(facts, address);
  // A clone clears the mark. A copy of damaged data would look intact, and could replace the only
  // intact copy.
  const intact = online.filter(({ data }) => data.damage === undefined);
  if (intact.length === 0) {
    return wait(
      "WaitingForPeers",
      "this member needs a clone, but every ONLINE member is damaged. Bring back an intact " +
        "member, or restore a backup",
    );
  }
  const unfit = listUnfitDonors(facts, primary, plan);
  const fit = intact.filter((peer) => !unfit.includes(podOf(peer)));
  if (fit.length === 0) return waitForRepairOf(online.map(podOf));
  const compatible = fit.filter(({ member }) => seriesOf(member.version) === seriesOf(version));
  if (compatible.length === 0) {
    return wait(
      "IncompatibleServer",
      `this member needs a clone, but no ONLINE member runs its MySQL ${seriesOf(version)}. Set ` +
        "spec.version to the other members' version, and delete this member's volume claim and Pod",
    );
  }
  const lagging = facts.cluster?.switchover?.lagging ?? [];
  const rank = (peer: ReachablePeer): number =>
    8 * Number(peer.data.pageCheck !== undefined) + 4 * Number(peer.member.version !== version) +
    2 * Number(lagging.includes(podOf(peer))) +
    Number(peer.address === primary);
  // Secondaries can have wrong values in generated columns, and a clone would spread them.
  const exact = compatible.filter(({ address }) => address === primary);
  const donors = facts.cluster?.hasUnsafeColumns && exact.length > 0 ? exact : compatible;
  // A donor serves one clone at a time. A backup's clone shows only as a failure.
  const busy = facts.peers.map((peer) => peer.reachable && peer.data.cloneDonor);
  const idle = donors.filter(({ address }) => !busy.includes(address)).toSorted((a, b) =>
    rank(a) - rank(b)
  );
  const { clone = 0, "reclone-instance": reclone = 0 } = facts.history.failures;
  return idle[(clone + reclone) % idle.length]?.address ?? wait(
    "WaitingForPeers",
    `the clone of this member waits for a donor: other members are cloning ${
      donors.map(podOf).join(", ")
    }`,
  );
}

function seriesOf(version: string): string {
  return version.split(".", 2).join(".");
}
