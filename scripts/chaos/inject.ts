// Injects the faults of schedule.ts into the local cluster.

import { setTimeout as pause } from "node:timers/promises";
import { freezeApiServer } from "../../test/e2e/api-server.ts";
import { type Database, getPods, primaryOf } from "../../test/e2e/database.ts";
import { fillDisk, freezeDisk } from "../../test/e2e/disk.ts";
import {
  deletePod,
  killAgent,
  killServer,
  loseVolume,
  signalServer,
} from "../../test/e2e/faults.ts";
import { cluster, kubectl } from "../../test/e2e/kubectl.ts";
import { dropLargePackets, loseDnsQueries, losePackets } from "../../test/e2e/network-faults.ts";
import { operatorIs } from "../../test/e2e/operator.ts";
import type { Fault } from "./schedule.ts";

/** The write checker reaches Services through this node, so it is never stopped or cut off. */
const CLIENT_NODE = "node1";
const NODES = ["node1", "node2", "node3"];
const LOST_PACKETS_PERCENT = 5;

/**
 * Injects the fault, holds it for its duration and removes it. A missing target is not an error.
 */
export async function inject(database: Database, fault: Fault): Promise<void> {
  const end = await begin(database, fault);
  await pause(fault.holdMs);
  await end();
}

async function begin(database: Database, fault: Fault): Promise<() => Promise<unknown>> {
  const pod = `${database.name}-${fault.target}`;
  const nothingToUndo = async () => {};
  switch (fault.kind) {
    case "kill mysqld":
      await killServer(database, pod);
      return nothingToUndo;
    case "kill agent":
      await killAgent(database, pod);
      return nothingToUndo;
    case "delete Pod":
      await deletePod(database, pod);
      return nothingToUndo;
    case "delete Pod by force":
      await kubectl([
        "-n",
        database.namespace,
        "delete",
        "pod",
        pod,
        "--force",
        "--grace-period=0",
      ]);
      return nothingToUndo;
    case "delete Pod with its volume":
      await loseVolume(database, pod);
      return nothingToUndo;
    case "freeze mysqld (SIGSTOP)":
      await signalServer(database, pod, "STOP");
      return () => signalServer(database, pod, "CONT");
    case "all mysqld at once": {
      const names = (await getPods(database)).map(({ metadata }) => metadata.name);
      await Promise.all(names.map((name) => killServer(database, name)));
      return nothingToUndo;
    }
    case "lost DNS queries and a crash of the primary":
      return await crashWithoutDns(database, fault);
    default:
      return await beginInfrastructureFault(database, fault, pod);
  }
}

/** A DNS fault hits every Pod, so its target selects the share instead. */
function lostQueriesPercent({ target }: Fault): number {
  return target % 2 === 0 ? 50 : 100;
}

async function crashWithoutDns(database: Database, fault: Fault): Promise<() => Promise<unknown>> {
  const undo = await loseDnsQueries(database, lostQueriesPercent(fault));
  try {
    await killServer(database, await primaryOf(database));
  } catch (error) {
    await undo();
    throw error;
  }
  return undo;
}

/**
 * Starts a fault of a node, the network, a disk or the control plane. Returns its undo function.
 */
async function beginInfrastructureFault(
  database: Database,
  fault: Fault,
  pod: string,
): Promise<() => Promise<unknown>> {
  // Derive the node from the target, so that a seed always hits the same nodes.
  const node = NODES[1 + fault.target % 2] ?? "";
  const other = NODES.find((each) => each !== node && each !== CLIENT_NODE) ?? "";
  switch (fault.kind) {
    case "node without power":
      await cluster(["stop-node", node]);
      return () => cluster(["start-node", node], { limitMs: 120_000 });
    case "cut off from another node":
      await cluster(["cut", node, other]);
      return () => cluster(["heal"]);
    case "cut off from another node, one way":
      await cluster(["cut", node, other, "--one-way"]);
      return () => cluster(["heal"]);
    case "cut off from the API server":
      await cluster(["cut", node, "api"]);
      return () => cluster(["heal"]);
    case "lost DNS queries":
      return await loseDnsQueries(database, lostQueriesPercent(fault));
    case "packet loss":
      return await losePackets(database, LOST_PACKETS_PERCENT);
    case "wrong MTU":
      return await dropLargePackets(database, pod);
    case "API server frozen":
      return await freezeApiServer();
    case "full disk":
      return await fillDisk(database, pod);
    case "frozen disk":
      return await freezeDisk(database, pod);
    case "operator deleted":
      await operatorIs(false);
      return () => operatorIs(true);
    default:
      throw new Error(`no such fault: ${fault.kind}`);
  }
}
