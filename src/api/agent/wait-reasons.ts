// The reasons for which an agent waits.

/**
 * Why an agent waits or refuses. The agent reports them (instance-report.ts), the operator copies the
 * gravest into the Cluster's conditions with the agent's message, which says what unblocks it.
 */
export const WAIT_REASONS = {
  ServerDown: "mysqld does not answer; the kubelet or the restart loop starts it again",
  ServerStarting: "mysqld is starting or initialising its data directory",
  ServerSlow: "mysqld runs but does not answer the agent in time",
  TooManyConnections: "mysqld has no free connection for the agent",
  WaitingForLease: "another member is being created, added or moved; one such action at a time",
  WaitingForPrimary: "the group has no primary that could admit this member yet",
  WaitingForPeers: "other members must report or answer before it is safe to act",
  WaitingForView:
    "the group still holds this member's previous incarnation, or went on without it and its server does not know yet",
  Recovering: "the member is catching up with the group: incremental recovery or clone",
  NoQuorum: "the reachable members are no majority; nothing is acknowledged until one is back",
  CompleteOutage: "no member is in a group any more; the one that holds everything starts it again",
  Diverged:
    "the member holds transactions that the group does not, or other rows; nothing is discarded unasked",
  DataLost:
    "the group was created once and no volume holds its data; restore, or allow a new group",
  ForeignData: "the volume holds data that this Cluster did not make",
  Replaced: "another server answers under this instance's name; this one must not act any more",
  SplitBrain: "several groups with a quorum claim this Cluster; a person must choose one",
  DiskFull: "the volume of the data has no room left: commits wait until it has",
  DiskStalled: "the disk of the data takes no writes: commits wait until it does",
  ApiUnavailable: "the agent cannot reach the Kubernetes API server",
  ActionFailed: "an action failed and is tried again later; the message has the cause",
  IncompatibleServer: "the server's version or configuration cannot join this group",
} as const;

export type WaitReason = keyof typeof WAIT_REASONS;
