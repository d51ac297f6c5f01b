// Pure: the next action when no group with quorum is reachable. If the group was never created, the
// member with ordinal 0 creates it. Otherwise recovery/reboot.ts decides.
//
// The agent creates the group in three steps:
//   1. It records in `status.bootstrap` which server is about to create the group.
//   2. It creates the group.
//   3. It sets `status.bootstrap.at`. From then on, no agent creates another group.
//
// Before step 3, no client is routed to the group and no member joins it. So the agent can safely
// undo an interrupted creation and try again. Undoing it keeps any data restored from a backup.

import { GROUP_ANNOTATION } from "../../api/labels.ts";
import { describeGtidSet } from "../../mysql/replication/gtid.ts";
import { type AgentAction, wait } from "./actions.ts";
import { podNameOf } from "./recovery/outage.ts";
import { decideOutageAction } from "./recovery/reboot.ts";
import {
  type ClusterFacts,
  type Facts,
  hasData,
  isInMetadata,
  type ServerWithData,
  stateOf,
} from "./facts.ts";

/** The next action while no reachable member is ONLINE with quorum. */
export function decideWhenNoGroupRuns(facts: Facts, local: ServerWithData): AgentAction {
  const { cluster } = facts;
  if (cluster === undefined) {
    return wait(
      "ApiUnavailable",
      "no reachable member has quorum, and the Cluster cannot be read from the API server",
    );
  }
  if (cluster.bootstrap.at !== undefined) return decideOutageAction(facts, local, cluster);
  const retained = retainedGroups(facts, local, cluster);
  if (cluster.earlierGroup !== undefined) return decideAfterRecreation(facts, local, retained);
  if (retained.size > 0) return adoptRetainedGroup(facts, retained);
  if (facts.self.ordinal !== 0) return waitForBootstrap(local);
  return decideCreate(facts, local, cluster);
}

/** Delays the record of a group while an earlier Cluster's approval could apply to that group. */
export function holdAdoption(action: AgentAction, { cluster }: Facts): AgentAction {
  const waivers = cluster?.inheritedWaivers ?? [];
  if (action.type !== "record-bootstrap" || waivers.length === 0) return action;
  return wait(
    "WaitingForPeers",
    `an earlier Cluster has left the annotations ${waivers.join(", ")}. The data is adopted once ` +
      "the operator has removed them. If the operator does not run, remove them yourself",
  );
}

/** By the name of a replication group, the Pods whose volumes have its data. */
type RetainedGroups = ReadonlyMap<string, readonly string[]>;

// A recreated Cluster never creates a group. Its volumes may come from different moments, and their
// claims may be newer than the Cluster, so only the servers can say what the volumes hold.
function decideAfterRecreation(
  facts: Facts,
  local: ServerWithData,
  retained: RetainedGroups,
): AgentAction {
  const { cluster, peers, self } = facts;
  const silent = self.addresses.slice(0, cluster?.members).filter((address) =>
    address !== self.address && !peers.some((peer) => peer.reachable && peer.address === address)
  ).map((address) => podNameOf(facts, address));
  if (silent.length > 0) {
    return wait(
      "WaitingForPeers",
      `this Cluster was recreated, and the newest data may be on ${silent.join(", ")}, which ` +
        "this member does not reach. If such a member cannot start, delete its volume claim and Pod",
    );
  }
  if (retained.size > 0) return adoptRetainedGroup(facts, retained);
  return wait(
    hasData(local.data) ? "ForeignData" : "DataLost",
    `this Cluster was recreated, but no volume has the data of its group ${cluster?.earlierGroup}. ` +
      "Restore the volumes, or load a backup with a Restore. To start a new Cluster, empty or " +
      `from spec.initFrom, remove the Cluster's annotation ${GROUP_ANNOTATION}`,
  );
}

// Returns the replication groups whose data is on retained volumes. A retained volume is left over
// from a deleted Cluster of the same name.
//
// Returns none once this Cluster has started to create its own group, which sets
// status.bootstrap.serverUuid. A group found on the volumes could then be that new group.
function retainedGroups(
  facts: Facts,
  local: ServerWithData,
  cluster: ClusterFacts,
): RetainedGroups {
  const groups = new Map<string, string[]>();
  if (cluster.bootstrap.serverUuid !== undefined) return groups;
  const own = { ...local, address: facts.self.address };
  for (const { address, data, member } of [own, ...facts.peers.filter((peer) => peer.reachable)]) {
    if (!isInMetadata(data.metadata, member.uuid)) continue;
    for (const { groupName, name } of data.metadata?.clusters ?? []) {
      if (name !== facts.self.clusterName) continue;
      groups.set(groupName, [...groups.get(groupName) ?? [], podNameOf(facts, address)].sort());
    }
  }
  return groups;
}

// Adopts the group found on volumes that were retained from a deleted Cluster. Recording the group
// in status.bootstrap stops the agents from creating a new one. They reboot the adopted group
// instead, as they would after a complete outage.
function adoptRetainedGroup(
  { cluster, self }: Facts,
  retained: RetainedGroups,
): AgentAction {
  const [groupName = ""] = retained.keys();
  if (retained.size > 1) {
    const groups = [...retained].map(([name, pods]) => {
      const note = name === cluster?.earlierGroup ? ", which the Cluster last recorded," : "";
      return `${name}${note} on ${pods.join(" and ")}`;
    });
    return wait(
      "SplitBrain",
      `the volumes hold data of several replication groups: ${groups.sort().join("; ")}` +
        ". The agent leaves them unchanged. Delete the volume claims and Pods of the unwanted groups",
    );
  }
  if (self.ordinal === 0) return { type: "record-bootstrap", groupName };
  return wait(
    "WaitingForPrimary",
    "the volumes hold data of an earlier Cluster of this name; instance 0 will adopt that data",
  );
}

function waitForBootstrap(local: ServerWithData): AgentAction {
  if (hasData(local.data)) {
    return wait(
      "ForeignData",
      `the volume holds data (${describeGtidSet(local.data.executed)}) although this Cluster has ` +
        "no group yet. The agent will not overwrite it. Give the member an empty volume",
    );
  }
  return wait("WaitingForPrimary", "waiting for the first instance to create the group");
}

function decideCreate(facts: Facts, local: ServerWithData, cluster: ClusterFacts): AgentAction {
  const hasOwnIntent = cluster.bootstrap.serverUuid === local.member.uuid;
  // If the server's GTID set equals the backup's, nothing was written after the restore.
  const isRestored = facts.restored !== undefined && facts.restored === local.data.executed;
  if (hasData(local.data) && !hasOwnIntent && !isRestored) {
    return wait(
      "ForeignData",
      `the volume holds data (${describeGtidSet(local.data.executed)}) that this Cluster did not ` +
        "write, probably from an earlier Cluster of this name. The agent will not overwrite it " +
        "or create a group on it",
    );
  }
  if (cluster.startsFromBackup && !hasOwnIntent && !isRestored) {
    return wait(
      "DataLost",
      "this Cluster is initialised from a backup, but the restored data is no longer on the " +
        "first member's volume. The agent will not create an empty group instead. Load the " +
        "backup again with a Restore",
    );
  }
  const blocking = facts.claims === undefined
    ? undefined
    : facts.claims.filter((claim) => claim.mayHoldData && !isKnownEmpty(facts, claim.address));
  if (blocking === undefined) {
    return wait("WaitingForPeers", "the other members' volumes have not been checked for data yet");
  }
  if (blocking.length > 0) {
    const names = blocking.map(({ address }) => address).join(", ");
    return wait(
      "WaitingForPeers",
      `the volumes of ${names} may hold data of an earlier Cluster; the agent will create the ` +
        "group only after it has connected to those servers and found them empty",
    );
  }
  // A replaced Pod may still reach the API server. If it overwrote the new Pod's intent, the new Pod
  // could no longer undo its own interrupted creation.
  const replacesIntent = cluster.bootstrap.serverUuid !== undefined && !hasOwnIntent;
  if (replacesIntent && facts.uuidAtOwnAddress !== local.member.uuid) {
    return wait(
      "WaitingForPeers",
      "another server began to create the group; the agent will take over once its own server " +
        `answers at ${facts.self.address}`,
    );
  }
  const hasLeftovers = hasData(local.data) || local.data.creating ||
    stateOf(local.member) !== "OFFLINE";
  return { type: "create-cluster", startOver: hasOwnIntent && hasLeftovers };
}

function isKnownEmpty(facts: Facts, address: string): boolean {
  const peer = facts.peers.find((peer) => peer.address === address);
  return peer?.reachable === true && !hasData(peer.data);
}
