// bench.sh pools: counts the errors that real connection pools see during switchovers and rolling
// restarts. Each application of fixtures/pools gets a new Cluster. With --before, the same is
// first measured with the operator of that version or commit. An error is a request whose first
// attempt fails.

import process from "node:process";
import { type Database, manifest, waitUntilRight } from "../../test/e2e/database.ts";
import { ROLLED, untilApplied } from "../../test/e2e/day-two.ts";
import { apply, kubectl } from "../../test/e2e/kubectl.ts";
import {
  describeErrors,
  type Lap,
  MYSQL2_APPLICATION,
  type PoolOptions,
  preparePools,
  switchOver,
} from "../../test/e2e/pools.ts";
import { withVersion } from "../../test/e2e/versions.ts";
import { wrongRows } from "../../test/e2e/writer.ts";
import { median, table } from "./report.ts";
import { MEMBERS, readFlags, readRuns, remove, runWithExitCode } from "./stage.ts";
import { dayAndMachine } from "./usage.ts";

const STEP_TIMEOUT_MS = 600_000;
/** The target: at most this share of the errors before. */
const MAX_ERROR_RATIO = 0.1;

const flags = readFlags("restarts", "before", "only", "rate", "go", "hikari");
/** The machine must have capacity to spare: otherwise requests queue, and no member can catch up. */
const RATE = Number(flags["rate"] ?? 200);
const java = ["java", "-cp", `${flags["hikari"]}:${flags["hikari"]}/*`, "Application"];
type NamedPool = PoolOptions & { readonly name: string };
/** Each inner list runs at once. Two cores cannot carry more than one writer. */
const GROUPS: readonly (readonly NamedPool[])[] = [
  [
    { name: "mysql2", command: MYSQL2_APPLICATION, service: "primary", rate: RATE },
    { name: "mysql2, reading", command: MYSQL2_APPLICATION, service: "replicas", rate: RATE },
  ],
  [{ name: "database/sql", command: [flags["go"] ?? ""], service: "primary", rate: RATE }],
  [{ name: "HikariCP", command: java, service: "primary", rate: RATE }],
].filter(([first]) => new RegExp(flags["only"] ?? "").test(first?.name ?? ""));

/** One lap per switchover and per rolling restart. */
type Measurement = { name: string; switchovers: Lap[]; restarts: Lap[]; wrongRows: number };

const say = (text: string): void => void process.stdout.write(`${text}\n`);
const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0);

async function restart(database: Database): Promise<void> {
  const arrived = await ROLLED["kubectl rollout restart"](database);
  await untilApplied(database, STEP_TIMEOUT_MS, arrived);
  await waitUntilRight(database, MEMBERS, STEP_TIMEOUT_MS);
}

async function measureGroup(group: readonly NamedPool[]): Promise<Measurement[]> {
  const database: Database = { namespace: "bench-pools", name: "main" };
  const cleanups: (() => Promise<void>)[] = [];
  try {
    await kubectl(["create", "namespace", database.namespace]);
    await apply(manifest(database));
    await waitUntilRight(database, MEMBERS, STEP_TIMEOUT_MS);
    const start = await preparePools({ teardown: (end) => void cleanups.push(end) }, database);
    const pools = await Promise.all(group.map(start));
    const lap = (): Promise<Lap[]> => Promise.all(pools.map((pool) => pool.lap()));
    const repeat = async (count: number, step: typeof switchOver): Promise<Lap[][]> => {
      const runs = [];
      for (let run = 1; run <= count; run++) {
        await step(database, run);
        const laps = await lap();
        const each = laps.map((one, n) =>
          `${group[n]?.name}: ${describeErrors([one])} (${one.slowestMs} ms)`
        );
        say(`${step.name} ${run}: ${each.join("; ")}`);
        runs.push(laps);
      }
      return runs;
    };
    await lap();
    const switchovers = await repeat(readRuns(20, flags), switchOver);
    const restarts = await repeat(Number(flags["restarts"] ?? 3), restart);
    const reports = await Promise.all(pools.map((pool) => pool.stop()));
    const acknowledged = reports.flatMap((report) => report.acknowledged);
    const { lost, twice } = await wrongRows(database, { ...reports[0]!, acknowledged }, say);
    await remove(database);
    return group.map(({ name, service }, index) => ({
      name,
      switchovers: switchovers.map((laps) => laps[index]!),
      restarts: restarts.map((laps) => laps[index]!),
      wrongRows: service === "primary" ? lost.size + twice.size : 0,
    }));
  } finally {
    for (const end of cleanups.toReversed()) await end();
  }
}

async function measure(): Promise<Measurement[]> {
  const all = [];
  for (const group of GROUPS) all.push(...await measureGroup(group));
  return all;
}

function totalsOf({ restarts, switchovers, wrongRows }: Measurement) {
  const errorsOf = (laps: Lap[]): number => sum(laps.map(({ errors }) => errors.size));
  const all = [...switchovers, ...restarts];
  const failed = sum(all.map((lap) => lap.failed));
  const slowest = median(switchovers.map(({ slowestMs }) => slowestMs / 1_000)).toFixed(2);
  const cells = [errorsOf(switchovers), errorsOf(restarts), failed, wrongRows, slowest];
  return { errors: errorsOf(all), failed, cells: [...cells.map(String), describeErrors(all)] };
}

await runWithExitCode(async () => {
  const commit = flags["before"];
  const before = commit === undefined ? [] : await withVersion(commit, measure);
  const head = ["in switchovers", "in restarts", "after retries", "wrong rows", "slowest s"];
  const rows = [["errors", ...head, "kinds", ""]];
  let isMet = true;
  for (const [index, now] of (await measure()).entries()) {
    const earlier = before[index] && totalsOf(before[index]);
    const { cells, errors, failed } = totalsOf(now);
    const isPoolMet = failed === 0 && now.wrongRows === 0 &&
      errors <= MAX_ERROR_RATIO * (earlier?.errors ?? Infinity);
    if (earlier !== undefined) rows.push([`${now.name}, ${commit}`, ...earlier.cells, ""]);
    rows.push([now.name, ...cells, isPoolMet ? earlier ? "met" : "" : "MISSED"]);
    isMet &&= isPoolMet;
  }
  say(`${dayAndMachine()}, ${RATE} requests a second per pool\n\n${table(rows)}`);
  say("slowest: a switchover's slowest request, retries included (median of the switchovers)");
  say("wrong rows: acknowledged rows that were lost or applied twice");
  return isMet;
});
