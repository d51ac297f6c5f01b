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
  WaitingForLease: "another member's agent is changing the group and holds the Lease",
  WaitingForPrimary: "the group has no primary that could admit this member yet",
  WaitingForPeers: "a safe change needs the other members' state",
  WaitingForView: "the group still lists the restarted member, or has expelled it unnoticed",
  Recovering: "the member is catching up with the group: incremental recovery or clone",
  NoQuorum: "a majority of members is unreachable, so writes are blocked",
  CompleteOutage:
    "all members have left the group; the most up-to-date member will reboot the group",
  Diverged: "the member has errant transactions or differing rows",
  DataLost: "no volume holds the Cluster's data",
  ForeignData: "the volume holds data that does not belong to this Cluster",
  MetadataDamaged: "the InnoDB Cluster metadata was dropped or overwritten",
  Replaced: "another server has this Pod's host name, so the agent stays idle",
  SplitBrain: "several groups with quorum claim this Cluster; an administrator must choose one",
  DiskFull: "the data volume is full, so commits are blocked",
  DiskStalled: "writes to the data volume hang, so commits are blocked",
  ApiUnavailable: "the agent cannot reach the Kubernetes API server",
  ActionFailed: "an agent action failed and is retried",
  IncompatibleServer: "the server cannot join the group because of its version or configuration",
} as const;

export type WaitReason = keyof typeof WAIT_REASONS;
