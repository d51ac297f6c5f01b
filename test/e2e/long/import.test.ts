// `kubectl mysql import` needs no more memory for ten times the data.

import { createWriteStream, writeFileSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { pipeline } from "node:stream/promises";
import t from "tap";
import { primaryOf, sql } from "../database.ts";
import { runPlugin } from "../run-plugin.ts";
import { standingCluster } from "../shared-cluster.ts";

const MEBIBYTES = 100;
/** Covers the differences in garbage collection between two runs. */
const TOLERANCE = 1.15;
const REPORT_PEAK =
  'process.on("exit", () => console.error("peak", process.resourceUsage().maxRSS));';

/** Each row takes 1 MiB of the dump. Only its length is stored, so that the volumes stay small. */
function* dump(rows: number): Generator<string> {
  yield "DROP TABLE IF EXISTS t;\nCREATE TABLE t (id INT PRIMARY KEY, bytes INT);\n";
  const value = "some text; it\\'s".repeat(2 ** 16);
  for (let id = 0; id < rows; id++) yield `INSERT INTO t VALUES (${id}, LENGTH('${value}'));\n`;
}

t.setTimeout(900_000);
t.test("ten times the data needs no more memory", async (t) => {
  const database = await standingCluster(t);
  const folder = t.testdir();
  const file = join(folder, "dump.sql");
  writeFileSync(join(folder, "peak.cjs"), REPORT_PEAK);
  // By default, V8 enlarges its young generation in the first minute of any busy process.
  process.env["NODE_OPTIONS"] = `--max-semi-space-size=4 --require=${
    JSON.stringify(join(folder, "peak.cjs"))
  }`;

  async function measurePeakKib(rows: number): Promise<number> {
    await pipeline(dump(rows), createWriteStream(file));
    const args = ["import", database.name, file, "--database=large", "--yes"];
    const result = await runPlugin(database.namespace, args, { limitMs: 400_000 });
    t.match(result, { status: 0 });
    const stored = "SELECT COUNT(*), SUM(bytes) FROM large.t";
    t.strictSame(await sql(database, await primaryOf(database), stored), [
      `${rows}\t${rows * 15 * 2 ** 16}`,
    ]);
    return Number(/^peak (\d+)$/m.exec(result.stderr)?.[1]);
  }

  const small = await measurePeakKib(MEBIBYTES);
  const large = await measurePeakKib(10 * MEBIBYTES);
  t.ok(
    large <= small * TOLERANCE,
    `peak RSS: ${small} KiB, and ${large} KiB for ten times the data`,
  );
});
