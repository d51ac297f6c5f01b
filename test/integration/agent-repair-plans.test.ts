// The plans for damaged metadata, locked-out agents and a damaged relay log, on real servers.

import t from "tap";
import { globSync, readFileSync, writeFileSync } from "node:fs";
import { clusters } from "../../src/api/group.ts";
import { silentLogger } from "../../src/base/log.ts";
import { quoteSql } from "../../src/mysql/accounts/accounts.ts";
import {
  FORM_MS,
  groupStart,
  HEAL_MS,
  rowsOf,
  startInstances,
  untilApplied,
  untilHealthy,
  untilIdle,
  untilReady,
  untilRestarted,
  untilWritable,
} from "./agent-cluster.ts";
import { drain } from "./agent-drain.ts";
import { type Instance, PASSWORDS } from "./agent-instance.ts";
import { approve, isProven, untilPlan } from "./agent-plans.ts";
import { LIMIT, waitFor, World } from "./operator-world.ts";

t.setTimeout(900_000);

const namespace = "repair-plans";
const ROOT = { user: "root", password: PASSWORDS.root };
const world = await World.start(t);
world.operator(t);
const instances = await startInstances(t, world, { namespace, members: 2, port: 15_491 });
const [first, second] = instances as [Instance, Instance];
await untilHealthy(world, namespace, FORM_MS);
await untilIdle(world, namespace);
await first.session([
  "CREATE DATABASE app",
  "CREATE TABLE app.t (id INT PRIMARY KEY, s TEXT)",
  "INSERT app.t VALUES (1, '')",
]);

async function approveNext(action: string): Promise<string> {
  const plan = await untilPlan(world, namespace, (one) => one.action === action);
  await approve(world, namespace, plan);
  return plan.hash;
}

const untilCompleted = (hash: string) =>
  waitFor("the plan is completed", HEAL_MS, async () => {
    const { recovery } =
      (await world.client.of(clusters).get({ namespace, name: "main" }, LIMIT))?.status ?? {};
    return recovery?.plan === hash && !!recovery.completedAt || JSON.stringify(recovery ?? {});
  });

await t.test("RebuildMetadata makes a switchover possible again", async (t) => {
  await first.sql("DROP DATABASE mysql_innodb_cluster_metadata");
  await untilCompleted(await approveNext("RebuildMetadata"));
  await untilHealthy(world, namespace, HEAL_MS);
  await untilIdle(world, namespace);
  t.equal(await drain(first), "switched over to main-1");
  await first.stopServer();
  first.startServer();
  await waitFor(
    "the member is back",
    HEAL_MS,
    async () => await groupStart(first) !== "" || "not yet",
  );
  await untilReady(first);
  await untilIdle(world, namespace);
});

await t.test("RestartMembers lets locked-out agents in again", async (t) => {
  const before = await groupStart(second);
  await second.session([
    "CREATE USER admin IDENTIFIED BY 'p'",
    "GRANT ALL ON *.* TO admin WITH GRANT OPTION",
    "ALTER USER root IDENTIFIED BY 'from the dump'",
    "DROP USER mysql_innodb_cluster_1000, mysql_innodb_cluster_1001",
    "DELETE FROM mysql.user WHERE User = 'mysqlagent'",
    "FLUSH PRIVILEGES",
  ]);
  for (const instance of instances) instance.restartContainerAfterKills(0);
  await untilCompleted(await approveNext("RestartMembers"));
  const pod = await untilHealthy(world, namespace, HEAL_MS);
  const admin = await instances.find((one) => one.pod === pod)!.connection({
    user: "admin",
    password: "p",
  });
  await admin.query(`ALTER USER root IDENTIFIED BY ${quoteSql(PASSWORDS.root)}`).finally(() =>
    admin.end()
  );
  await untilRestarted(world, { namespace, instances, before });
  await untilIdle(world, namespace);
  t.same([...await rowsOf(first)], [1]);
});

await t.test("a plan saves and discards a damaged relay log", async (t) => {
  const [primary, lagging] = await untilHealthy(world, namespace, HEAL_MS) === first.pod
    ? [first, second]
    : [second, first];
  await untilWritable(primary);
  await untilApplied(primary, [lagging]);
  const lock = await lagging.connection(ROOT);
  await lock.query("LOCK TABLES app.t READ");
  const data = `${lagging.volumeDirectory}/data`;
  const logWith = (text: string) =>
    globSync(`${data}/*applier.0*`).find((file) => readFileSync(file).includes(text));
  // mysqld cuts a damaged last file at startup, so the damage must be in an earlier one.
  for (const id of [2, 3]) {
    await lagging.sql("FLUSH LOCAL RELAY LOGS FOR CHANNEL 'group_replication_applier'");
    await primary.sql(`INSERT app.t VALUES (${id}, 'row number ${id}')`);
    await waitFor(
      "the row is received",
      HEAL_MS,
      async () => !!logWith(`row number ${id}`) || "not yet",
    );
  }
  const release = await lagging.delayStart();
  await primary.stopAgent();
  await Promise.all(instances.map((one) => one.killServer()));
  lock.end();
  await primary.stopServer();
  await primary.loseVolume();
  const file = logWith("row number 2")!;
  const bytes = readFileSync(file);
  writeFileSync(file, bytes.subarray(0, bytes.indexOf("row number 2")));
  await primary.initialise(silentLogger);
  await primary.startAgent();
  primary.startServer();
  await release();
  await approve(world, namespace, await untilPlan(world, namespace, isProven));
  const plan = await untilPlan(
    world,
    namespace,
    ({ members }) => members.some(({ beyond, fate }) => fate === "Seed" && !!beyond),
  );
  await approve(world, namespace, plan);
  await untilCompleted(plan.hash);
  await untilReady(lagging);
  t.same([...await rowsOf(lagging)], [1]);
  t.ok(
    globSync(`${lagging.volumeDirectory}/errant/**/*applier.0*`).some((one) =>
      readFileSync(one).includes("row number 3")
    ),
    "the log is saved",
  );
});
