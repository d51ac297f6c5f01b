// Pure: overrides the chosen action when the data volume is full or stalled. Such a server stays
// ONLINE, even as PRIMARY, while all its commits hang. The agent reports the problem and skips
// actions that need the disk. If the server is the primary, the agent makes it leave the group, so
// that another member is elected. The hanging commits then may or may not have reached the group,
// just as after a crash.

import type { MemberFacts } from "../../mysql/queries.ts";
import { type AgentAction, hasSideEffects, isMaintenanceAction, wait } from "./actions.ts";
import { type DiskProblem, type Facts, isPrimary, primariesOf, stateOf } from "./facts.ts";

/**
 * Wait reasons that can be symptoms of a full or stalled disk. During a disk problem, the agent
 * reports "DiskFull" or "DiskStalled" instead of these. Reasons that are not listed here are more
 * serious than the disk problem, and are reported unchanged.
 *
 * "Diverged" can be a symptom when every member's disk is full. The peers then cannot store this
 * member's last transactions, so those transactions look errant. The agent must not offer to
 * discard them.
 */
const DISK_SYMPTOM_REASONS: ReadonlySet<string> = new Set([
  "ServerDown",
  "ServerStarting",
  "ServerSlow",
  "IncompatibleServer",
  "Recovering",
  "ActionFailed",
  "Diverged",
]);
/**
 * A primary leaves the group once its disk has been failing for this long. The value equals
 * DISK_WRITE_TIMEOUT_MS in observe/disk.ts, after which a test write counts as stalled.
 */
export const DISK_FAILOVER_DELAY_MS = 15_000;

/** Returns `action`, or replaces it with a wait or a failover if the data volume has a problem. */
export function overrideOnDiskProblem(action: AgentAction, facts: Facts): AgentAction {
  const { disk } = facts;
  const isHealthy = action.type === "steady" || isMaintenanceAction(action);
  const isAffected = isHealthy || hasSideEffects(action) ||
    action.type === "wait" && DISK_SYMPTOM_REASONS.has(action.reason);
  if (disk === undefined || !isAffected) return action;
  if (isHealthy && mustFailOver(facts, disk)) return { type: "leave-group", diskFailover: true };
  return diskProblemWaitAction(disk);
}

/**
 * Builds a "wait" action with the reason "DiskFull" or "DiskStalled". The agent reports this reason
 * for as long as the disk problem lasts, even while another action runs.
 */
export function diskProblemWaitAction(disk: DiskProblem): Extract<AgentAction, { type: "wait" }> {
  if (disk.type === "inodes") {
    return wait(
      "DiskFull",
      "the data volume has no free inodes, so mysqld cannot create files. Drop unused tables or " +
        "delete stray files, or raise storage in spec.volumeClaimTemplate",
    );
  }
  if (disk.type === "readOnly") {
    return wait(
      "DiskStalled",
      "the data volume has become read-only, which usually follows a storage error. Read the " +
        "node's kernel log, repair the storage, and delete the Pod if the volume stays read-only",
    );
  }
  return disk.type === "full"
    ? wait(
      "DiskFull",
      "the data volume is full: commits wait, and a stopped server cannot start. MySQL resumes " +
        "within a minute once there is space. " +
        `Raise storage in spec.volumeClaimTemplate. ${disk.detail}`
          .trimEnd(),
    )
    : wait(
      "DiskStalled",
      `the data volume does not accept writes (${disk.detail}): commits wait until it recovers`,
    );
}

// Whether a primary with a disk problem should leave the group. It leaves only if another member
// has a working disk and has applied all its transactions. If all disks are full, the primary
// stays, because it may hold the only durable copy of the last acknowledged transactions.
function mustFailOver({ cluster, local, now, self }: Facts, disk: DiskProblem): boolean {
  if (local.server !== "up" || self.multiPrimary || !isPrimary(local.member)) return false;
  const replaceable = isReplaceable(local.member, cluster);
  return replaceable && now - disk.since >= DISK_FAILOVER_DELAY_MS &&
    stateOf(local.member) === "ONLINE";
}

function isReplaceable({ members, uuid }: MemberFacts, cluster: Facts["cluster"]): boolean {
  return members.some((row) =>
    row.uuid !== uuid && row.state === "ONLINE" && row.queued === 0 &&
    !cluster?.podsWithDiskProblem.includes(row.host.split(".")[0] ?? "")
  );
}

/** Like a disk failover, but a killed member cannot leave, so the others must be a majority. */
export function mayKillStalledPrimary(member: MemberFacts, cluster: Facts["cluster"]): boolean {
  const others = member.members.filter(({ state }) => state === "ONLINE").length - 1;
  return isPrimary(member) && primariesOf(member).length === 1 &&
    2 * others > member.members.length && isReplaceable(member, cluster);
}
