// bench.sh sql: sysbench through the primary Service of a three-member Cluster. The configurations
// take turns on the same Pods; they are switched with SET GLOBAL, which the agents leave alone.

import process from "node:process";
import { primaryOf, sql } from "../../test/e2e/database.ts";
import { untilApplied } from "../../test/e2e/day-two.ts";
import {
  cgroupFolder,
  limitDisks,
  serverPids,
  unreclaimableMib,
} from "../../test/e2e/processes.ts";
import { sysbench } from "../../test/e2e/sysbench.ts";
import { waitFor } from "../../test/e2e/wait.ts";
import {
  catchUp,
  createLoadedCluster,
  DATA,
  database,
  MEMORY_GIB,
  onPrimary,
  PODS,
} from "./sql-cluster.ts";
import {
  judgeRates,
  MYSQL_DEFAULTS,
  otherConfigurations,
  type Sample,
  sampleTable,
  type Variables,
} from "./sql-rules.ts";
import { readFlags, readRuns, remove, runWithExitCode } from "./stage.ts";
import { cpuSeconds, dayAndMachine } from "./usage.ts";

type Workload = { readonly name: string; readonly access?: string; readonly isSlowDisk?: boolean };

const flags = readFlags("seconds", "only");
const SECONDS = Number(flags["seconds"] ?? 10);
const BULK_ROWS = 200_000;
/** What the smallest general-purpose volumes of the large clouds allow. */
const SLOW_DISK_IOPS = 3_000;
const WORKLOADS: readonly Workload[] = [
  ...["oltp_read_write", "oltp_point_select", "oltp_write_only"]
    .flatMap((name) => ["uniform", "pareto"].map((access) => ({ name, access }))),
  { name: "oltp_read_write", access: "uniform", isSlowDisk: true },
  { name: "bulk load" },
];

const titleOf = ({ access, isSlowDisk, name }: Workload): string =>
  [name, access, isSlowDisk && "slow disk"].filter(Boolean).join(", ");

async function statusOf(pod: string, name: string): Promise<number> {
  const [row = ""] = await sql(database, pod, `SHOW GLOBAL STATUS LIKE '${name}'`);
  return Number(row.split("\t")[1]);
}

/** The applier reads its variables when a member joins. The agent rejoins a member that has left. */
async function rejoinSecondaries(): Promise<void> {
  const primary = await primaryOf(database);
  for (const pod of PODS.filter((one) => one !== primary)) {
    await sql(database, pod, "STOP GROUP_REPLICATION");
    await waitFor(`${pod} to rejoin`, 120_000, async () => {
      const online = "SELECT COUNT(*) FROM performance_schema.replication_group_members " +
        "WHERE MEMBER_STATE = 'ONLINE'";
      const [count] = await sql(database, primary, online);
      return Number(count) === PODS.length || `${count} members are ONLINE`;
    });
  }
  await untilApplied(database, 60_000);
}

/** Sets the variables on all members, and reads the data into each buffer pool as far as it fits. */
async function configure(variables: Variables): Promise<void> {
  const assignments = Object.entries(variables).map(([name, value]) => `GLOBAL ${name} = ${value}`);
  await Promise.all(PODS.map(async (pod) => {
    await sql(database, pod, `SET ${assignments.join(", ")}`);
    await waitFor(`the buffer pool of ${pod}`, 120_000, async () => {
      const pages = await statusOf(pod, "Innodb_buffer_pool_pages_total");
      const stage = await statusOf(pod, "Innodb_buffer_pool_resize_status_code");
      const share = pages * 16_384 / Number(variables["innodb_buffer_pool_size"]);
      return stage === 0 && Math.abs(share - 1) < 0.02 || `stage ${stage}, ${pages} pages`;
    });
    for (let table = 1; table <= DATA.tables; table++) {
      const from = `FROM sbtest.sbtest${table}`;
      await sql(database, pod, `SELECT SUM(id) ${from} FORCE INDEX (PRIMARY)`);
      await sql(database, pod, `SELECT SUM(k) ${from} FORCE INDEX (k_${table})`);
    }
  }));
}

async function play({ access, name }: Workload) {
  if (access !== undefined) {
    const options = { ...DATA, "threads": 8, "time": SECONDS, "rand-type": access };
    return await sysbench(database, { workload: name, options });
  }
  await onPrimary("DROP DATABASE IF EXISTS bulk");
  await onPrimary("CREATE DATABASE bulk");
  const options = { "mysql-db": "bulk", "tables": 2, "table-size": BULK_ROWS / 2, "threads": 2 };
  const start = Date.now();
  await sysbench(database, { workload: "oltp_insert", command: "prepare", options });
  const perSecond = BULK_ROWS * 1000 / (Date.now() - start);
  return { transactions: BULK_ROWS, perSecond, p99Ms: NaN };
}

async function measure(workload: Workload, configuration: string): Promise<Sample> {
  const pids = [...(await serverPids(database)).values()];
  const primary = await primaryOf(database);
  const cpu = (): number => pids.reduce((sum, pid) => sum + cpuSeconds(pid), 0);
  const pages = (): Promise<number> => statusOf(primary, "Innodb_pages_read");
  const before = { cpu: cpu(), pages: await pages() };
  let peakMib = 0;
  const sampler = setInterval(
    () => peakMib = Math.max(peakMib, ...pids.map(unreclaimableMib)),
    500,
  );
  if (workload.isSlowDisk) limitDisks(pids, SLOW_DISK_IOPS);
  try {
    const { p99Ms, perSecond, transactions } = await play(workload);
    const lagSeconds = await catchUp();
    const cpuMsEach = (cpu() - before.cpu) * 1000 / transactions;
    const pagesEach = (await pages() - before.pages) / transactions;
    const figures = { rate: perSecond, p99Ms, cpuMsEach, pagesEach, lagSeconds, peakMib };
    return { workload: titleOf(workload), configuration, ...figures };
  } finally {
    clearInterval(sampler);
    if (workload.isSlowDisk) limitDisks(pids, 0);
  }
}

/** The values that the agents have chosen. */
async function readOurVariables(): Promise<Variables> {
  const names = Object.keys(MYSQL_DEFAULTS);
  const [row = ""] = await onPrimary(`SELECT ${names.map((name) => `@@global.${name}`).join()}`);
  return Object.fromEntries(row.split("\t").map((value, index) => [names[index], value]));
}

await runWithExitCode(async () => {
  await createLoadedCluster();
  const ours = await readOurVariables();
  const canSlowDisks = cgroupFolder(process.pid, "blkio") !== undefined;
  const workloads = WORKLOADS.filter((one) =>
    new RegExp(flags["only"] ?? "").test(titleOf(one)) && (canSlowDisks || !one.isSlowDisk)
  );
  const all = Object.entries({ ours, ...otherConfigurations(MEMORY_GIB * 2 ** 30) });
  const samples: Sample[] = [];
  const runs = readRuns(3, flags);
  for (let run = 1; run <= runs; run++) {
    for (const [name, variables] of run % 2 === 1 ? all : all.toReversed()) {
      await configure(variables);
      await rejoinSecondaries();
      for (const workload of workloads) samples.push(await measure(workload, name));
      const rates = samples.slice(-workloads.length).map(({ rate }) => rate.toFixed(0));
      process.stdout.write(`run ${run}, ${name}: ${rates.join(", ")} a second\n`);
    }
  }
  const { isMet, text } = judgeRates(samples);
  const head = `${dayAndMachine()}, medians of ${runs} runs of ${SECONDS} s`;
  process.stdout.write(
    `${head}; ours: ${JSON.stringify(ours)}\n\n${sampleTable(samples)}\n\n${text}\n`,
  );
  await remove(database);
  return isMet;
});
