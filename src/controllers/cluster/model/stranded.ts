// Finds the members that work in the group although Kubernetes has taken them out of the Services.
// Group Replication sees no fault in such a primary, and so elects no other.

import { parseTime } from "../../../base/clock.ts";
import { containerStatusOf, isNodeSilent, podReadyCondition } from "../../pod-problem.ts";
import type { Instance } from "./instances.ts";

/** Longer than the kubelet usually needs to restart an agent. */
const AGENT_RESTART_MS = 60_000;

/** The role in which an Online peer sees this member, if it sees it ONLINE. */
function findRoleSeenByPeer({ name }: Instance, all: readonly Instance[]): string | undefined {
  const rows = all.filter(({ state }) => state === "Online")
    .flatMap(({ report }) => report?.members ?? []);
  return rows.find(({ host, state }) => host.split(".")[0] === name && state === "ONLINE")?.role;
}

export function listMembersOnSilentNodes(all: readonly Instance[]): Instance[] {
  return all.filter((one) =>
    one.pod !== undefined && isNodeSilent(one.pod) && findRoleSeenByPeer(one, all) !== undefined
  );
}

/** The member that its peers see as the primary, while no primary counts as Online. */
export function findPrimaryOutsideService(all: readonly Instance[]): Instance | undefined {
  const hasOnlinePrimary = all.some(({ report, state }) =>
    state === "Online" && report?.role === "primary"
  );
  if (hasOnlinePrimary) return undefined;
  return all.find((one) => findRoleSeenByPeer(one, all) === "PRIMARY");
}

/** That primary, if its node is silent or its agent stays down. Other causes pass by themselves. */
export function findStrandedPrimary(all: readonly Instance[], now: number): Instance | undefined {
  const primary = findPrimaryOutsideService(all);
  if (primary?.pod === undefined) return undefined;
  if (isNodeSilent(primary.pod)) return primary;
  const unreadyMs = now - (parseTime(podReadyCondition(primary.pod)?.lastTransitionTime) ?? now);
  const agent = containerStatusOf(primary.pod, "agent");
  const isAgentDown = agent?.ready === false && agent.state?.running === undefined;
  return isAgentDown && unreadyMs >= AGENT_RESTART_MS ? primary : undefined;
}
