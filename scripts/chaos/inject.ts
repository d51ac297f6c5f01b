// Injects the faults of schedule.ts into the local cluster.

import { setTimeout as pause } from "node:timers/promises";
import { freezeApiServer } from "../../test/e2e/api-server.ts";
import { setClock } from "../../test/e2e/clocks.ts";
import { type Database, getPods, primaryOf, secondariesOf } from "../../test/e2e/database.ts";
import {
  type End,
  fillDisk,
  freezeDisk,
  remountReadOnly,
  throttleDisk,
} from "../../test/e2e/disk.ts";
import {
  deletePod,
  killAgent,
  killServer,
  loseVolume,
  signalAgent,
  signalServer,
} from "../../test/e2e/faults.ts";
import { cluster, kubectl } from "../../test/e2e/kubectl.ts";
import {
  dropLargePackets,
  loseConnections,
  loseDnsQueries,
  losePackets,
} from "../../test/e2e/network-faults.ts";
import { operatorIs } from "../../test/e2e/operator.ts";
import { damagePage } from "./damage.ts";
import type { Fault } from "./schedule.ts";

/** The write checker reaches Services through this node, so it is never stopped or cut off. */
const CLIENT_NODE = "node1";
const NODES = ["node1", "node2", "node3"];
const LOST_PACKETS_PERCENT = 5;
/** By the fault's target. The clock keeps its new offset. */
const CLOCK_OFFSETS_SECONDS = [-300, 150, 420];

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
    case "damaged page":
      return await damagePage(database, pod);
    case "frozen agent":
      return await freezeAgent(database, pod);
    case "frozen agent of a secondary and a crash of the primary": {
      const [primary, secondaries] = [await primaryOf(database), await secondariesOf(database)];
      const wake = await freezeAgent(database, secondaries[fault.target % 2] ?? pod);
      return await crashDuring(wake, () => killServer(database, primary));
    }
    case "all mysqld at once": {
      const names = (await getPods(database)).map(({ metadata }) => metadata.name);
      await Promise.all(names.map((name) => killServer(database, name)));
      return nothingToUndo;
    }
    case "lost DNS queries and a crash of the primary": {
      const undo = await loseDnsQueries(database, lostQueriesPercent(fault));
      return await crashDuring(undo, async () => killServer(database, await primaryOf(database)));
    }
    default:
      return await beginInfrastructureFault(database, fault, pod);
  }
}

/** A DNS fault hits every Pod, so its target selects the share instead. */
function lostQueriesPercent({ target }: Fault): number {
  return target % 2 === 0 ? 50 : 100;
}

async function freezeAgent(database: Database, pod: string): Promise<End> {
  await signalAgent(database, pod, "STOP");
  return () => signalAgent(database, pod, "CONT");
}

/** Adds a crash to the fault that `undo` ends. */
async function crashDuring(undo: End, crash: () => Promise<unknown>): Promise<End> {
  try {
    await crash();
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
    case "cut off from both other nodes, one way":
      await cluster(["cut", node, other, "--one-way"]);
      await cluster(["cut", node, CLIENT_NODE, "--one-way"]);
      return () => cluster(["heal"]);
    case "lost connections":
      return await loseConnections(database);
    case "slow disk":
      return await throttleDisk(database, await primaryOf(database));
    case "read-only mount":
      return await remountReadOnly(database, pod);
    case "clock jumps by minutes":
      setClock(node, CLOCK_OFFSETS_SECONDS[fault.target] ?? 0);
      return async () => {};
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
