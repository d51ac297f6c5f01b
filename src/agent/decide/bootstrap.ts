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

import { describeGtidSet } from "../../mysql/replication/gtid.ts";
import { type AgentAction, wait } from "./actions.ts";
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
  if (retained.length > 0) return adoptRetainedGroup(facts, retained);
  if (facts.self.ordinal !== 0) return waitForBootstrap(local);
  return decideCreate(facts, local, cluster);
}

// Returns the names of the replication groups whose data is on retained volumes. A retained volume
// is left over from a deleted Cluster of the same name.
//
// Returns an empty list once this Cluster has started to create its own group, which sets
// status.bootstrap.serverUuid. A group found on the volumes could then be that new group.
function retainedGroups(facts: Facts, local: ServerWithData, cluster: ClusterFacts): string[] {
  if (cluster.bootstrap.serverUuid !== undefined) return [];
  const servers = [local, ...facts.peers.filter((peer) => peer.reachable)];
  const groups = servers.flatMap(({ data, member }) => {
    const { clusters = [] } = data.metadata ?? {};
    return isInMetadata(data.metadata, member.uuid)
      ? clusters.filter(({ name }) => name === facts.self.clusterName)
      : [];
  });
  return [...new Set(groups.map(({ groupName }) => groupName))];
}

// Adopts the group found on volumes that were retained from a deleted Cluster. Recording the group
// in status.bootstrap stops the agents from creating a new one. They reboot the adopted group
// instead, as they would after a complete outage.
function adoptRetainedGroup(
  { self }: Facts,
  [groupName = "", ...others]: readonly string[],
): AgentAction {
  if (others.length > 0) {
    return wait(
      "SplitBrain",
      `the volumes hold data of several replication groups: ${[groupName, ...others].join(", ")}` +
        ". The agent leaves them unchanged. Delete the volumes of the unwanted groups",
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
