// Scales a Cluster to 5, 2, 1 and 3 members under load. One member is removed while its node has no
// power.

import t from "tap";
import { checkedLoad } from "../client-guarantees.ts";
import {
  condition,
  type Database,
  getCluster,
  primaryOf,
  sql,
  waitUntilRight,
} from "../database.ts";
import { nodeOf, powerOff, powerOn } from "../faults.ts";
import { kubectl } from "../kubectl.ts";
import { makePrimary, standingCluster } from "../shared-cluster.ts";
import { waitFor } from "../wait.ts";

const RIGHT_MS = 400_000;
const REGISTERED = "SELECT COUNT(*) FROM mysql_innodb_cluster_metadata.instances";

t.test("scaling up and down under load loses no row", async (t) => {
  const database = await standingCluster(t);
  await makePrimary(database, "main-0");
  const load = await checkedLoad(t, database);
  const clones = await clonesOf(database);
  for (const members of [5, 2, 1, 3]) {
    const start = Date.now();
    await load.writer.lap();
    await scale(database, members);
    await waitUntilRight(database, members, RIGHT_MS);
    t.equal(await registered(database), members, "the metadata lists exactly these members");
    const { lapGapMs } = await load.writer.lap();
    const seconds = Math.round((Date.now() - start) / 1000);
    t.comment(`${members} members after ${seconds} s, no write for at most ${lapGapMs} ms`);
  }
  t.strictSame(await clonesOf(database), clones, "returning members need no clone");

  const node = await nodeOf(database, "main-2");
  await powerOff(node);
  await scale(database, 2);
  await waitFor("main-2 out of the group and its metadata", RIGHT_MS, async () => {
    const { status } = await getCluster(database);
    const known = await registered(database);
    return known === 2 && status?.onlineMembers === 2 ||
      `${known} members: ${JSON.stringify(condition(await getCluster(database), "Ready"))}`;
  });
  await powerOn(node);
  await waitUntilRight(database, 2, RIGHT_MS);
  await scale(database, 3);
  await waitUntilRight(database, 3, RIGHT_MS);
  t.strictSame(
    await clonesOf(database),
    clones,
    "a member that returns after a power loss needs no clone",
  );
  await load.end();
});

async function scale({ namespace }: Database, members: number): Promise<void> {
  await kubectl(["-n", namespace, "scale", "mysqlcluster/main", `--replicas=${members}`]);
}

async function registered(database: Database): Promise<number> {
  return Number((await sql(database, await primaryOf(database), REGISTERED))[0]);
}

/** When the first three members were last cloned. */
function clonesOf(database: Database): Promise<string[][]> {
  const last = "SELECT COUNT(*), MAX(BEGIN_TIME) FROM performance_schema.clone_status";
  return Promise.all(["main-0", "main-1", "main-2"].map((pod) => sql(database, pod, last)));
}
