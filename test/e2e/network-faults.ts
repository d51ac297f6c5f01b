// Faults of the Pods' network in the local cluster. Each function returns the fault's undo. A fault
// also hits Pods that do not exist yet, and lasts through the restart of a Pod or node. The tests'
// own SQL and the writer outside the nodes still reach every member.

import { type NetworkFault, startFault } from "../../fixtures/kubernetes/network-faults.ts";
import { type Database, getPods } from "./database.ts";
import { currentPaths, currentPlan } from "./local-cluster.ts";

export type Undo = () => Promise<void>;
type Scope = Pick<Database, "namespace">;

function start(fault: NetworkFault): Promise<Undo> {
  return startFault(currentPlan(), currentPaths().root, fault);
}

/** Drops this share of the DNS queries of all Pods in the namespace. */
export function loseDnsQueries({ namespace }: Scope, percent: number): Promise<Undo> {
  return start({ kind: "dns", namespace, percent });
}

/** Drops this share of the TCP packets that the current members send to other Pods. */
export async function losePackets(database: Database, percent: number): Promise<Undo> {
  const pods = (await getPods(database)).map(({ metadata }) => metadata.name);
  return await start({ kind: "loss", namespace: database.namespace, pods, percent });
}

/** Silences the members' open connections to other Pods, as a firewall that has lost its state does. */
export async function loseConnections(database: Database): Promise<Undo> {
  const pods = (await getPods(database)).map(({ metadata }) => metadata.name);
  return await start({ kind: "state", namespace: database.namespace, pods });
}

/** Drops the packets of over 1,200 bytes between this Pod and other Pods, as a wrong MTU does. */
export function dropLargePackets({ namespace }: Scope, pod: string): Promise<Undo> {
  return start({ kind: "mtu", namespace, pods: [pod] });
}

/** Drops what other Pods send to this Pod's port 3306, also on open connections. */
export function blockMysqlPort({ namespace }: Scope, pod: string): Promise<Undo> {
  return start({ kind: "port", namespace, pods: [pod] });
}

/** Drops what this Pod sends to the API server, also on open connections. */
export function blockApiServer({ namespace }: Scope, ...pods: string[]): Promise<Undo> {
  return start({ kind: "api", namespace, pods });
}
