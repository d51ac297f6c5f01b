// bench.sh verify: how the time and the memory of a comparison grow with the rows, and the share of
// their throughput that applications keep meanwhile. Three members run without Pods.

import { execFile } from "node:child_process";
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { promisify } from "node:util";
import { ROOT_PASSWORD } from "../../fixtures/mysqld/mod.ts";
import { DEFAULT_LOAD_PERCENT } from "../../src/api/cluster/verification.ts";
import { Stage } from "../../test/contract/mysqlsh-stage.ts";
import { catchUp, formGroup, type Group, run, verify } from "../../test/contract/verify-stage.ts";
import { parseSysbenchOutput } from "../../test/e2e/sysbench.ts";
import { median, spread, table } from "./report.ts";
import { readFlags, readRuns, runWithExitCode } from "./stage.ts";
import { dayAndMachine } from "./usage.ts";

type Cost = { readonly seconds: number; readonly peakMb: number; readonly rowsRead: number };

const flags = readFlags("rows", "seconds", "load");
const RUNS = readRuns(3, flags);
const ROWS = Number(flags["rows"] ?? 200_000);
const SECONDS = Number(flags["seconds"] ?? 30);
const LOAD_PERCENT = Number(flags["load"] ?? DEFAULT_LOAD_PERCENT);
const INSERT_ROWS = 10_000;
/** As in the image. */
const NODE_OPTIONS = ["--max-semi-space-size=1", "--memory-saver-mode", "--no-opt"];
const MAX_TIME_FACTOR = 12;
/** The peak memory of identical runs varies by this much. */
const MAX_MEMORY_FACTOR = 1.05;
const MIN_THROUGHPUT_SHARE = 0.85;

const exec = promisify(execFile);

/** Fills sysbench's table with the IDs after `from`, up to `to`. */
async function fill(group: Group, from: number, to: number): Promise<void> {
  for (let id = from; id < to; id += INSERT_ROWS) {
    await run(
      group[0],
      `SET cte_max_recursion_depth = ${INSERT_ROWS}`,
      `INSERT INTO sbtest.sbtest1 WITH RECURSIVE n (i) AS
        (SELECT ${id + 1} UNION ALL SELECT i + 1 FROM n WHERE i < ${Math.min(to, id + INSERT_ROWS)})
        SELECT i, i, LEFT(SHA2(i, 512), 119), LEFT(SHA2(-i, 256), 59) FROM n`,
    );
    await catchUp(group, group[0]);
  }
}

async function measureCosts(group: Group): Promise<Cost[]> {
  const countRows = async (): Promise<number> =>
    Number((await group[0].query("SHOW GLOBAL STATUS LIKE 'Innodb_rows_read'"))[0]?.Value);
  const program = join(import.meta.dirname, "verify-process.ts");
  const args = [...NODE_OPTIONS, program, "100", ...group.map(({ port }) => String(port))];
  const costs: Cost[] = [];
  while (costs.length < RUNS) {
    const before = await countRows();
    const { stdout } = await exec(process.execPath, args, { timeout: 3_600_000 });
    costs.push({ ...JSON.parse(stdout), rowsRead: await countRows() - before });
  }
  return costs;
}

async function measureThroughput(group: Group, loginFile: string): Promise<number> {
  const [{ host, port }] = group;
  await catchUp(group, group[0]);
  const { stdout } = await exec("sysbench", [
    ...[`--config-file=${loginFile}`, `--mysql-host=${host}`, `--mysql-port=${port}`],
    ...["--mysql-user=root", "--threads=8", "--rand-type=uniform", `--time=${SECONDS}`],
    ...[`--table-size=${10 * ROWS}`, "oltp_read_write", "run"],
  ], { timeout: (SECONDS + 300) * 1000 });
  return parseSysbenchOutput(stdout).perSecond;
}

/** Repeats the comparison for as long as `measure` runs. */
async function whileComparing(group: Group, measure: () => Promise<number>): Promise<number> {
  const ended = new AbortController();
  const compare = async (): Promise<void> => {
    while (!ended.signal.aborted) {
      const report = await verify(group, { loadPercent: LOAD_PERCENT, signal: ended.signal });
      if (report.equal.length < group.length) throw new Error(JSON.stringify(report));
    }
  };
  const [rate] = await Promise.all([
    measure().finally(() => ended.abort()),
    compare().catch((error: unknown) => {
      if (error !== ended.signal.reason) throw error;
    }),
  ]);
  return rate;
}

async function measure(stage: Stage): Promise<boolean> {
  await stage.file("pw.cnf", `[client]\nuser=root\npassword=${ROOT_PASSWORD}\n`);
  const loginFile = await stage.file("sysbench.cnf", `mysql-password=${ROOT_PASSWORD}\n`);
  const group = await formGroup(stage);
  await run(
    group[0],
    "CREATE DATABASE sbtest",
    "CREATE TABLE sbtest.sbtest1 (id INT PRIMARY KEY, k INT, c CHAR(120), pad CHAR(60), KEY (k))",
  );
  await fill(group, 0, ROWS);
  const small = await measureCosts(group);
  await fill(group, ROWS, 10 * ROWS);
  const large = await measureCosts(group);

  const load = (): Promise<number> => measureThroughput(group, loginFile);
  await load(); // the first run after the bulk load is slower
  const [alone, beside]: [number[], number[]] = [[], []];
  for (let count = 0; count < RUNS; count++) {
    // The order alternates, so that a trend affects both sides alike.
    if (count % 2 === 0) alone.push(await load());
    beside.push(await whileComparing(group, load));
    if (count % 2 === 1) alone.push(await load());
  }

  const row = (name: string, a: number[], b: number[], isMet: (factor: number) => boolean) => {
    const factor = median(b) / median(a);
    return [name, spread(a, 1), spread(b, 1), factor.toFixed(2), isMet(factor) ? "met" : "MISSED"];
  };
  const growth = (name: string, of: keyof Cost, most: number): string[] =>
    row(name, small.map((one) => one[of]), large.map((one) => one[of]), (is) => is <= most);
  const tables = [[
    ["with --load 100", `${ROWS} rows`, `${10 * ROWS} rows`, "factor", "target"],
    growth("seconds", "seconds", MAX_TIME_FACTOR),
    growth("rows read on the primary", "rowsRead", MAX_TIME_FACTOR),
    growth("peak memory, MB", "peakMb", MAX_MEMORY_FACTOR),
  ], [
    [`with --load ${LOAD_PERCENT}`, "alone", "beside a comparison", "factor", "target"],
    row("transactions per second", alone, beside, (is) => is >= MIN_THROUGHPUT_SHARE),
  ]];
  process.stdout.write(`${dayAndMachine()}, ${RUNS} runs\n\n${tables.map(table).join("\n\n")}\n`);
  return !tables.flat(2).includes("MISSED");
}

const stage = new Stage(13_920, mkdtempSync(join(tmpdir(), "bench-verify-")), false);
await runWithExitCode(() => measure(stage).finally(() => stage.strike()));
