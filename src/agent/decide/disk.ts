// Pure: overrides the chosen action when the data volume is full or stalled. Such a server stays
// ONLINE, even as PRIMARY, while all its commits hang. The agent reports the problem, skips actions
// that need the disk, and makes a primary leave the group so that another is elected. As after a
// crash, unacknowledged transactions may or may not have reached the group.

import { type AgentAction, hasSideEffects, isMaintenance, wait } from "./actions.ts";
import { type DiskProblem, type Facts, isPrimary, stateOf } from "./facts.ts";

/**
 * Wait reasons that are probably symptoms of a disk problem. The agent reports the disk problem
 * instead of these. All other wait reasons are more serious and are kept.
 *
 * "Diverged" is listed so that the agent does not offer to discard transactions that only look
 * errant. When every disk is full, the peers may have this member's last transactions only in
 * memory.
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
 * A primary leaves the group once its disk has been failing for this long. It equals the time after
 * which observe/disk.ts reports a hanging write.
 */
export const FAILOVER_DELAY_MS = 15_000;

/** Returns the action, or its replacement if the disk cannot be written to. */
export function withDiskProblem(action: AgentAction, facts: Facts): AgentAction {
  const { disk } = facts;
  const isHealthy = action.type === "steady" || isMaintenance(action);
  const isAffected = isHealthy || hasSideEffects(action) ||
    action.type === "wait" && DISK_SYMPTOM_REASONS.has(action.reason);
  if (disk === undefined || !isAffected) return action;
  if (isHealthy && mustFailOver(facts, disk)) return { type: "leave-group" };
  return waitForDisk(disk);
}

/**
 * Builds the "DiskFull" or "DiskStalled" wait. The agent reports it for as long as the disk problem
 * lasts, even while an action runs.
 */
export function waitForDisk(disk: DiskProblem): Extract<AgentAction, { type: "wait" }> {
  return disk.type === "full"
    ? wait(
      "DiskFull",
      "the data volume is full: commits wait, and a stopped server cannot start. It continues " +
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
  return replaceable && now - disk.since >= FAILOVER_DELAY_MS && now >= history.retryAt &&
    stateOf(local.member) === "ONLINE";
}
