// Pure: the next action for a server that is outside the group while the group has quorum: rejoin,
// join, or wait. The metadata says whether the server is a member. The GTID sets say whether it may
// safely join (see recovery/diverged.ts), and whether it must copy data first (see copy.ts).

import { normaliseGtidSet } from "../../mysql/replication/gtid.ts";
import { type AgentAction, wait, waitForApiServer, waitForPrimary } from "./actions.ts";
import { cloneOrWait, decideCopy } from "./copy.ts";
import { listIntactDonors, withoutDamageSymptoms } from "./recovery/damage.ts";
import {
  decideWhenDiverged,
  listsAddress,
  waitIfInOtherGroup,
  waitIfStillInGroupView,
} from "./recovery/diverged.ts";
import {
  addressOf,
  type Facts,
  hasDataWithoutGtids,
  isInMetadata,
  ownMemberRow,
  primariesOf,
  type RunningServer,
  type ServerWithData,
  stateOf,
} from "./facts.ts";
import type { RunningGroup } from "./group.ts";

/** How long the agent waits for MySQL's auto-rejoin after an expulsion. */
export const AUTO_REJOIN_TIMEOUT_MS = 30_000;
/** After this many failures of START GROUP_REPLICATION, MySQL Shell rejoins the server instead. */
const START_TRIES = 1;

/** The next action for a server that is outside a running group. */
export function decideJoin(
  facts: Facts,
  local: ServerWithData,
  group: RunningGroup,
): AgentAction {
  const isReplaceable = listIntactDonors(facts, local, group).length > 0;
  const server = isReplaceable ? withoutDamageSymptoms(local) : local;
  return checkPreconditions(facts, server, group) ?? decideWhenDiverged(facts, server, group) ??
    joinOrRejoin(facts, server, group);
}

function checkPreconditions(
  facts: Facts,
  local: ServerWithData,
  group: RunningGroup,
): AgentAction | undefined {
  const { cluster, relation, self } = facts;
  // The metadata is incomplete while the group is being created.
  if (group.metadata === undefined || group.metadata.clusters.length === 0) {
    return wait("WaitingForPrimary", "the group's metadata cannot be read yet");
  }
  const recorded = cluster?.bootstrap.groupName;
  if (recorded !== undefined && recorded !== group.groupName) {
    return wait(
      "SplitBrain",
      `the running group is ${group.groupName}, but this Cluster created ${recorded}. This ` +
        "member will not join it. Stop the servers of the wrong group",
    );
  }
  const names = group.metadata.clusters.map(({ name }) => name);
  if (!names.includes(self.clusterName)) {
    return wait("ForeignData", `the running group is another InnoDB Cluster: ${names.join(", ")}`);
  }
  if (local.data.awaitsClone) {
    return cluster !== undefined && self.ordinal >= cluster.members
      ? waitForRemoval(cluster.members)
      : cloneOrWait(facts, local, group);
  }
  if (hasDataWithoutGtids(local.data)) {
    return wait(
      "ForeignData",
      "the volume holds databases but no GTIDs. The agent will not overwrite them. Give the " +
        "member an empty volume, or move that data away",
    );
  }
  if (relation === undefined) {
    return wait(
      "WaitingForPeers",
      "this member's GTID set cannot be compared with the group's yet",
    );
  }
  return undefined;
}

function joinOrRejoin(facts: Facts, local: ServerWithData, group: RunningGroup): AgentAction {
  const waitForExpel = waitIfStillInGroupView(local, group, facts.self.address);
  if (waitForExpel !== undefined) return waitForExpel;
  return isInMetadata(group.metadata, local.member.uuid)
    ? rejoin(facts, local, group)
    : join(facts, local, group);
}

/** The next action for a server that is registered in the metadata. */
function rejoin(facts: Facts, local: ServerWithData, group: RunningGroup): AgentAction {
  const { cluster, history, now, relation } = facts;
  // The start time is not recorded yet if the auto-rejoin has only just begun.
  const { autoRejoinSince = now } = history;
  if (local.data.starting === "autoRejoin" && now - autoRejoinSince < AUTO_REJOIN_TIMEOUT_MS) {
    return wait("WaitingForView", "the server was expelled and is attempting an auto-rejoin");
  }
  if (cluster !== undefined && isBeingRemoved(facts, group)) return waitForRemoval(cluster.members);
  const failed = (type: string): number => history.failures[type] ?? 0;
  const sameGroup = local.data.groupName === group.groupName;
  if (cluster === undefined && missedReboot(facts, local, group)) {
    return wait(
      "ApiUnavailable",
      "the group was rebooted while this member was down. Before rejoining, the agent must check " +
        "status.recovery for discarded transactions, but the Cluster cannot be read from the API server",
    );
  }
  const first = waitIfInOtherGroup(local, group) ?? decideCopy(facts, local, group);
  if (first !== undefined) return first;
  // MySQL Shell rejoins the server if START GROUP_REPLICATION has failed, or if the server needs its
  // own recovery account back. That action needs the API server. So while the API server is
  // unavailable, the agent keeps trying START GROUP_REPLICATION. It also does so after MySQL Shell
  // has refused a table, because that statement checks none.
  const hasStartFailed = failed("start-group-replication") >= START_TRIES &&
    history.unsupportedTables === undefined;
  const needsShell = hasStartFailed || relation?.hasPeersAccount;
  if (sameGroup && relation?.accountsCurrent && !(needsShell && cluster !== undefined)) {
    return { type: "start-group-replication" };
  }
  if (cluster === undefined) return waitForApiServer();
  if (group.primary === undefined) return waitForPrimary();
  return { type: "rejoin-instance", via: group.primary };
}

/**
 * Whether this member should stay outside the group because a scale-down is removing it. It stays
 * outside only if all members that will remain are ONLINE. Otherwise the group still needs it.
 */
function isBeingRemoved({ cluster, self }: Facts, { online }: RunningGroup): boolean {
  const { members = 0 } = cluster ?? {};
  const isOnlineAt = (address: string) => online.some((peer) => peer.address === address);
  return members > 0 && self.ordinal >= members &&
    self.addresses.slice(0, members).every(isOnlineAt);
}

function waitForRemoval(members: number): AgentAction {
  return wait(
    "WaitingForPeers",
    `spec.members is ${members}: this instance is being removed by a scale-down`,
  );
}

/**
 * Whether the group was rebooted from complete outage while this server was away. The group's GTIDs
 * normally start with the group name or with group_replication_view_change_uuid. During a reboot,
 * the rebooting member writes GTIDs that start with its own server_uuid. So if this server lacks a
 * GTID that starts with neither of the two usual UUIDs, it has missed a reboot.
 */
function missedReboot({ relation }: Facts, local: ServerWithData, group: RunningGroup): boolean {
  const missing = normaliseGtidSet(relation?.missing ?? "");
  const isOfGroup = (part: string) =>
    part.startsWith(`${group.groupName}:`) || part.startsWith(`${local.data.viewUuid}:`);
  return missing !== "" && !missing.split(",").every(isOfGroup);
}

/**
 * The next action for a server that is not registered in the metadata. The metadata may still list
 * its address with an old server_uuid, if the Pod's volume was replaced.
 */
function join(facts: Facts, local: ServerWithData, group: RunningGroup): AgentAction {
  const { cluster, self } = facts;
  if (cluster === undefined) return waitForApiServer();
  if (cluster.bootstrap.at === undefined) {
    return wait("WaitingForPrimary", "waiting for instance 0 to finish creating the group");
  }
  if (self.ordinal >= cluster.members) return waitForRemoval(cluster.members);
  if (group.primary === undefined) return waitForPrimary();
  if (listsAddress(group.metadata, self.address)) {
    return { type: "remove-instance", via: group.primary };
  }
  return decideCopy(facts, local, group) ?? { type: "add-instance", via: group.primary };
}

/**
 * The next action for a server that is ONLINE but not in the metadata, which happens when
 * "add-instance" is interrupted.
 */
export function decideWhenNotInMetadata(facts: Facts): AgentAction {
  const { cluster, local, self } = facts;
  if (local.server !== "up") return { type: "idle" };
  if (cluster === undefined) return waitForApiServer();
  if (cluster.bootstrap.at === undefined) {
    return wait("WaitingForPrimary", "instance 0 has not finished creating the group yet");
  }
  // A scale-down has removed this member from the metadata, so leave the group. This happens if the
  // member rejoined before its agent saw the reduced spec.members.
  if (cluster.members > 0 && self.ordinal >= cluster.members) return { type: "leave-group" };
  const primary = primariesOf(local.member)[0];
  // Choose the peer to which MySQL Shell connects in order to add this server. That is normally the
  // primary. If this server has itself been elected primary, any other ONLINE member will do.
  const elected = primary?.uuid === local.member.uuid;
  const contact = facts.peers.find((peer) =>
    peer.reachable && stateOf(peer.member) === "ONLINE" &&
    (elected || (primary && peer.address === addressOf(primary)))
  );
  if (primary === undefined || contact?.reachable !== true) return waitForPrimary();
  // If the peer's metadata already lists this server, no action is needed. The local copy of the
  // metadata is only lagging.
  if (isInMetadata(contact.data.metadata, local.member.uuid)) {
    return { type: "steady" };
  }
  if (contact.data.metadata?.clusters.some(({ name }) => name === self.clusterName) !== true) {
    return wait("ForeignData", "the group's metadata was dropped, or belongs to another Cluster");
  }
  // After an interrupted rejoin, the metadata can still list this address with an old server_uuid,
  // from before the Pod's volume was replaced. Remove that entry, because MySQL Shell refuses to
  // add this server while it exists.
  if (listsAddress(contact.data.metadata, self.address)) {
    return { type: "remove-instance", via: contact.address };
  }
  return { type: "add-instance", via: contact.address };
}

/** Whether STOP GROUP_REPLICATION must run before the member can be started again. */
export function mustStopBeforeRejoin(local: RunningServer): boolean {
  return stateOf(local.member) === "ERROR" || ownMemberRow(local.member)?.state === "UNREACHABLE" ||
    local.data?.starting === "autoRejoin";
}
