// A joiner, its agent or its donor is killed at a random step of a join, under writes. No row is
// lost, and all members end equal. LARGE_SEEDS (20) and LARGE_FIRST_SEED (1) select the seeds.

import process from "node:process";
import { setTimeout as pause } from "node:timers/promises";
import t from "tap";
import { Chance } from "../../model/random.ts";
import { safety } from "../../safety.ts";
import { type Database, secondariesOf, waitUntilRight } from "../database.ts";
import { killAgent, killServer } from "../faults.ts";
import {
  actionsOf,
  createLargeCluster,
  purgeLogs,
  replaceVolume,
  STEP_TIMEOUT_MS,
  untilDoing,
} from "../large.ts";
import { restrictedNamespace } from "../namespace.ts";
import { runPlugin } from "../run-plugin.ts";
import { waitFor } from "../wait.ts";
import { everyRowIsEverywhere, startWriter } from "../writer.ts";

const FIRST_SEED = Number(process.env["LARGE_FIRST_SEED"] ?? 1);
const SEEDS = Number(process.env["LARGE_SEEDS"] ?? 20);
const UNDECIDED = 3;
/** What the joiner reports from each step on. A short step can end between two polls. */
const STEPS = {
  "the start of the clone": /^Offline clone/,
  "the file copy": /clone: (FILE|PAGE|REDO)|^(Starting|Down) clone/,
  "the restart": /^(Starting|Down) clone|catch-up|add-instance/,
  "the catch-up": /catch-up|add-instance/,
  "the join": /add-instance/,
};

t.setTimeout(0);
const database: Database = { namespace: await restrictedNamespace(t, "large-kills"), name: "main" };
await createLargeCluster(database, { cloneSeconds: 0, mibPerSecond: 20, members: 3 });
// Enough transactions during the restart for a catch-up.
const writer = await startWriter(t, database, { hosts: ["main-primary"], clients: 4 });

for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
  const chance = new Chance(seed);
  const [step = "", pattern = /^/] = chance.of(Object.entries(STEPS)) ?? [];
  const victim = chance.pick({ joiner: 1, agent: 1, donor: 1 });
  await t.test(`seed ${seed}: the ${victim} is killed in ${step}`, { timeout: 0 }, async (t) => {
    await purgeLogs(database);
    const secondaries = await secondariesOf(database);
    const [joiner = "", donor = ""] = chance.is(0.5) ? secondaries : secondaries.toReversed();
    await replaceVolume(database, joiner);
    await untilDoing(database, joiner, pattern);
    await pause(chance.below(1_000)); // the moment of the fault
    if (victim === "agent") await killAgent(database, joiner);
    else await killServer(database, victim === "joiner" ? joiner : donor);
    await waitUntilRight(database, 3, STEP_TIMEOUT_MS);
    const verify = ["verify", database.name, "--load=100"];
    // The status may still be from before the kill, and verify refuses while a member is missing.
    await waitFor("a comparison with a verdict", STEP_TIMEOUT_MS, async () => {
      const { status, stdout } = await runPlugin(database.namespace, verify, {
        limitMs: STEP_TIMEOUT_MS,
      });
      if (status === UNDECIDED) return stdout;
      t.equal(status, 0, safety(`all members are equal: ${stdout.trim().split("\n").at(-1)}`));
      return true;
    });
    await waitUntilRight(database, 3, STEP_TIMEOUT_MS);
    await everyRowIsEverywhere(t, database, await writer.report());
    t.comment((await actionsOf(database, joiner)).join(", "));
  });
}
