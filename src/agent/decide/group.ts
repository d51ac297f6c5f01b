// Pure: determines from the peers whether a group is running. A group counts as running only if a
// reachable member is ONLINE in it and has quorum. Two running groups are a split brain if their
// names differ or they have no member in common.

import type { AdminApiMetadata, ViewMember } from "../../mysql/queries.ts";
import { isOlderView } from "../../mysql/replication/view-id.ts";
import { addressOf, type Facts, hasQuorum, type ReachablePeer, stateOf } from "./facts.ts";

export type Group =
  | { readonly type: "none" }
  | { readonly type: "split"; readonly message: string }
  | {
    readonly type: "group";
    readonly groupName: string;
    /** The group's members, according to the peer with the newest Group Replication view. */
    readonly view: readonly ViewMember[];
    /** Address of the ONLINE primary. In multi-primary mode, the first primary listed is used. */
    readonly primary: string | undefined;
    /** The reachable peers that are ONLINE in the group. */
    readonly online: readonly ReachablePeer[];
    /** The InnoDB Cluster metadata as read from the primary, or else from another ONLINE member. */
    readonly metadata: AdminApiMetadata | undefined;
  };

export type RunningGroup = Extract<Group, { type: "group" }>;

/**
 * Finds out from the other members whether a group is running. The local server's own state is
 * ignored, because the agent uses the result to decide whether that server should join the group.
 */
export function findRunningGroup(facts: Pick<Facts, "peers">): Group {
  const online = facts.peers.filter((peer): peer is ReachablePeer =>
    peer.reachable && stateOf(peer.member) === "ONLINE" && hasQuorum(peer.member)
  );
  const newest = online.reduce<ReachablePeer | undefined>(
    (best, peer) =>
      best === undefined || isOlderView(best.member.viewId, peer.member.viewId) ? peer : best,
    undefined,
  );
  if (newest === undefined) return { type: "none" };
  const other = online.find((peer) => !sameGroup(newest, peer));
  if (other !== undefined) return { type: "split", message: describeSplit(newest, other) };
  const view = newest.member.members;
  // Ignore peers that are missing from the newest Group Replication view, if their own view is
  // older. A server that was expelled while suspended still reports ONLINE for a few seconds.
  const members = online.filter(({ member: { uuid, viewId } }) =>
    !isOlderView(viewId, newest.member.viewId) || view.some((row) => row.uuid === uuid)
  );
  const primary = view.find((row) => row.role === "PRIMARY" && row.state === "ONLINE");
  const address = primary === undefined ? undefined : addressOf(primary);
  const source = members.find((peer) => peer.address === address) ?? newest;
  return {
    type: "group",
    groupName: newest.data.groupName,
    view,
    primary: address,
    online: members,
    metadata: source.data.metadata,
  };
}

// Whether two peers with quorum are in the same group: the group names are equal, and the peers'
// member lists overlap. An outdated list does not cause a false result, because any two majorities
// of one group have a member in common.
function sameGroup(a: ReachablePeer, b: ReachablePeer): boolean {
  if (a.data.groupName !== b.data.groupName) return false;
  return a.member.members.some((row) => b.member.members.some(({ uuid }) => uuid === row.uuid));
}

function describeSplit(a: ReachablePeer, b: ReachablePeer): string {
  const group = (peer: ReachablePeer): string =>
    `group ${peer.data.groupName} of ${peer.member.members.map(addressOf).join(", ")}`;
  return `two groups have a majority each: ${group(a)}; and ${group(b)}. The agent leaves both ` +
    "unchanged. Decide which one to keep, and stop the servers of the other";
}
