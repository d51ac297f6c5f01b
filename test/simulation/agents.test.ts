// Runs the real agents through 10,000 random fault scenarios. SIMULATION_SEEDS sets another number,
// and SIMULATION_FIRST the first seed. A failed run prints its seed and a minimal set of faults,
// and SIMULATION_SEED=n repeats only that one.

import process from "node:process";
import { Worker } from "node:worker_threads";
import { OPEN } from "./open.ts";
import { describePlan, planOf } from "./schedule.ts";
import { simulate } from "./run.ts";
import { shrink } from "./shrink.ts";
import type { Report } from "./worker.ts";

const { SIMULATION_FIRST, SIMULATION_SEED, SIMULATION_SEEDS } = process.env;
const first = Number(SIMULATION_SEED ?? SIMULATION_FIRST ?? 1);
const count = SIMULATION_SEED === undefined ? Number(SIMULATION_SEEDS ?? 10_000) : 1;
const THREADS = 2;
const CHUNK = 50;
const MOST_FAILURES = 5;

const total = { healed: 0, person: 0, acknowledged: 0 };
const failures: Report["failures"][number][] = [];
/** Seeds that fail as open.ts says. */
const known: number[] = [];
const isKnown = (seed: number): boolean => SIMULATION_SEED === undefined && OPEN.has(seed);

async function runSeeds(): Promise<void> {
  let next = first;
  const work = async (): Promise<void> => {
    const worker = new Worker(new URL("./worker.ts", import.meta.url));
    while (next < first + count && failures.length < MOST_FAILURES) {
      const order = { first: next, end: Math.min(next + CHUNK, first + count) };
      next = order.end;
      const report = await new Promise<Report>((resolve, reject) => {
        worker.once("message", resolve);
        worker.once("error", reject);
        worker.postMessage(order);
      });
      worker.removeAllListeners("error");
      total.healed += report.healed;
      total.person += report.person;
      total.acknowledged += report.acknowledged;
      for (const failure of report.failures) {
        if (isKnown(failure.seed)) known.push(failure.seed);
        else failures.push(failure);
      }
    }
    await worker.terminate();
  };
  await Promise.all(Array.from({ length: Math.min(THREADS, count) }, work));
}

await runSeeds();
const shown = await Promise.all(
  failures.slice(0, MOST_FAILURES).map(async (failure) => {
    const least = await shrink(planOf(failure.seed), failure.violations[0]?.rule ?? "");
    const { notes } = await simulate(least, { notes: true });
    return { ...failure, faults: describePlan(least), plan: JSON.stringify(least), notes };
  }),
);

// Only now, because tap follows every promise, and that would double the time.
const { default: t } = await import("tap");

t.test(`no acknowledged write is lost, and each run heals or rightly asks for help (${count} seeds)`, async (t) => {
  for (const { seed, ...what } of shown) {
    t.fail(`SIMULATION_SEED=${seed} node test/simulation/agents.test.ts`, what);
  }
  t.same(failures.map(({ seed }) => seed), []);
  const open = [...OPEN.keys()].filter((seed) =>
    isKnown(seed) && seed >= first && seed < first + count
  );
  t.same(known.toSorted((a, b) => a - b), open, "every seed in open.ts still fails");
  t.comment(
    `${total.healed} healed, ${total.person} need an administrator, ${total.acknowledged} rows`,
  );
  // A simulation in which nothing happens proves nothing; one that failed ended early.
  if (count > 100 && failures.length === 0) {
    t.ok(total.healed > count / 2, "most runs heal");
    t.ok(total.acknowledged > count * 30, "writes are acknowledged");
  }
});
