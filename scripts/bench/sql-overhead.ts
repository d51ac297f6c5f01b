// bench.sh sql-overhead: the throughput that the archive costs, and the throughput just after the
// switchover of a rolling restart.

import process from "node:process";
import { describeError } from "../../src/base/errors.ts";
import { s3ForPods, storage } from "../../test/e2e/backups.ts";
import { primaryOf } from "../../test/e2e/database.ts";
import { ROLLED, untilApplied } from "../../test/e2e/day-two.ts";
import { agentPids } from "../../test/e2e/processes.ts";
import { installSysbench } from "../../test/e2e/sysbench.ts";
import { waitFor } from "../../test/e2e/wait.ts";
import { formatRatio, mean, pairedRatio } from "./paired-ratio.ts";
import { median, spread, table } from "./report.ts";
import { shuffled } from "./shuffled.ts";
import { catchUp, createLoadedCluster, type LoadedCluster, runLoad } from "./sql-cluster.ts";
import { readFlags, readRuns, remove, runWithExitCode } from "./stage.ts";
import { cpuSeconds, dayAndMachine } from "./usage.ts";

type Candidate = {
  readonly title: string;
  readonly cluster: LoadedCluster;
  readonly rates: number[];
  readonly agentCores: number[];
};

const flags = readFlags("seconds", "restarts");
const ROUNDS = readRuns(8, flags);
const SECONDS = Number(flags["seconds"] ?? 10);
const RESTARTS = Number(flags["restarts"] ?? 1);
/** Uploads follow the writes by up to 5 s, so a turn counts only after this much load. */
const LEAD_SECONDS = 5;
const ARCHIVE_ROWS = 200_000;
/** About 570 MB, which a restarted member must load into its buffer pool. */
const RESTART_ROWS = 2_400_000;
/** The load must outlast the rolling restart up to its switchover. */
const RESTART_LOAD_SECONDS = 600;
const MIN_SHARE_AFTER_SWITCHOVER = 0.8;
const MIN_SHARE_WITH_ARCHIVE = 0.97;

function reportTarget(what: string, share: number, least: number): boolean {
  const isMet = share >= least;
  process.stdout.write(`\n${what}; the target is ${least}: ${isMet ? "met" : "MISSED"}\n`);
  return isMet;
}

async function createCandidate(title: string, archive?: object): Promise<Candidate> {
  const cluster = await createLoadedCluster(title, ARCHIVE_ROWS, { members: 1, archive });
  return { title, cluster, rates: [], agentCores: [] };
}

async function takeTurn({ agentCores, cluster, rates }: Candidate): Promise<void> {
  const [pid = 0] = agentPids(cluster).values();
  await runLoad(cluster, LEAD_SECONDS);
  const before = cpuSeconds(pid);
  rates.push(await runLoad(cluster, SECONDS));
  agentCores.push((cpuSeconds(pid) - before) / SECONDS);
}

/** Only the primary archives, so each Cluster has one member. The control shows the noise. */
async function measureArchive(archive: object): Promise<boolean> {
  const all = await Promise.all([
    createCandidate("plain"),
    createCandidate("archive", archive),
    createCandidate("control"),
  ]);
  const [plain, archiving] = all;
  for (let round = 0; round < ROUNDS; round++) {
    for (const candidate of shuffled(all)) await takeTurn(candidate);
  }
  const rows = all.map(({ agentCores, rates, title }) => [
    title,
    mean(rates).toFixed(0),
    mean(agentCores).toFixed(3),
    title === plain.title ? "" : formatRatio(pairedRatio(rates, plain.rates)),
  ]);
  const head = ["Cluster", "per second", "agent's cores", "this ÷ plain (95 %)"];
  process.stdout.write(`${table([head, ...rows])}\n`);
  await Promise.all(all.map(({ cluster }) => remove(cluster)));
  const { value } = pairedRatio(archiving.rates, plain.rates);
  return reportTarget(`With the archive: ${value.toFixed(2)}`, value, MIN_SHARE_WITH_ARCHIVE);
}

/** Returns the rate just after the switchover, as a share of the rate before the restart. */
async function restartUnderLoad(cluster: LoadedCluster): Promise<number> {
  // The first minute after a bulk load or a restart is slower.
  await runLoad(cluster, 60);
  await catchUp(cluster);
  const before = await runLoad(cluster, SECONDS);
  const first = await primaryOf(cluster);
  const arrived = await ROLLED["kubectl rollout restart"](cluster);
  // sysbench exits when the old primary refuses its first write.
  const end = await runLoad(cluster, RESTART_LOAD_SECONDS)
    .then(() => "the load ended first", describeError);
  await waitFor("the switchover", 30_000, async () => {
    return await primaryOf(cluster) !== first || `${first} is the primary; ${end}`;
  }, 100);
  const after = await runLoad(cluster, SECONDS);
  await untilApplied(cluster, 300_000, arrived);
  return after / before;
}

async function measureRestarts(): Promise<boolean> {
  const cluster = await createLoadedCluster("restart", RESTART_ROWS);
  const shares: number[] = [];
  while (shares.length < RESTARTS) shares.push(await restartUnderLoad(cluster));
  await remove(cluster);
  const what = `After a switchover: ${spread(shares, 2)}`;
  return reportTarget(what, median(shares), MIN_SHARE_AFTER_SWITCHOVER);
}

const cleanups: (() => unknown)[] = [];
await runWithExitCode(async () => {
  await installSysbench();
  const s3 = await s3ForPods({ teardown: (end) => void cleanups.push(end) });
  process.stdout.write(`${dayAndMachine()}, ${ROUNDS} rounds of ${SECONDS} s\n\n`);
  const isCheap = await measureArchive({ storageProvider: storage(s3, "keys") });
  const isWarm = RESTARTS === 0 || await measureRestarts();
  return isCheap && isWarm;
});
for (const end of cleanups) await end();
