// bench.sh sql: sysbench against one replication group for each configuration. In each round, the
// groups take short turns in a random order. The control has our settings, and so shows the noise.

import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import process from "node:process";
import { parseArgs } from "node:util";
import { cgroupFolder, deviceOf, unreclaimableMib } from "../../test/e2e/processes.ts";
import type { SysbenchResult } from "../../test/e2e/sysbench.ts";
import { type Release, unpackReleasedSource } from "../../test/releases.ts";
import { formatRatio, mean, pairedRatio } from "./paired-ratio.ts";
import { median, table } from "./report.ts";
import { shuffled } from "./shuffled.ts";
import { type Data, Group, loadData, runSysbench } from "./sql-group.ts";
import { ourConfiguration, peerConfigurations, type Variables } from "./sql-rules.ts";
import { cpuSeconds, dayAndMachine } from "./usage.ts";

type Workload = {
  readonly name: string;
  readonly access?: string;
  readonly variant?: "64 clients" | "slow disk" | "large data";
  readonly hasCascade?: boolean;
};

/** `rate` counts the time until the secondaries have caught up, so a backlog gains nothing. */
type Sample = Record<"rate" | "p99Ms" | "cpuMs" | "syncs" | "mib", number>;

const { values: flags } = parseArgs({
  options: {
    runs: { type: "string", default: "30" },
    seconds: { type: "string", default: "1" },
    only: { type: "string", default: "" },
    gib: { type: "string", default: "3" },
    rows: { type: "string", default: "2400000" },
    "transaction-size-limit": { type: "string", default: "0" },
    before: { type: "string" },
    try: { type: "string", multiple: true },
  },
});
const MEMORY = Number(flags.gib) * 2 ** 30;
const TABLES = 4;
const BYTES_PER_ROW = 240;
const BULK_ROWS = 50_000;
const WARM_UP_ROUNDS = 2;
/** What the smallest general-purpose volumes of the large clouds allow. */
const SLOW_DISK_IOPS = 3_000;
/** The position of the completed cache flushes in a block device's file `stat`. */
const FLUSHES_FIELD = 15;
const WORKLOADS: readonly Workload[] = [
  ...["oltp_read_write", "oltp_point_select", "oltp_write_only"].flatMap((name) =>
    ["uniform", "pareto"].map((access) => ({ name, access }))
  ),
  ...(["64 clients", "slow disk", "large data"] as const).map((variant) => ({
    name: "oltp_read_write",
    access: "uniform",
    variant,
  })),
  { name: "bulk load" },
];

const titleOf = ({ access, hasCascade, name, variant }: Workload): string =>
  [name, access, variant, hasCascade && "a cascading key"].filter(Boolean).join(", ");

/** Applies sql-rules.ts to that release's source. */
async function releasedConfiguration(release: string): Promise<Variables> {
  const folder = mkdtempSync(`${tmpdir()}/bench-sql-`);
  try {
    unpackReleasedSource(release as Release, folder);
    cpSync(`${import.meta.dirname}/sql-rules.ts`, `${folder}/scripts/bench/sql-rules.ts`);
    const rules = await import(`${folder}/scripts/bench/sql-rules.ts`);
    return rules.ourConfiguration(MEMORY, Number(flags["transaction-size-limit"]));
  } finally {
    rmSync(folder, { recursive: true });
  }
}

const CONFIGURATIONS = await listConfigurations();

async function listConfigurations(): Promise<Record<string, Variables>> {
  const ours = ourConfiguration(MEMORY, Number(flags["transaction-size-limit"]));
  if (flags.before) return { ours, [flags.before]: await releasedConfiguration(flags.before) };
  const tried = flags.try?.map((
    text,
  ) => [text, {
    ...ours,
    ...Object.fromEntries(text.split(",").map((one) => one.split(/=(.*)/))),
  }]);
  return { ours, control: ours, ...tried ? Object.fromEntries(tried) : peerConfigurations(MEMORY) };
}

async function play(
  { primary }: Group,
  { access, name, variant }: Workload,
  data: Data,
): Promise<SysbenchResult> {
  if (access !== undefined) {
    const threads = variant === "64 clients" ? 64 : 8;
    return await runSysbench(primary, [name, "run"], {
      ...data,
      threads,
      "time": flags.seconds,
      "rand-type": access,
    });
  }
  await primary.query("DROP DATABASE IF EXISTS bulk");
  await primary.query("CREATE DATABASE bulk");
  const start = performance.now();
  const result = await runSysbench(primary, ["oltp_insert", "prepare"], {
    "mysql-db": "bulk",
    "tables": 2,
    "table-size": BULK_ROWS / 2,
    "threads": 2,
  });
  return {
    ...result,
    transactions: BULK_ROWS,
    perSecond: BULK_ROWS * 1000 / (performance.now() - start),
  };
}

async function measure(group: Group, workload: Workload, data: Data): Promise<Sample> {
  const cpu = (): number => group.pids.reduce((sum, pid) => sum + cpuSeconds(pid), 0);
  const stat = `/sys/dev/block/${deviceOf(group.primary.directory)}/stat`;
  const syncs = (): number =>
    existsSync(stat) ? Number(readFileSync(stat, "utf8").trim().split(/ +/)[FLUSHES_FIELD]) : NaN;
  const before = { cpu: cpu(), syncs: syncs() };
  const { p99Ms, perSecond, transactions } = await play(group, workload, data);
  const rate = transactions / (transactions / perSecond + await group.catchUp());
  return {
    rate,
    p99Ms,
    cpuMs: (cpu() - before.cpu) * 1000 / transactions,
    syncs: (syncs() - before.syncs) / transactions,
    mib: Math.max(...group.pids.map(unreclaimableMib)),
  };
}

async function takeTurns(
  groups: ReadonlyMap<string, Group>,
  workload: Workload,
  data: Data,
): Promise<Map<string, Sample[]>> {
  const samples = new Map([...groups.keys()].map((name) => [name, [] as Sample[]]));
  for (let round = -WARM_UP_ROUNDS; round < Number(flags.runs); round++) {
    for (const [name, group] of shuffled([...groups])) {
      const sample = await measure(group, workload, data);
      if (round >= 0) samples.get(name)?.push(sample);
    }
  }
  return samples;
}

function report(workload: Workload, samples: ReadonlyMap<string, readonly Sample[]>): void {
  let target = workload.name === "oltp_read_write" ? 1.1 : 1;
  if (flags.before) target = workload.hasCascade ? 0.8 : 0.97;
  const of = (name: string, field: keyof Sample): number[] =>
    samples.get(name)?.map((one) => one[field]) ?? [];
  const rows = [...samples.keys()].map((name) => {
    const ratio = pairedRatio(of("ours", "rate"), of(name, "rate"));
    const isMet = name === "control" ? ratio.low <= 1 && ratio.high >= 1 : ratio.value >= target;
    return [
      name,
      mean(of(name, "rate")).toFixed(0),
      workload.access ? median(of(name, "p99Ms")).toFixed(0) : "",
      mean(of(name, "cpuMs")).toPrecision(3),
      mean(of(name, "syncs")).toFixed(2),
      Math.max(...of(name, "mib")).toFixed(0),
      ...name === "ours"
        ? ["", ""]
        : [formatRatio(ratio), flags.try?.includes(name) ? "" : isMet ? "met" : "MISSED"],
    ];
  });
  if (rows.flat().includes("MISSED")) process.exitCode = 1;
  const head = [
    titleOf(workload),
    "per second",
    "p99 ms",
    "CPU ms each",
    "syncs each",
    "MiB",
    "ours ÷ this (95 %)",
    "target",
  ];
  process.stdout.write(`\n${table([head, ...rows])}\n`);
}

/** Large data is twice the memory. Its groups have one member, so that they fit one machine. */
async function compare(
  workloads: readonly Workload[],
  isLarge: boolean,
  hasCascade: boolean,
): Promise<void> {
  const rows = isLarge ? 2 * MEMORY / BYTES_PER_ROW : Number(flags.rows);
  const data = { "tables": TABLES, "table-size": Math.ceil(rows / TABLES) };
  const source = await loadData(data, hasCascade);
  const groups = new Map(Object.keys(CONFIGURATIONS).map((name) => [name, new Group()]));
  try {
    // A fixed order could favour the same group in every run.
    for (const [name, group] of shuffled([...groups])) {
      const variables = CONFIGURATIONS[name]!;
      while (group.members.length < (isLarge ? 1 : 3)) {
        await group.addMember(source, variables, name !== flags.before);
      }
      await group.warmUp(data);
    }
    for (const workload of workloads) {
      const lifts = workload.variant === "slow disk"
        ? [...groups.values()].map((group) => group.slowDisks(SLOW_DISK_IOPS))
        : [];
      report(
        { ...workload, hasCascade },
        await takeTurns(groups, workload, data).finally(() => lifts.forEach((lift) => lift())),
      );
    }
  } finally {
    await Promise.all(
      [source, ...[...groups.values()].flatMap(({ members }) => members)].map((server) =>
        server.destroy()
      ),
    );
  }
}

const canSlowDisks = cgroupFolder(process.pid, "blkio") !== undefined;
const chosen = WORKLOADS.filter((one) =>
  RegExp(flags.only).test(titleOf(one)) && (canSlowDisks || one.variant !== "slow disk")
);
process.stdout.write(
  `${dayAndMachine()}, ${flags.gib} GiB, ${flags.runs} rounds of ${flags.seconds} s\n`,
);
for (const [isLarge, workloads] of Map.groupBy(chosen, ({ variant }) => variant === "large data")) {
  await compare(workloads, isLarge, false);
  if (flags.before) await compare(workloads, isLarge, true);
}
