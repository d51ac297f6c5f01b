// The status follows real commits and logins, and a primary leaves a slow or read-only disk.
// Needs root, and the blkio controller of cgroup v1.

import { execFileSync } from "node:child_process";
import { mkdirSync, rmdirSync, writeFileSync } from "node:fs";
import { setTimeout as pause } from "node:timers/promises";
import t from "tap";
import { findCondition } from "../../src/api/conditions.ts";
import { clusters } from "../../src/api/group.ts";
import { assessCluster } from "../../src/plugin/status-verdict.ts";
import { cgroupFolder, limitDisks } from "../e2e/processes.ts";
import { safety } from "../safety.ts";
import { HEAL_MS, untilApplied } from "./agent-cluster.ts";
import type { Instance } from "./agent-instance.ts";
import { NAMESPACE, SwitchoverStage } from "./agent-switchover.ts";
import { LIMIT, waitFor } from "./operator-world.ts";
import { readServerPid } from "./server-pid.ts";

t.setTimeout(1_200_000);

const skip = process.getuid?.() === 0 && cgroupFolder(process.pid, "blkio") !== undefined
  ? false
  : "needs root and cgroup v1";
/** Longer than an agent needs for any of its verdicts. */
const OBSERVATION_MS = 45_000;

/** Runs `work` while the servers are in cgroups of their own. */
async function inCgroups(
  { controller, instances }: { controller: string; instances: readonly Instance[] },
  work: (pids: number[]) => Promise<void>,
): Promise<void> {
  const parent = cgroupFolder(process.pid, controller);
  const pids = await Promise.all(instances.map((one) => readServerPid(one.pathOf(""))));
  for (const pid of pids) {
    mkdirSync(`${parent}/slow-${pid}`);
    writeFileSync(`${parent}/slow-${pid}/cgroup.procs`, String(pid));
  }
  try {
    await work(pids);
  } finally {
    for (const pid of pids) {
      writeFileSync(`${parent}/cgroup.procs`, String(pid));
      rmdirSync(`${parent}/slow-${pid}`);
    }
  }
}

t.test("slow writes", { skip }, async (t) => {
  const stage = await SwitchoverStage.start(t, 15_871, { runsPods: true, maxConnections: 150 });
  const { instances, world } = stage;
  const whole = t;
  const readStatus = async (): Promise<string> => {
    const ref = { namespace: NAMESPACE, name: "main" };
    const cluster = (await world.client.of(clusters).get(ref, LIMIT))!;
    const unread = { pods: undefined, events: [], schedules: [], leases: [] };
    const { summary } = assessCluster(cluster, { ...unread, now: Date.now() });
    const { reason, status } = findCondition(cluster.status?.conditions, "Available") ?? {};
    const warnings = cluster.status?.warnings?.map((one) => one.reason);
    return `${summary} Available=${status}/${reason} ${warnings}`;
  };
  const untilStatus = (expected: RegExp): Promise<void> =>
    waitFor(String(expected), HEAL_MS, async () => {
      const text = await readStatus();
      return expected.test(text) || text;
    });
  /** Every status that appears during OBSERVATION_MS. */
  const observe = async (): Promise<string> => {
    const seen = new Set<string>();
    for (const end = performance.now() + OBSERVATION_MS; performance.now() < end;) {
      seen.add(await readStatus());
      await pause(250);
    }
    return [...seen].join("\n");
  };
  const withSlowDisks = (slow: readonly Instance[], work: () => Promise<void>): Promise<void> =>
    inCgroups({ controller: "blkio", instances: slow }, async (pids) => {
      const folder = instances[0]?.volumeDirectory;
      limitDisks(pids, 2, folder);
      await work().finally(() => limitDisks(pids, 0, folder));
    });
  const switchovers = (): number =>
    instances.flatMap(({ lines }) => lines)
      .filter(({ action, msg }) =>
        msg === "instance action begins" && /^(set-primary|leave-group)$/.test(String(action))
      )
      .length;

  await t.test("64 clients and a bulk load on half a CPU cause nothing", async (t) => {
    const primary = await stage.primary();
    await primary.sql("CREATE TABLE app.bulk (id SERIAL PRIMARY KEY, v LONGBLOB)");
    const small = "INSERT INTO app.bulk (v) VALUES ('x')";
    const large = "INSERT INTO app.bulk (v) SELECT RANDOM_BYTES(1000) FROM app.altered LIMIT 5000";
    await inCgroups({ controller: "cpu", instances: [primary] }, async ([pid = 0]) => {
      writeFileSync(`${cgroupFolder(pid, "cpu")}/cpu.cfs_quota_us`, "50000");
      // Other processes must not take that half, or the group would expel the member.
      writeFileSync(`${cgroupFolder(pid, "cpu")}/cpu.shares`, "16384");
      for (const statements of [Array<string>(64).fill(small), [large]]) {
        let [isRunning, commits] = [true, 0];
        const clients = statements.map(async (sql) => {
          const connection = await stage.connect(primary, "app");
          for (; isRunning; commits++) await connection.query(sql);
          connection.destroy();
        });
        const seen = await observe();
        isRunning = false;
        await Promise.all(clients);
        t.notMatch(seen, /WritesSlow|WritesBlocked|DiskSlow/, `${commits} commits`);
      }
    });
    t.equal(switchovers(), 0);
    await untilApplied(primary, instances);
    t.strictSame(await stage.lostRows(), [], safety("no acknowledged row is missing"));
    await stage.settle();
  });

  await t.test("a slow primary is reported, and hands over without the operator", async (t) => {
    const primary = await stage.primary();
    const blocker = await stage.run(primary, "UPDATE app.updated SET v = 1 WHERE SLEEP(1000)");
    await withSlowDisks([primary], async () => {
      const start = performance.now();
      await untilStatus(/^Writes may fail.* Available=False\/WritesSlow/);
      const reportedMs = Math.round(performance.now() - start);
      t.ok(reportedMs < 30_000, `reported after ${reportedMs} ms`);
      const metrics = await (await fetch(await primary.url("/metrics"))).text();
      t.match(metrics, /^mysql_agent_commit_wait_seconds\{.*\} [1-9]/m);
      await stage.operator.stop();
      await waitFor(
        "the switchover",
        HEAL_MS,
        async () =>
          (await stage.reportOf(await stage.primary()))?.role === "primary" &&
            await stage.primary() !== primary || "not yet",
      );
      await stage.untilWritten();
      t.comment(`handed over after ${Math.round(performance.now() - start)} ms`);
      world.operator(whole);
      await untilStatus(/^Writes work.* Available=True.*DiskSlow/);
    });
    t.ok(blocker.isOver(), "the blocking client is closed");
    t.not(await stage.primary(), primary);
    await stage.settle();
  });

  await t.test("if all disks are slow, the primary stays", async (t) => {
    const [primary, before] = [await stage.primary(), switchovers()];
    await withSlowDisks(instances, async () => {
      await untilStatus(/Available=False\/WritesSlow/);
      await stage.untilFinding(primary, "DiskSlow");
      t.notMatch(await observe(), /^Writes work/m);
    });
    await untilStatus(/^Writes work/);
    t.equal(switchovers(), before);
  });

  await t.test("a read-only volume is named, fails over and heals", async (t) => {
    const primary = await stage.primary();
    const folder = primary.volumeDirectory;
    execFileSync("mount", ["--bind", "-o", "ro", folder, folder]);
    try {
      await waitFor("the failover", HEAL_MS, async () => await stage.primary() !== primary || "no");
      await stage.untilWritten();
      t.match((await stage.reportOf(primary))?.waiting?.message, /has become read-only/);
      // A real file system also fails the open files, and mysqld aborts.
      await primary.killServer();
      await waitFor(
        "a failed start",
        HEAL_MS,
        async () =>
          primary.serverLog.includes("mysqld ended with exit code") ||
          primary.serverLog.slice(-2_000),
      );
      await untilStatus(/^Writes work\. Action needed: .*DiskStalled/);
    } finally {
      execFileSync("umount", ["--lazy", folder]);
    }
    primary.startServer();
    await stage.settle();
  });

  t.strictSame(await stage.lostRows(), [], safety("no acknowledged row is missing"));
});
