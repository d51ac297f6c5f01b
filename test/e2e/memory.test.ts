// The automatic sizes fit the memory limit under the heaviest ordinary use: max_connections busy
// clients, large sorts, a clone and a backup. MEMORY_LIMITS lists the limits in GiB. "2:50000000" also
// sets the transaction size limit, and commits a transaction of that size. MEMORY_SECONDS is the
// duration of the load.

import { existsSync } from "node:fs";
import process from "node:process";
import t from "tap";
import { decideServerSizes } from "../../src/mysql/config/sizing.ts";
import { backup, s3ForPods, secretsOf, storage, waitUntilComplete } from "./backups.ts";
import { type Database, manifest, sql } from "./database.ts";
import { untilApplied } from "./day-two.ts";
import { apply, patchSpec } from "./kubectl.ts";
import { restrictedNamespace } from "./namespace.ts";
import { serverPids, unreclaimableMib } from "./processes.ts";
import { runPlugin } from "./run-plugin.ts";
import { ADMITS_SYSBENCH, installSysbench, sysbench } from "./sysbench.ts";
import { waitFor } from "./wait.ts";

const LIMITS = (process.env["MEMORY_LIMITS"] ?? "1").split(" ").map((one) =>
  one.split(":").map(Number)
);
const SECONDS = Number(process.env["MEMORY_SECONDS"] ?? 20);
const LIMIT_MS = 600_000;
/** The agents and the test need some of the connections. */
const OWN_CONNECTIONS = 8;
/** The two images of a sysbench row, and its share of the write set. */
const UPDATE_BYTES = 405;
const SORT = "SELECT COUNT(*) FROM (SELECT c, pad, COUNT(*) FROM sbtest.sbtest1 " +
  "GROUP BY c, pad ORDER BY pad, c LIMIT 1000000) sorted";

await installSysbench();
const s3 = await s3ForPods(t);

for (const [gib = 1, transactionSizeLimit] of LIMITS) {
  const variant = transactionSizeLimit
    ? `, with transactions of ${transactionSizeLimit} bytes`
    : "";
  await t.test(`mysqld stays within a memory limit of ${gib} GiB under heavy use${variant}`, async (t) => {
    const namespace = await restrictedNamespace(t, `memory-${gib}${variant && "-lowered"}`);
    const database: Database = { namespace, name: "main" };
    const resources = { server: { limits: { memory: `${gib}Gi` } } };
    // The sorts' temporary files take most of the volume.
    const requests = { storage: `${Math.max(20, 8 * gib)}Gi` };
    const volumeClaimTemplate = { spec: { resources: { requests } } };
    const spec = {
      ...ADMITS_SYSBENCH,
      members: 1,
      resources,
      volumeClaimTemplate,
      ...transactionSizeLimit && { groupReplication: { transactionSizeLimit } },
    };
    await apply(...secretsOf(namespace), manifest(database, spec));
    await untilApplied(database, LIMIT_MS);
    const pid = (await serverPids(database)).get("main-0") ?? 0;
    let peak = 0;
    const sample = () =>
      peak = Math.max(peak, existsSync(`/proc/${pid}`) ? unreclaimableMib(pid) : Infinity);
    const sampler = setInterval(sample, 200);
    t.teardown(() => clearInterval(sampler));
    const fits = (step: string) =>
      t.ok(peak <= 0.95 * gib * 1024, `${step}: the peak is ${peak.toFixed(0)} MiB`);

    if (transactionSizeLimit) {
      const pod = {
        memory: { limit: gib * 2 ** 30 },
        volumeBytes: 0,
        fixed: {},
        transactionSizeLimit,
      };
      const pool =
        decideServerSizes({ ...pod, hasPreemptiveCollection: true }).innodb_buffer_pool_size;
      await waitFor("the larger buffer pool", 60_000, async () => {
        const [size = ""] = await sql(database, "main-0", "SELECT @@innodb_buffer_pool_size");
        return Number(size) === pool || size;
      });
    }

    // A row takes about 240 bytes, so the data is larger than the buffer pool.
    const [sizes = ""] = await sql(
      database,
      "main-0",
      "SELECT @@innodb_buffer_pool_size DIV 220, @@max_connections",
    );
    const [rows = 0, connections = 0] = sizes.split("\t").map(Number);
    const origin =
      "SELECT VARIABLE_SOURCE FROM performance_schema.variables_info WHERE VARIABLE_NAME = 'innodb_log_writer_threads'";
    t.strictSame(await sql(database, "main-0", origin), ["COMMAND_LINE"], "the threads are sized");
    const data = { "tables": 4, "table-size": Math.ceil(rows / 4) };
    const workload = "oltp_read_write";
    await sql(database, "main-0", "CREATE DATABASE sbtest");
    await sysbench(database, { workload, command: "prepare", options: { ...data, threads: 2 } });
    const threads = connections - OWN_CONNECTIONS;
    const options = { ...data, threads, "time": SECONDS, "rand-type": "uniform" };
    await sysbench(database, { workload, options });
    fits(`${threads} clients for ${SECONDS} s`);

    if (transactionSizeLimit) {
      const update = async (share: number) => {
        const count = Math.floor(share * transactionSizeLimit / UPDATE_BYTES);
        const input = `UPDATE sbtest.sbtest1 SET k = k + 1 LIMIT ${count}`;
        return (await runPlugin(namespace, ["connect", "main"], { input, limitMs: LIMIT_MS }))
          .stderr;
      };
      t.equal(await update(0.97), "");
      t.match(await update(1.05), /ERROR 3100/, "a slightly larger transaction is refused");
      fits("a transaction of the largest size");
    }

    // The temporary tables grow to several times the buffer pool, so their time grows with the memory.
    const sorts = Array.from(
      { length: 4 },
      () => runPlugin(namespace, ["connect", "main"], { input: SORT, limitMs: gib * LIMIT_MS }),
    );
    t.strictSame((await Promise.all(sorts)).map(({ stderr }) => stderr), ["", "", "", ""]);
    fits("four large sorts");

    await sql(database, "main-0", "FLUSH BINARY LOGS");
    await sql(database, "main-0", "PURGE BINARY LOGS BEFORE NOW() + INTERVAL 1 SECOND");
    await patchSpec(database, { members: 2 });
    await untilApplied(database, LIMIT_MS);
    const clones = "SELECT STATE FROM performance_schema.clone_status";
    t.strictSame(await sql(database, "main-1", clones), ["Completed"]);
    fits("a clone");

    await apply(backup(database, "full", { storageProvider: storage(s3, "keys") }));
    await waitUntilComplete(database, ["mysqlbackups", "full"], LIMIT_MS);
    fits("a backup");
    t.equal((await serverPids(database)).get("main-0"), pid, "mysqld was never killed");
  });
}
