// A standby keeps what it has received, and stays broken after a fault that GTID sets would hide.

import { cp, readdir, rm } from "node:fs/promises";
import t from "tap";
import { purgeBinaryLogs, startMysqld } from "../../fixtures/mysqld/mod.ts";
import { SET_PRIMARY_ANNOTATION } from "../../src/api/labels.ts";
import { quoteSql } from "../../src/mysql/accounts/accounts.ts";
import { safety } from "../safety.ts";
import {
  FORM_MS,
  groupStart,
  HEAL_MS,
  rowsOf,
  startInstances,
  untilHealthy,
  untilIdle,
  untilRestarted,
} from "./agent-cluster.ts";
import type { Instance } from "./agent-instance.ts";
import { MOVER, siteIn, sourceAt, untilRow } from "./agent-replica.ts";
import { waitFor, World } from "./operator-world.ts";

t.setTimeout(1_500_000);

const world = await World.start(t);
world.operator(t);
const source = await startMysqld({
  port: 15979,
  serverId: 7,
  options: { "read-only": "OFF", "super-read-only": "OFF", "offline-mode": "OFF" },
});
t.teardown(() => source.destroy());

async function atSource(...statements: string[]): Promise<void> {
  for (const statement of statements) await source.query(statement);
}

const insert = (id: number) => `INSERT INTO app.t VALUES (${id})`;
await atSource(
  `CREATE USER mover IDENTIFIED BY ${quoteSql(MOVER.password)}`,
  "GRANT REPLICATION SLAVE, REPLICATION CLIENT, SELECT, SHOW VIEW, TRIGGER, EVENT ON *.* TO mover",
  "CREATE DATABASE app",
  "CREATE TABLE app.t (id INT PRIMARY KEY)",
);
const namespace = "faults";
const spec = { replica: { enabled: true, source: sourceAt(source.port) } };
const instances = await startInstances(t, world, { namespace, members: 2, port: 15971, spec });
const site = siteIn(world, namespace);
await site.createSecret();

async function primary(): Promise<Instance> {
  const pod = await untilHealthy(world, namespace, FORM_MS);
  return instances.find((instance) => instance.pod === pod) as Instance;
}

async function switchOver(): Promise<void> {
  const before = await primary();
  const { pod } = instances.find((instance) => instance !== before) as Instance;
  await site.annotate(SET_PRIMARY_ANNOTATION, pod);
  await site.until(new RegExp(`${pod} Standby`));
  await site.annotate(SET_PRIMARY_ANNOTATION, null);
  await untilIdle(world, namespace);
}

async function untilChannel(what: string, holds: (row: Record<string, unknown>) => boolean) {
  const member = await primary();
  await waitFor(what, HEAL_MS, async () => {
    const [row = {}] = await member.sql("SHOW REPLICA STATUS");
    return holds(row) || JSON.stringify(row);
  });
}

/** Leaves a row in the relay log, and returns its GTID once the agent has seen it. */
async function receiveWithoutApplying(id: number): Promise<string> {
  await site.setReplica({ delaySeconds: 3600 });
  await untilChannel("the delay is set", (row) => row.SQL_Delay === 3600);
  await atSource(insert(id));
  const [{ executed } = {}] = await source.query("SELECT @@gtid_executed executed");
  const gtid = String(executed).replace(/:1-/, ":");
  await untilChannel("it is received", (row) => row.SQL_Remaining_Delay !== null);
  await untilRecorded(String(executed));
  return gtid;
}

const RECORD = "attributes->>'$.tags.operator_site'";
const CLUSTERS = "mysql_innodb_cluster_metadata.clusters";

async function untilRecorded(text: string): Promise<void> {
  const member = await primary();
  await waitFor(`the site record has ${text}`, HEAL_MS, async () => {
    const [row] = await member.sql(`SELECT ${RECORD} record FROM ${CLUSTERS}`);
    return String(row?.record).includes(text) || String(row?.record);
  });
}

/** Runs `change` while no agent observes the source and the receiver is disconnected. */
async function unobserved(change: (member: Instance) => Promise<void>): Promise<void> {
  const member = await primary();
  await member.stopAgent();
  await member.sql("STOP REPLICA IO_THREAD");
  await change(member);
  await member.startAgent();
}

/** Stands in for a new copy, which has all of the source's GTIDs and a new record. */
async function copyAgain(): Promise<void> {
  await unobserved(async (member) => {
    await member.sql(
      `UPDATE ${CLUSTERS} SET attributes = JSON_SET(attributes, '$.tags.operator_site',
         CAST(JSON_REMOVE(${RECORD}, '$.fault', '$.sourceSeen') AS CHAR))`,
    );
    const [{ executed } = {}] = await source.query("SELECT @@gtid_executed executed");
    const [, uuid, last] = /(.*):1-(\d+)/.exec(String(executed)) ?? [];
    for (let number = 1; number <= Number(last); number++) {
      await member.session([`SET gtid_next = '${uuid}:${number}'`, "BEGIN", "COMMIT"]);
    }
  });
  await site.until(/Standby Following/);
}

const withoutGtid = (id: number) => [
  "SET GLOBAL gtid_mode = ON_PERMISSIVE",
  "SET GLOBAL gtid_mode = OFF_PERMISSIVE",
  insert(id),
  "SET GLOBAL gtid_mode = ON_PERMISSIVE",
  "SET GLOBAL gtid_mode = ON",
  insert(id + 1),
];

await primary();
await site.until(/Standby Following/);

await t.test("a function that only the source trusts names the setting", async (t) => {
  const trust = "SET GLOBAL log_bin_trust_function_creators = ON";
  await atSource(trust, "CREATE FUNCTION app.twice(n INT) RETURNS INT RETURN n * 2");
  const { replica } = await site.until(/ReplicationStopped/);
  t.match(replica?.message, /Set log_bin_trust_function_creators: "ON" in spec.mysqld/);
  t.equal(replica?.needsCopy, undefined);
  for (const instance of instances) await instance.sql(trust);
  await site.until(/Standby Following/);
});

await t.test("received transactions survive switchovers without the source", async (t) => {
  const gtid = await receiveWithoutApplying(1);
  await source.stop();
  await switchOver();
  await site.setReplica({ enabled: false });
  const { plan } = await site.until(/SourceUnreachable.*was seen with.*take writes anyway/);
  t.match(plan?.promotion?.cost, `was seen with ${gtid},`, safety("the plan names the loss"));
  await site.setReplica({ enabled: true });
  await switchOver();
  await untilChannel("the saved log is replayed", (row) => row.Source_Host === "-");
  t.notOk((await rowsOf(await primary())).has(1), "the delay still holds");
  await site.setReplica({ delaySeconds: 0 });
  await untilRow(instances, 1);
  await source.start();
  await atSource(insert(2));
  await untilRow(instances, 2);
});

await t.test("received transactions survive a crash of every member", async (t) => {
  await receiveWithoutApplying(3);
  await source.stop();
  const holder = await primary();
  const before = await groupStart(holder);
  await Promise.all(instances.map((instance) => instance.killServer()));
  await untilRestarted(world, { namespace, instances, before });
  await untilIdle(world, namespace);
  if (await primary() !== holder) await switchOver();
  await site.setReplica({ delaySeconds: 0 });
  await untilRow(instances, 3);
  const [{ directory } = {}] = await holder.sql("SELECT @@datadir directory");
  await waitFor("the saved logs are deleted", HEAL_MS, async () => {
    const names = await readdir(String(directory));
    return names.find((name) => name.startsWith("#received")) ?? true;
  });
  await source.start();
  await site.until(/Standby Following/);
  t.strictSame([...await rowsOf(holder)], [1, 2, 3], safety("no row is lost"));
});

await t.test("purged logs stay reported while the source is away", async (t) => {
  await unobserved(async () => {
    await atSource(insert(4));
    await purgeBinaryLogs((sql) => source.query(sql));
  });
  await site.until(/SourceLogsPurged.*reclone plan/);
  await source.stop();
  await site.setReplica({ enabled: false });
  const { plan } = await site.until(/SourceLogsPurged.*does not answer.*take writes anyway/);
  t.match(plan?.promotion?.cost, /has purged binary logs/);
  await site.setReplica({ enabled: true });
  await source.start();
  await copyAgain();
});

// Guarantee: standby-never-skips
await t.test("a transaction without a GTID stops the standby for good", async (t) => {
  await atSource(...withoutGtid(10));
  await site.until(/ReplicaDiverged.*without a GTID.*reclone plan/);
  await switchOver();
  await atSource("SET GLOBAL super_read_only = ON");
  await site.setReplica({ enabled: false });
  const { plan } = await site.until(/Standby ReplicaDiverged.*take writes anyway/);
  t.match(plan?.promotion?.cost, /without a GTID/, safety("the plan names the loss"));
  t.notOk((await rowsOf(await primary())).has(11), safety("it has not gone past the gap"));
  await site.setReplica({ enabled: true });
  await atSource("SET GLOBAL read_only = OFF");
  await copyAgain();
});

await t.test("it is also found if the receiver would start after it", async (t) => {
  await unobserved(() => atSource(...withoutGtid(20)));
  await site.until(/ReplicaDiverged.*without a GTID/);
  t.notOk((await rowsOf(await primary())).has(21), safety("it has not gone past the gap"));
  await copyAgain();
});

await t.test("a source that is restored from a snapshot has reused GTIDs", async (t) => {
  const [data, snapshot] = [`${source.directory}/data`, `${source.directory}/snapshot`];
  await source.stop();
  await cp(data, snapshot, { recursive: true });
  await source.start();
  await atSource(insert(30));
  const [{ executed } = {}] = await source.query("SELECT @@gtid_executed executed");
  await untilRow(instances, 30);
  await untilRecorded(String(executed));
  await unobserved(async () => {
    await source.stop();
    await rm(data, { recursive: true });
    await cp(snapshot, data, { recursive: true });
    await source.start();
    await atSource(insert(31), insert(32));
  });
  const { replica } = await site.until(/ReplicaDiverged: The source has lost/);
  const [{ logged } = {}] = await source.query(
    `SELECT GTID_SUBTRACT('${executed}', @@gtid_purged) logged`,
  );
  t.equal(replica?.errant, logged, "only what precedes all of the source's logs is certain");
  t.notOk((await rowsOf(await primary())).has(32), safety("it does not follow"));
  await copyAgain();
});

await t.test("so has a source whose GTID set is reset", async (t) => {
  await atSource("RESET BINARY LOGS AND GTIDS");
  await site.until(/ReplicaDiverged: The source has lost/);
  for (let id = 100; id < 140; id++) await atSource(insert(id));
  await switchOver();
  t.match((await site.until(/Standby/)).replica, { state: "ReplicaDiverged" }, safety("it lasts"));
});
