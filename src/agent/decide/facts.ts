// Pure: the inputs of the agent's decisions, and predicates on them. Every observation carries the
// time at which it was made, in monotonic milliseconds. `undefined` means "unknown", never "none".

import type { ClusterSpec, RestartRecord } from "../../api/cluster/cluster.ts";
import type { SwitchoverRequests } from "../../api/agent/switchover.ts";
import { isOlderView } from "../../mysql/replication/view-id.ts";
import type { DataFacts, MemberFacts, MetadataFacts, ViewMember } from "../../mysql/queries.ts";

/** An observation of the local server. */
export type LocalView =
  | {
    readonly server: "down" | "starting" | "unusable";
    readonly at: number;
    readonly detail: string;
    /** The MySQL error number, if the server refused the login or the query. */
    readonly errno?: number | undefined;
    /** mysqld runs, and the login or a statement timed out. */
    readonly isSlow?: boolean;
  }
  | {
    readonly server: "up";
    readonly at: number;
    readonly member: MemberFacts;
    /** Undefined if not read. A member that is ONLINE and in the metadata does not need it. */
    readonly data?: DataFacts | undefined;
  };

export type UpView = Extract<LocalView, { server: "up" }>;

/** An observation of a peer (another member's server), made over SQL. */
export type PeerView =
  | {
    readonly address: string;
    readonly at: number;
    readonly reachable: false;
    /** True if the server is running but rejects this agent. It may still be in the group. */
    readonly alive?: boolean;
    readonly detail: string;
  }
  | {
    readonly address: string;
    readonly at: number;
    readonly reachable: true;
    readonly member: MemberFacts;
    readonly data: DataFacts;
  };

export type ReachablePeer = Extract<PeerView, { reachable: true }>;

/** The parts of the Cluster object that decisions depend on. */
export type ClusterFacts = {
  readonly at: number;
  readonly uid: string;
  readonly resourceVersion: string;
  /** The Cluster's creationTimestamp (RFC 3339). */
  readonly createdAt: string;
  readonly members: number;
  readonly recovery: ClusterSpec["recovery"];
  /** Undefined if the spec is invalid. */
  readonly groupReplication?: ClusterSpec["groupReplication"] | undefined;
  /** Hash of the recovery plan that the user approved. */
  readonly approvedPlan?: string | undefined;
  /** Hash of the last recovery plan that was completed. */
  readonly completedPlan?: string | undefined;
  /** Past reboots by an approved plan, which may have discarded transactions. */
  readonly restarts: readonly RestartRecord[];
  /** Pods whose mysqld the operator has confirmed as stopped. */
  readonly stopped: readonly string[];
  /** Pods that report DiskFull or DiskStalled, according to the Cluster's status. */
  readonly podsWithDiskProblem: readonly string[];
  /** The Pod that the user has requested as primary with the set-primary annotation. */
  readonly wantedPrimary?: string | undefined;
  /** The Pod that the operator asks to promote itself before an agent upgrade. */
  readonly upgradeCandidate?: string | undefined;
  readonly switchover?: SwitchoverRequests;
  readonly paused: boolean;
  /** True from a planned stop of all members (ordinal 0 last) until all are running again. */
  readonly wasStopped: boolean;
  readonly deleting: boolean;
  readonly bootstrap: {
    readonly instance?: string | undefined;
    readonly serverUuid?: string | undefined;
    readonly groupName?: string | undefined;
    /** When the group was created. Once set, the group exists even if no member is reachable. */
    readonly at?: string | undefined;
  };
  /** True if the group may only be created on the data of a restored backup. */
  readonly startsFromBackup?: boolean;
};

/** The local GTID sets compared with the group's. Each set is in MySQL's text form. */
export type DataRelation = {
  /**
   * Errant transactions: those that only the local server has. Includes transactions that a reboot
   * discarded, even if the group has reused their GTIDs since.
   */
  readonly errant: string;
  /** Transactions that the group has and the local server lacks. */
  readonly missing: string;
  /** Missing transactions that a donor has purged. Empty if any donor still has all of them. */
  readonly purged: string;
  /**
   * Whether the recovery accounts can log in. If not, START GROUP_REPLICATION would fail, but only
   * after a minute.
   */
  readonly accountsCurrent: boolean;
};

/** The GTID sets of all servers with data during a complete outage, and their differences. */
export type OutageFacts = {
  /**
   * One entry per server, by ordinal. `gtids` is what the server has executed, plus what it has
   * received unless it is known to be unable to apply that.
   */
  readonly holdings: readonly {
    readonly address: string;
    readonly uuid: string;
    readonly gtids: string;
  }[];
  /**
   * `beyond[i][j]` is the set that server i has executed or received and that server j's `gtids`
   * lacks. So `beyond[i][i]` is what server i has received but cannot apply.
   */
  readonly beyond: readonly (readonly string[])[];
  /** Transactions that the local server has received but not executed. */
  readonly unapplied: string;
  /** Addresses of the peers that have not executed everything that the local server has purged. */
  readonly lackPurged: readonly string[];
};

/** Recent failures of actions. Reset when the member is healthy again. */
export type History = {
  readonly failures: Readonly<Partial<Record<string, number>>>;
  readonly retryAt: number;
  readonly lastFailure: string;
  /** Consecutive failures of any action, including those that `failures` does not count. */
  readonly streak?: number;
  /** The last check found that a switchover would block writes, or that the schemas differ. */
  readonly isSwitchoverBlocked?: boolean;
  /** When the server's current auto-rejoin began. */
  readonly autoRejoinSince?: number | undefined;
};

/** Why the data volume cannot be written to, and since when. */
export type DiskProblem = {
  readonly type: "full" | "stalled";
  readonly since: number;
  readonly detail: string;
};

/** Whether another member's volume may hold data, judged by its claim and its Pod's report. */
export type Claim = { readonly address: string; readonly mayHoldData: boolean };

export type Facts = {
  readonly now: number;
  readonly self: {
    readonly pod: string;
    readonly ordinal: number;
    readonly address: string;
    /** The address of every possible member, indexed by ordinal. */
    readonly addresses: readonly string[];
    readonly clusterName: string;
    readonly namespace: string;
    readonly multiPrimary: boolean;
  };
  readonly local: LocalView;
  /**
   * The server_uuid that answers at this Pod's DNS name. If none answers, the UUID of a replacement
   * server that was seen there earlier, otherwise undefined.
   */
  readonly uuidAtOwnAddress?: string | undefined;
  /** Empty unless the decision needs the peers. */
  readonly peers: readonly PeerView[];
  /** Undefined if the Cluster has not been read recently from the API server. */
  readonly cluster?: ClusterFacts | undefined;
  readonly relation?: DataRelation | undefined;
  /** Set only if the group was created and no reachable member is in it. */
  readonly outage?: OutageFacts | undefined;
  /** Read only by ordinal 0, before it creates the group. */
  readonly claims?: readonly Claim[] | undefined;
  /** GTID set of the backup restored to the local volume, if any. Read only before bootstrap. */
  readonly restored?: string | undefined;
  /** Undefined if no disk problem is known. */
  readonly disk?: DiskProblem | undefined;
  readonly history: History;
};

/** An older observation is not used for a decision or to pass a probe. */
export const MAX_AGE_MS = 5_000;

export const NO_HISTORY: History = { failures: {}, retryAt: 0, lastFailure: "" };

/** The server's own row in its member table. Its state is OFFLINE outside a group. */
export function ownRow(member: MemberFacts): ViewMember | undefined {
  return member.members.find((row) => row.uuid === member.uuid);
}

export function stateOf(member: MemberFacts): string {
  return ownRow(member)?.state ?? "OFFLINE";
}

export function addressOf(row: ViewMember): string {
  return `${row.host}:${row.port}`;
}

/**
 * Whether the server reaches a majority, counted as the AdminAPI does, and no peer has shown that
 * it was expelled.
 */
export function hasQuorum(member: MemberFacts): boolean {
  if (member.expelledIn !== undefined) return false;
  const counted = member.members.filter((row) => row.uuid === member.uuid || row.state !== "ERROR");
  const reachable = counted.filter(({ state }) => state === "ONLINE" || state === "RECOVERING");
  return reachable.length > counted.length / 2;
}

export function isOnline(member: MemberFacts): boolean {
  return stateOf(member) === "ONLINE" && hasQuorum(member);
}

/** Whether the server is fenced, so that only administrators can connect. */
export function rejectsClients(member: MemberFacts): boolean {
  return member.offlineMode || member.refusing;
}

/** Whether the server is a primary that is ONLINE and has quorum. */
export function isPrimary(member: MemberFacts): boolean {
  return isOnline(member) && ownRow(member)?.role === "PRIMARY";
}

/**
 * Whether the peer `other` proves that `member` was expelled: the peer has quorum in a newer view
 * of the same group, and that view lacks `member`. After a rejoin the member's own view is newer
 * still, so old evidence no longer matches.
 */
export function provesExpulsion(member: MemberFacts, other: MemberFacts): boolean {
  return isOnline(other) && isOlderView(member.viewId, other.viewId) &&
    !isInView(other, member.uuid);
}

/** Whether the server with this UUID is in the given member's view of the group. */
export function isInView({ members }: MemberFacts, uuid: string): boolean {
  return members.some((row) => row.uuid === uuid);
}

/** The ONLINE primaries in the member's view, sorted by host. */
export function primariesOf(member: MemberFacts): readonly ViewMember[] {
  return member.members.filter((row) => row.role === "PRIMARY" && row.state === "ONLINE");
}

/** Whether the server is the primary. In multi-primary mode, only the first primary coordinates. */
export function isCoordinatingPrimary(member: MemberFacts): boolean {
  return isOnline(member) && primariesOf(member)[0]?.uuid === member.uuid;
}

/** Whether every member that is registered in the metadata is ONLINE. */
export function allMembersOnline(local: LocalView): boolean {
  if (local.server !== "up") return false;
  const { members } = local.member;
  const known = local.data?.metadata?.instances.length ?? Infinity;
  return members.length >= known && members.every(({ state }) => state === "ONLINE");
}

/** Whether the server is registered in the InnoDB Cluster metadata. */
export function isRegistered(metadata: MetadataFacts | undefined, uuid: string): boolean {
  return metadata?.instances.some((row) => row.uuid === uuid) === true;
}

/** Whether the server has ever held anything but the system tables. */
export function hasData(data: DataFacts): boolean {
  return data.executed !== "" || data.userSchemas > 0 || data.metadata !== undefined;
}

/** Whether the server has user databases but no GTIDs. A GTID comparison would call it empty. */
export function hasDataWithoutGtids(data: DataFacts): boolean {
  return data.executed === "" && data.userSchemas > 0;
}
