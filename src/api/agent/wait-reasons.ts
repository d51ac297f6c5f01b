// The reasons for which an agent waits.

/**
 * The reasons why an agent can be blocked, each with its meaning. An agent reports a reason
 * together with a message that gives the remedy (instance-report.ts). The operator copies the most
 * serious reason into the Cluster's conditions.
 */
export const WAIT_REASONS = {
  ServerDown: "mysqld does not answer; it is restarted automatically",
  ServerStarting: "mysqld is starting or initialising its data directory",
  ServerSlow: "mysqld runs but does not answer the agent in time",
  TooManyConnections: "mysqld has no free connection for the agent",
  WaitingForLease: "another member holds the Lease for a group operation",
  WaitingForPrimary: "the group has no primary that could admit this member yet",
  WaitingForPeers: "other members must report or answer before it is safe to act",
  WaitingForView:
    "the group still lists this member from before its restart, or has expelled the " +
    "member and its server has not noticed yet",
  Recovering: "the member is catching up with the group: incremental recovery or clone",
  NoQuorum: "a majority of members is unreachable, so writes are blocked",
  CompleteOutage: "all members are out of the group; the most up-to-date one reboots it",
  Diverged: "the member has errant transactions, or rows that differ from the group's; its data " +
    "is replaced only with approval",
  DataLost:
    "no volume holds the Cluster's data; restore a backup, or recreate the Cluster to start empty",
  ForeignData: "the volume holds data that does not belong to this Cluster",
  Replaced: "another server answers under this instance's name, so this instance's agent stops " +
    "acting",
  SplitBrain: "several groups with quorum claim this Cluster; an administrator must choose one",
  DiskFull: "the data volume is full, so commits are blocked",
  DiskStalled: "writes to the data volume hang, so commits are blocked",
  ApiUnavailable: "the agent cannot reach the Kubernetes API server",
  ActionFailed: "an agent action failed and is retried",
  IncompatibleServer: "the server's version or configuration cannot join this group",
} as const;

export type WaitReason = keyof typeof WAIT_REASONS;
