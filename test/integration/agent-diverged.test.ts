// Members with data that the group lacks are fenced and their data is saved. They are recloned, or
// their transactions discarded, only with consent.

import { readdir, readFile } from "node:fs/promises";
import t from "tap";
import { clusters } from "../../src/api/group.ts";
import { safety } from "../safety.ts";
import { approve, isProven, noteStopped, planOf, untilPlan } from "./agent-plans.ts";
import {
  actionsSince,
  firstAnswer,
  FORM_MS,
  groupStart,
  HEAL_MS,
  onlineIn,
  rowsOf,
  startInstances,
  untilHealthy,
  untilIdle,
  untilReady,
  untilWritable,
} from "./agent-cluster.ts";
import type { Instance } from "./agent-instance.ts";
import { LIMIT, waitFor, World } from "./operator-world.ts";

t.setTimeout(900_000);

t.test("diverged members", async (t) => {
  const world = await World.start(t);
  const operator = world.operator(t);
  const namespace = "diverged";
  const instances = await startInstances(t, world, { namespace, members: 3, port: 15201 });
  const [first, , third] = instances as [Instance, Instance, Instance];
  const ref = { namespace, name: "main" };
  await untilHealthy(world, namespace, FORM_MS);
  await untilIdle(world, namespace);
  await first.sql("CREATE DATABASE app");
  await first.sql("CREATE TABLE app.t (id INT PRIMARY KEY)");
  await operator.stop(); // what it would prove is written by the test

  await t.test("a member with errant transactions is fenced, saved, and recloned after approval", async (t) => {
    await diverge(third, "errant");
    const plan = await untilPlan(world, namespace, ({ action }) => action === "Reclone");
    t.match(plan.members, [{ name: third.pod, fate: "Reclone", beyond: String }]);
    const fence = await firstAnswer(() => third.sql("SELECT @@super_read_only ro"));
    t.same(fence, [{ ro: 1 }], safety("it is fenced"));
    await approve(world, namespace, plan);
    await untilHealthy(world, namespace, HEAL_MS);
    t.same(await third.sql("SHOW DATABASES LIKE 'errant'"), []);
    const { files, list } = await savedBy(third, 0);
    t.match(files, [/^binlog\./, /^transactions\.txt$/]);
    t.match(list, /CREATE DATABASE errant/, safety("its transaction is saved"));
    t.match(list, plan.members[0]?.beyond);
    t.notMatch(list, /CREATE DATABASE app/, "only errant transactions are saved");
  });

  await t.test("with recovery.diverged: Reclone, the member is saved and recloned without approval", async (t) => {
    await untilIdle(world, namespace);
    const body = { spec: { recovery: { diverged: "Reclone" } } };
    await world.client.of(clusters).patch(ref, { body }, LIMIT);
    const since = third.lines.length;
    await diverge(third, "stray");
    const { list } = await savedBy(third, since);
    t.match(list, /CREATE DATABASE stray/, safety("its transaction is saved"));
    await untilHealthy(world, namespace, HEAL_MS);
    t.same(await third.sql("SHOW DATABASES LIKE 'stray'"), []);
    t.equal(await planOf(world, namespace), undefined);
  });

  // Guarantee: conflicting-rows
  await t.test("a member with conflicting rows and equal GTIDs is recloned only after approval", async (t) => {
    const primary = await untilHealthy(world, namespace, HEAL_MS);
    const [writes] = instances.filter(({ pod }) => pod === primary) as [Instance];
    const [other] = instances.filter(({ pod }) => pod !== primary) as [Instance];
    await untilIdle(world, namespace);
    const since = other.lines.length;
    await apart(other, ["SET SESSION sql_log_bin = 0", "INSERT INTO app.t VALUES (-2)"]);
    await untilRejoined(other);
    await untilHealthy(world, namespace, HEAL_MS);
    await writes.sql("INSERT INTO app.t VALUES (-2)");
    const plan = await untilPlan(world, namespace, ({ members: [one] }) => one?.fate === "Differs");
    t.match(plan, { action: "Reclone", members: [{ name: other.pod }] });
    const rows = await firstAnswer(() => rowsOf(other));
    t.ok(rows.has(-2), safety("its row stays until the approval"));
    t.match(
      actionsSince(other, since).join(),
      /^start-group-replication,(start-group-replication|rejoin-instance)$/,
      safety("it retried the transaction only once"),
    );
    await approve(world, namespace, plan);
    const { files, list } = await savedBy(other, since);
    await untilHealthy(world, namespace, HEAL_MS);
    t.match(list, /error 1062: .*Duplicate entry \[hidden\] for key/);
    for (const log of [/^binlog\./, /-group_replication_applier\./]) {
      t.ok(files.some((name) => log.test(name)), safety(`${log} is saved`));
    }
  });

  await t.test("a sole survivor that cannot apply its relay log discards it and reboots after approval", async (t) => {
    const primary = await untilHealthy(world, namespace, HEAL_MS);
    const [writes] = instances.filter(({ pod }) => pod === primary) as [Instance];
    const [left] = instances.filter(({ pod }) => pod !== primary) as [Instance];
    await untilIdle(world, namespace);
    await apart(left, ["SET SESSION sql_log_bin = 0", "INSERT INTO app.t VALUES (-3)"]);
    await untilRejoined(left);
    await untilHealthy(world, namespace, HEAL_MS);
    await writes.sql("INSERT INTO app.t VALUES (-3)");
    await untilPlan(world, namespace, ({ members: [one] }) => one?.fate === "Differs");
    const gone = instances.filter((one) => one !== left);
    for (const one of gone) {
      await one.stopServer();
      await one.stopAgent();
    }
    await noteStopped(world, namespace, gone.map(({ pod }) => pod));
    const plan = await untilPlan(
      world,
      namespace,
      (plan) => isProven(plan) && plan.seed === left.pod,
    );
    t.match(plan, { action: "RestartGroup", seed: left.pod });
    const seed = plan.members.find(({ fate }) => fate === "Seed");
    // The retry's join can receive further transactions, which the primary's agent has written.
    const [{ unapplied } = {}] = await firstAnswer(() =>
      left.sql(
        `SELECT GTID_SUBTRACT(RECEIVED_TRANSACTION_SET, @@gtid_executed) unapplied
           FROM performance_schema.replication_connection_status
          WHERE CHANNEL_NAME = 'group_replication_applier'`,
      )
    );
    t.match(unapplied, /:\d+(-\d+)?$/, "its relay log has unapplied transactions");
    t.equal(seed?.beyond, unapplied, "the plan lists exactly those");
    const [before, since] = [await groupStart(left), left.lines.length];
    await approve(world, namespace, plan);
    const { files } = await savedBy(left, since);
    t.ok(
      files.some((name) => name.includes("-group_replication_applier.")),
      safety("its relay log is saved"),
    );
    await waitFor("it rebooted the group", HEAL_MS, async () => {
      const start = await groupStart(left);
      return start !== "" && start !== before || start;
    });
    await untilReady(left);
    await untilWritable(left);
    await left.sql("INSERT INTO app.t VALUES (-4)"); // its GTID may be that of the one that was given up
    t.ok((await rowsOf(left)).has(-4), safety("an acknowledged row is there"));
  });
});

/** Makes a member leave its group and write something of its own. */
async function diverge(instance: Instance, database: string): Promise<void> {
  await apart(instance, [`CREATE DATABASE ${database}`]);
}

/** Runs statements on a member that has left its group, which its agent does not see. */
async function apart(instance: Instance, statements: string[]): Promise<void> {
  await instance.stopAgent();
  await instance.sql("STOP GROUP_REPLICATION");
  await instance.sql("SET GLOBAL super_read_only = OFF");
  await instance.session(statements);
  await instance.startAgent();
}

/**
 * Asks the server, because its Pod may still have the report of the agent that `apart` stopped. An
 * earlier write would reach the member through distributed recovery, and never enter its relay log.
 */
async function untilRejoined(instance: Instance): Promise<void> {
  await waitFor(`${instance.pod} has rejoined`, HEAL_MS, async () => {
    const online = await onlineIn(instance);
    return online === 3 || `${online} ONLINE`;
  });
}

/** What an agent saved of its diverged member, by its log from line `since` on. */
async function savedBy(
  instance: Instance,
  since: number,
): Promise<{ files: string[]; list: string }> {
  let folder = "";
  await waitFor(`${instance.pod} has saved its own transactions`, HEAL_MS, () => {
    const saved = instance.lines.slice(since).find(({ msg }) =>
      msg === "errant transactions saved"
    );
    folder = String(saved?.folder ?? "");
    return Promise.resolve(folder !== "" || JSON.stringify(instance.lines.slice(-10)));
  });
  const list = await readFile(`${folder}/transactions.txt`, "utf8");
  return { files: (await readdir(folder)).sort(), list };
}
