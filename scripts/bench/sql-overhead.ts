// bench.sh sql-overhead: the throughput that the agents and the archive cost, and the throughput
// just after the switchover of a rolling restart. Each run adds or removes spec.archive, which
// restarts the members.

import process from "node:process";
import { describeError } from "../../src/base/errors.ts";
import { s3ForPods, secretsOf, storage } from "../../test/e2e/backups.ts";
import { primaryOf } from "../../test/e2e/database.ts";
import { untilApplied } from "../../test/e2e/day-two.ts";
import { patchSpec } from "../../test/e2e/kubectl.ts";
import { agentPids } from "../../test/e2e/processes.ts";
import { sysbench, type SysbenchResult } from "../../test/e2e/sysbench.ts";
import { waitFor } from "../../test/e2e/wait.ts";
import { median, table } from "./report.ts";
import { catchUp, createLoadedCluster, DATA, database } from "./sql-cluster.ts";
import { readFlags, readRuns, remove, runWithExitCode } from "./stage.ts";
import { cpuSeconds, dayAndMachine } from "./usage.ts";

type Steady = { readonly rate: number; readonly agentCores: number };

const flags = readFlags("seconds");
const SECONDS = Number(flags["seconds"] ?? 30);
/** The load must outlast the rolling restart up to its switchover. */
const RESTART_LOAD_SECONDS = 600;
/** An agent notices spec.paused within 30 s, and then polls ten times as often for a minute. */
const WARM_UP_SECONDS = 90;
const AFTER_SWITCHOVER_SECONDS = 10;
const MIN_SHARE_AFTER_SWITCHOVER = 0.8;
const MAX_OVERHEAD = 0.03;

function load(time: number): Promise<SysbenchResult> {
  const options = { ...DATA, "threads": 8, time, "rand-type": "uniform" };
  return sysbench(database, { workload: "oltp_read_write", options });
}

async function measureSteady(): Promise<Steady> {
  const pids = [...agentPids(database).values()];
  const cpu = (): number => pids.reduce((sum, pid) => sum + cpuSeconds(pid), 0);
  await catchUp();
  const before = cpu();
  const { perSecond } = await load(SECONDS);
  return { rate: perSecond, agentCores: (cpu() - before) / SECONDS };
}

/** Changes spec.archive under load, and returns the rate just after the switchover. */
async function measureRestart(archive: object | null): Promise<number> {
  const first = await primaryOf(database);
  await patchSpec(database, { archive, paused: false });
  // sysbench exits when the old primary refuses its first write.
  const end = await load(RESTART_LOAD_SECONDS).then(() => "the load ended first", describeError);
  await waitFor("the switchover", 30_000, async () => {
    return await primaryOf(database) !== first || `${first} is the primary; ${end}`;
  }, 100);
  const { perSecond } = await load(AFTER_SWITCHOVER_SECONDS);
  await untilApplied(database, 300_000);
  return perSecond;
}

const cleanups: (() => unknown)[] = [];
await runWithExitCode(async () => {
  const s3 = await s3ForPods({ teardown: (end) => void cleanups.push(end) });
  const archive = { storageProvider: storage(s3, "keys") };
  await createLoadedCluster({ archive }, secretsOf(database.namespace));
  // The first minute after the bulk load is slower, whatever the configuration.
  await load(60);
  const [active, paused, shares]: [Steady[], Steady[], number[]] = [[], [], []];
  const runs = readRuns(2, flags);
  for (let run = 1; run <= runs; run++) {
    const hasArchive = run % 2 === 1;
    const before = await measureSteady();
    const afterSwitchover = await measureRestart(hasArchive ? null : archive);
    await patchSpec(database, { paused: hasArchive });
    await load(WARM_UP_SECONDS);
    const after = await measureSteady();
    active.push(hasArchive ? before : after);
    paused.push(hasArchive ? after : before);
    shares.push(afterSwitchover / before.rate);
    const rates = [before.rate, afterSwitchover, after.rate].map((rate) => rate.toFixed(0));
    process.stdout.write(`run ${run}: before, at the switchover, after: ${rates.join(", ")}\n`);
  }
  const medianOf = (all: Steady[], field: keyof Steady): number =>
    median(all.map((one) => one[field]));
  const overhead = 1 - medianOf(active, "rate") / medianOf(paused, "rate");
  const isMet = [median(shares) >= MIN_SHARE_AFTER_SWITCHOVER, overhead <= MAX_OVERHEAD];
  const [isWarm, isCheap] = isMet.map((is) => is ? "met" : "MISSED") as [string, string];
  const rows = [
    ["", "median", "target"],
    ["share of the rate after a switchover", median(shares).toFixed(2), isWarm],
    ["throughput lost to agents and archive", `${(overhead * 100).toFixed(1)} %`, isCheap],
    ["cores used by the agents, with the archive", medianOf(active, "agentCores").toFixed(3), ""],
    ["cores used by the agents, paused", medianOf(paused, "agentCores").toFixed(3), ""],
  ];
  process.stdout.write(`${dayAndMachine()}, ${runs} runs of ${SECONDS} s\n\n${table(rows)}\n`);
  await remove(database);
  return isMet.every(Boolean);
});
for (const end of cleanups) await end();
