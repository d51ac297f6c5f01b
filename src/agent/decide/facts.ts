// Pure: the observed state ("facts") from which the agent chooses its next action, and predicates
// on that state. Every observation carries the time at which it was made, in monotonic
// milliseconds. `undefined` means "unknown", never "none".

import type { ApplierError } from "../../mysql/replication/applier.ts";
import { isOlderView } from "../../mysql/replication/view-id.ts";
import type { AdminApiMetadata, DataFacts, MemberFacts, ViewMember } from "../../mysql/queries.ts";
import type { UnsupportedTables } from "../../mysql/shell/reboot-check.ts";
import type { ClusterFacts } from "./cluster-facts.ts";

export type { ClusterFacts };

/** `isRepeated` is true if the same transaction has failed with the same error before. */
export type RecordedApplierError = ApplierError & { readonly isRepeated: boolean };

/** An observation of the local server. */
export type LocalServerState =
  | {
    readonly server: "down" | "starting" | "unusable";
    readonly at: number;
    readonly detail: string;
    /** The MySQL error number, if the server refused the login or the query. */
    readonly errno?: number | undefined;
    /** True if mysqld is running, but the login or a statement timed out. */
    readonly isSlow?: boolean;
  }
  | {
    readonly server: "up";
    readonly at: number;
    readonly member: MemberFacts;
    /**
     * The server's GTID sets and InnoDB Cluster metadata; undefined if they were not read.
     * Decisions for an ONLINE member that is registered in the metadata do not need them.
     */
    readonly data?: DataFacts | undefined;
    /** When a clone last replaced the server's data, in milliseconds since 1970, or 0. */
    readonly clonedAt?: number;
    /** How many clones have completed since the member was last ONLINE. */
    readonly clonesSinceOnline?: number;
    /** The applier's unresolved error, even if mysqld has restarted since. */
    readonly lastApplierError?: RecordedApplierError;
    /** A fit secondary whose disk is far faster. `isStalled` means that local syncs take seconds. */
    readonly fasterMember?: { readonly address: string; readonly isStalled: boolean };
    /** What the checks in tasks/drift/ currently know about the member. */
    readonly drift?: { readonly errant?: string; readonly isNumberingUnchecked?: boolean };
  };

/** An observation of the local server in which the server answered. */
export type RunningServer = Extract<LocalServerState, { server: "up" }>;

export type ServerWithData = RunningServer & { readonly data: DataFacts };

/** An observation of a peer (another member's server), made over SQL. */
export type PeerState =
  | {
    readonly address: string;
    readonly at: number;
    readonly reachable: false;
    /**
     * True if the peer is running but rejects this agent. Such a peer may still be in the group.
     */
    readonly alive?: boolean;
    /** True if the peer has accepted the login, but has not answered a query in time. */
    readonly isBusy?: boolean;
    readonly detail: string;
  }
  | {
    readonly address: string;
    readonly at: number;
    readonly reachable: true;
    readonly member: MemberFacts;
    readonly data: DataFacts;
  };

export type ReachablePeer = Extract<PeerState, { reachable: true }>;

/** How the local server's GTID sets differ from the group's. Sets are in MySQL's text form. */
export type GtidDifference = {
  /**
   * Errant transactions: those that only the local server has. This includes transactions that the
   * group discarded in a reboot from complete outage. They are errant even if the group has since
   * reused their GTIDs for new transactions.
   */
  readonly errant: string;
  /** True if a reboot discarded the errant transactions. */
  readonly isDiscarded?: boolean;
  /** Transactions that the group has and the local server lacks. */
  readonly missing: string;
  /**
   * Transactions that the local server needs, but that the other members can no longer send because
   * they have purged their binary logs. Empty if at least one member can still send all that is
   * needed.
   */
  readonly purged: string;
  /**
   * Whether the accounts for distributed recovery can log in with their stored passwords. This is
   * checked in advance, because START GROUP_REPLICATION takes a minute to fail on a wrong password.
   */
  readonly accountsCurrent: boolean;
  /** True if the server has another member's recovery account, as it does after a clone. */
  readonly hasPeersAccount?: boolean;
};

/** The GTID sets of all servers with data during a complete outage, and their differences. */
export type OutageFacts = {
  /**
   * The transactions that each server has, with the servers sorted by ordinal. `gtids` covers both
   * executed and received transactions. If the server cannot apply its received transactions,
   * `gtids` covers only the executed ones.
   */
  readonly holdings: readonly {
    readonly address: string;
    readonly uuid: string;
    readonly gtids: string;
    /** True if the server has transactions that an earlier reboot discarded. */
    readonly isDiscarded?: boolean;
  }[];
  /**
   * The GTID differences between each pair of servers in `holdings`. `beyond[i][j]` is the set of
   * transactions that server i has executed or received, and that server j lacks.
   *
   * `beyond[i][i]` is the set of transactions that server i has received but cannot apply.
   */
  readonly beyond: readonly (readonly string[])[];
  /** Transactions that the local server has received but not executed. */
  readonly unapplied: string;
  /** Addresses of the peers that need transactions from binary logs that this server has purged. */
  readonly lackPurged: readonly string[];
};

/**
 * What tasks/take-over.ts found at the time `at`. "due": this member should take over from the primary
 * with this UUID. "awaited": this server has left the group, and the primary Service still selects it.
 */
export type TakeOverFinding =
  | { readonly type: "due"; readonly uuid: string; readonly at: number }
  | { readonly type: "awaited"; readonly at: number };

/** Recent failures of the agent's actions. Reset when the member is healthy again. */
export type ActionFailureHistory = {
  readonly failures: Readonly<Partial<Record<string, number>>>;
  readonly retryAt: number;
  readonly lastFailure: string;
  /** The tables that caused the last failure, if any did. */
  readonly unsupportedTables?: UnsupportedTables | undefined;
  /** How many rejoins have failed for a cause that a clone cures. */
  readonly rejoinsNeedingClone?: number;
  /** How often mysqld has gone away during "apply-received". */
  readonly applyCrashes?: number;
  /**
   * The number of consecutive failed actions of any type. This count includes attempts that could
   * not reach the API server or a MySQL server. The counts in `failures` exclude those attempts.
   */
  readonly streak?: number;
  /**
   * True if the last check found that a switchover must wait, because it would block writes or
   * because the members' schemas differ.
   */
  readonly isSwitchoverBlocked?: boolean;
  readonly takeOver?: TakeOverFinding | undefined;
  /** When the server's current auto-rejoin began. */
  readonly autoRejoinSince?: number | undefined;
  /** When the last catch-up succeeded. */
  readonly caughtUpAt?: number;
};

/** Why the data volume cannot be written to, and since when. */
export type DiskProblem = {
  readonly type: "full" | "inodes" | "stalled" | "readOnly";
  readonly since: number;
  readonly detail: string;
};

/**
 * Whether another member's volume may hold data. The agent infers this from that member's
 * PersistentVolumeClaim, and from the report that the member's agent publishes on its Pod.
 */
export type PeerVolume = { readonly address: string; readonly mayHoldData: boolean };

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
  readonly local: LocalServerState;
  /**
   * The server_uuid of the server that answers at this Pod's DNS name. It differs from the local
   * server's UUID if a new Pod of the same name has replaced this Pod. Once the agent has seen such
   * a replacement, it keeps this value even while the new Pod does not answer.
   */
  readonly uuidAtOwnAddress?: string | undefined;
  /** Observations of the other members' servers. Empty unless the decision needs them. */
  readonly peers: readonly PeerState[];
  /** Undefined if the Cluster has not been read recently from the API server. */
  readonly cluster?: ClusterFacts | undefined;
  readonly relation?: GtidDifference | undefined;
  /**
   * The servers' GTID sets in a complete outage: the group exists, but no reachable member is in
   * it.
   */
  readonly outage?: OutageFacts | undefined;
  /**
   * For each other member, whether its volume may already hold data. Only the agent of instance 0
   * collects this, before it creates the group.
   */
  readonly claims?: readonly PeerVolume[] | undefined;
  /**
   * GTID set of the backup restored to the local volume, if any. Set only until the group is
   * created.
   */
  readonly restored?: string | undefined;
  /** Undefined if no disk problem is known. */
  readonly disk?: DiskProblem | undefined;
  readonly history: ActionFailureHistory;
};

/** The maximum age of an observation that is used for a decision or to pass a probe. */
export const MAX_OBSERVATION_AGE_MS = 5_000;

export const NO_FAILURES: ActionFailureHistory = { failures: {}, retryAt: 0, lastFailure: "" };

/**
 * The server's own row in performance_schema.replication_group_members. The row's state is OFFLINE
 * while the server is outside a group.
 */
export function ownMemberRow(member: MemberFacts): ViewMember | undefined {
  return member.members.find((row) => row.uuid === member.uuid);
}

export function stateOf(member: MemberFacts): string {
  return ownMemberRow(member)?.state ?? "OFFLINE";
}

export function addressOf(row: ViewMember): string {
  return `${row.host}:${row.port}`;
}

/**
 * Whether the server can reach a majority of the group. As in MySQL Shell's AdminAPI, ONLINE and
 * RECOVERING members count as reachable, and peers in ERROR are left out of the total. False if a
 * peer has shown that the server was expelled.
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
  return isOnline(member) && ownMemberRow(member)?.role === "PRIMARY";
}

/**
 * Whether the peer `other` proves that the group has expelled `member`. All of these must be true:
 * 1. The peer is ONLINE and has quorum.
 * 2. The peer's Group Replication view does not list `member`.
 * 3. The peer has a newer view than `member` has. An older view may date from before a rejoin.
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

/**
 * Whether this server is the coordinating primary. Some tasks must run only once per group, and
 * this server's agent runs them. In multi-primary mode, the coordinating primary is the ONLINE
 * primary whose host name sorts first.
 */
export function isCoordinatingPrimary(member: MemberFacts): boolean {
  return isOnline(member) && primariesOf(member)[0]?.uuid === member.uuid;
}

/** Whether every member that is registered in the metadata is ONLINE. */
export function allMembersOnline(local: LocalServerState): boolean {
  if (local.server !== "up") return false;
  const { members } = local.member;
  const known = local.data?.metadata?.instances.length ?? Infinity;
  return members.length >= known && members.every(({ state }) => state === "ONLINE");
}

/** Whether the server is registered in the InnoDB Cluster metadata. */
export function isInMetadata(metadata: AdminApiMetadata | undefined, uuid: string): boolean {
  return metadata?.instances.some((row) => row.uuid === uuid) === true;
}

/** Whether the server has any executed GTIDs, user databases or InnoDB Cluster metadata. */
export function hasData(data: DataFacts): boolean {
  return data.executed !== "" || data.userSchemas > 0 || data.metadata !== undefined;
}

/**
 * Whether the server has user databases but no GTIDs. Such a server looks empty if only GTID sets
 * are compared. What an interrupted clone has left does not count.
 */
export function hasDataWithoutGtids(data: DataFacts): boolean {
  return data.executed === "" && data.userSchemas > 0 && !data.awaitsClone;
}

/** After three clones that have not brought the member back, each further one needs an approval. */
export function isAtCloneLimit(local: LocalServerState): boolean {
  return local.server === "up" && (local.clonesSinceOnline ?? 0) >= 3;
}

/** Why the server cannot apply the transactions that it has received, or "". */
export const whyCannotApply = ({ conflict, crashesOnApply, relayLogError }: DataFacts): string =>
  conflict || relayLogError ||
  (crashesOnApply ? "its mysqld crashes while it applies; to retry, delete its Pod" : "");

/**
 * The error that a rejoin cannot cure, or "". Each applier error gets one retry, even a conflict:
 * parallel workers can reorder transactions that depend on each other only through a cascade.
 */
export function findLastingError({ data, lastApplierError }: RunningServer): string {
  if (data?.applierError === undefined || data.isMisnumbered) return data?.conflict ?? "";
  return lastApplierError?.isRepeated ? data.applierError.message : "";
}
