// The decisions of src/agent/replica under random edits and faults. SITES_RUNS sets the number of seeds.

import t from "tap";
import { runSites } from "./sites/run.ts";

const RUNS = Number(process.env.SITES_RUNS ?? 200);
const seeds = Array.from({ length: RUNS }, (_, index) => index + 1);
t.setTimeout(3_500_000); // the runner gives the simulation only idle CPU

// Guarantee: single-active-site
t.test("at most one site acknowledges writes, and none is lost, unless a plan is approved", async (t) => {
  const switchovers = seeds.reduce((sum, seed) => sum + runSites(seed, false), 0);
  t.ok(switchovers > RUNS, `${switchovers} site switchovers in ${RUNS} runs`);
});

t.test("after approved plans, one site remains active and lost rows are reported", async (t) => {
  t.doesNotThrow(() => seeds.forEach((seed) => runSites(seed, true)));
});

// Guarantee: standby-never-skips
t.test("after forced restarts that reuse GTIDs, the sites are equal or the standby says so", async (t) => {
  t.doesNotThrow(() => seeds.forEach((seed) => runSites(seed, seed % 2 === 0, true)));
});
