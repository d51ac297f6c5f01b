// A deleted Pod returns while clients write as fast as they can, and no write limit remains.

import t from "tap";
import {
  type Database,
  getCluster,
  manifest,
  primaryOf,
  secondariesOf,
  sql,
  waitUntilRight,
} from "../database.ts";
import { deletePod } from "../faults.ts";
import { apply } from "../kubectl.ts";
import { reportOf } from "../large.ts";
import { restrictedNamespace } from "../namespace.ts";
import { ADMITS_SYSBENCH, installSysbench, sysbench } from "../sysbench.ts";
import { waitFor } from "../wait.ts";

const STEP_TIMEOUT_MS = 600_000;
const QUOTA = "SELECT @@group_replication_flow_control_max_quota";
const LOAD = { workload: "oltp_insert", options: { threads: 64, time: 45 } };
const volumeClaimTemplate = {
  metadata: { name: "data" },
  spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "4Gi" } } },
};

t.setTimeout(0);

t.test("a member returns to a saturated primary", { timeout: 0 }, async (t) => {
  const database: Database = { namespace: await restrictedNamespace(t, "saturated"), name: "main" };
  await apply(manifest(database, { ...ADMITS_SYSBENCH, volumeClaimTemplate }));
  await installSysbench();
  await waitUntilRight(database, 3, STEP_TIMEOUT_MS);
  const primary = await primaryOf(database);
  const [deleted = "", other = ""] = await secondariesOf(database);
  await sql(database, primary, "CREATE DATABASE sbtest");
  await sysbench(database, { workload: LOAD.workload, command: "prepare", options: {} });

  let isDone = false;
  const saturate = async (): Promise<void> => {
    while (!isDone) t.comment(`${(await sysbench(database, LOAD)).perSecond} commits a second`);
  };
  const deleteAndAwaitReturn = async (): Promise<void> => {
    await waitFor("the load", STEP_TIMEOUT_MS, async () => {
      const rows = Number(await sql(database, primary, "SELECT COUNT(*) FROM sbtest.sbtest1"));
      return rows > 5_000 || `${rows} rows`;
    });
    await deletePod(database, deleted);
    await waitFor(`${deleted} is ONLINE`, STEP_TIMEOUT_MS, async () => {
      const { progress = "", state, writeLimit } = await reportOf(database, deleted) ?? {};
      const seen = `${state} ${progress}; limit: ${writeLimit?.quota ?? "none"}`;
      t.comment(seen);
      return state === "Online" || seen;
    }, 5_000);
    await waitFor("no limit and no warning of it", 120_000, async () => {
      const pods = [primary, deleted, other];
      const quotas = (await Promise.all(pods.map((pod) => sql(database, pod, QUOTA)))).join();
      const status = JSON.stringify((await getCluster(database)).status);
      return quotas === "0,0,0" && !/"reason":"WritesLimited"/.test(status) ||
        `${quotas} ${status}`;
    });
  };
  await t.resolves(
    Promise.all([saturate(), deleteAndAwaitReturn().finally(() => isDone = true)]),
    "it returns, and no write fails",
  );
  await waitUntilRight(database, 3, STEP_TIMEOUT_MS);
});
