// Pure: the next action in a complete outage, when the group was created but no reachable member
// has quorum. The agents reboot the group automatically only if no transaction can be lost. For
// that, every member must be up and outside any group, and one member (the seed) must have every
// transaction that any member has executed or received. Otherwise the user must approve the
// recovery plan that the seed's agent publishes.

import { listUnprovenMembers } from "../../../api/agent/recovery-plan.ts";
import { describeGtidSet, unionGtidSets } from "../../../mysql/replication/gtid.ts";
import { type AgentAction, wait } from "../actions.ts";
import { hasUnfinishedCopy } from "../copy.ts";
import {
  type ClusterFacts,
  type Facts,
  hasData,
  hasDataWithoutGtids,
  type ServerWithData,
  stateOf,
} from "../facts.ts";
import { assessOutage, type OutageAssessment, planReboot, podNameOf } from "./outage.ts";
import { approvalCommand, describePlan, isPlanApproved } from "./recovery-plan.ts";
import { decideRebootAction } from "./seed.ts";

/** How long a started reboot counts as running. An interrupted one never records its end. */
const REBOOT_GRACE_MS = 60_000;
const DAMAGED_SEED =
  "The seed is damaged, so a member that the plan leaves out may have the only " +
  "intact copy of the data";

/** The next action for a server in a complete outage. */
export function decideOutageAction(
  facts: Facts,
  local: ServerWithData,
  cluster: ClusterFacts,
): AgentAction {
  return waitForAccess(facts) ?? waitForBusyPeers(facts) ?? waitForData(facts, local, cluster) ??
    waitForCopies(facts) ?? decideReboot(facts, local, cluster);
}

// A server that is leaving its group cannot show its state. It is not missing, so it gets no plan.
function waitForBusyPeers(facts: Facts): AgentAction | undefined {
  const busy = facts.peers.filter((peer) => !peer.reachable && peer.isBusy)
    .map(({ address }) => podNameOf(facts, address));
  if (busy.length === 0) return undefined;
  return leaveIfInError(facts) ?? wait(
    "WaitingForPeers",
    `the group is rebooted once ${busy.join(", ")} shows its state. A server that has lost its ` +
      "quorum needs half a minute to leave the old group",
  );
}

// Waits while the agent cannot log in to a running peer, for example because the peer rejects the
// password or has an untrusted certificate. That peer may be in a running group.
function waitForAccess(facts: Facts): AgentAction | undefined {
  const rejecting = facts.peers.flatMap((peer) => peer.reachable || !peer.alive ? [] : [peer]);
  const [first] = rejecting;
  if (first === undefined) return undefined;
  const names = rejecting.map(({ address }) => podNameOf(facts, address)).join(", ");
  return wait(
    "WaitingForPeers",
    `${names} is running and may be in the group, but this member's agent cannot log in to it: ` +
      `${first.detail}. Check that the members have matching certificates and passwords`,
  );
}

// A copy that ends after the reboot could bring back transactions that the reboot has discarded.
function waitForCopies(facts: Facts): AgentAction | undefined {
  const copying = facts.peers.filter((peer) => peer.reachable && hasUnfinishedCopy(peer.data))
    .map(({ address }) => podNameOf(facts, address));
  if (copying.length === 0) return undefined;
  return wait(
    "WaitingForPeers",
    `the group is rebooted once the agent of ${copying.join(", ")} has ended its clone or catch-up`,
  );
}

function waitForData(
  facts: Facts,
  local: ServerWithData,
  cluster: ClusterFacts,
): AgentAction | undefined {
  const unreachable = facts.peers.filter((peer) => !peer.reachable).map(({ address }) => address);
  const withData = facts.peers.filter((peer) => peer.reachable && hasData(peer.data));
  if (hasData(local.data)) return undefined;
  if (withData.length > 0) {
    return leaveIfInError(facts) ?? wait(
      "CompleteOutage",
      "this member has no data; waiting for a member with data to reboot the group",
    );
  }
  return unreachable.length > 0 || facts.peers.length < cluster.members - 1
    ? wait(
      "WaitingForPeers",
      `this member has no data; waiting for ${unreachable.join(", ")}, which may have the data`,
    )
    : wait(
      "DataLost",
      "the group was created, but every volume is now empty: restore from a backup, or delete " +
        "the Cluster and create it again to start with no data",
    );
}

function decideReboot(facts: Facts, local: ServerWithData, cluster: ClusterFacts): AgentAction {
  const outage = assessOutage(facts, cluster);
  if (outage === undefined) {
    return wait("WaitingForPeers", "the members' GTID sets cannot be compared yet");
  }
  if (outage.stillInGroup.length > 0) {
    return wait(
      "NoQuorum",
      `waiting for ${outage.stillInGroup.join(", ")} to regain quorum or leave the group`,
    );
  }
  const seed = outage.seed === undefined ? undefined : outage.holdings[outage.seed];
  if (seed === undefined) {
    const unreachable = outage.absent.map(({ address }) => podNameOf(facts, address));
    if (unreachable.length > 0) {
      return wait(
        "WaitingForPeers",
        `the group cannot be rebooted until one of its members answers: ${unreachable.join(", ")}`,
      );
    }
    return wait(
      "ForeignData",
      `no reachable server belongs to the recorded group ${cluster.bootstrap.groupName}, so the ` +
        `group is not rebooted. This server has ${describeLocalGtids(local)}. Bring back the ` +
        "volume of a current member, or replace the data with a Restore",
    );
  }
  const cause = approvalReason(facts, outage, cluster);
  const isSeed = seed.address === facts.self.address;
  if (cause !== undefined) {
    const reason = outage.isSeedDamaged ? `${cause}. ${DAMAGED_SEED}` : cause;
    return rebootWithApproval(facts, { local, outage, cluster, reason, isSeed });
  }
  if (isSeed) return rebootWhenReady(facts, outage, decideRebootAction(facts, { local, outage }));
  return leaveIfInError(facts) ?? wait(
    "CompleteOutage",
    `every member is up and none is in the group; ${podNameOf(facts, seed.address)} has ` +
      "every transaction and will reboot the group",
  );
}

function rebootWhenReady(
  facts: Facts,
  { leaving }: OutageAssessment,
  reboot: AgentAction,
): AgentAction {
  const first = leaveIfInError(facts);
  if (first !== undefined) return first;
  if (leaving.length > 0) {
    return wait(
      "CompleteOutage",
      `this member will reboot the group as soon as ${leaving.join(", ")} ` +
        "(in ERROR) has left the old group",
    );
  }
  const withoutGtids = facts.peers.filter((peer) =>
    peer.reachable && hasDataWithoutGtids(peer.data)
  );
  if (withoutGtids.length > 0) {
    const names = withoutGtids.map(({ address }) => podNameOf(facts, address)).join(", ");
    return wait(
      "ForeignData",
      `${names} holds databases but no GTIDs, and MySQL Shell would add that server to the ` +
        "rebooted group with its data. Give the server an empty volume, or move that data away",
    );
  }
  return reboot;
}

/**
 * Stops Group Replication on a member in ERROR, which must happen before the group is rebooted.
 * STOP GROUP_REPLICATION returns only once the server has really left the group.
 *
 * A server that loses quorum reports ERROR at once, but takes half a minute to leave. Meanwhile its
 * unacknowledged transactions are still in flight. They could reach the rebooted group, whose new
 * primary cannot apply them (seen with MySQL 9.7.4).
 */
function leaveIfInError({ local }: Facts): AgentAction | undefined {
  const isLeaving = local.server === "up" && stateOf(local.member) === "ERROR";
  return isLeaving ? { type: "leave-group", isLeaving } : undefined;
}

/** Why the reboot needs the user's approval, or undefined if it does not. */
function approvalReason(
  facts: Facts,
  outage: OutageAssessment,
  cluster: ClusterFacts,
): string | undefined {
  const names = outage.absent.map(({ address, why }) =>
    `${podNameOf(facts, address)} ${why === "silent" ? "does not answer" : "has a new volume"}`
  );
  if (names.length > 0) {
    return `no member is in the group, and ${names.join(", ")}. A group reboot could lose ` +
      "acknowledged transactions that exist only in the missing data";
  }
  if (!outage.complete) {
    const why = outage.cannotApply.map(({ name, gtids, conflict }) =>
      `${name} received ${describeGtidSet(gtids)} and cannot apply it (${conflict})`
    );
    const cause = why.join("; ") || "their GTID sets have diverged";
    return `no member has every transaction: ${cause}`;
  }
  // With spec.recovery.completeOutage set to "Manual", a reboot normally needs the user's approval.
  // It needs none if the operator itself has stopped all members.
  if (cluster.recovery.completeOutage === "Manual" && !cluster.wasStopped) {
    return "no member is in the group, and spec.recovery.completeOutage is Manual";
  }
  return undefined;
}

function rebootWithApproval(
  facts: Facts,
  { local, outage, cluster, reason, isSeed }: {
    local: ServerWithData;
    outage: OutageAssessment;
    cluster: ClusterFacts;
    reason: string;
    isSeed: boolean;
  },
): AgentAction {
  const plan = planReboot(facts, outage, cluster);
  if (!isSeed) {
    const first = isPlanApproved(plan, cluster) ? leaveIfInError(facts) : undefined;
    return first ??
      wait("CompleteOutage", `${reason}. See the recovery plan that ${plan.seed} reports`);
  }
  const running = listUnprovenMembers(plan);
  if (running.length > 0) {
    const message =
      `${reason}. ${describePlan(plan)}. Recovery continues once this member reaches ` +
      `${running.join(", ")}. If such a member is running, repair the network. If it is lost, a ` +
      "recovery plan needs proof that it has stopped. If its node is powered off, give the node the " +
      "taint node.kubernetes.io/out-of-service, or if the Node is deleted, name it in the " +
      "Cluster's annotation mysql.oracle.com/powered-off. If its data is permanently lost, " +
      "delete its volume claim and Pod";
    return { ...wait("CompleteOutage", message), plan };
  }
  if (!isPlanApproved(plan, cluster)) {
    const otherReboot = waitForOtherReboot(facts, cluster);
    if (otherReboot !== undefined) return otherReboot;
    const message = `${reason}. To reboot the group: ${approvalCommand(plan, facts)} ` +
      `(${describePlan(plan)})`;
    return { ...wait("CompleteOutage", message), plan };
  }
  return rebootWhenReady(facts, outage, decideRebootAction(facts, { local, outage, plan }));
}

// A member that returns during another member's reboot offers no plan of its own. Approving it would
// not stop MySQL Shell, so the group would lose the transactions that the new plan promises to keep.
function waitForOtherReboot(facts: Facts, { lastPlan }: ClusterFacts): AgentAction | undefined {
  if (lastPlan?.action !== "RestartGroup" || lastPlan.isCompleted) return undefined;
  const { hash, instance, seenAt = -Infinity } = lastPlan;
  const isSeedUp = facts.peers.some(({ address, reachable }) =>
    reachable && podNameOf(facts, address) === instance
  );
  if (!isSeedUp || facts.now - seenAt >= REBOOT_GRACE_MS) return undefined;
  return wait(
    "CompleteOutage",
    `${instance} has begun to reboot the group under the plan ${hash}. If that fails, this ` +
      "member offers a new plan within a minute",
  );
}

function describeLocalGtids(local: ServerWithData): string {
  return describeGtidSet(unionGtidSets(local.data.executed, local.data.received));
}
