// bench.sh outage: SIGKILL of every mysqld at once, under load; the time until all are ONLINE, and in turn the time that
// somebody needs for that who starts the group by SQL. Status and Services, which nobody has by hand, have rows of their own.

import { killServer } from "../../test/e2e/faults.ts";
import { leaveAlone, podsOf, startGroup, takeBack, untilOnline } from "./by-hand.ts";
import { ratio } from "./figures.ts";
import { bench, forgetRestarts, MEMBERS } from "./stage.ts";

await bench("outage", 10, () => {
  const values: number[] = [];
  const online: number[] = [];
  const byHand: number[] = [];
  return {
    play: async ({ database }, run) => {
      const pods = await podsOf(database, MEMBERS);
      await Promise.all(pods.map((pod) => forgetRestarts(database, pod)));
      const isByHand = run % 2 === 0;
      if (isByHand) await leaveAlone(database);
      const killed = Date.now();
      await Promise.all(pods.map((pod) => killServer(database, pod)));
      if (!isByHand) {
        await untilOnline(database, pods);
        online.push((Date.now() - killed) / 1000);
        return async ({ wholeAt }) => void values.push((wholeAt - killed) / 1000);
      }
      await startGroup(database, pods);
      byHand.push((Date.now() - killed) / 1000);
      await takeBack(database);
      return async () => {};
    },
    figures: () => [
      { what: "kill of all mysqld → all ONLINE", of: "median", values: online },
      { what: "the same, started by hand", of: "median", values: byHand },
      ratio("beside each other", { values: online, others: byHand, most: 1.2 }),
      { what: "kill of all mysqld → status and Services right", of: "worst", values, most: 90 },
    ],
  };
});
