// bench.sh restore: backup, restore, removal and replay on slow storage, beside those of release
// 0.3.0, and then their phases on a slow disk (slow-disk.ts).

import { mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import process from "node:process";
import { parseArgs } from "node:util";
import { startFaultProxy } from "../../fixtures/objectstore/fault-proxy.ts";
import { startMemoryS3 } from "../../fixtures/objectstore/memory-s3.ts";
import { CURRENT, Recovery, releasedPrograms } from "../../test/contract/recovery-stage.ts";
import type { Mysqld } from "../../fixtures/mysqld/server.ts";
import { table } from "./report.ts";
import { measureSlowDisk } from "./slow-disk.ts";
import { Stage } from "../../test/contract/mysqlsh-stage.ts";
import { dayAndMachine } from "./usage.ts";

const { values: flags } = parseArgs({
  options: {
    only: { type: "string" },
    "disk-mb": { type: "string", default: "2000" },
    "mb-per-second": { type: "string", default: "125" },
    mb: { type: "string", default: "512" },
    "delay-ms": { type: "string", default: "30" },
  },
});
const ROWS = Number(flags.mb) * 1_000;
const UPDATES = 40_000;
const TARGET = 3;
const signal = AbortSignal.timeout(3_600_000);

const folder = await mkdtemp(`${tmpdir()}/bench-restore-`);
const stage = new Stage(13_810, folder, false);
const seconds = new Map<string, number[]>();
const cleanups: (() => unknown)[] = [() => stage.strike()];

async function time<T>(name: string, work: () => Promise<T>): Promise<T> {
  const start = performance.now();
  const result = await work();
  seconds.set(name, [...seconds.get(name) ?? [], (performance.now() - start) / 1000]);
  return result;
}

async function fill(member: Mysqld): Promise<void> {
  await member.query(
    "SET GLOBAL innodb_buffer_pool_size = 1 << 30, GLOBAL innodb_redo_log_capacity = 1 << 30, GLOBAL sync_binlog = 0, GLOBAL innodb_flush_log_at_trx_commit = 0",
  );
  await member.query("CREATE DATABASE shop");
  await member.query("CREATE TABLE shop.t (id INT PRIMARY KEY, n INT, body VARBINARY(1000))");
  for (let row = 0; row < ROWS; row += 1_000) {
    await member.query(
      `INSERT shop.t WITH RECURSIVE n (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < 999)
      SELECT ${row} + i, 0, HEX(RANDOM_BYTES(500)) FROM n`,
    );
  }
  await member.query(`CREATE PROCEDURE shop.touch (remaining INT) WHILE remaining > 0 DO
    SET remaining = remaining - 1, @id = CAST(FLOOR(RAND() * ${ROWS}) AS SIGNED);
    UPDATE shop.t SET n = n + 1 WHERE id = @id; END WHILE`);
  await member.query("FLUSH BINARY LOGS");
}

/** Returns whether the targets are met. */
async function measureSlowStorage(): Promise<boolean> {
  await stage.formCluster([4101]);
  const member = stage.server(4101);
  await fill(member);
  const s3 = await startMemoryS3();
  const proxy = await startFaultProxy({
    upstream: s3.endpoint,
    port: 17_952,
    delayMs: Number(flags["delay-ms"]),
  });
  cleanups.push(s3.destroy, proxy.close);
  // The buffer pools that each version's Job has for a member with 2 GiB.
  const versions = [
    [await releasedPrograms(`${folder}/source`, "0.3.0"), "128M"],
    [CURRENT, "896M"],
  ] as const;

  for (const [programs, pool] of versions) {
    const remote = new Recovery(`${folder}/${pool}`, 17_950, programs);
    remote.useS3(proxy.endpoint);
    const path = await time("backup", () => remote.backUp(member));
    const options = {
      ...remote.place,
      path,
      until: "",
      volumeDirectory: `${folder}/${pool}/volume`,
    };
    await time("restore", () => programs.restoreBackup(options, signal));
    await time(
      "removal",
      () => programs.removeBackup({ ...options, path: path.replace(/-a$/, "") }, signal),
    );
  }

  const local = new Recovery(folder, 17_950);
  await local.archive(member);
  const backup = await local.backUp(member);
  for (let done = 0; done < UPDATES; done += 4_000) {
    await Promise.all([1, 2, 3, 4].map(() => member.query("CALL shop.touch(1000)")));
  }
  await local.archive(member);
  await member.kill();
  for (const [programs, pool] of versions) {
    const { replay, server } = await new Recovery(folder, 17_950, programs).unpack(
      { teardown: (end) => cleanups.push(end) },
      backup,
      {},
      { "innodb-buffer-pool-size": pool, "innodb-redo-log-capacity": "64M" },
    );
    await time("replay", () => replay("latest"));
    const [{ sum } = {}] = await server.query("SELECT SUM(n) sum FROM shop.t");
    if (Number(sum) !== UPDATES) throw new Error(`${sum} of ${UPDATES} updates were replayed`);
    await server.destroy();
  }

  const rows = [...seconds].map((
    [name, [before = NaN, now = NaN]],
  ) => [
    name,
    ...[before, now, before / now].map((one) => one.toFixed(1)),
    before / now >= TARGET ? "met" : "MISSED",
  ]);
  const head = ["", "0.3.0, s", "now, s", "× as fast", `≥ ${TARGET}`];
  process.stdout.write(`${table([head, ...rows])}\n\n`);
  return !rows.flat().includes("MISSED");
}

try {
  await stage.file("pw.cnf", "[client]\nuser=root\npassword=rootpw\n");
  process.stdout.write(`${dayAndMachine()}\n\n`);
  if (flags.only !== "disk" && !await measureSlowStorage()) process.exitCode = 1;
  const disk = {
    folder,
    mb: Number(flags["disk-mb"]),
    mbPerSecond: Number(flags["mb-per-second"]),
  };
  if (flags.only !== "storage" && !await measureSlowDisk(stage, disk)) process.exitCode = 1;
} finally {
  for (const end of cleanups.toReversed()) await end();
}
