// bench.sh rejoin: how long a deleted Pod takes to be ONLINE while 64 clients write as fast as they
// can. With --before, the same is first measured with the operator of that version or commit.

import process from "node:process";
import { setTimeout as pause } from "node:timers/promises";
import {
  type Database,
  manifest,
  primaryOf,
  secondariesOf,
  sql,
  waitUntilRight,
} from "../../test/e2e/database.ts";
import { deletePod } from "../../test/e2e/faults.ts";
import { apply, kubectl } from "../../test/e2e/kubectl.ts";
import { reportOf } from "../../test/e2e/large.ts";
import { ADMITS_SYSBENCH, installSysbench, sysbench } from "../../test/e2e/sysbench.ts";
import { withVersion } from "../../test/e2e/versions.ts";
import { waitFor } from "../../test/e2e/wait.ts";
import { table } from "./report.ts";
import { MEMBERS, readFlags, readRuns, remove, runWithExitCode } from "./stage.ts";
import { dayAndMachine } from "./usage.ts";

type Result = { readonly seconds: number; readonly cells: readonly string[] };

const MAX_RATIO = 0.5;
const LOAD = { workload: "oltp_insert", options: { threads: 64, time: 20 } };
const BASELINE_MS = 30_000;
const TIMEOUT_MS = 1_200_000;
const VOLUME = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "8Gi" } } };

const flags = readFlags("before");

/** Returns a function that gives the rows a second since this call. */
async function startRateMeter(database: Database, primary: string): Promise<() => Promise<string>> {
  const count = async (): Promise<number> =>
    Number(await sql(database, primary, "SELECT MAX(id) FROM sbtest.sbtest1"));
  const [rows, at] = [await count(), Date.now()];
  return async () => (1_000 * (await count() - rows) / (Date.now() - at)).toFixed(0);
}

async function deleteAndAwaitReturn(database: Database, primary: string): Promise<Result> {
  const [deleted = ""] = await secondariesOf(database);
  const rateBefore = await startRateMeter(database, primary);
  await pause(BASELINE_MS);
  const before = await rateBefore();
  const rateMeanwhile = await startRateMeter(database, primary);
  const start = Date.now();
  await deletePod(database, deleted);
  const secondsUntil = async (...states: string[]): Promise<number> => {
    await waitFor(`${deleted} is ${states}`, TIMEOUT_MS, async () => {
      const { progress, state = "" } = await reportOf(database, deleted) ?? {};
      return states.includes(state) || `${state} ${progress}`;
    }, 1_000);
    return Math.round((Date.now() - start) / 1_000);
  };
  const outside = await secondsUntil("Recovering", "Online");
  const seconds = await secondsUntil("Online");
  const cells = [seconds, outside, seconds - outside, before, await rateMeanwhile()].map(String);
  return { seconds, cells };
}

async function measure(): Promise<Result> {
  const database: Database = { namespace: "bench-rejoin", name: "main" };
  await kubectl(["create", "namespace", database.namespace]);
  const volumeClaimTemplate = { metadata: { name: "data" }, spec: VOLUME };
  await apply(manifest(database, { ...ADMITS_SYSBENCH, volumeClaimTemplate }));
  await waitUntilRight(database, MEMBERS, TIMEOUT_MS);
  const primary = await primaryOf(database);
  await sql(database, primary, "CREATE DATABASE sbtest");
  await sysbench(database, { workload: LOAD.workload, command: "prepare", options: {} });
  let isDone = false;
  const saturate = async (): Promise<void> => {
    while (!isDone) await sysbench(database, LOAD);
  };
  const [result] = await Promise.all([
    deleteAndAwaitReturn(database, primary).finally(() => isDone = true),
    saturate(),
  ]);
  await remove(database);
  return result;
}

await runWithExitCode(async () => {
  await installSysbench();
  const rows = [["", "ONLINE after s", "outside s", "RECOVERING s", "rows/s before", "meanwhile"]];
  const measureRuns = async (name: string): Promise<number> => {
    let sum = 0;
    for (let run = 0; run < readRuns(1, flags); run++) {
      const { cells, seconds } = await measure();
      rows.push([name, ...cells]);
      sum += seconds;
    }
    return sum;
  };
  const commit = flags["before"];
  const before = commit && await withVersion(commit, () => measureRuns(commit));
  const now = await measureRuns("this version");
  process.stdout.write(`${dayAndMachine()}\n\n${table(rows)}\n`);
  if (!before) return true;
  process.stdout.write(`ratio ${(now / before).toFixed(2)}; the target is ${MAX_RATIO}\n`);
  return now / before <= MAX_RATIO;
});
