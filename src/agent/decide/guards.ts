// Pure: decides which fencing steps ("guards") the local server needs. They are applied
// immediately, without taking the Lease. The server may serve clients only while it is ONLINE, with
// quorum, in a group that status.bootstrap records. It may accept writes only as a primary of that
// group.

import type { MemberFacts } from "../../mysql/queries.ts";
import { isOnline, isPrimary, ownRow, rejectsClients, stateOf } from "./facts.ts";

/** One step that fences or unfences the local server. */
export type Guard =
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

export type GuardInput = {
  /** The previous observation. */
  readonly before: MemberFacts | undefined;
  readonly member: MemberFacts;
  /** How long the server has been outside the group with offline_mode off. */
  readonly unfencedMs: number;
  /** MySQL Shell is, or may be, working on this server and manages super_read_only itself. */
  readonly busy: boolean;
  /** The server has applied every transaction that was acknowledged before it came ONLINE. */
  readonly caughtUp: boolean;
  /** The server may have been expelled, and no peer has confirmed its membership yet. */
  readonly awaitsConfirmation: boolean;
  /** The server is leaving the group. */
  readonly leaving: boolean;
  /**
   * How long this primary has stayed read-only because the agent set super_read_only. Zero while an
   * action is running.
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
 * How long to wait before setting offline_mode on a server that may be starting Group Replication.
 * offline_mode kills every non-administrator session. That includes the start-up threads of START
 * GROUP_REPLICATION or an auto-rejoin, so the start would fail. Those threads start as soon as
 * offline_mode is turned off, and can be killed for about 50 ms, or longer on a busy node. During
 * the wait, "refuseClients" keeps new clients out, and "endClients" disconnects any that got in.
 */
export const GROUP_START_GRACE_MS = 3_000;

/**
 * How long a new primary may stay read-only before the agent clears a super_read_only that the
 * agent itself set. Normally the election clears it once the new primary has applied its backlog.
 */
const ELECTION_TIMEOUT_MS = 5_000;

export function decideGuards(input: GuardInput): readonly Guard[] {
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
  const guards: Guard[] = [];
  const mayServe = isOnline(member) && caughtUp && !awaitsConfirmation;
  // Admit clients to a member that is back in the group. No other code does this.
  if (mayServe && recorded && !leaving && rejectsClients(member)) guards.push("leaveOfflineMode");
  // If the user turns offline_mode off in a paused Cluster, also stop refusing clients through
  // init_connect.
  const openedByUser = paused && isOutsideGroup(member) && !member.offlineMode && member.refusing &&
    !busy;
  if (openedByUser) guards.push("leaveOfflineMode");
  if (paused) return guards;
  const isOpen = isUnfencedOutsideGroup(member);
  const mayEnterOfflineMode = stateOf(member) === "ONLINE" || unfencedMs >= GROUP_START_GRACE_MS;
  // Refuse clients before setting super_read_only, because setting it waits for running commits.
  const mustRefuse = !isOnline(member) && !member.refusing && !(isOpen && mayEnterOfflineMode);
  if (isOpen && mayEnterOfflineMode) guards.push("enterOfflineMode");
  // Refuse clients through init_connect too, which is usually in place before MySQL Shell turns
  // offline_mode off.
  if (mustRefuse) guards.push("refuseClients");
  const demoted = before?.uuid === member.uuid && isPrimary(before) && !isPrimary(member);
  if (demoted || (isOpen && mustRefuse)) guards.push("endClients");
  // Clear super_read_only if the agent's own statement set it just after the server became a
  // primary. If the user set super_read_only, it is left on.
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

// Whether the server has left the group. A server that was ONLINE in the previous observation does
// not count yet, because its row in the member table may be missing during a view change.
function hasLeft(before: MemberFacts | undefined, member: MemberFacts): boolean {
  return isOutsideGroup(member) && !(before !== undefined && isOnline(before));
}

// Whether two consecutive observations show a writable secondary. One is not enough: an election
// may already have cleared super_read_only on a new primary that is still listed as a secondary.
// Setting super_read_only there again would block all writes.
function isWritableSecondary(before: MemberFacts | undefined, member: MemberFacts): boolean {
  const secondary = (facts: MemberFacts): boolean =>
    isOnline(facts) && ownRow(facts)?.role === "SECONDARY" && !facts.superReadOnly;
  return before !== undefined && before.viewId === member.viewId && secondary(before) &&
    secondary(member);
}
