// The Clusters and the sysbench data that `bench.sh sql-overhead` uses.

import { secretsOf } from "../../test/e2e/backups.ts";
import {
  type Database,
  manifest,
  primaryOf,
  secondariesOf,
  type Spec,
  sql,
} from "../../test/e2e/database.ts";
import { untilApplied } from "../../test/e2e/day-two.ts";
import { apply, kubectl } from "../../test/e2e/kubectl.ts";
import { ADMITS_SYSBENCH, sysbench } from "../../test/e2e/sysbench.ts";
import { waitFor } from "../../test/e2e/wait.ts";

export type LoadedCluster = Database & { readonly data: Readonly<Record<string, number>> };

const MEMORY_GIB = 3;
const TABLES = 4;
const WORKLOAD = "oltp_read_write";

async function onPrimary(database: Database, statement: string): Promise<string[]> {
  return await sql(database, await primaryOf(database), statement);
}

/** Waits until every member has the primary's transactions. */
export async function catchUp(database: Database): Promise<void> {
  const [gtids = ""] = await onPrimary(database, "SELECT REPLACE(@@gtid_executed, '\\n', '')");
  const pods = await secondariesOf(database);
  await waitFor("the secondaries", 600_000, async () => {
    const wait = `SELECT WAIT_FOR_EXECUTED_GTID_SET('${gtids}', 20)`;
    const late = await Promise.all(pods.map((pod) => sql(database, pod, wait)));
    return late.flat().every((code) => code === "0") || "behind";
  });
}

/** Runs eight clients, and returns their transactions per second. */
export async function runLoad(cluster: LoadedCluster, seconds: number): Promise<number> {
  const options = { ...cluster.data, "threads": 8, "time": seconds, "rand-type": "uniform" };
  return (await sysbench(cluster, { workload: WORKLOAD, options })).perSecond;
}

/** Creates a Cluster in a namespace of its own. A row takes about 240 bytes. */
export async function createLoadedCluster(
  title: string,
  rows: number,
  spec: Spec = {},
): Promise<LoadedCluster> {
  const data = { "tables": TABLES, "table-size": rows / TABLES };
  const cluster = { namespace: `bench-sql-${title}`, name: "main", data };
  await kubectl(["create", "namespace", cluster.namespace]);
  await apply(
    ...secretsOf(cluster.namespace),
    manifest(cluster, {
      ...ADMITS_SYSBENCH,
      resources: { server: { limits: { memory: `${MEMORY_GIB}Gi` } } },
      volumeClaimTemplate: { spec: { resources: { requests: { storage: "20Gi" } } } },
      ...spec,
    }),
  );
  await untilApplied(cluster, 300_000);
  await onPrimary(cluster, "CREATE DATABASE sbtest");
  const options = { ...data, threads: 2 };
  await sysbench(cluster, { workload: WORKLOAD, command: "prepare", options });
  return cluster;
}
