// A primary is partitioned from only one other member. The others expel it and accept writes, while
// it still considers itself the primary for some seconds. Its agent detects that and fences it.

import t from "tap";
import { safety } from "../safety.ts";
import { type Database, getPods, primaryOf, sql, waitUntilRight } from "./database.ts";
import { cluster } from "./kubectl.ts";
import { startWriterOutside } from "./outside-writer.ts";
import { makePrimary, standingCluster } from "./shared-cluster.ts";
import { waitFor } from "./wait.ts";
import { wrongRows } from "./writer.ts";

// Guarantee: expelled-primary
t.test("an expelled primary is fenced, and serves at most two stale reads", async (t) => {
  // Only the first reachable member, in the order of joining, expels others. The rejoins fix that
  // order.
  const database = await standingCluster(t);
  await makePrimary(database, "main-0");
  for (const pod of ["main-1", "main-2"]) {
    await sql(database, pod, "STOP GROUP_REPLICATION"); // its agent brings it back
    await waitUntilRight(database, 3);
  }
  await makePrimary(database, "main-2");
  const members = (await getPods(database)).map(({ metadata }) => metadata.name);
  const load = { clients: 4, number: 1, pauseMs: 40, members };
  const writer = await startWriterOutside(t, database, load);

  await cluster(["cut", "node2", "node3"]);
  t.teardown(() => cluster(["heal"]));
  await waitFor("another primary", 30_000, async () => {
    const primary = await primaryOf(database);
    return primary !== "main-2" || primary;
  });
  await waitFor("the expelled member is out of its group", 30_000, async () => {
    const state = await ownState(database, "main-2");
    return state !== "ONLINE" || state;
  });
  const { firstStale, reads = 0, splits, stale = 0 } = await writer.lap();
  // Two a second; up to a second lies between the first row of the new primary and the end of the old one, and without its agent six were seen.
  t.ok(reads > 0 && stale <= 2, `${stale} of ${reads} reads were stale: ${firstStale}`);
  t.equal(splits, 0, safety("never two primaries"));

  await cluster(["heal"]);
  await waitUntilRight(database, 3);
  const say = (text: string) => t.comment(text);
  const { lost, twice } = await wrongRows(database, await writer.stop(), say);
  t.strictSame(
    { lost: [...lost.values()], twice: [...twice] },
    { lost: [], twice: [] },
    safety("no acknowledged row is missing or duplicated"),
  );
});

async function ownState(database: Database, pod: string): Promise<string | undefined> {
  const own = `SELECT MEMBER_STATE FROM performance_schema.replication_group_members
    WHERE MEMBER_ID = @@server_uuid`;
  return (await sql(database, pod, own))[0];
}
