// Runs the suites or levels that the arguments name (see test.sh), one batch after another, and
// adds up their results. A batch whose prerequisites are missing fails and names them.

import { performance } from "node:perf_hooks";
import process from "node:process";
import { runBatch, withOverrides } from "./test-batches.ts";
import { changedBatches } from "./test-changed.ts";
import { add, type Count, failures, flaky, times } from "./test-files.ts";
import { BATCHES, WITH_REAL_SHELL } from "./test-plan.ts";
import { nameOf, selectBatches } from "./test-selection.ts";
import { closingLines } from "./test-summary.ts";
import { type Time, timesText } from "./test-times.ts";

const all = process.env["REAL_MYSQLSH"] ? [...BATCHES, WITH_REAL_SHELL] : BATCHES;
const args = process.argv.slice(2);
const isChanged = args.join() === "changed";
const selection = isChanged ? { batches: changedBatches(all) } : selectBatches(all, args);
if ("error" in selection) {
  process.stderr.write(`${selection.error}\n`);
  process.exit(2);
}

// The Kubernetes servers are Go programs. With a larger heap they spend less time collecting
// garbage.
process.env["GOGC"] ??= "400";

const total: Count = { passed: 0, failed: 0 };
const levels: Time[] = [];
for (const batch of withOverrides(selection.batches)) {
  const name = nameOf(batch);
  const start = performance.now();
  process.stdout.write(`\n== ${name}\n`);
  const count = await runBatch(batch);
  const seconds = (performance.now() - start) / 1000;
  const took = `${seconds.toFixed(0)} s`;
  process.stdout.write(`== ${name}: ${count.passed} ok, ${count.failed} not ok, in ${took}\n`);
  levels.push({ name, seconds });
  add(total, count);
}

const overall = { name: "all", seconds: performance.now() / 1000 };
process.stdout.write(`\n${timesText([...levels, overall], times)}`);
const isLong = selection.batches.some(({ suite }) => suite === "long");
const { isPassed, text } = closingLines({ total, failures, flaky, isLong });
process.stdout.write(text);
process.exitCode = isPassed ? 0 : 1;
