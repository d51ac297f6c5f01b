// bench.sh dump: import beside the plain client, and export beside mysqldump, on one Cluster with one
// member. All four go through kubectl exec. It also measures memory with ten times the data.

import { execFile } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname } from "node:path";
import process from "node:process";
import { promisify } from "node:util";
import { renderOptionFile } from "../../src/mysql/accounts/accounts.ts";
import { rootPassword, sql } from "../../test/e2e/database.ts";
import { kubectl, kubectlArgv } from "../../test/e2e/kubectl.ts";
import { createLargeCluster } from "../../test/e2e/large.ts";
import { median, table } from "./report.ts";
import { readFlags, remove, runWithExitCode } from "./stage.ts";
import { dayAndMachine } from "./usage.ts";

const runs = Number(readFlags("runs")["runs"] ?? 3);
const database = { namespace: "bench-dump", name: "main" };
const folder = mkdtempSync(`${tmpdir()}/bench-dump-`);
process.on("exit", () => rmSync(folder, { recursive: true }));
const [program = "", ...flags] = [...kubectlArgv(), "-n", database.namespace];
const PEAK = "process.on('exit', () => console.error('peak', process.resourceUsage().maxRSS))";
const PLUGIN = `node --import "data:text/javascript,${PEAK}" src/commands/kubectl-mysql.ts ${
  flags.join(" ")
}`;
const IMPORT = `${PLUGIN} import main ${folder}/in.sql --yes`;
const EXPORT = `${PLUGIN} export main - --database shop >/dev/null`;
const CLIENT = `${PLUGIN} connect main <${folder}/in.sql`;
const MYSQLDUMP = `kubectl ${flags.join(" ")} exec -i main-0 -c mysql -- mysqldump ` +
  "--defaults-file=/dev/stdin -h main-primary --single-transaction --hex-blob -R -E " +
  `--set-gtid-purged=OFF shop <${folder}/login >/dev/null`;

function* renderDump(statements: number, rows: number, begin = ""): Generator<string> {
  yield `DROP DATABASE IF EXISTS shop; CREATE DATABASE shop; USE shop;
    CREATE TABLE t (id INT PRIMARY KEY, price DECIMAL(9,2), at DATETIME, note TEXT); ${begin}\n`;
  const row = (id: number): string =>
    `(${id},${id % 9999}.5,'2026-01-02 03:04:05','it\\'s ${`order ${id} `.repeat(8)}')`;
  for (let at = 0; at < statements; at++) {
    yield `INSERT INTO t VALUES ${Array.from({ length: rows }, (_, n) => row(at * rows + n))};\n`;
  }
  yield "COMMIT;\n";
}

async function measure(command: string): Promise<{ seconds: number; peakMb: number }> {
  const env = { ...process.env, PATH: `${process.env["PATH"]}:${dirname(program)}` };
  const start = performance.now();
  const { stderr } = await promisify(execFile)("sh", ["-c", command], { env, timeout: 900_000 });
  const peakMb = Number(/^peak (\d+)/m.exec(stderr)?.[1]) / 1024;
  return { seconds: (performance.now() - start) / 1000, peakMb };
}

const times = [["", "ours s", "plain program s", "ratio", ""]];

async function compare(name: string, commands: readonly string[], most?: number): Promise<void> {
  const samples = commands.map((): number[] => []);
  for (let run = 0; run < runs; run++) {
    for (const [at, command] of commands.entries()) {
      samples[at]?.push((await measure(command)).seconds);
    }
  }
  const [ours = 0, plain = 0] = samples.map(median);
  const verdict = most === undefined ? "" : ours <= most * plain ? "met" : "MISSED";
  times.push([name, ours.toFixed(1), plain.toFixed(1), (ours / plain).toFixed(2), verdict]);
}

await runWithExitCode(async () => {
  await kubectl(["create", "namespace", database.namespace]);
  await createLargeCluster(database, { cloneSeconds: 1, members: 1 });
  const login = renderOptionFile({ user: "root", password: await rootPassword(database) });
  await writeFile(`${folder}/login`, login);
  const files = {
    "10,000 INSERTs": renderDump(10_000, 1),
    "the same in one transaction": renderDump(10_000, 1, "BEGIN;"),
    "extended INSERTs, 600,000 rows": renderDump(100, 6000),
  };
  for (const [name, text] of Object.entries(files)) {
    await writeFile(`${folder}/in.sql`, text);
    await compare(`import: ${name}`, [IMPORT, CLIENT], 1.2);
  }
  await compare("export: those rows", [EXPORT, MYSQLDUMP], 1.5);
  for (
    const statement of [
      "CREATE TABLE shop.j (id INT PRIMARY KEY, body JSON)",
      "INSERT shop.j SELECT id, CONCAT(JSON_OBJECT('id', id, 'price', price, 'at', at, 'note', note)) FROM shop.t LIMIT 100000",
      "DROP TABLE shop.t",
    ]
  ) await sql(database, "main-0", statement);
  await compare("export: 100,000 of them as JSON", [EXPORT, MYSQLDUMP]);
  const memory = [["rows", "import, peak MiB", "export, peak MiB"]];
  for (const statements of [50, 500]) {
    await writeFile(`${folder}/in.sql`, renderDump(statements, 6000));
    const peaks = [await measure(IMPORT), await measure(EXPORT)];
    memory.push([String(statements * 6000), ...peaks.map(({ peakMb }) => peakMb.toFixed(0))]);
  }
  process.stdout.write(`${dayAndMachine()}\n\n${table(times)}\n\n${table(memory)}\n`);
  await remove(database);
  return !times.flat().includes("MISSED");
});
