// The reasons for which an agent waits.

import { act, type Reasons, waitUpTo } from "../reason.ts";

/**
 * The reasons why an agent can be blocked, each with its meaning. An agent reports a reason
 * together with a message that gives the remedy (instance-report.ts). The operator copies the most
 * serious reason into the Cluster's conditions.
 */
export const WAIT_REASONS = {
  ServerDown: waitUpTo(5, "mysqld does not answer; it is restarted automatically"),
  ServerStarting: waitUpTo(15, "mysqld is starting or initialising its data directory"),
  ServerSlow: waitUpTo(5, "mysqld runs but does not answer the agent in time"),
  TooManyConnections: act("mysqld has no free connection for the agent"),
  WaitingForLease: waitUpTo(15, "another member's agent is changing the group and holds the Lease"),
  WaitingForPrimary: waitUpTo(15, "the group has no primary that could admit this member yet"),
  WaitingForPeers: waitUpTo(15, "a safe change needs the other members' state"),
  WaitingForView: waitUpTo(
    15,
    "the group still lists the restarted member, or has expelled it unnoticed",
  ),
  Recovering: waitUpTo(
    360,
    "the member is catching up with the group: incremental recovery or clone",
  ),
  NoQuorum: act("a majority of members is unreachable, so writes are blocked"),
  CompleteOutage: waitUpTo(
    5,
    "all members have left the group; the most up-to-date member will reboot the group",
  ),
  Diverged: act("the member has errant transactions or differing rows"),
  DataLost: act("no volume holds the Cluster's data"),
  ForeignData: act("the volume holds data that does not belong to this Cluster"),
  MetadataDamaged: act("the InnoDB Cluster metadata was dropped or overwritten"),
  Replaced: act("another server has this Pod's host name, so the agent stays idle"),
  SplitBrain: act(
    "several groups with quorum claim this Cluster; an administrator must choose one",
  ),
  DiskFull: act("the data volume has no free space or inodes, so commits are blocked"),
  DiskStalled: act("writes to the data volume hang or fail, so commits are blocked"),
  ApiUnavailable: waitUpTo(5, "the agent cannot reach the Kubernetes API server"),
  ActionFailed: waitUpTo(5, "an agent action failed and is retried"),
  IncompatibleServer: act(
    "the server cannot join the group because of its version or configuration",
  ),
} as const satisfies Reasons;

export type WaitReason = keyof typeof WAIT_REASONS;

/** Disk problems that block commits, although the member still reports ONLINE. */
export const DISK_REASONS: readonly WaitReason[] = ["DiskFull", "DiskStalled"];

export function isDiskReason(reason: string | undefined): boolean {
  return DISK_REASONS.some((one) => one === reason);
}
