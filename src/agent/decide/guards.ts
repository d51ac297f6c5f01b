// Pure: the fencing steps that the local server needs immediately, without the Lease. The server
// may serve clients only while it is ONLINE, with quorum, in a group that status.bootstrap records.
// It may accept writes only as a primary of that group.

import type { MemberFacts } from "../../mysql/queries.ts";
import { isOnline, isPrimary, ownRow, rejectsClients, stateOf } from "./facts.ts";

export type Guard =
  /** Set offline_mode = ON, which disconnects and refuses all clients but administrators. */
  | "enterOfflineMode"
  /** Admit all clients again. */
  | "leaveOfflineMode"
  /** Refuse new clients but administrators, even with offline_mode off. Open sessions stay. */
  | "refuseClients"
  /** Set super_read_only = ON. */
  | "fence"
  /** Set super_read_only = OFF, if the agent itself had turned it on. */
  | "liftFence"
  /** End client connections, so that their pools find the new primary. */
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
   * How long the agent's own super_read_only has kept a primary read-only with no action running.
   */
  readonly readOnlyMs: number;
  /** status.bootstrap records the group. Until then it may be undone, losing any client writes. */
  readonly recorded: boolean;
  /** spec.paused is set, so the user may want to connect to a server outside the group. */
  readonly paused: boolean;
};

/**
 * How long to wait before setting offline_mode on a server that may be starting Group Replication.
 * offline_mode kills every non-administrator session, including the start-up threads of START
 * GROUP_REPLICATION or an auto-rejoin, which then fails. Those threads start as soon as
 * offline_mode goes off, and are safe after about 50 ms, or longer on a busy node. Meanwhile
 * `refuseClients` keeps new clients out, and `endClients` disconnects any that got in.
 */
export const GROUP_START_GRACE_MS = 3_000;

/**
 * An election clears super_read_only on the new primary once that has applied its backlog. If it is
 * still set after this long, the agent clears it.
 */
const ELECTION_MS = 5_000;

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
  // Only this step reopens a member that is back in the group.
  if (mayServe && recorded && !leaving && rejectsClients(member)) guards.push("leaveOfflineMode");
  // If the user turns offline_mode off in a paused Cluster, lift the second fence as well.
  const openedByUser = paused && isOutsideGroup(member) && !member.offlineMode && member.refusing &&
    !busy;
  if (openedByUser) guards.push("leaveOfflineMode");
  if (paused) return guards;
  const isOpen = isUnfencedOutsideGroup(member);
  const mayEnterOfflineMode = stateOf(member) === "ONLINE" || unfencedMs >= GROUP_START_GRACE_MS;
  // Clients are fenced before super_read_only is set, because that waits for running commits.
  const mustRefuse = !isOnline(member) && !member.refusing && !(isOpen && mayEnterOfflineMode);
  if (isOpen && mayEnterOfflineMode) guards.push("enterOfflineMode");
  // This usually takes effect before MySQL Shell turns offline_mode off.
  if (mustRefuse) guards.push("refuseClients");
  const demoted = before?.uuid === member.uuid && isPrimary(before) && !isPrimary(member);
  if (demoted || (isOpen && mustRefuse)) guards.push("endClients");
  // The agent's super_read_only took effect after the server had become a primary, so undo it. A
  // setting made by the user is left alone.
  if (!rejectsClients(member) && readOnlyMs >= ELECTION_MS) guards.push("liftFence");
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

// One observation is not enough: during a view change the server's own row may be missing.
function hasLeft(before: MemberFacts | undefined, member: MemberFacts): boolean {
  return isOutsideGroup(member) && !(before !== undefined && isOnline(before));
}

// An election may clear super_read_only on a member that this observation still shows as a
// secondary. Setting it again would block all writes, so two observations must agree.
function isWritableSecondary(before: MemberFacts | undefined, member: MemberFacts): boolean {
  const secondary = (facts: MemberFacts): boolean =>
    isOnline(facts) && ownRow(facts)?.role === "SECONDARY" && !facts.superReadOnly;
  return before !== undefined && before.viewId === member.viewId && secondary(before) &&
    secondary(member);
}
