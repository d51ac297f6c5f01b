// Pure: overrides a decision when the data volume is full or stalled. Such a server stays ONLINE,
// even as PRIMARY, while all its commits hang. The agent reports the problem, skips actions that
// need the disk, and makes a primary leave the group so that another is elected. As after a crash,
// unacknowledged transactions may or may not have reached the group.

import { type AgentAction, hasSideEffects, isMaintenance, wait } from "./actions.ts";
import { type DiskProblem, type Facts, isPrimary, stateOf } from "./facts.ts";

/**
 * Wait reasons that a disk problem probably causes, and therefore replaces. Other reasons are more
 * serious. Diverged is listed because, when every disk is full, the peers may hold only in memory
 * what this member has written. No plan to discard those transactions may be offered.
 */
const CAUSED_BY_DISK: ReadonlySet<string> = new Set([
  "ServerDown",
  "ServerStarting",
  "ServerSlow",
  "IncompatibleServer",
  "Recovering",
  "ActionFailed",
  "Diverged",
]);
/** A primary leaves after its disk has failed for this long. Detecting a stall takes as long. */
export const DISK_FAILOVER_MS = 15_000;

/** Returns the action, or its replacement if the disk cannot be written to. */
export function withDiskProblem(action: AgentAction, facts: Facts): AgentAction {
  const { disk } = facts;
  const isHealthy = action.type === "steady" || isMaintenance(action);
  const isAffected = isHealthy || hasSideEffects(action) ||
    action.type === "wait" && CAUSED_BY_DISK.has(action.reason);
  if (disk === undefined || !isAffected) return action;
  if (isHealthy && mustLeave(facts, disk)) return { type: "leave-group" };
  return waitForDisk(disk);
}

/** The wait that is reported for as long as the disk problem lasts, even while an action runs. */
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

// A primary leaves only if another member has no backlog and a working disk. If all disks are full
// it stays: the last acknowledged transactions may be on this disk and only in the peers' memory.
function mustLeave({ cluster, history, local, now, self }: Facts, disk: DiskProblem): boolean {
  if (local.server !== "up" || self.multiPrimary || !isPrimary(local.member)) return false;
  const { members, uuid } = local.member;
  const replaceable = members.some((row) =>
    row.uuid !== uuid && row.state === "ONLINE" && row.queued === 0 &&
    !cluster?.podsWithDiskProblem.includes(row.host.split(".")[0] ?? "")
  );
  return replaceable && now - disk.since >= DISK_FAILOVER_MS && now >= history.retryAt &&
    stateOf(local.member) === "ONLINE";
}
