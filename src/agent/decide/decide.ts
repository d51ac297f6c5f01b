// Pure: chooses exactly one action from the observed facts. `decideByState` is an ordered list of
// checks. It continues in steady.ts (the member is healthy), join.ts (the server is outside a
// running group) or bootstrap.ts (no group is running).
//
// Three rules protect the data at every step: if a fact is unknown, the agent waits; it never acts
// on an observation older than MAX_AGE_MS; and it discards no transaction without the user's
// consent.

import { type AgentAction, hasSideEffects, isMaintenance, wait } from "./actions.ts";
import { decideWithoutGroup } from "./bootstrap.ts";
import { withDiskProblem } from "./disk.ts";
import { decideJoin, decideUnregistered } from "./join.ts";
import { describeFailure } from "./remedy.ts";
import { decideSteady } from "./steady.ts";
import {
  type Facts,
  hasQuorum,
  isRegistered,
  type LocalView,
  MAX_AGE_MS,
  ownRow,
  stateOf,
  type UpView,
} from "./facts.ts";
import { evaluateGroup } from "./group.ts";

/** The next action for this instance. */
export function decide(facts: Facts): AgentAction {
  return withDiskProblem(withBackoff(decideByState(facts), facts), facts);
}

/** Replaces the action by a wait while the backoff from the last failure lasts. */
function withBackoff(action: AgentAction, facts: Facts): AgentAction {
  const { history, now } = facts;
  const tooEarly = hasSideEffects(action) && now < history.retryAt;
  if (!tooEarly) return action;
  return isMaintenance(action)
    ? { type: "steady", postponed: true }
    : wait("ActionFailed", describeFailure(action.type, facts));
}

/** Ordered checks: the first that returns an action decides. */
function decideByState(facts: Facts): AgentAction {
  const { local } = facts;
  if (facts.now - local.at > MAX_AGE_MS) return observationIsOld();
  if (local.server !== "up") return serverDoesNotAnswer(local);
  return clusterIsPausedOrDeleted(facts) ??
    podWasReplaced(facts, local) ??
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

/** MySQL error with which the old primary rejects every table access during a switchover. */
const SWITCHOVER_ERRNO = 4094;
/** max_connections or max_user_connections is reached. */
const CONNECTION_LIMIT_ERRNOS = [1040, 1203];

function serverDoesNotAnswer(local: Exclude<LocalView, UpView>): AgentAction {
  const { detail, errno = 0, isSlow, server } = local;
  if (isSlow) {
    return wait(
      "ServerSlow",
      "mysqld runs but does not answer the agent in time. Check the load on its node, and the CPU " +
        "and memory in spec.resources",
    );
  }
  if (CONNECTION_LIMIT_ERRNOS.includes(errno)) {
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
      return wait("ServerDown", "mysqld is not running; its container will restart it");
    case "unusable":
      if (errno === SWITCHOVER_ERRNO) {
        return wait("WaitingForPrimary", "a switchover to another member is in progress");
      }
      return wait("IncompatibleServer", `mysqld answers, but the agent cannot log in: ${detail}`);
  }
}

function clusterIsPausedOrDeleted({ cluster }: Facts): AgentAction | undefined {
  return cluster?.paused === true || cluster?.deleting === true ? { type: "idle" } : undefined;
}

// MySQL Shell connects by DNS name. Called from a replaced Pod, it would act on the new Pod's
// server and might clone over it.
function podWasReplaced(
  { uuidAtOwnAddress, self }: Facts,
  { member }: UpView,
): AgentAction | undefined {
  if (uuidAtOwnAddress === undefined || uuidAtOwnAddress === member.uuid) return undefined;
  return wait(
    "Replaced",
    `${self.address} resolves to another server (${uuidAtOwnAddress}): this Pod was replaced, ` +
      "so its agent no longer acts. Delete this Pod",
  );
}

function memberIsRecovering({ member }: UpView): AgentAction | undefined {
  switch (stateOf(member)) {
    case "RECOVERING":
      return wait("Recovering", "the member is catching up with the group");
    case "UNREACHABLE":
      return wait("WaitingForView", "the member is UNREACHABLE; the group may expel it");
    default:
      return undefined;
  }
}

function memberWasExpelled({ member }: UpView): AgentAction | undefined {
  if (stateOf(member) !== "ONLINE" || member.expelledIn === undefined) return undefined;
  return wait(
    "WaitingForView",
    `the group has expelled this member (view ${member.expelledIn}), but its server has not ` +
      "noticed yet. It refuses clients and will rejoin once it notices",
  );
}

function majorityIsUnreachable({ member }: UpView): AgentAction | undefined {
  if (stateOf(member) !== "ONLINE" || hasQuorum(member)) return undefined;
  const unreachable = member.members.filter(({ state }) => state === "UNREACHABLE");
  return wait(
    "NoQuorum",
    `this member cannot reach the majority (${
      unreachable.map(({ host }) => host).join(", ")
    }). Commits ` +
      "block until quorum returns, or until this member times out and becomes read-only",
  );
}

// Ordinal 0 is ONLINE, but status.bootstrap does not record the group. Its creation was
// interrupted, so the agent either records it or starts over.
function creationIsNotRecorded(facts: Facts, local: UpView): AgentAction | undefined {
  const { cluster, self } = facts;
  const { data, member } = local;
  // The data is re-read after every view change. Without it, nothing is judged to be missing.
  if (stateOf(member) !== "ONLINE" || data === undefined) return undefined;
  if (self.ordinal !== 0 || cluster === undefined || cluster.bootstrap.at !== undefined) {
    return undefined;
  }
  const complete = isRegistered(data.metadata, member.uuid) && !data.creating &&
    data.groupName !== "" &&
    data.metadata?.clusters.some(({ name }) => name === self.clusterName) === true;
  if (complete) return { type: "record-bootstrap", groupName: data.groupName };
  const { members, uuid } = member;
  const intended = cluster.bootstrap.serverUuid === uuid;
  if (intended && members.length === 1) return { type: "create-cluster", startOver: true };
  return wait(
    "ForeignData",
    "this server is in a group that this Cluster did not record and that its metadata does not " +
      "describe. The agent leaves it unchanged. Remove the server from that group, or give it " +
      "an empty volume",
  );
}

function metadataLacksMember(facts: Facts, { data, member }: UpView): AgentAction | undefined {
  if (stateOf(member) !== "ONLINE" || data === undefined) return undefined;
  return isRegistered(data.metadata, member.uuid) ? undefined : decideUnregistered(facts);
}

function memberIsHealthy(facts: Facts, local: UpView): AgentAction | undefined {
  return stateOf(local.member) === "ONLINE" ? decideSteady(facts, local) : undefined;
}

// The state is OFFLINE, ERROR, or an unknown one from a newer MySQL version.
function serverIsOutsideGroup(facts: Facts, local: UpView): AgentAction {
  const { data } = local;
  if (data === undefined) return wait("ServerStarting", "the server's data has not been read yet");
  if (data.starting === "atBoot") return wait("Recovering", "Group Replication is starting");
  const group = evaluateGroup(facts);
  switch (group.type) {
    case "split":
      return wait("SplitBrain", group.message);
    case "group":
      return decideJoin(facts, { ...local, data }, group);
    case "none":
      return decideWithoutGroup(facts, { ...local, data });
  }
}

/**
 * Whether the decision needs the peers and the Cluster. A healthy member queries only the local
 * server.
 */
export function needsPeers(facts: Pick<Facts, "local">, recorded: boolean): boolean {
  const { local } = facts;
  if (local.server !== "up") return false;
  const row = ownRow(local.member);
  if (row?.state === "RECOVERING") return false;
  if (row?.state !== "ONLINE" || !recorded) return true;
  return local.data !== undefined && !isRegistered(local.data.metadata, local.member.uuid);
}
