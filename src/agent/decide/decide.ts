// Pure: from what is known to exactly one action. The ladder (`decideAlone`) names each situation; a member that is
// well goes on in decide/steady.ts, a server outside in decide/join.ts (there is a group) or decide/bootstrap.ts
// (there is none).
//
// Rules for every step: what is not known is waited for; nothing is done on an observation older than
// MAX_AGE_MS; no step discards a transaction. Why this matters: whatever is guessed here is data lost there.

import { type AgentAction, isChore, isEffect, wait } from "./actions.ts";
import { decideWithoutGroup } from "./bootstrap.ts";
import { besideDisk } from "./disk.ts";
import { decideMember, decideUnregistered } from "./join.ts";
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

/** The one thing to do about this instance now. */
export function decide(facts: Facts): AgentAction {
  return besideDisk(afterFailure(decideAlone(facts), facts), facts);
}

/** After a failure nothing is tried again before its time. */
function afterFailure(action: AgentAction, facts: Facts): AgentAction {
  const { history, now } = facts;
  const tooEarly = isEffect(action) && now < history.retryAt;
  if (!tooEarly) return action;
  return isChore(action)
    ? { type: "steady", postponed: true }
    : wait("ActionFailed", describeFailure(action.type, facts));
}

/** The ladder: the first of these situations that is there decides. */
function decideAlone(facts: Facts): AgentAction {
  const { local } = facts;
  if (facts.now - local.at > MAX_AGE_MS) return observationIsOld();
  if (local.server !== "up") return serverDoesNotAnswer(local);
  return clusterIsPausedOrDeleted(facts) ??
    podWasReplaced(facts, local) ??
    memberIsRecovering(local) ??
    groupWentOnWithoutMember(local) ??
    majorityIsUnreachable(local) ??
    creationIsNotRecorded(facts, local) ??
    metadataLacksMember(facts, local) ??
    memberIsWell(facts, local) ??
    serverIsOutside(facts, local);
}

function observationIsOld(): AgentAction {
  return wait("ServerDown", "mysqld has not answered lately; it is asked again");
}

/** While another member becomes the primary, the one before refuses every look at a table. */
const HANDING_OVER = 4094;
/** max_connections or max_user_connections is reached. */
const NO_CONNECTION_FREE = [1040, 1203];

function serverDoesNotAnswer(local: Exclude<LocalView, UpView>): AgentAction {
  const { detail, errno = 0, isSlow, server } = local;
  if (isSlow) {
    return wait(
      "ServerSlow",
      "mysqld runs but does not answer the agent in time. Check the load on its node, and the CPU " +
        "and memory in spec.resources",
    );
  }
  if (NO_CONNECTION_FREE.includes(errno)) {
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
      return wait("ServerDown", "mysqld does not run; its container starts it again");
    case "unusable":
      if (errno === HANDING_OVER) return wait("WaitingForPrimary", "it hands its role over");
      return wait("IncompatibleServer", `mysqld answers, but the agent cannot log in: ${detail}`);
  }
}

function clusterIsPausedOrDeleted({ cluster }: Facts): AgentAction | undefined {
  return cluster?.paused === true || cluster?.deleting === true ? { type: "idle" } : undefined;
}

// MySQL Shell is given names: it would work on the other server, and clone it.
function podWasReplaced({ named, self }: Facts, { member }: UpView): AgentAction | undefined {
  if (named === undefined || named === member.uuid) return undefined;
  return wait(
    "Replaced",
    `${self.address} leads to another server (${named}): this Pod was replaced and must not act any more. Delete it`,
  );
}

function memberIsRecovering({ member }: UpView): AgentAction | undefined {
  switch (stateOf(member)) {
    case "RECOVERING":
      return wait("Recovering", "the member is catching up with the group");
    case "UNREACHABLE":
      return wait("WaitingForView", "the group is deciding about this member");
    default:
      return undefined;
  }
}

function groupWentOnWithoutMember({ member }: UpView): AgentAction | undefined {
  if (stateOf(member) !== "ONLINE" || member.expelledIn === undefined) return undefined;
  return wait(
    "WaitingForView",
    `the group went on without this member (view ${member.expelledIn}), which its server does not know yet; it lets ` +
      "no clients in, and comes back as soon as it has noticed",
  );
}

function majorityIsUnreachable({ member }: UpView): AgentAction | undefined {
  if (stateOf(member) !== "ONLINE" || hasQuorum(member)) return undefined;
  const lost = member.members.filter(({ state }) => state === "UNREACHABLE");
  return wait(
    "NoQuorum",
    `this member cannot reach the majority (${lost.map(({ host }) => host).join(", ")}); nothing ` +
      "is acknowledged until it is back, or until this member gives up and turns read-only",
  );
}

// ONLINE in a group whose creation is not recorded: it is ours to finish, or to take back.
function creationIsNotRecorded(facts: Facts, local: UpView): AgentAction | undefined {
  const { cluster, self } = facts;
  const { data, member } = local;
  // Data is read again after every change of the view; until then nothing can be missing.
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
      "describe; nothing is changed. Remove the server from that group, or give it an empty volume",
  );
}

function metadataLacksMember(facts: Facts, { data, member }: UpView): AgentAction | undefined {
  if (stateOf(member) !== "ONLINE" || data === undefined) return undefined;
  return isRegistered(data.metadata, member.uuid) ? undefined : decideUnregistered(facts);
}

function memberIsWell(facts: Facts, local: UpView): AgentAction | undefined {
  return stateOf(local.member) === "ONLINE" ? decideSteady(facts, local) : undefined;
}

// OFFLINE, ERROR, or a word of a newer server.
function serverIsOutside(facts: Facts, local: UpView): AgentAction {
  const { data } = local;
  if (data === undefined) return wait("ServerStarting", "the server's data has not been read yet");
  if (data.starting === "atBoot") return wait("Recovering", "Group Replication is starting");
  const group = evaluateGroup(facts);
  switch (group.type) {
    case "split":
      return wait("SplitBrain", group.message);
    case "group":
      return decideMember(facts, { ...local, data }, group);
    case "none":
      return decideWithoutGroup(facts, { ...local, data });
  }
}

/** Whether the decision needs the peers and the Cluster; a steady member asks only its own server. */
export function needsMore(facts: Pick<Facts, "local">, recorded: boolean): boolean {
  const { local } = facts;
  if (local.server !== "up") return false;
  const own = ownRow(local.member);
  if (own?.state === "RECOVERING") return false;
  if (own?.state !== "ONLINE" || !recorded) return true;
  return local.data !== undefined && !isRegistered(local.data.metadata, local.member.uuid);
}
