// bench.sh join: the write rate that a primary keeps while a second member clones it. The clone is
// throttled, and the load is paced. With --before, the same is first measured with the operator of
// that version or commit.

import process from "node:process";
import { setTimeout as pause } from "node:timers/promises";
import type { Database } from "../../test/e2e/database.ts";
import { kubectl, patchSpec } from "../../test/e2e/kubectl.ts";
import {
  changeRowsSteadily,
  createLargeCluster,
  purgeLogs,
  reportOf,
  untilDoing,
} from "../../test/e2e/large.ts";
import { withVersion } from "../../test/e2e/versions.ts";
import { countOf, startWriter, type Writer } from "../../test/e2e/writer.ts";
import { table } from "./report.ts";
import { readFlags, remove, runWithExitCode } from "./stage.ts";
import { dayAndMachine } from "./usage.ts";

const MIN_RATIO = 0.9;
const CLIENTS = 20;
const BASELINE_SECONDS = 30;

const flags = readFlags("before", "seconds");
const seconds = Number(flags["seconds"] ?? 240);

async function measureWrites(
  writer: Writer,
  duration: number,
): Promise<{ rate: number; gapMs: number }> {
  const before = countOf(await writer.lap());
  await pause(duration * 1000);
  const after = await writer.lap();
  return { rate: (countOf(after) - before) / duration, gapMs: after.lapGapMs };
}

async function measure(): Promise<{ ratio: number; cells: string[] }> {
  const database: Database = { namespace: "bench-join", name: "main" };
  await kubectl(["create", "namespace", database.namespace]);
  await createLargeCluster(database, { cloneSeconds: seconds + 30, members: 1 });
  const options = { hosts: ["main-primary"], clients: CLIENTS };
  const writer = await startWriter({ teardown: () => {} }, database, options); // ends with the namespace
  await changeRowsSteadily(database, 4);
  await purgeLogs(database);
  const alone = await measureWrites(writer, BASELINE_SECONDS);
  await patchSpec(database, { members: 2 });
  await untilDoing(database, "main-1", /clone: /);
  const { gapMs, rate } = await measureWrites(writer, seconds);
  const restarts = (await reportOf(database, "main-1"))?.mysqldRestarts;
  await remove(database);
  const ratio = rate / alone.rate;
  const figures = [
    alone.rate.toFixed(0),
    rate.toFixed(0),
    ratio.toFixed(2),
    (gapMs / 1000).toFixed(1),
  ];
  return { ratio, cells: [...figures, String(restarts)] };
}

await runWithExitCode(async () => {
  const commit = flags["before"];
  const rows = [[
    "",
    "rows/s alone",
    "during the clone",
    "ratio",
    "longest pause s",
    "joiner's restarts",
    "",
  ]];
  if (commit !== undefined) rows.push([commit, ...(await withVersion(commit, measure)).cells, ""]);
  const { cells, ratio } = await measure();
  rows.push(["this version", ...cells, ratio >= MIN_RATIO ? "met" : "MISSED"]);
  process.stdout.write(`${dayAndMachine()}, ${seconds} s of the clone\n\n${table(rows)}\n`);
  return ratio >= MIN_RATIO;
});
