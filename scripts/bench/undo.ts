// bench.sh undo: how the time and the memory of `undo --apply` grow with the rows, and whether a
// writer to another table sees errors. The time includes the replay of the rows' insertion, which
// takes the place of a backup's download.

import { execFile } from "node:child_process";
import { join } from "node:path";
import process from "node:process";
import { promisify } from "node:util";
import { UndoStage } from "../../test/contract/undo-apply/stage.ts";
import { catchUp, whileWriting } from "../../test/contract/verify-stage.ts";
import { median, spread, table } from "./report.ts";
import { readFlags, readRuns, runWithExitCode } from "./stage.ts";
import { dayAndMachine, residentMb } from "./usage.ts";

type Cost = Readonly<Record<"seconds" | "peakMb" | "scratchMb" | "writes" | "errors", number>>;

const flags = readFlags("rows", "members", "mistake");
const RUNS = readRuns(1, flags);
const ROWS = Number(flags["rows"] ?? 100_000);
const MEMBERS = Number(flags["members"] ?? 3);
const MISTAKE = flags["mistake"] ?? "DELETE FROM orders";
const INSERT_ROWS = 10_000;
/** As in the image. */
const NODE_OPTIONS = ["--max-semi-space-size=1", "--memory-saver-mode", "--no-opt"];
const MAX_TIME_FACTOR = 12;
/** The peak memory of identical runs varies by this much. */
const MAX_MEMORY_FACTOR = 1.05;

/** Half of the rows are orders, and the others their items. */
async function fill(stage: UndoStage, rows: number): Promise<void> {
  await stage.clear();
  await stage.write(
    "CREATE DATABASE shop",
    "CREATE TABLE shop.orders (id INT PRIMARY KEY, number INT UNIQUE, note CHAR(64))",
    `CREATE TABLE shop.items (id INT PRIMARY KEY, ref INT, note CHAR(64),
      FOREIGN KEY (ref) REFERENCES shop.orders (id) ON DELETE CASCADE)`,
    "CREATE DATABASE app",
    "CREATE TABLE app.visits (id SERIAL PRIMARY KEY, n INT)",
  );
  for (let id = 0; id < rows / 2; id += INSERT_ROWS) {
    const last = Math.min(rows / 2, id + INSERT_ROWS);
    await stage.write(
      `SET cte_max_recursion_depth = ${INSERT_ROWS}`,
      `INSERT INTO shop.orders WITH RECURSIVE n (i) AS
        (SELECT ${id + 1} UNION ALL SELECT i + 1 FROM n WHERE i < ${last})
        SELECT i, i, SHA2(i, 256) FROM n`,
      `INSERT INTO shop.items SELECT * FROM shop.orders WHERE id > ${id}`,
    );
    await stage.catchUp();
  }
}

async function measureCost(stage: UndoStage, rows: number): Promise<Cost> {
  const { group: { members }, primary, scratch } = stage;
  const readChecksums = async (): Promise<string> => {
    await catchUp(members, primary);
    const sql = "CHECKSUM TABLE shop.orders, shop.items";
    return JSON.stringify(await Promise.all(members.map((member) => member.query(sql))));
  };
  await fill(stage, rows);
  const right = await readChecksums();
  const place = await stage.prepare(await stage.write("USE shop", MISTAKE));
  if (await readChecksums() === right) throw new Error("the mistake changed no row");
  await scratch.restart(); // resets its peak memory
  await scratch.query("ALTER INSTANCE DISABLE INNODB REDO_LOG"); // as in the Job
  const args = [
    ...NODE_OPTIONS,
    join(import.meta.dirname, "undo-process.ts"),
    JSON.stringify(place),
  ];
  const { errors, result, writes } = await whileWriting(
    () => primary,
    [() => "INSERT INTO app.visits (n) VALUES (SLEEP(0.02))"],
    () => promisify(execFile)(process.execPath, args, { timeout: 3_600_000 }),
  );
  if (await readChecksums() !== right) throw new Error("the rows differ after the undo");
  const scratchMb = residentMb(Number(scratch.pid)).most;
  await scratch.query("ALTER INSTANCE ENABLE INNODB REDO_LOG");
  return { ...JSON.parse(result.stdout), scratchMb, writes, errors: errors.length };
}

async function measure(stage: UndoStage): Promise<boolean> {
  const [small, large]: [Cost[], Cost[]] = [[], []];
  while (small.length < RUNS) small.push(await measureCost(stage, ROWS));
  while (large.length < RUNS) large.push(await measureCost(stage, 10 * ROWS));
  const row = (name: string, of: keyof Cost, isMet?: (factor: number) => boolean): string[] => {
    const [a, b] = [small.map((one) => one[of]), large.map((one) => one[of])];
    const factor = median(b) / median(a);
    const verdict = isMet === undefined ? "" : isMet(factor) ? "met" : "MISSED";
    return [name, spread(a, 1), spread(b, 1), isFinite(factor) ? factor.toFixed(2) : "", verdict];
  };
  const rows = [
    [MISTAKE, `${ROWS} rows`, `${10 * ROWS} rows`, "factor", "target"],
    row("seconds", "seconds", (factor) => factor <= MAX_TIME_FACTOR),
    row("peak memory of the undo, MB", "peakMb", (factor) => factor <= MAX_MEMORY_FACTOR),
    row("peak memory of its mysqld, with caches, MB", "scratchMb"),
    row("writes to another table", "writes"),
    row("failed writes", "errors", () => [...small, ...large].every(({ errors }) => errors === 0)),
  ];
  process.stdout.write(`${dayAndMachine()}, ${MEMBERS} members, ${RUNS} runs\n\n${table(rows)}\n`);
  return !rows.flat().includes("MISSED");
}

await runWithExitCode(async () => {
  const cleanups: (() => unknown)[] = [];
  try {
    const owner = { teardown: (cleanup: () => unknown) => cleanups.push(cleanup) };
    return await measure(await UndoStage.start(owner, 18_690, { size: MEMBERS }));
  } finally {
    for (const cleanup of cleanups) await cleanup();
  }
});
