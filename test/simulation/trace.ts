// Prints the trace of one run: `node test/simulation/trace.ts SEED [agents]` for a seed, or
// `trace.ts GUARD TRY [agents]` for one try of a guard's scenario. `agents` adds the agents' logs.

import process from "node:process";
import { createLogger } from "../../src/base/log.ts";
import { directed } from "./directed.ts";
import { describePlan, planOf } from "./schedule.ts";
import { simulate } from "./run.ts";

const [what = "1", ...rest] = process.argv.slice(2);
const days = directed().filter(({ guards }) => guards.includes(what));
const plan = days[Number(rest[0]) - 1]?.plan ?? planOf(Number(what));
process.stdout.write(`${describePlan(plan)}\n`);
const result = await simulate(plan, {
  notes: true,
  ...(!rest.includes("agents") ? {} : {
    logOf: (world) => (home) =>
      createLogger({
        level: "info",
        format: "text",
        clock: world.clock,
        write: (line) => world.note(`  ${home.ordinal}: ${line.replace(/^\S+ /, "")}`),
      }),
  }),
});
process.stdout.write(`${result.notes.join("\n")}\n`);
const { acknowledged, outcome, seconds } = result;
process.stdout.write(`${outcome} after ${seconds} s, ${acknowledged} rows\n`);
