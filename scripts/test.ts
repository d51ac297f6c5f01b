// Runs the test levels named as arguments (by default all except `long`), and adds up their
// results. A level whose prerequisites are missing fails and names them; nothing is skipped
// silently.

import { performance } from "node:perf_hooks";
import process from "node:process";
import { add, type Count, failures, flaky, times } from "./test-files.ts";
import { buildPrograms, type Level, LEVELS, LONG } from "./test-levels.ts";
import { closingLines } from "./test-summary.ts";
import { type Time, timesText } from "./test-times.ts";

const named = process.argv.slice(2);
const known = [...new Set([...LEVELS, ...LONG].map(({ name }) => name))];
const unknown = named.filter((name) => !known.includes(name));
if (unknown.length > 0) {
  const all = known.join(", ");
  process.stderr.write(`no such level: ${unknown.join(", ")}; the levels are ${all}\n`);
  process.exit(2);
}

// The Kubernetes servers are Go programs. With a larger heap they spend less time collecting
// garbage.
process.env["GOGC"] ??= "400";

const total: Count = { passed: 0, failed: 0 };
const levels: Time[] = [];

async function runLevel(level: Level, whenLast: () => unknown): Promise<void> {
  const name = level.part === undefined ? level.name : `${level.name} (${level.part})`;
  const start = performance.now();
  process.stdout.write(`\n== ${name}\n`);
  const count = await level.run(whenLast);
  const seconds = (performance.now() - start) / 1000;
  const took = `${seconds.toFixed(0)} s`;
  process.stdout.write(`== ${name}: ${count.passed} ok, ${count.failed} not ok, in ${took}\n`);
  levels.push({ name, seconds });
  add(total, count);
}

/** Starts the levels in order, each as soon as the previous one leaves enough CPU. */
async function runLevels(all: readonly Level[]): Promise<void> {
  const running: Promise<void>[] = [];
  for (const level of all.filter(({ name }) => named.length === 0 || named.includes(name))) {
    await new Promise<void>((resolve) => {
      running.push(runLevel(level, resolve).finally(resolve));
    });
  }
  await Promise.all(running);
}

const start = performance.now();
if (named.length === 0) void buildPrograms();
await runLevels(LEVELS);
if (named.length > 0) await runLevels(LONG);
const overall = { name: "all", seconds: (performance.now() - start) / 1000 };
process.stdout.write(`\n${timesText([...levels, overall], times)}`);
const { isPassed, text } = closingLines({ total, failures, flaky, isLong: named.includes("long") });
process.stdout.write(text);
process.exitCode = isPassed ? 0 : 1;
