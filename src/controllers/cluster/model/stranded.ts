// Finds the members that work in the group although the Services do not lead to them.
// Group Replication sees no fault in such a primary, and so elects no other.

import { parseTime } from "../../../base/clock.ts";
import { containerStatusOf, isNodeSilent, podReadyCondition } from "../../pod-problem.ts";
import type { Instance } from "./instances.ts";

/** After an outage of the API server, a node can look silent until its kubelet reports again. */
const KUBELET_RETURN_MS = 15_000;
/** Longer than the kubelet usually needs to restart an agent. */
const AGENT_RESTART_MS = 60_000;

/** The role in which a peer with a current report sees this member, if it sees it ONLINE. */
function findRoleSeenByPeer({ name }: Instance, all: readonly Instance[]): string | undefined {
  const rows = all.filter((one) => one.state === "Online" && !lacksApiServer(one, all))
    .flatMap(({ report }) => report?.members ?? []);
  return rows.find(({ host, state }) => host.split(".")[0] === name && state === "ONLINE")?.role;
}

/** True if an Online peer reports that this member's agent cannot reach the API server. */
export function lacksApiServer({ name }: Instance, all: readonly Instance[]): boolean {
  return all.some(({ report, state }) =>
    state === "Online" &&
    report?.unreachable?.some(({ pod, step }) => pod === name && step === "api")
  );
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

/** That primary, if its node is silent, or its agent is cut off or stays down. Other causes pass. */
export function findStrandedPrimary(all: readonly Instance[], now: number): Instance | undefined {
  const primary = findPrimaryOutsideService(all);
  if (primary?.pod === undefined) return undefined;
  if (lacksApiServer(primary, all)) return primary;
  const unreadyMs = now - (parseTime(podReadyCondition(primary.pod)?.lastTransitionTime) ?? now);
  if (isNodeSilent(primary.pod)) return unreadyMs >= KUBELET_RETURN_MS ? primary : undefined;
  const agent = containerStatusOf(primary.pod, "agent");
  const isAgentDown = agent?.ready === false && agent.state?.running === undefined;
  return isAgentDown && unreadyMs >= AGENT_RESTART_MS ? primary : undefined;
}
