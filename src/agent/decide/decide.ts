// Pure: chooses exactly one action from the observed state. `decideByState` is an ordered list of
// checks. The decision continues in steady.ts (the member is healthy), join.ts (the server is
// outside a running group) or bootstrap.ts (no group is running).
//
// Three rules protect the data at every step:
//   1. If information that the decision needs is missing, the agent waits.
//   2. The agent never acts on an observation older than MAX_OBSERVATION_AGE_MS.
//   3. The agent discards transactions only with the user's consent.

import { ER_SWITCHOVER_IN_PROGRESS, isConnectionLimitError } from "../../mysql/sql-error.ts";
import { type AgentAction, hasSideEffects, isMaintenanceAction, wait } from "./actions.ts";
import { decideWhenNoGroupRuns, holdAdoption } from "./bootstrap.ts";
import { decideUnfinishedCopy } from "./copy.ts";
import { overrideOnDiskProblem } from "./disk.ts";
import { decideJoin, decideWhenNotInMetadata } from "./join.ts";
import { overrideOnDamagedMetadata } from "./recovery/metadata.ts";
import { describeActionFailure } from "./remedy.ts";
import { decideWhenHealthy } from "./steady.ts";
import { yieldToTakeOver } from "./take-over.ts";
import {
  type Facts,
  findLastingError,
  hasQuorum,
  isInMetadata,
  type LocalServerState,
  MAX_OBSERVATION_AGE_MS,
  ownMemberRow,
  type RunningServer,
  stateOf,
} from "./facts.ts";
import { findRunningGroup } from "./group.ts";

/** The next action for this instance. */
export function decide(facts: Facts): AgentAction {
  const action = overrideOnDamagedMetadata(holdAdoption(decideByState(facts), facts), facts);
  return overrideOnDiskProblem(withBackoff(action, facts), facts);
}

/** Postpones the action until the backoff delay after the last failed action has passed. */
function withBackoff(action: AgentAction, facts: Facts): AgentAction {
  const { history, now } = facts;
  const tooEarly = hasSideEffects(action) && now < history.retryAt;
  if (!tooEarly) return action;
  return isMaintenanceAction(action)
    ? { type: "steady", postponed: true }
    : wait("ActionFailed", describeActionFailure(action.type, facts));
}

/** Runs the checks below in order, and returns the first action that a check produces. */
function decideByState(facts: Facts): AgentAction {
  const { local } = facts;
  if (local.server !== "up") return serverDoesNotAnswer(local);
  if (facts.now - local.at > MAX_OBSERVATION_AGE_MS) return observationIsOld();
  return clusterIsPausedOrDeleted(facts) ??
    podWasReplaced(facts, local) ??
    recoveryHasFailed(local) ??
    memberIsRecovering(local) ??
    memberWasExpelled(local) ??
    majorityIsUnreachable(local) ??
    creationIsNotRecorded(facts, local) ??
    metadataLacksMember(facts, local) ??
    memberIsHealthy(facts, local) ??
    serverIsOutsideGroup(facts, local);
}

function observationIsOld(): AgentAction {
  return wait("ServerDown", "mysqld has not answered recently; the agent keeps checking");
}

function serverDoesNotAnswer(local: Exclude<LocalServerState, RunningServer>): AgentAction {
  const { detail, errno, isSlow, server } = local;
  if (isSlow) {
    return wait(
      "ServerSlow",
      "mysqld runs but does not answer the agent in time. Check the load on its node and its " +
        "volume, and the CPU and memory in spec.resources",
    );
  }
  if (isConnectionLimitError(errno)) {
    return wait(
      "TooManyConnections",
      "mysqld has no free connection for the agent. Close client connections, or raise " +
        "max_connections in spec.mysqld",
    );
  }
  switch (server) {
    case "starting":
      return wait("ServerStarting", "mysqld is starting");
    case "down":
      return wait("ServerDown", "mysqld is not running; it will be restarted automatically");
    case "unusable":
      if (errno === ER_SWITCHOVER_IN_PROGRESS) {
        return wait("WaitingForPrimary", "a switchover to another member is in progress");
      }
      return wait("IncompatibleServer", `mysqld answers, but the agent cannot log in: ${detail}`);
  }
}

function clusterIsPausedOrDeleted({ cluster }: Facts): AgentAction | undefined {
  // A new group takes its settings and its role as a site from the spec, which must be current.
  const awaitsSpec = cluster?.invalidSpec !== undefined && cluster.bootstrap.at === undefined;
  return cluster?.paused === true || cluster?.deleting === true || awaitsSpec
    ? { type: "idle" }
    : undefined;
}

// The agent stops acting once its Pod has been replaced by a new Pod of the same name. MySQL Shell
// connects by DNS name, so MySQL Shell would reach the new Pod's server and might overwrite that
// server's data with a clone.
function podWasReplaced(
  { uuidAtOwnAddress, self }: Facts,
  { member }: RunningServer,
): AgentAction | undefined {
  if (uuidAtOwnAddress === undefined || uuidAtOwnAddress === member.uuid) return undefined;
  return wait(
    "Replaced",
    `${self.address} resolves to another server (${uuidAtOwnAddress}): this Pod was replaced, ` +
      "so its agent no longer acts. Delete this Pod",
  );
}

// MySQL would retry the transaction for ten minutes, while the member counts for the quorum. A
// member that leaves next to an unreachable one could take that quorum with it.
function recoveryHasFailed(local: RunningServer): AgentAction | undefined {
  const { member } = local;
  if (stateOf(member) !== "RECOVERING" || findLastingError(local) === "") return undefined;
  return member.members.some((row) => row.state === "UNREACHABLE")
    ? undefined
    : { type: "leave-group" };
}

function memberIsRecovering({ member }: RunningServer): AgentAction | undefined {
  switch (stateOf(member)) {
    case "RECOVERING":
      return wait("Recovering", "the member is catching up with the group");
    case "UNREACHABLE":
      return wait("WaitingForView", "the member is UNREACHABLE; the group may expel it");
    default:
      return undefined;
  }
}

function memberWasExpelled({ member }: RunningServer): AgentAction | undefined {
  if (stateOf(member) !== "ONLINE" || member.expelledIn === undefined) return undefined;
  return wait(
    "WaitingForView",
    `the group has expelled this member (view ${member.expelledIn}), but its server has not ` +
      "noticed yet. The server refuses clients, and will rejoin once it detects the expulsion",
  );
}

function majorityIsUnreachable({ member }: RunningServer): AgentAction | undefined {
  if (stateOf(member) !== "ONLINE" || hasQuorum(member)) return undefined;
  const unreachable = member.members.filter(({ state }) => state === "UNREACHABLE");
  return wait(
    "NoQuorum",
    `this member cannot reach the majority (unreachable: ${
      unreachable.map(({ host }) => host).join(", ")
    }). Commits ` +
      "block until quorum returns, or until this member times out and becomes read-only",
  );
}

// Handles an interrupted creation of the group: the member with ordinal 0 is ONLINE, but
// status.bootstrap does not record the group yet. If the InnoDB Cluster metadata is complete, the
// agent records the group. Otherwise it creates the group again.
function creationIsNotRecorded(facts: Facts, local: RunningServer): AgentAction | undefined {
  const { cluster, self } = facts;
  const { data, member } = local;
  // `data` holds the InnoDB Cluster metadata, and is undefined until that has been read.
  if (stateOf(member) !== "ONLINE" || data === undefined) return undefined;
  if (self.ordinal !== 0 || cluster === undefined || cluster.bootstrap.at !== undefined) {
    return undefined;
  }
  const complete = isInMetadata(data.metadata, member.uuid) && !data.creating &&
    data.groupName !== "" &&
    data.metadata?.clusters.some(({ name }) => name === self.clusterName) === true;
  if (complete) return { type: "record-bootstrap", groupName: data.groupName };
  const { members, uuid } = member;
  const intended = cluster.bootstrap.serverUuid === uuid;
  if (intended && members.length === 1) return { type: "create-cluster", startOver: true };
  return wait(
    "ForeignData",
    "this server is in an unknown replication group: status.bootstrap does not record the group. " +
      "The agent leaves the server unchanged. Remove the server from that group, or give it " +
      "an empty volume",
  );
}

function metadataLacksMember(
  facts: Facts,
  { data, member }: RunningServer,
): AgentAction | undefined {
  if (stateOf(member) !== "ONLINE" || data === undefined) return undefined;
  return isInMetadata(data.metadata, member.uuid) ? undefined : decideWhenNotInMetadata(facts);
}

function memberIsHealthy(facts: Facts, local: RunningServer): AgentAction | undefined {
  return stateOf(local.member) === "ONLINE" ? decideWhenHealthy(facts, local) : undefined;
}

// Handles a server whose member state is OFFLINE, ERROR, or a state added by a newer MySQL version.
function serverIsOutsideGroup(facts: Facts, local: RunningServer): AgentAction {
  const { data } = local;
  if (data === undefined) {
    return wait("ServerStarting", "the server's GTIDs have not been read yet");
  }
  if (data.starting === "atBoot") return wait("Recovering", "Group Replication is starting");
  const group = findRunningGroup(facts);
  const unfinished = decideUnfinishedCopy({ ...local, data }, group);
  if (unfinished !== undefined) return unfinished;
  switch (group.type) {
    case "split":
      return wait("SplitBrain", group.message);
    case "group":
      return yieldToTakeOver(decideJoin(facts, { ...local, data }, group), facts, group);
    case "none":
      return decideWhenNoGroupRuns(facts, { ...local, data });
  }
}

/**
 * Whether the agent must query the peers and the Cluster before it decides. The agent of a healthy
 * member queries only the local server, unless that is damaged.
 */
export function mustQueryPeers(facts: Pick<Facts, "local">, recorded: boolean): boolean {
  const { local } = facts;
  if (local.server !== "up") return false;
  const row = ownMemberRow(local.member);
  if (row?.state === "RECOVERING") return false;
  if (row?.state !== "ONLINE" || !recorded || local.data?.damage !== undefined) return true;
  return local.data !== undefined && !isInMetadata(local.data.metadata, local.member.uuid);
}
