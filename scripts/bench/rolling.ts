// bench.sh rolling: each kind of change that restarts the members, in turn and under load: the longest time without an
// acknowledged row, and how long all of it takes. A run in which they are not restarted once each, in order, is an error.

import process from "node:process";
import { type Database, primaryOf, secondariesOf, uids } from "../../test/e2e/database.ts";
import { ROLLED, untilApplied, WITH_MY_CNF, writeMyCnf } from "../../test/e2e/day-two.ts";
import { waitFor } from "../../test/e2e/wait.ts";
import { bench, MEMBERS } from "./stage.ts";

const LIMIT_MS = 300_000;
const KINDS = Object.entries(ROLLED);

/** Each look says which Pods were made since this call, in their order. */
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
  const without: number[] = [];
  const whole: number[] = [];
  return {
    spec: (database) => writeMyCnf(database, "").then(() => WITH_MY_CNF),
    play: async ({ database }, run) => {
      const [kind, change] = KINDS[(run - 1) % KINDS.length]!;
      const right = [...(await secondariesOf(database)).toReversed(), await primaryOf(database)];
      const restarts = await followRestarts(database);
      const start = Date.now();
      const arrived = await change(database, run);
      await waitFor("each member restarted", LIMIT_MS, async () => {
        const order = await restarts();
        return order.length >= MEMBERS || `only ${order}`;
      }, 1000);
      await untilApplied(database, LIMIT_MS, arrived);
      return async ({ gapS, wholeAt }) => {
        const order = (await restarts()).join(", ");
        if (order !== right.join(", ")) throw new Error(`${kind}: ${order}, and not ${right}`);
        process.stdout.write(`${kind}: ${order} were restarted\n`);
        without.push(gapS);
        whole.push((wholeAt - start) / 1000);
      };
    },
    figures: () => [
      { what: "three members restarted: no row for", of: "worst", values: without, most: 1 },
      { what: "all of it", of: "median", values: whole },
    ],
  };
});
