// A Cluster heals without DNS, and without an approval. With half and with all DNS queries lost, the
// primary crashes DNS_CRASHES times (10), its Pod is deleted, and all servers crash at once. Then a
// node with the primary and a CoreDNS Pod loses power, DNS_POWER_LOSSES times (5). DNS_LOST lists the
// percentages ("50 100"), and may be empty. The writer uses the Service's address, and no names.

import process from "node:process";
import t, { type Test } from "tap";
import { type Database, getPods, primaryOf, sql, waitUntilRight } from "../database.ts";
import { dnsNodes } from "../dns-pods.ts";
import { clearCrashHistory, deletePod, killServer, nodeOf, powerOff, powerOn } from "../faults.ts";
import { loseDnsQueries } from "../network-faults.ts";
import { startWriterOutside } from "../outside-writer.ts";
import { makePrimary, standingCluster } from "../shared-cluster.ts";
import { waitFor } from "../wait.ts";
import { countOf, everyRowIsEverywhere, type Writer } from "../writer.ts";

const { DNS_CRASHES = "10", DNS_LOST = "50 100", DNS_POWER_LOSSES = "5" } = process.env;
const HEAL_MS = 180_000;
/** A failover pauses writes for about 8 s. A group that falls apart first takes much longer. */
const FAILOVER_MS = 30_000;
const LOAD = { clients: 2, number: 1 };
/** The writer reaches the Service through this node. */
const CLIENT_NODE = "node1";

async function untilWritten(writer: Writer): Promise<void> {
  const before = countOf(await writer.report());
  await waitFor("more acknowledged rows", HEAL_MS, async () => {
    return countOf(await writer.report()) > before + LOAD.clients || "none";
  });
}

async function assertFailover(t: Test, writer: Writer, what: string): Promise<void> {
  await untilWritten(writer);
  const { lapGapMs } = await writer.lap();
  t.ok(lapGapMs < FAILOVER_MS, `${what}: writes paused for ${lapGapMs} ms`);
}

async function crash(database: Database, pods: readonly string[]): Promise<void> {
  await Promise.all(pods.map((pod) => clearCrashHistory(database, pod)));
  await Promise.all(pods.map((pod) => killServer(database, pod)));
}

for (const percent of DNS_LOST.match(/\d+/g) ?? []) {
  t.test(`a Cluster heals with ${percent} % of its DNS queries lost`, async (t) => {
    const database = await standingCluster(t);
    const writer = await startWriterOutside(t, database, LOAD);
    t.teardown(await loseDnsQueries(database, Number(percent)));

    for (let count = 1; count <= Number(DNS_CRASHES); count++) {
      const primary = await primaryOf(database);
      await writer.lap();
      await crash(database, [primary]);
      await assertFailover(t, writer, `crash ${count}, of ${primary}`);
      await waitUntilRight(database, 3, HEAL_MS);
    }

    await deletePod(database, await primaryOf(database));
    await waitUntilRight(database, 3, HEAL_MS);
    await assertFailover(t, writer, "the primary's Pod was deleted");

    await crash(database, (await getPods(database)).map(({ metadata }) => metadata.name));
    await untilWritten(writer);
    await waitUntilRight(database, 3, HEAL_MS);
    t.pass(`a complete outage paused writes for ${(await writer.lap()).lapGapMs} ms`);
    await everyRowIsEverywhere(t, database, await writer.stop());
  });
}

/** The only member of a node that has a CoreDNS Pod, and that the writer does not need. */
async function memberBesideDns(database: Database): Promise<string> {
  const [pods, nodes] = await Promise.all([getPods(database), dnsNodes()]);
  for (const node of nodes.filter((name) => name !== CLIENT_NODE)) {
    const [member, ...more] = pods.filter(({ spec }) => spec.nodeName === node);
    if (member !== undefined && more.length === 0) return member.metadata.name;
  }
  throw new Error(`no node of [${nodes}] other than ${CLIENT_NODE} has exactly one member`);
}

const ONLINE_SQL = `SELECT COUNT(*) FROM performance_schema.replication_group_members
  WHERE MEMBER_STATE = 'ONLINE'`;

t.test("writes resume while the node of the primary and a CoreDNS Pod stays off", async (t) => {
  const database = await standingCluster(t);
  const writer = await startWriterOutside(t, database, LOAD);
  for (let count = 1; count <= Number(DNS_POWER_LOSSES); count++) {
    const member = await memberBesideDns(database);
    const node = await nodeOf(database, member);
    await makePrimary(database, member);
    await writer.lap();
    try {
      await powerOff(node);
      await assertFailover(t, writer, `power loss ${count}, of ${node}`);
      const survivor = (await getPods(database)).find(({ spec }) => spec.nodeName !== node);
      const online = await sql(database, survivor?.metadata.name ?? "", ONLINE_SQL);
      t.strictSame(online, ["2"], "both other members are ONLINE");
    } finally {
      await powerOn(node);
    }
    await waitUntilRight(database, 3, HEAL_MS);
  }
  await everyRowIsEverywhere(t, database, await writer.stop());
});
