// Pure: the next action for a server that is outside the group while the group has quorum: rejoin,
// join, or wait. The metadata says whether the server is a member. The GTID sets say whether it may
// safely join (see recovery/diverged.ts).

import { countTransactions, normaliseGtidSet } from "../../mysql/replication/gtid.ts";
import type { DataFacts } from "../../mysql/queries.ts";
import { type AgentAction, wait } from "./actions.ts";
import {
  decideWhenDiverged,
  listsAddress,
  resumeReclone,
  type ServerWithData,
  waitIfInOtherGroup,
  waitIfStillInGroupView,
} from "./recovery/diverged.ts";
import { waitForFitDonors } from "./recovery/repair.ts";
import {
  addressOf,
  type Facts,
  type GtidDifference,
  hasData,
  hasDataWithoutGtids,
  isInMetadata,
  ownMemberRow,
  primariesOf,
  type RunningServer,
  stateOf,
} from "./facts.ts";
import type { RunningGroup } from "./group.ts";

/**
 * A joining server that lacks more transactions than this is cloned. Incremental recovery applies
 * only 200 to 2,000 transactions a second.
 */
const CLONE_THRESHOLD = 100_000;
/**
 * An empty server is cloned if it lacks more transactions than this. The value is lower than
 * CLONE_THRESHOLD because a clone pays off sooner for an empty server. That server would otherwise
 * replay the group's entire binary log history, which is at least as large as the data.
 */
const EMPTY_SERVER_CLONE_THRESHOLD = 10_000;
/** How long the agent waits for MySQL's auto-rejoin after an expulsion. */
export const AUTO_REJOIN_TIMEOUT_MS = 30_000;
/** After this many failures of START GROUP_REPLICATION, MySQL Shell rejoins the server instead. */
const START_TRIES = 1;
/** After this many failed rejoins with MySQL Shell, the server is cloned. */
const REJOIN_TRIES = 3;

/** The next action for a server that is outside a running group. */
export function decideJoin(
  facts: Facts,
  local: ServerWithData,
  group: RunningGroup,
): AgentAction {
  return checkPreconditions(facts, local, group) ?? decideWhenDiverged(facts, local, group) ??
    joinOrRejoin(facts, local, group);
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
  const resumed = resumeReclone(facts, local, group);
  if (resumed !== undefined) return resumed;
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
  const action = isInMetadata(group.metadata, local.member.uuid)
    ? rejoin(facts, local, group)
    : join(facts, local, group);
  const clones = "method" in action && action.method === "clone";
  return (clones ? waitForFitDonors(facts, group) : undefined) ?? action;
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
  const canStart = sameGroup && relation?.purged === "" && relation.accountsCurrent;
  // If START GROUP_REPLICATION fails, the agent normally falls back to MySQL Shell's
  // "rejoin-instance". That action needs the API server. So while the API server is unavailable,
  // the agent keeps retrying START GROUP_REPLICATION.
  const triedStart = failed("start-group-replication") >= START_TRIES && cluster !== undefined;
  if (canStart && !triedStart) {
    return { type: "start-group-replication" };
  }
  const otherGroup = waitIfInOtherGroup(local, group);
  if (otherGroup !== undefined) return otherGroup;
  if (cluster === undefined) return waitForApiServer();
  if (group.primary === undefined) return waitForPrimary();
  // Clone if the needed binary logs are purged, or if rejoining keeps failing. The clone loses no
  // data, because a diverged server never reaches this point.
  const clone = relation?.purged !== "" || failed("rejoin-instance") >= REJOIN_TRIES;
  return {
    type: "rejoin-instance",
    via: group.primary,
    ...(clone ? { method: "clone" as const } : {}),
  };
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
  const { cluster, relation, self } = facts;
  if (cluster === undefined || relation === undefined) return waitForApiServer();
  if (cluster.bootstrap.at === undefined) {
    return wait("WaitingForPrimary", "waiting for instance 0 to finish creating the group");
  }
  if (self.ordinal >= cluster.members) return waitForRemoval(cluster.members);
  if (group.primary === undefined) return waitForPrimary();
  if (listsAddress(group.metadata, self.address)) {
    return { type: "remove-instance", via: group.primary };
  }
  return {
    type: "add-instance",
    via: group.primary,
    method: chooseRecoveryMethod(relation, local.data),
  };
}

function chooseRecoveryMethod(relation: GtidDifference, data: DataFacts): "clone" | "incremental" {
  const limit = hasData(data) ? CLONE_THRESHOLD : EMPTY_SERVER_CLONE_THRESHOLD;
  const isFarBehind = countTransactions(relation.missing) > limit;
  return relation.purged !== "" || isFarBehind ? "clone" : "incremental";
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
  // A member that is already running in the group cannot be cloned.
  return { type: "add-instance", via: contact.address, method: "incremental" };
}

function waitForApiServer(): AgentAction {
  return wait("ApiUnavailable", "the Cluster cannot be read from the API server");
}

function waitForPrimary(): AgentAction {
  return wait("WaitingForPrimary", "the group has no reachable primary");
}

/** Whether STOP GROUP_REPLICATION must run before the member can be started again. */
export function mustStopBeforeRejoin(local: RunningServer): boolean {
  return stateOf(local.member) === "ERROR" || ownMemberRow(local.member)?.state === "UNREACHABLE" ||
    local.data?.starting === "autoRejoin";
}
