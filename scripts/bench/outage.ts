// bench.sh outage: kills every mysqld at once under load, and measures the time until all members
// are ONLINE. Every other run recovers manually by SQL, as a baseline. The time until status and
// Services are correct has its own row, because the baseline has no counterpart.

import { clearCrashHistory, killServer } from "../../test/e2e/faults.ts";
import { pauseCluster, podsOf, resumeCluster, startGroup, untilOnline } from "./by-hand.ts";
import { ratio } from "./figures.ts";
import { bench, MEMBERS } from "./stage.ts";

await bench("outage", 10, () => {
  const values: number[] = [];
  const online: number[] = [];
  const byHand: number[] = [];
  return {
    play: async ({ database }, run) => {
      const pods = await podsOf(database, MEMBERS);
      await Promise.all(pods.map((pod) => clearCrashHistory(database, pod)));
      const isByHand = run % 2 === 0;
      if (isByHand) await pauseCluster(database);
      const killed = Date.now();
      await Promise.all(pods.map((pod) => killServer(database, pod)));
      if (!isByHand) {
        await untilOnline(database, pods);
        online.push((Date.now() - killed) / 1000);
        return async ({ healthyAt }) => void values.push((healthyAt - killed) / 1000);
      }
      await startGroup(database, pods);
      byHand.push((Date.now() - killed) / 1000);
      await resumeCluster(database);
      return async () => {};
    },
    figures: () => [
      { what: "kill of all mysqld → all ONLINE", of: "median", values: online },
      { what: "the same with manual recovery", of: "median", values: byHand },
      ratio("operator / manual", { values: online, others: byHand, most: 1.3 }),
      { what: "kill of all mysqld → status and Services correct", of: "worst", values, most: 90 },
    ],
  };
});
