// The members' open connections fall silent, as when a firewall loses its state. MySQL does not open
// new ones, so every member loses its quorum, and the agents reboot the group.

import t from "tap";
import { getCluster, isRight, waitUntilRight } from "./database.ts";
import { loseConnections } from "./network-faults.ts";
import { startWriterOutside } from "./outside-writer.ts";
import { standingCluster } from "./shared-cluster.ts";
import { waitFor } from "./wait.ts";
import { everyRowIsEverywhere } from "./writer.ts";

/** MySQL needs 46 s: 6 to notice, 10 to give up and 30 to leave. The rest is for the reboot. */
const PAUSE_MS = 65_000;

t.test("lost connections cost one wait, and no plan is offered", async (t) => {
  const database = await standingCluster(t);
  await waitUntilRight(database, 3);
  const writer = await startWriterOutside(t, database, { clients: 2, number: 41 });
  await writer.lap();
  t.teardown(await loseConnections(database));

  const plans = new Set<string>();
  let leavingAtOnce = 0;
  await waitFor("an outage, and then three members", 180_000, async () => {
    const { status } = await getCluster(database);
    for (const { action } of status?.plans ?? []) plans.add(action);
    const leaving = status?.instances?.filter(({ message }) => message === "leave-group") ?? [];
    leavingAtOnce = Math.max(leavingAtOnce, leaving.length);
    return leavingAtOnce === 0 ? "no member is leaving" : await isRight(database, 3);
  });

  t.equal(leavingAtOnce, 3, "the members leave side by side");
  t.strictSame([...plans], [], "no plan");
  const { lapGapMs } = await writer.lap();
  t.ok(lapGapMs < PAUSE_MS, `writes paused for ${lapGapMs} ms`);
  await everyRowIsEverywhere(t, database, await writer.stop());
});
