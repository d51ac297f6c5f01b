// What the peers report about members that work in the group, although their agent or node is silent.

import { isNodeSilent } from "../../pod-problem.ts";
import type { Instance } from "./instances.ts";

/** Whether a peer with a current report sees this member ONLINE. */
function isOnlineForPeer({ name }: Instance, all: readonly Instance[]): boolean {
  const rows = all.filter((one) => one.state === "Online" && !isNamedByPeer(one, "api", all))
    .flatMap(({ report }) => report?.members ?? []);
  return rows.some(({ host, state }) => host.split(".")[0] === name && state === "ONLINE");
}

/** True if an Online peer reports this fault of the member's agent (api/agent/unreachable.ts). */
export function isNamedByPeer(
  { name }: Instance,
  fault: "api" | "agent",
  all: readonly Instance[],
): boolean {
  return all.some(({ report, state }) =>
    state === "Online" &&
    report?.unreachable?.some(({ pod, step }) => pod === name && step === fault)
  );
}

export function listMembersOnSilentNodes(all: readonly Instance[]): Instance[] {
  return all.filter((one) =>
    one.pod !== undefined && isNodeSilent(one.pod) && isOnlineForPeer(one, all)
  );
}
