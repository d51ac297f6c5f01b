// bench.sh rolling: triggers each kind of rolling restart under load, and measures the longest
// write outage and the total duration. A run fails unless each member restarts exactly once, in the
// right order.

import process from "node:process";
import { type Database, primaryOf, secondariesOf, uids } from "../../test/e2e/database.ts";
import { ROLLED, untilApplied, WITH_MY_CNF, writeMyCnf } from "../../test/e2e/day-two.ts";
import { waitFor } from "../../test/e2e/wait.ts";
import { bench, MEMBERS } from "./stage.ts";

const LIMIT_MS = 300_000;
const KINDS = Object.entries(ROLLED);

/** Returns a function that lists, in order, the Pods that were recreated since this call. */
async function followRestarts(database: Database): Promise<() => Promise<string[]>> {
  const known = await uids(database);
  const order: string[] = [];
  return async () => {
    for (const [pod, uid] of await uids(database)) {
      if (known.get(pod) !== uid) order.push(pod);
      known.set(pod, uid);
    }
    return order;
  };
}

await bench("rolling", 10, () => {
  const outages: number[] = [];
  const durations: number[] = [];
  return {
    spec: (database) => writeMyCnf(database, "").then(() => WITH_MY_CNF),
    play: async ({ database }, run) => {
      const [kind, change] = KINDS[(run - 1) % KINDS.length]!;
      const expectedOrder = [
        ...(await secondariesOf(database)).toReversed(),
        await primaryOf(database),
      ];
      const restarts = await followRestarts(database);
      const start = Date.now();
      const arrived = await change(database, run);
      await waitFor("each member restarted", LIMIT_MS, async () => {
        const order = await restarts();
        return order.length >= MEMBERS || `only ${order}`;
      }, 1000);
      await untilApplied(database, LIMIT_MS, arrived);
      return async ({ gapS, healthyAt }) => {
        const order = (await restarts()).join(", ");
        if (order !== expectedOrder.join(", ")) {
          throw new Error(`${kind}: restart order was ${order}, expected ${expectedOrder}`);
        }
        process.stdout.write(`${kind}: ${order} were restarted\n`);
        outages.push(gapS);
        durations.push((healthyAt - start) / 1000);
      };
    },
    figures: () => [
      { what: "rolling restart: write outage", of: "worst", values: outages, most: 1.2 },
      { what: "rolling restart: duration", of: "median", values: durations },
    ],
  };
});
