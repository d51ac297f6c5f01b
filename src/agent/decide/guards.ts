// Pure: decides which fencing steps ("guards") the local server needs. They are applied
// immediately, without taking the Lease. The server may serve clients only while it is ONLINE, with
// quorum, in a group that status.bootstrap records. It may accept writes only as a primary of that
// group.

import type { MemberFacts } from "../../mysql/queries.ts";
import { isOnline, isPrimary, ownMemberRow, rejectsClients, stateOf } from "./facts.ts";

/** One step that fences or unfences the local server. */
export type FencingStep =
  /** Set offline_mode = ON, which disconnects and refuses all clients except administrators. */
  | "enterOfflineMode"
  /** Admit all clients again. */
  | "leaveOfflineMode"
  /**
   * Refuse new connections except from administrators, even if offline_mode is off. Existing
   * connections stay open.
   */
  | "refuseClients"
  /** Set super_read_only = ON. */
  | "fence"
  /** Set super_read_only = OFF, if the agent itself had turned it on. */
  | "liftFence"
  /** Kill client connections, so that connection pools reconnect to the new primary. */
  | "endClients";

export type FencingInput = {
  /** The local server's membership state at the previous poll. */
  readonly before: MemberFacts | undefined;
  readonly member: MemberFacts;
  /** How long the server has been outside the group with offline_mode off. */
  readonly unfencedMs: number;
  /**
   * True if MySQL Shell may be reconfiguring this server. The agent then does not turn
   * super_read_only on.
   */
  readonly busy: boolean;
  /** The server has applied every transaction that was acknowledged before it came ONLINE. */
  readonly caughtUp: boolean;
  /** The server may have been expelled, and no peer has confirmed its membership yet. */
  readonly awaitsConfirmation: boolean;
  /** The server is leaving the group. */
  readonly leaving: boolean;
  /**
   * How long this server has been a primary with super_read_only on. Zero if the agent was not the
   * one that turned the setting on, or if an action is running.
   */
  readonly readOnlyMs: number;
  /**
   * True once status.bootstrap records the group. Until then the group's creation may be undone,
   * which would lose any client writes.
   */
  readonly recorded: boolean;
  /** spec.paused is set, so the user may want to connect to a server outside the group. */
  readonly paused: boolean;
};

/**
 * When offline_mode is turned off on a server outside the group, the agent waits this long before
 * it turns the setting on again.
 *
 * The reason is that the server may be starting Group Replication. The threads that start it run
 * right after offline_mode is turned off, for about 50 ms (longer on a busy node). Turning
 * offline_mode on kills every non-administrator session, including those threads, so the start
 * would fail.
 *
 * During the wait, the agent kills client connections and refuses new ones through init_connect.
 */
export const OFFLINE_MODE_DELAY_MS = 3_000;

/**
 * How long a new primary may stay read-only before the agent turns super_read_only off. Normally
 * Group Replication turns it off when it elects the primary. This timeout repairs a race in which
 * the agent turns the setting on again just after the election.
 */
const ELECTION_TIMEOUT_MS = 5_000;

export function decideFencing(input: FencingInput): readonly FencingStep[] {
  const {
    before,
    busy,
    caughtUp,
    awaitsConfirmation,
    readOnlyMs,
    leaving,
    member,
    unfencedMs,
    paused,
    recorded,
  } = input;
  const guards: FencingStep[] = [];
  const mayServe = isOnline(member) && caughtUp && !awaitsConfirmation;
  // Admit clients to a member that is back in the group. No other code does this.
  if (mayServe && recorded && !leaving && rejectsClients(member)) guards.push("leaveOfflineMode");
  // The agent refuses clients in two ways: with offline_mode and with init_connect. If the user
  // turns offline_mode off in a paused Cluster, lift the init_connect block too.
  const openedByUser = paused && recorded && isOutsideGroup(member) && !member.offlineMode &&
    member.refusing &&
    !busy;
  if (openedByUser) guards.push("leaveOfflineMode");
  if (paused) return guards;
  const isOpen = isUnfencedOutsideGroup(member);
  const mayEnterOfflineMode = stateOf(member) === "ONLINE" || unfencedMs >= OFFLINE_MODE_DELAY_MS;
  // Keep clients out first, and set super_read_only last. That SET statement can be slow, because
  // it waits for running commits.
  const mustRefuse = !isOnline(member) && !member.refusing && !(isOpen && mayEnterOfflineMode);
  if (isOpen && mayEnterOfflineMode) guards.push("enterOfflineMode");
  // Also refuse clients through init_connect. This keeps them out when MySQL Shell turns
  // offline_mode off during a rejoin.
  if (mustRefuse) guards.push("refuseClients");
  const demoted = before?.uuid === member.uuid && isPrimary(before) && !isPrimary(member);
  if (demoted || (isOpen && mustRefuse)) guards.push("endClients");
  // The agent may have turned super_read_only on just as the server was elected primary. Turn it
  // off again in that case. If the user turned super_read_only on, it stays on.
  if (!rejectsClients(member) && readOnlyMs >= ELECTION_TIMEOUT_MS) guards.push("liftFence");
  const writable = !member.superReadOnly && !busy;
  if (writable && (hasLeft(before, member) || isWritableSecondary(before, member))) {
    guards.push("fence");
  }
  return guards;
}

/** Whether offline_mode is off although the server is not ONLINE with quorum. */
export function isUnfencedOutsideGroup(member: MemberFacts): boolean {
  return !isOnline(member) && !member.offlineMode;
}

function isOutsideGroup(member: MemberFacts): boolean {
  const state = stateOf(member);
  return state === "OFFLINE" || state === "ERROR";
}

// Whether the server has left the group. A single OFFLINE observation right after an ONLINE one is
// not enough. During a view change, the server's row can briefly be missing from the member table,
// which makes the server look OFFLINE.
function hasLeft(before: MemberFacts | undefined, member: MemberFacts): boolean {
  return isOutsideGroup(member) && !(before !== undefined && isOnline(before));
}

// Whether two consecutive observations show a writable secondary. A single observation could show a
// newly elected primary, which can be writable while it is still listed as a secondary. Setting
// super_read_only on that server would block all writes.
function isWritableSecondary(before: MemberFacts | undefined, member: MemberFacts): boolean {
  const secondary = (facts: MemberFacts): boolean =>
    isOnline(facts) && ownMemberRow(facts)?.role === "SECONDARY" && !facts.superReadOnly;
  return before !== undefined && before.viewId === member.viewId && secondary(before) &&
    secondary(member);
}
