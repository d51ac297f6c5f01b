// The three-member Cluster and the sysbench data that `bench.sh sql-overhead` uses.

import { type Database, manifest, primaryOf, type Spec, sql } from "../../test/e2e/database.ts";
import { untilApplied } from "../../test/e2e/day-two.ts";
import { apply, kubectl } from "../../test/e2e/kubectl.ts";
import { installSysbench, sysbench } from "../../test/e2e/sysbench.ts";
import { waitFor } from "../../test/e2e/wait.ts";

const MEMORY_GIB = 3;
/** About 570 MB of data. */
export const DATA = { "tables": 4, "table-size": 600_000 };
export const database: Database = { namespace: "bench-sql", name: "main" };
const PODS = ["main-0", "main-1", "main-2"];

async function onPrimary(statement: string): Promise<string[]> {
  return await sql(database, await primaryOf(database), statement);
}

/** Waits until every member has the primary's transactions, and returns the seconds that it took. */
export async function catchUp(): Promise<number> {
  const start = Date.now();
  const [gtids = ""] = await onPrimary("SELECT REPLACE(@@gtid_executed, '\\n', '')");
  await waitFor("the secondaries", 600_000, async () => {
    const wait = `SELECT WAIT_FOR_EXECUTED_GTID_SET('${gtids}', 20)`;
    const late = await Promise.all(PODS.map((pod) => sql(database, pod, wait)));
    return late.flat().every((code) => code === "0") || "behind";
  });
  return (Date.now() - start) / 1000;
}

/** `objects` are those that the spec refers to. */
export async function createLoadedCluster(spec: Spec = {}, objects: object[] = []): Promise<void> {
  await installSysbench();
  await kubectl(["create", "namespace", database.namespace]);
  await apply(
    ...objects,
    manifest(database, {
      resources: { server: { limits: { memory: `${MEMORY_GIB}Gi` } } },
      volumeClaimTemplate: { spec: { resources: { requests: { storage: "20Gi" } } } },
      ...spec,
    }),
  );
  await untilApplied(database, 300_000);
  await onPrimary("CREATE DATABASE sbtest");
  const options = { ...DATA, threads: 2 };
  await sysbench(database, { workload: "oltp_read_write", command: "prepare", options });
  await catchUp();
}
