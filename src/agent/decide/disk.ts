// Pure: overrides the chosen action when the data volume is full or stalled. Such a server stays
// ONLINE, even as PRIMARY, while all its commits hang. The agent reports the problem, skips actions
// that need the disk, and makes a primary leave the group so that another is elected. As after a
// crash, unacknowledged transactions may or may not have reached the group.

import { type AgentAction, hasSideEffects, isMaintenanceAction, wait } from "./actions.ts";
import { type DiskProblem, type Facts, isPrimary, stateOf } from "./facts.ts";

/**
 * The wait reasons that a full or stalled disk can cause. While the disk has such a problem, the
 * agent reports the disk problem in place of these reasons. Any other reason is more serious, and
 * is still reported.
 *
 * "Diverged" is in the list for the case that every disk is full. The peers then cannot store this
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

/**
 * Returns the action to take, given the state of the data volume. While the volume accepts writes,
 * that is the given action.
 */
export function overrideOnDiskProblem(action: AgentAction, facts: Facts): AgentAction {
  const { disk } = facts;
  const isHealthy = action.type === "steady" || isMaintenanceAction(action);
  const isAffected = isHealthy || hasSideEffects(action) ||
    action.type === "wait" && DISK_SYMPTOM_REASONS.has(action.reason);
  if (disk === undefined || !isAffected) return action;
  if (isHealthy && mustFailOver(facts, disk)) return { type: "leave-group" };
  return diskProblemWaitAction(disk);
}

/**
 * Builds a "wait" action with the reason "DiskFull" or "DiskStalled". The agent reports this reason
 * for as long as the disk problem lasts, even while another action runs.
 */
export function diskProblemWaitAction(disk: DiskProblem): Extract<AgentAction, { type: "wait" }> {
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

// A primary leaves the group only if another member has no backlog and a working disk. If all disks
// are full, the primary stays, because its disk may hold the only durable copy of the last
// acknowledged transactions.
function mustFailOver({ cluster, history, local, now, self }: Facts, disk: DiskProblem): boolean {
  if (local.server !== "up" || self.multiPrimary || !isPrimary(local.member)) return false;
  const { members, uuid } = local.member;
  const replaceable = members.some((row) =>
    row.uuid !== uuid && row.state === "ONLINE" && row.queued === 0 &&
    !cluster?.podsWithDiskProblem.includes(row.host.split(".")[0] ?? "")
  );
  return replaceable && now - disk.since >= DISK_FAILOVER_DELAY_MS && now >= history.retryAt &&
    stateOf(local.member) === "ONLINE";
}
