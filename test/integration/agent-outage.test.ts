// Complete outages: every mysqld is killed at once, and all or only some members return. The group
// reboots automatically only if that loses no transaction.

import t from "tap";
import { clusters } from "../../src/api/group.ts";
import { REBOOTS_SQL } from "../../src/mysql/replication/reboot-record.ts";
import { approve, isProven, noteStopped, untilPlan } from "./agent-plans.ts";
import {
  actionsSince,
  FORM_MS,
  groupStart,
  HEAL_MS,
  rowsOf,
  startInstances,
  startWriter,
  untilApplied,
  untilHealthy,
  untilIdle,
  untilRestarted,
} from "./agent-cluster.ts";
import type { Instance } from "./agent-instance.ts";
import { LIMIT, waitFor, World } from "./operator-world.ts";

t.setTimeout(900_000);

/**
 * Without a majority a server needs 30 s to leave the group, and its automatic rejoin begins at once. Mostly MySQL Shell's
 * STOP GROUP_REPLICATION ends that; one time in a dozen it first waits for a view for 60 s, and nothing gets an answer.
 */
const LEFT_MS = 180_000;

const killAll = (instances: readonly Instance[]) =>
  Promise.all(instances.map((instance) => instance.killServer()));

const rebootsOf = (instances: readonly Instance[]): number =>
  instances.flatMap((one) => actionsSince(one, 0)).filter((action) => action === "reboot-cluster")
    .length;

t.test("outages of a group of three", async (t) => {
  const world = await World.start(t);
  const operator = world.operator(t);
  const namespace = "outage";
  const instances = await startInstances(t, world, { namespace, members: 3, port: 15131 });
  const [first, second, third] = instances as [Instance, Instance, Instance];
  const ref = { namespace, name: "main" };
  await untilHealthy(world, namespace, FORM_MS);
  await untilIdle(world, namespace);
  await first.sql("CREATE DATABASE app");
  await first.sql("CREATE TABLE app.t (id INT PRIMARY KEY)");

  await t.test("a complete outage under write load heals automatically and loses no row", async (t) => {
    const writer = startWriter(world, namespace, instances);
    t.teardown(async () => void await writer.stop());
    await waitFor(
      "rows are acknowledged",
      HEAL_MS,
      () =>
        Promise.resolve(writer.acknowledged.length > 50 || `${writer.acknowledged.length} rows`),
    );
    const before = await groupStart(first);
    await killAll(instances);
    const startedAt = Date.now();
    await untilRestarted(world, { namespace, instances, before });
    t.comment(`all ONLINE after ${Date.now() - startedAt} ms`);
    const acknowledged = await writer.stop();
    const primary = await untilHealthy(world, namespace, HEAL_MS);
    await untilApplied(instances.find(({ pod }) => pod === primary) as Instance, instances);
    for (const instance of instances) {
      const rows = await rowsOf(instance);
      t.same(acknowledged.filter((id) => !rows.has(id)), [], `${instance.pod} lost nothing`);
    }
    t.equal(rebootsOf(instances), 1, "the group was rebooted once");
  });

  await t.test("a temporary loss of quorum heals automatically and loses no row", async (t) => {
    const primary = await untilHealthy(world, namespace, HEAL_MS);
    const left = instances.find(({ pod }) => pod === primary) as Instance;
    await left.sql("INSERT INTO app.t VALUES (-1)");
    const before = await groupStart(left);
    // It is in the group without a majority until it gives up.
    await killAll(instances.filter((instance) => instance !== left));
    await untilRestarted(world, { namespace, instances, before }, LEFT_MS);
    for (const instance of instances) t.ok((await rowsOf(instance)).has(-1), instance.pod);
  });

  // Guarantee: missing-member
  await t.test("a reboot without a missing member waits for proof that it has stopped, and for approval", async (t) => {
    const present = [first, second];
    await third.stopServer();
    await third.stopAgent();
    const before = await groupStart(first);
    await killAll(present);
    // While one of the two servers still starts, the other has a plan without it and another hash.
    const early = await untilPlan(
      world,
      namespace,
      ({ action, members }) =>
        action === "RestartGroup" &&
        members.every(({ fate, name }) => fate !== "Absent" || name === third.pod),
    );
    t.match(early.members.find(({ name }) => name === third.pod), {
      fate: "Absent",
      stopped: false,
    });
    await waitFor("the status has it", HEAL_MS, async () => {
      const cluster = await world.client.of(clusters).get({ namespace, name: "main" }, LIMIT);
      const ready = cluster?.status?.conditions?.find(({ type }) => type === "Ready");
      const told = cluster?.status?.plans?.[0]?.hash === early.hash &&
        ready?.reason === "CompleteOutage";
      return told || JSON.stringify(cluster?.status);
    });
    await approve(world, namespace, early);
    // As the operator writes it once it has the proof.
    await operator.stop();
    t.equal(rebootsOf(instances), 2, "the approval of a plan without proof changes nothing");
    await noteStopped(world, namespace, [third.pod]);
    const plan = await untilPlan(world, namespace, isProven);
    t.not(plan.hash, early.hash);
    t.equal(rebootsOf(instances), 2, "the old approval does not fit the new plan");
    await approve(world, namespace, plan);
    await waitFor("the two members rebooted the group", HEAL_MS, async () => {
      const starts = await Promise.all(present.map(groupStart));
      return starts.every((start) => start !== "" && start !== before) || JSON.stringify(starts);
    });
    await waitFor("it is noted that the plan was carried out", HEAL_MS, async () => {
      const recovery = (await world.client.of(clusters).get(ref, LIMIT))?.status?.recovery;
      const noted = recovery?.plan === plan.hash && recovery.completedAt !== undefined;
      return noted || JSON.stringify(recovery);
    });
    await third.startAgent();
    third.startServer();
    await untilRestarted(world, { namespace, instances, before });
    const { status } = await world.client.of(clusters).get(ref, LIMIT) ?? {};
    const [row] = await third.sql(
      `SELECT ${REBOOTS_SQL} tag FROM mysql_innodb_cluster_metadata.clusters`,
    );
    t.match(status?.recovery?.restarts, { length: 1 });
    t.same(
      JSON.parse(String(row?.tag)),
      status?.recovery?.restarts,
      "every member has the reboot's record",
    );
  });
});

t.test("a single member reboots its group after a kill and after a shutdown", async (t) => {
  const world = await World.start(t);
  world.operator(t);
  const namespace = "single";
  const [only] = await startInstances(t, world, { namespace, members: 1, port: 15141 }) as [
    Instance,
  ];
  await untilHealthy(world, namespace, FORM_MS);
  await only.sql("CREATE DATABASE app");
  let before = await groupStart(only);
  await only.killServer();
  await untilRestarted(world, { namespace, instances: [only], before });
  t.same(await only.sql("SHOW DATABASES LIKE 'app'"), [{ "Database (app)": "app" }]);
  before = await groupStart(only);
  await only.stopServer();
  only.startServer();
  await untilRestarted(world, { namespace, instances: [only], before });
});
