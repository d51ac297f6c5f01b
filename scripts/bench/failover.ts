// bench.sh failover: kills the primary's mysqld under load. Measures the write outage, and how long
// after the election the role labels and the Service point to the new primary.

import { primaryOf } from "../../test/e2e/database.ts";
import { killServer } from "../../test/e2e/faults.ts";
import { ratio } from "./figures.ts";
import { publishedAt } from "./roles-right.ts";
import { electedAt, RolesSeen } from "./roles-seen.ts";
import { bench, clearCrashHistory } from "./stage.ts";

await bench("failover", 20, () => {
  const elected: number[] = [];
  const published: number[] = [];
  const written: number[] = [];
  return {
    play: async ({ database }) => {
      const before = await primaryOf(database);
      await clearCrashHistory(database, before);
      const seen = new RolesSeen(database);
      const killed = await killServer(database, before);
      return async ({ gapS }) => {
        await seen.end();
        const now = await primaryOf(database);
        if (now === before) throw new Error(`${before} is still the primary`);
        const at = await electedAt(database, now);
        const right = publishedAt(seen.changes, now, at);
        if (right === undefined) {
          throw new Error("the labels and the Service never pointed to the new primary");
        }
        elected.push((at - killed) / 1000);
        published.push((right - at) / 1000);
        written.push(gapS);
      };
    },
    figures: () => [
      { what: "SIGKILL → new primary elected", of: "median", values: elected },
      { what: "elected → labels and Service updated", of: "median", values: published, most: 0.5 },
      { what: "SIGKILL → first acknowledged row", of: "median", values: written },
      ratio("write outage / election time", { values: written, others: elected, most: 1.1 }),
    ],
  };
});
