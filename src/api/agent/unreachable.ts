// What an agent reports about a running member that it cannot connect to.

import { z } from "zod";

/** The steps of a connection, in order, each with the usual causes of its failure. */
export const CONNECTION_STEPS = {
  name: "Check the DNS Pods, that NetworkPolicies allow port 53, and the cluster domain",
  connection: "Check the NetworkPolicies and firewalls for port 3306, and that the nodes are up",
  handshake: "The connection opens and then stalls. Check the MTU of the Pod network, a service " +
    "mesh, and whether the server is overloaded",
  certificate: "Check that the members' certificates are valid, and come from the same CA",
  login: "Check that the members have the same password for the account mysqlagent",
} as const;

export type ConnectionStep = keyof typeof CONNECTION_STEPS;

/**
 * With the steps "api" and "agent", the connection works. That member's agent then cannot reach the
 * API server, or is silent without that cause.
 */
export type PeerFault = {
  readonly pod: string;
  readonly step: ConnectionStep | "api" | "agent";
  readonly detail: string;
};

/** Accepts any step, so that the operator can read the report of a newer agent. */
export const peerFaultSchema = z.object({ pod: z.string(), step: z.string(), detail: z.string() });

export function isConnectionStep(step: string): step is ConnectionStep {
  return Object.hasOwn(CONNECTION_STEPS, step);
}

/** True for the reported states in which mysqld answers its own agent. */
export function isServerUp(state: string | undefined): boolean {
  return state !== undefined && !["Starting", "Down", "Unknown"].includes(state);
}
