// Pure: the addresses that the members' names get in /etc/hosts (init/hosts-file.ts).

import type { Pod } from "../../api/kinds.ts";
import { CLUSTER_LABEL } from "../../api/labels.ts";
import { MAX_MEMBERS } from "../../api/names.ts";
import { addressOfOrdinal, type Identity } from "../settings.ts";
import { addressOf, type LocalServerState } from "./facts.ts";

export type IpFamily = "IPv4" | "IPv6";

/**
 * The address of a member without a Pod, because a name without an entry would wait for DNS. The
 * kernel refuses a TCP connection to a broadcast or multicast address at once.
 */
export const NO_ADDRESS: Readonly<Record<IpFamily, string>> = {
  IPv4: "255.255.255.255",
  IPv6: "ff00::",
};

export function familyOf(address: string): IpFamily {
  return address.includes(":") ? "IPv6" : "IPv4";
}

/**
 * The address that the headless Service publishes for the Pod, if any. `family` is the Services' IP
 * family. The address of a Pod that has ended may already belong to another one.
 */
export function decidePodAddress(
  pod: Pod | undefined,
  clusterName: string,
  family: string | undefined,
): string | undefined {
  if (pod?.metadata.labels?.[CLUSTER_LABEL] !== clusterName) return undefined;
  const { phase, podIP, podIPs = [] } = pod.status ?? {};
  if (phase === "Failed" || phase === "Succeeded") return undefined;
  return podIPs.find(({ ip = "" }) => familyOf(ip) === family)?.ip ?? podIP;
}

/**
 * "online": the local server sees the member ONLINE. "missing": it does not, but the spec, the view
 * or the metadata lists the member. "unused": nothing lists it.
 */
export type Presence = "online" | "missing" | "unused";

/** The presence of every possible member, by ordinal. */
export function classifyOrdinals(
  identity: Identity,
  local: LocalServerState,
  members: number,
): Presence[] {
  const view = local.server === "up" ? local.member.members : [];
  const registered = local.server === "up" ? local.data?.metadata?.instances ?? [] : [];
  return Array.from({ length: MAX_MEMBERS }, (_, ordinal) => {
    const address = addressOfOrdinal(identity, ordinal);
    const row = view.find((one) => addressOf(one) === address);
    if (row?.state === "ONLINE") return "online";
    const isListed = row !== undefined || registered.some((one) => one.address === address);
    return isListed || ordinal < members ? "missing" : "unused";
  });
}
