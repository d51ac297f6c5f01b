// Pure: the next action for a healthy member, one that is ONLINE, has quorum and is registered in
// the metadata. Its possible actions (scale-down, switchover and small repairs) are called
// maintenance actions. The first matching check wins, so only one action runs at a time.
//
// To add an action: write a check here, add its type to MAINTENANCE_ACTIONS in actions.ts, and
// implement it in act/perform.ts.

import { findRefusal } from "../../api/agent/fitness.ts";
import { isRejoinRequested } from "../../api/agent/switchover.ts";
import { losesSide } from "../../api/cluster/verification.ts";
import type { RecoveryPlan } from "../../api/agent/recovery-plan.ts";
import { type AgentAction, wait } from "./actions.ts";
import {
  addressOf,
  allMembersOnline,
  type Facts,
  isCoordinatingPrimary,
  isPrimary,
  ownMemberRow,
  primariesOf,
  rejectsClients,
  type RunningServer,
} from "./facts.ts";
import { decideDamagedExit } from "./recovery/damage.ts";
import { podNameOf } from "./recovery/outage.ts";
import {
  classifyUnfinishedPlan,
  isKnownUnfit,
  planRepair,
  startRepair,
} from "./recovery/repair.ts";
import { decideTakeOver } from "./take-over.ts";

/** The next action for a healthy member. */
export function decideWhenHealthy(facts: Facts, local: RunningServer): AgentAction {
  // A member that assigns different GTIDs than its group does ("misnumbered") must leave the group
  // and be cloned. See tasks/drift/gtid-numbering.ts.
  const hasOtherPrimary = primariesOf(local.member).some(({ uuid }) => uuid !== local.member.uuid);
  if (local.data?.isMisnumbered && hasOtherPrimary) return { type: "leave-group" };
  const repair = decideRepair(facts, local);
  return waitForBacklog(local) ??
    recordFinishedClone(facts, local) ??
    decideTakeOver(facts, local) ??
    leaveSlowDisk(facts, local) ??
    unlessBlocked(scaleDown(facts, local), facts) ??
    unlessBlocked(requestedSwitchover(facts, local), facts) ??
    unlessBlocked(repair.action, facts) ??
    unlessBlocked(decideDamagedExit(facts, local), facts) ??
    unlessBlocked(requestedRejoin(facts, local), facts) ??
    relabelMember(facts, local) ??
    disablePasswordExpiry(local) ??
    { type: "steady", ...repair.offer };
}

// Offers the plan that repairs this member's data, and starts it once it is approved.
function decideRepair(
  facts: Facts,
  local: RunningServer,
): { action?: AgentAction; offer?: { plan: RecoveryPlan; delay?: string } } {
  const { isApproved, plan } = planRepair(facts, local, local.drift?.errant ?? "") ?? {};
  if (plan === undefined) return {};
  if (!isApproved) return { offer: { plan } };
  // The group may reuse errant GTIDs once the member has left. Only the record then shows that the
  // member needs a clone.
  const isErrant = plan.members.some(({ beyond }) => beyond !== undefined);
  const next = startRepair(facts, local, { type: "leave-group", ...isErrant && { plan } });
  const waits = "the approved clone of this member waits until";
  if (typeof next === "string") return { offer: { plan, delay: `${waits} ${next}` } };
  if (unlessBlocked(next, facts) !== undefined) return { action: next, offer: { plan } };
  // The switchover stays pending, so that its blockers are checked again.
  const delay = `${waits} it can switch over. The warning SwitchoverBlocked names the cause`;
  return { action: next, offer: { plan, delay } };
}

// No client may hold this switchover, because all of them suffer until it is done.
function leaveSlowDisk(facts: Facts, local: RunningServer): AgentAction | undefined {
  const { cluster, self } = facts;
  const { address: to, isStalled } = local.fasterMember ?? {};
  if (to === undefined || self.multiPrimary || !isPrimary(local.member)) return undefined;
  // The new primary would obey a request for this member, and switch back.
  if (cluster === undefined || cluster.wantedPrimary === self.pod) return undefined;
  const isStaying = self.addresses.indexOf(to) < cluster.members && isOnlineAt(local, to);
  const isUnfit = findRefusal("promote", podNameOf(facts, to), cluster) !== undefined;
  if (!isStaying || isUnfit || isHeldBySchemas(facts)) return undefined;
  // A switchover would wait for the commits that hang.
  if (isStalled) return { type: "leave-group", diskFailover: true };
  return { type: "set-primary", to, force: true };
}

function recordFinishedClone(facts: Facts, local: RunningServer): AgentAction | undefined {
  return classifyUnfinishedPlan(facts, local) === "cloned"
    ? { type: "record-recovery" }
    : undefined;
}

/**
 * The address of the member that a pending switchover would promote, even if that switchover is
 * blocked. Undefined if no switchover is pending.
 */
export function switchoverTarget(facts: Facts, local: RunningServer): string | undefined {
  const wanted = [
    scaleDown(facts, local),
    requestedSwitchover(facts, local),
    decideRepair(facts, local).action,
    decideDamagedExit(facts, local, facts.self.addresses),
    requestedRejoin(facts, local),
  ]
    .flatMap((action) => action?.type === "set-primary" ? action.to : []);
  return wanted.find((to) => isSwitchoverForced(facts, to)) ?? wanted[0];
}

/** Whether the user has forced a switchover to this address. */
export function isSwitchoverForced(facts: Facts, to: string): boolean {
  const { switchover, wantedPrimary } = facts.cluster ?? {};
  return wantedPrimary === podNameOf(facts, to) && switchover?.forcedTo === wantedPrimary;
}

/**
 * Whether differing schemas hold a switchover. They do not if `verify` or the user has found this
 * member wrong, because its repair starts with one. `seesDifference` is the agent's own finding.
 */
export function isHeldBySchemas({ cluster, self }: Facts, seesDifference = false): boolean {
  return (seesDifference || cluster?.switchover?.schemasDiffer === true) &&
    !cluster?.differing?.some(({ name }) => name === self.pod);
}

// Returns the action, unless it is a switchover that is blocked and not forced.
// tasks/switchover-check.ts reports the cause to the user, with the reason "SwitchoverBlocked".
function unlessBlocked(action: AgentAction | undefined, facts: Facts): AgentAction | undefined {
  if (action?.type !== "set-primary") return action;
  if (isSwitchoverForced(facts, action.to)) return { ...action, force: true };
  const isBlocked = facts.history.isSwitchoverBlocked || isHeldBySchemas(facts);
  return isBlocked ? undefined : action;
}

// Waits while a member that has just come ONLINE applies its queued transactions. act/guard.ts
// admits clients once they are applied.
function waitForBacklog({ member }: RunningServer): AgentAction | undefined {
  const { queued = 0 } = ownMemberRow(member) ?? {};
  if (!rejectsClients(member) || queued === 0) return undefined;
  return wait(
    "Recovering",
    "the member is ONLINE but still applying its backlog; it refuses clients until it has " +
      "caught up",
  );
}

// Returns the next step of a scale-down. The primary removes one member at a time, highest ordinal
// first. It removes an ONLINE member only if all members that will remain are ONLINE too.
//
// In single-primary mode, the primary switches over if it must be removed itself. In multi-primary
// mode, only the primary whose host name sorts first removes members.
function scaleDown(facts: Facts, local: RunningServer): AgentAction | undefined {
  const { cluster, self } = facts;
  const { data, member } = local;
  if (cluster?.bootstrap.at === undefined || cluster.invalidSpec !== undefined) return undefined;
  if (!isCoordinatingPrimary(member)) return undefined;
  const registered = data?.metadata?.instances.map(({ address }) => address) ?? [];
  const address = self.addresses.slice(cluster.members).findLast((candidate) =>
    registered.includes(candidate)
  );
  if (address === undefined) return undefined;
  const remaining = self.addresses.slice(0, cluster.members);
  const online = isOnlineAt(local, address);
  if (online && !remaining.every((candidate) => isOnlineAt(local, candidate))) return undefined;
  const differs = (one: string): boolean =>
    findRefusal("backup", podNameOf(facts, one), cluster) !== undefined;
  // The repair of the remaining members needs an intact donor.
  if (remaining.every(differs) && !differs(address)) return undefined;
  const staying = remaining.map((one) => podNameOf(facts, one));
  if (losesSide(cluster.tie, staying)) return undefined;
  const to = chooseSuccessor(facts, local, remaining);
  const isSelf = address === self.address;
  if (isSelf && !self.multiPrimary) return { type: "set-primary", to };
  return { type: "remove-member", address, via: isSelf ? to : self.address, online };
}

function chooseSuccessor(facts: Facts, local: RunningServer, addresses: readonly string[]): string {
  const rank = (one: string): number =>
    isKnownUnfit(facts, one)
      ? 2
      : facts.cluster?.switchover?.lagging?.includes(podNameOf(facts, one))
      ? 1
      : 0;
  const [to = ""] = addresses.filter((candidate) => isOnlineAt(local, candidate))
    .toSorted((a, b) => rank(a) - rank(b));
  return to;
}

// The request holds in one view only, so it ends when this or any other member leaves.
function requestedRejoin(facts: Facts, local: RunningServer): AgentAction | undefined {
  const { cluster, self } = facts;
  const { member } = local;
  if (!isRejoinRequested(cluster?.switchover, self.pod, member.viewId)) return undefined;
  if (member.members.length < 2 || !allMembersOnline(local)) return undefined;
  if (self.multiPrimary || !isPrimary(member)) return { type: "leave-to-rejoin" };
  const others = self.addresses.filter((address) => address !== self.address);
  return { type: "set-primary", to: chooseSuccessor(facts, local, others) };
}

function requestedSwitchover(facts: Facts, local: RunningServer): AgentAction | undefined {
  const { cluster, self } = facts;
  const { upgradeCandidate, wantedPrimary } = cluster ?? {};
  if (self.multiPrimary) return undefined;
  if (!isPrimary(local.member)) {
    return upgradeCandidate === self.pod ? { type: "set-primary", to: self.address } : undefined;
  }
  if (wantedPrimary === undefined) return undefined;
  const to = self.addresses.find((address) => podNameOf(facts, address) === wantedPrimary);
  if (to === undefined || to === self.address || !isOnlineAt(local, to)) return undefined;
  return { type: "set-primary", to };
}

function isOnlineAt({ member }: RunningServer, address: string): boolean {
  return member.members.some((row) => row.state === "ONLINE" && addressOf(row) === address);
}

// Changes the first member's label in the InnoDB Cluster metadata to its Pod name, once all members
// have joined. The other members already have such labels, but MySQL Shell's "create-cluster"
// labels the first member with its address. If the label is no longer the address, the user may
// have set it, so it is kept.
function relabelMember(
  { cluster }: Facts,
  { data, member }: RunningServer,
): AgentAction | undefined {
  const entry = data?.metadata?.instances.find(({ uuid }) => uuid === member.uuid);
  if (cluster?.bootstrap.at === undefined || entry === undefined) return undefined;
  const online = member.members.filter(({ state }) => state === "ONLINE").length;
  if (online < cluster.members) return undefined;
  return entry.label === entry.address ? { type: "set-label" } : undefined;
}

function disablePasswordExpiry({ data, member }: RunningServer): AgentAction | undefined {
  return data?.expires && isPrimary(member) ? { type: "keep-account" } : undefined;
}
