// Settings, memory and volumes of a Cluster change under load, and mysqld keeps running.

import t, { type Test } from "tap";
import { quantityValue } from "../../../src/api/quantity.ts";
import { read } from "../api.ts";
import { getClusterStatus } from "../backups.ts";
import { type Database, getPods, manifest, primaryOf, sql, uids } from "../database.ts";
import { everyPod, untilApplied, untilTold, WITH_MY_CNF, writeMyCnf } from "../day-two.ts";
import { killServer } from "../faults.ts";
import { apply, kubectl, patchSpec } from "../kubectl.ts";
import { restrictedNamespace } from "../namespace.ts";
import { serverPids } from "../processes.ts";
import { runPlugin } from "../run-plugin.ts";
import { ADMITS_SYSBENCH, installSysbench, sysbench } from "../sysbench.ts";
import { expectWithin, waitFor } from "../wait.ts";
import { everyRowIsEverywhere, startWriter } from "../writer.ts";

const LIMIT_MS = 300_000;
const namespace = await restrictedNamespace(t, "tuning");
const database: Database = { namespace, name: "main" };
const withMemory = (memory: string) => ({ resources: { server: { limits: { memory } } } });
const onPrimary = async (statement: string) => sql(database, await primaryOf(database), statement);
const everyServerHas = (expression: string, value: string) =>
  everyPod(database, async (pod) => (await sql(database, pod, `SELECT ${expression}`))[0], value);
const warnings = async () => JSON.stringify((await getClusterStatus(database)).warnings ?? []);

await installSysbench();
await writeMyCnf(database, "");
await apply(manifest(database, {
  ...ADMITS_SYSBENCH,
  ...WITH_MY_CNF,
  ...withMemory("2Gi"),
  volumeAutoExpansion: { maxSize: "8Gi" },
}));
await untilApplied(database, LIMIT_MS);
const writer = await startWriter(t, database, { hosts: ["main-primary"], clients: 2 });

/** Runs a subtest, and asserts that no mysqld restarted and no write failed meanwhile. */
function undisturbed(title: string, run: (t: Test) => Promise<void>) {
  return t.test(title, async (t) => {
    const [pids, { failed }] = [await serverPids(database), await writer.report()];
    await run(t);
    t.strictSame(await serverPids(database), pids, "no mysqld was restarted");
    t.equal((await writer.report()).failed, failed, "no write failed");
  });
}

await undisturbed("dynamic variables change without a restart", async (t) => {
  const start = Date.now();
  await patchSpec(database, { mysqld: { max_connections: 180 } });
  await expectWithin("the new limit", 30_000, everyServerHas("@@max_connections", "180"));
  t.pass(`max_connections is in effect everywhere after ${Date.now() - start} ms`);
  await untilApplied(database, LIMIT_MS);
  await writeMyCnf(database, "tmp_table_size = 24M");
  await untilApplied(database, LIMIT_MS, everyServerHas("@@global.tmp_table_size >> 20", "24"));
  await writeMyCnf(database, "");
  await untilApplied(database, LIMIT_MS, everyServerHas("@@global.tmp_table_size >> 20", "16"));
  t.pass("a removed line of my.cnf restores the default");
});

await undisturbed("slow queries are logged, and top names them", async (t) => {
  await patchSpec(database, { logs: { slowQueries: { thresholdSeconds: 0.2 } } });
  await waitFor("the log", 30_000, everyServerHas("@@slow_query_log", "1"));
  await runPlugin(namespace, ["connect", "main"], { input: "SELECT SLEEP(2), 'needle'" });
  const logs = ["-n", namespace, "logs", await primaryOf(database), "-c", "agent"];
  await waitFor("a JSON line", 30_000, async () => {
    const lines = (await kubectl(logs)).trim().split("\n").map((line) => JSON.parse(line));
    return lines.some(({ msg, seconds, statement }) =>
      msg === "slow query" && seconds >= 2 && statement === "SELECT SLEEP(2), 'needle'"
    ) || "none";
  });
  // One statement fills the log's volume.
  const large = `SELECT SLEEP(0.3) /* ${"x".repeat(20 << 20)} */;\n`;
  await onPrimary("SET SESSION long_query_time = 0.2");
  await onPrimary(large);
  await waitFor("an entry after the full volume", 30_000, async () => {
    await onPrimary("SELECT SLEEP(0.3), 'afterwards'");
    return /not logged.*'afterwards'/s.test(await kubectl(logs)) || "none";
  });
  const { stdout, stderr } = await runPlugin(namespace, ["top", "main"]);
  t.match(stdout + stderr, /lock waits.*none.*\nCostliest statements.*\nTOTAL .*SELECT `SLEEP`/s);
  t.notMatch(stdout, "needle", "without the data");
  await patchSpec(database, { logs: null });
  await waitFor("the end of the log", 30_000, everyServerHas("@@slow_query_log", "0"));
});

async function claimSizes(): Promise<number[]> {
  type Claim = { status: { capacity: { storage: string } } };
  const path = `/api/v1/namespaces/${namespace}/persistentvolumeclaims`;
  const { items } = await read<{ items: Claim[] }>(path);
  return items.map(({ status }) => (quantityValue(status.capacity.storage) ?? 0) / 2 ** 30);
}

await undisturbed("volumes grow by themselves", async (t) => {
  const allowExpansion = (allowVolumeExpansion: boolean) =>
    kubectl(["patch", "storageclass", "standard", "-p", JSON.stringify({ allowVolumeExpansion })]);
  await onPrimary("CREATE DATABASE sbtest");
  await onPrimary("CREATE TABLE sbtest.filler (id SERIAL, text LONGBLOB)");
  const insertMebibytes = async (count: number) => {
    for (let done = 0; done < count; done += 2) {
      await onPrimary("INSERT INTO sbtest.filler (text) VALUES (REPEAT('x', 2 << 20))");
    }
  };
  t.teardown(() => allowExpansion(true));
  await allowExpansion(false);
  await insertMebibytes(200);
  await untilTold(database, /allowVolumeExpansion.*spec\.volumeAutoExpansion/);
  t.pass("a class that cannot grow is reported");
  await allowExpansion(true);
  await untilApplied(database, LIMIT_MS);
  await insertMebibytes(1000);
  t.ok(Math.min(...await claimSizes()) > 1, "the data has passed the first size");
  await waitFor("the warning", LIMIT_MS, async () => {
    const seen = await warnings();
    return /maxSize.*VolumeAtMaximum/.test(seen) || seen;
  });
  await untilApplied(database, LIMIT_MS);
  t.strictSame(await claimSizes(), [8, 8, 8], "the maximum holds, and is reported");
  t.equal((await getClusterStatus(database)).volumeSize, "8Gi");
  await patchSpec(database, { volumeAutoExpansion: null });
});

await t.test("a variable that was set at run time survives a crash of mysqld", async (t) => {
  const before = (await serverPids(database)).get("main-2");
  // mysqld restarts with the default redo log capacity, and must still recover the larger log.
  await onPrimary("UPDATE sbtest.filler SET text = REPEAT('y', 2 << 20) LIMIT 20");
  await killServer(database, "main-2");
  await waitFor("a new mysqld", LIMIT_MS, async () => {
    return ((await serverPids(database)).get("main-2") ?? before) !== before || "none";
  });
  await untilApplied(database, LIMIT_MS, everyServerHas("@@max_connections", "180"));
  t.match(
    await sql(database, "main-2", "SHOW STATUS LIKE 'Innodb_buffer_pool_resize_status'"),
    [/\t$/],
    "and mysqld starts with its buffer pool's size",
  );
});

await undisturbed("the buffer pool follows 2 → 4 → 2 GiB of memory", async (t) => {
  const options = { "tables": 2, "table-size": 50_000, "threads": 2, "rate": 30, "time": 20 };
  await sysbench(database, { workload: "oltp_read_write", command: "prepare", options });
  let isOver = false;
  const load = (async () => {
    while (!isOver) await sysbench(database, { workload: "oltp_read_write", options });
  })();
  const resize = async (memory: string, poolMib: number) => {
    const start = Date.now();
    await patchSpec(database, withMemory(memory));
    await untilApplied(database, 2 * LIMIT_MS);
    const hasPool = everyServerHas("@@innodb_buffer_pool_size >> 20", String(poolMib));
    t.equal(await hasPool(), true, `${memory}: ${poolMib} MiB after ${Date.now() - start} ms`);
    t.match(
      await getPods(database),
      Array(3).fill({
        status: { containerStatuses: [{ restartCount: 0, resources: { limits: { memory } } }] },
      }),
    );
  };
  try {
    await resize("4Gi", 1920);
    // Fill the larger buffer pool and the page cache, so that the usage exceeds the next limit.
    for (let lap = 0; lap < 4; lap++) {
      await onPrimary("INSERT INTO sbtest.filler (text) SELECT text FROM sbtest.filler LIMIT 40");
    }
    for (const pod of (await uids(database)).keys()) {
      for (let part = 0; part < 8; part++) {
        await sql(
          database,
          pod,
          `SELECT SUM(CRC32(text)) FROM sbtest.filler WHERE id % 8 = ${part}`,
        );
      }
    }
    await resize("2Gi", 384);
  } finally {
    isOver = true;
    await load;
  }
  t.match((await getClusterStatus(database)).instances, [{
    sizes: { innodb_buffer_pool_size: "384Mi", max_connections: "180" },
  }]);
});

await undisturbed("sizes that cannot fit are reported", async (t) => {
  await patchSpec(database, { mysqld: { max_connections: 3000 } });
  await untilApplied(database, LIMIT_MS, everyServerHas("@@innodb_buffer_pool_size >> 20", "128"));
  t.match(await warnings(), /with your max_connections.*MemoryOvercommitted/);
  await patchSpec(database, { mysqld: null });
  const automatic = everyServerHas(
    "@@innodb_buffer_pool_size >> 20, @@max_connections",
    "384\t151",
  );
  await untilApplied(database, LIMIT_MS, automatic);
});

await t.test("one static variable makes the whole change a rolling restart", async (t) => {
  const before = await uids(database);
  await patchSpec(database, { mysqld: { back_log: 99, wait_timeout: 999 } });
  const arrived = everyServerHas("@@back_log, @@global.wait_timeout", "99\t999");
  await untilApplied(database, 2 * LIMIT_MS, arrived);
  t.ok([...await uids(database)].every(([pod, uid]) => before.get(pod) !== uid));
  const pages = "SELECT VARIABLE_VALUE FROM performance_schema.global_status " +
    "WHERE VARIABLE_NAME = 'Innodb_buffer_pool_pages_data'";
  t.ok(Number(await onPrimary(pages)) > 1000, "the new primary has pages in its buffer pool");
  await everyRowIsEverywhere(t, database, await writer.stop());
});
