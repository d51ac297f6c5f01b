// Tables without InnoDB or a primary key keep members out of the group. The tests correct them with
// the statements from the status. For contrast, the last test has a failure that a clone cures.

import { globSync, readFileSync, writeFileSync } from "node:fs";
import t from "tap";
import { purgeBinaryLogs } from "../../fixtures/mysqld/mod.ts";
import { clusters } from "../../src/api/group.ts";
import { safety } from "../safety.ts";
import {
  actionsSince,
  FORM_MS,
  groupStart,
  HEAL_MS,
  membersOf,
  onlineIn,
  startInstances,
  untilApplied,
  untilHealthy,
  untilIdle,
  untilRestarted,
  untilWritable,
} from "./agent-cluster.ts";
import type { Instance } from "./agent-instance.ts";
import { LIMIT, waitFor, World } from "./operator-world.ts";

const namespace = "unsupported-tables";
const key = { namespace, name: "main" };
/** The backoff of up to a minute comes on top of the join. */
const JOIN_MS = 3 * HEAL_MS;

t.setTimeout(1_500_000);

const world = await World.start(t);
world.operator(t);
const spec = { mysqld: { disabled_storage_engines: "FEDERATED" } };
const instances = await startInstances(t, world, {
  namespace,
  members: 2,
  port: 15871,
  spec,
});
const [primary, joiner] = instances as [Instance, Instance];
await untilHealthy(world, namespace, 2 * FORM_MS);

async function createTables(schema: string): Promise<void> {
  await untilIdle(world, namespace);
  await untilWritable(primary);
  await primary.session([
    "SET sql_generate_invisible_primary_key = OFF, sql_require_primary_key = OFF",
    `CREATE DATABASE ${schema}`,
    ...["log", "old"].flatMap((table) => [
      `CREATE TABLE ${schema}.${table} (id INT PRIMARY KEY)`,
      `INSERT INTO ${schema}.${table} VALUES (10), (20)`,
    ]),
    `ALTER TABLE ${schema}.log DROP PRIMARY KEY`,
    `ALTER TABLE ${schema}.old ENGINE=MyISAM`,
  ]);
  await untilApplied(primary, [joiner]);
}

/** Waits for a message that names both tables after `lead`, and returns it from there. */
async function untilNamed(lead: string, schema: string): Promise<string> {
  const pattern = new RegExp(
    `${lead} because of tables that do not use InnoDB: ${schema}.old\\..*primary key: ${schema}.log\\..*`,
  );
  let found: string | undefined;
  await waitFor(`the status says: ${lead}`, JOIN_MS, async () => {
    const { warnings = [] } = (await world.client.of(clusters).get(key, LIMIT))?.status ?? {};
    // Without a kubelet, the status does not show what the members wait for.
    const waits = (await membersOf(world, namespace)).map(({ state }) => state);
    const messages = [...waits, ...warnings.map(({ message }) => message)].join("\n");
    found = pattern.exec(messages)?.[0];
    return found !== undefined || messages;
  });
  return found ?? "";
}

const alterStatementsOf = (message: string): string[] =>
  message.match(/ALTER TABLE .*?(?:InnoDB|FIRST)/g)?.slice(0, 2) ?? [];

/** Waits until the joiner is back, and returns each member's rows. */
async function untilJoined(schema: string): Promise<unknown[]> {
  await waitFor(
    "both members are ONLINE",
    JOIN_MS,
    async () =>
      await onlineIn(joiner) === 2 ||
      JSON.stringify(await membersOf(world, namespace)),
  );
  await untilHealthy(world, namespace, HEAL_MS);
  await untilApplied(primary, [joiner]);
  const sql = `SELECT id, my_row_id n FROM ${schema}.log JOIN ${schema}.old USING (id) ORDER BY id`;
  return await Promise.all(instances.map((one) => one.sql(sql)));
}

const ROWS = [{ id: 10, n: 1 }, { id: 20, n: 2 }];
const ALL_ROWS = safety("both members have the same rows");

await t.test("a refused member names the tables, and rejoins without a clone", async (t) => {
  await createTables("a");
  await untilNamed("would fail", "a");
  await joiner.stopAgent();
  await joiner.sql("STOP GROUP_REPLICATION");
  // With an outdated recovery password, only MySQL Shell can rejoin the member.
  await joiner.sql(
    "CHANGE REPLICATION SOURCE TO SOURCE_PASSWORD = 'old' FOR CHANNEL 'group_replication_recovery'",
  );
  const since = joiner.lines.length;
  await joiner.startAgent();
  await primary.session(
    alterStatementsOf(await untilNamed("cannot join", "a")),
  );
  t.same(await untilJoined("a"), [ROWS, ROWS], ALL_ROWS);
  t.strictSame(actionsSince(joiner, since).slice(0, 2), [
    "rejoin-instance",
    "catch-up",
  ]);
  t.notOk(actionsSince(joiner, since).includes("clone"));
});

await t.test("a clone waits for the correction, because it would omit MyISAM rows", async (t) => {
  await createTables("b");
  await joiner.stopServer();
  await primary.sql("CREATE DATABASE later");
  await purgeBinaryLogs((sql) => primary.sql(sql));
  joiner.startServer();
  const message = await untilNamed("cannot join", "b");
  const readClones = () => joiner.sql("SELECT STATE state FROM performance_schema.clone_status");
  t.same(await readClones(), []);
  await primary.session(alterStatementsOf(message));
  t.same(await untilJoined("b"), [ROWS, ROWS], ALL_ROWS);
  t.same(await readClones(), [{ state: "Completed" }]);
});

await t.test("after a complete outage, the remedy in the status brings the group back", async (t) => {
  await createTables("c");
  const before = await groupStart(primary);
  const since = joiner.lines.length;
  await joiner.stopServer();
  await primary.stopServer();
  for (const one of instances) one.startServer();
  const message = await untilNamed("cannot start the group", "c");
  t.match(message, `--member ${primary.pod},`);
  const setPaused = (paused: boolean) =>
    world.client.of(clusters).patch(key, { body: { spec: { paused } } }, LIMIT);
  await setPaused(true);
  await waitFor("the agents have paused", HEAL_MS, async () => {
    const members = await membersOf(world, namespace);
    return members.every(({ state }) => state === "Offline") ||
      JSON.stringify(members);
  });
  await primary.session([
    /SET GLOBAL [^;]*/.exec(message)?.[0] ?? "",
    ...alterStatementsOf(message),
  ]);
  await setPaused(false);
  await untilRestarted(world, { namespace, instances, before }, JOIN_MS);
  t.same(await untilJoined("c"), [ROWS, ROWS], ALL_ROWS);
  t.notOk(actionsSince(joiner, since).includes("clone"));
});

await t.test("a member with a damaged relay log is cloned once", async (t) => {
  await untilIdle(world, namespace);
  await joiner.stopServer();
  for (const file of globSync(`${joiner.volumeDirectory}/data/*applier.0*`)) {
    writeFileSync(file, "not a relay log");
  }
  const since = joiner.lines.length;
  joiner.startServer();
  await waitFor(
    "the member is back",
    JOIN_MS,
    async () =>
      await onlineIn(joiner) === 2 ||
      JSON.stringify([actionsSince(joiner, since), await membersOf(world, namespace)]),
  );
  t.strictSame(actionsSince(joiner, since).filter((action) => action === "clone"), ["clone"]);
  await waitFor("the count of clones is reset", HEAL_MS, async () => {
    const text = readFileSync(`${joiner.volumeDirectory}/clones.json`, "utf8");
    return JSON.parse(text).count === 0 || text;
  });
});
