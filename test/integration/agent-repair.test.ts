// A member whose data is wrong is not promoted, is repaired by one approval, and stays outside a
// group that was rebooted without it.

import t from "tap";
import { clusters } from "../../src/api/group.ts";
import { pods } from "../../src/api/kinds.ts";
import { parseInstanceReport } from "../../src/api/agent/instance-report.ts";
import { AGENT_REPORT_ANNOTATION, SET_PRIMARY_ANNOTATION } from "../../src/api/labels.ts";
import { formatTime } from "../../src/base/clock.ts";
import { safety } from "../safety.ts";
import {
  actionsSince,
  firstAnswer,
  FORM_MS,
  groupStart,
  HEAL_MS,
  membersOf,
  onlineIn,
  rowsOf,
  startInstances,
  untilApplied,
  untilHealthy,
  untilIdle,
  untilWritable,
} from "./agent-cluster.ts";
import type { Instance } from "./agent-instance.ts";
import { joinWrongly } from "./agent-misnumbering.ts";
import { approve, planOf, untilPlan } from "./agent-plans.ts";
import { LIMIT, waitFor, World } from "./operator-world.ts";

t.setTimeout(1_200_000);

const namespace = "repair";
const ref = { namespace, name: "main" };
const CLONE_MS = 3 * HEAL_MS;

t.test("members with wrong data", async (t) => {
  const world = await World.start(t);
  world.operator(t);
  const instances = await startInstances(t, world, { namespace, members: 3, port: 15_961 });
  const [first, second, third] = instances as [Instance, Instance, Instance];
  t.equal(await untilHealthy(world, namespace, 2 * FORM_MS), first.pod);
  await untilIdle(world, namespace);
  await first.session([
    "CREATE DATABASE app",
    "CREATE TABLE app.t (id INT PRIMARY KEY, n INT DEFAULT 0)",
    "INSERT INTO app.t (id) VALUES (1)",
  ]);
  await untilApplied(first, [second, third]);

  const api = world.client.of(clusters);
  const reports = async () =>
    (await world.list(pods, namespace)).map(({ metadata }) =>
      parseInstanceReport(metadata.annotations?.[AGENT_REPORT_ANNOTATION])
    );
  const requestPrimary = (pod: string | null) =>
    api.patch(
      ref,
      { body: { metadata: { annotations: { [SET_PRIMARY_ANNOTATION]: pod } } } },
      LIMIT,
    );
  const untilCompleted = ({ pod }: Instance, hash: string) =>
    waitFor(`the plan has completed on ${pod}`, CLONE_MS, async () => {
      const recovery = (await api.get(ref, LIMIT))?.status?.recovery;
      const isDone = recovery?.plan === hash && recovery.instance === pod && !!recovery.completedAt;
      return isDone || JSON.stringify({ recovery, members: await membersOf(world, namespace) });
    });

  await t.test("every member passes the GTID numbering check", async () => {
    await waitFor("the reports say so", HEAL_MS, async () => {
      const results = (await reports()).map((report) => report?.gtidNumbering);
      return results.every((result) => result === "passed") || results.join();
    });
  });

  await t.test("an ONLINE member with errant transactions is not promoted, and one approval clones it", async (t) => {
    await third.stopAgent();
    await joinWrongly(first, third, "UPDATE app.t SET n = n + 1");
    // Without a writable primary, the numbering check cannot find the cause of the extra GTID.
    await first.sql("SET GLOBAL super_read_only = ON");
    await third.startAgent();
    const plan = await untilPlan(world, namespace, ({ action }) => action === "Reclone");
    t.match(plan.members, [{ name: third.pod, fate: "Reclone", beyond: /:\d+$/ }]);
    t.equal(await onlineIn(first), 3, "it is still in the group");
    await untilWeight(third, 1);
    await requestPrimary(third.pod);
    await waitFor("the switchover is refused", HEAL_MS, async () => {
      const text = JSON.stringify((await reports())[0]?.findings);
      return /main-2 has errant transactions\. Approve the plan/.test(text) || text;
    });
    t.equal((await reports())[0]?.role, "primary", safety("it is not promoted"));
    await requestPrimary(null);
    await approve(world, namespace, plan);
    await waitFor(
      "the clone is done, and the join fails on the read-only primary",
      CLONE_MS,
      () => {
        const hasFailed = third.lines.some(({ action, msg }) =>
          action === "rejoin-instance" && msg === "instance action failed"
        );
        return Promise.resolve(hasFailed || JSON.stringify(third.lines.slice(-5)));
      },
    );
    t.notOk((await api.get(ref, LIMIT))?.status?.recovery?.completedAt, "the plan is not complete");
    await first.session(["SET GLOBAL read_only = OFF", "INSERT INTO app.t (id) VALUES (2)"]);
    await untilCompleted(third, plan.hash);
    await untilHealthy(world, namespace, HEAL_MS);
    t.same([...await rowsOf(third)], [1, 2], safety("it has exactly the group's rows"));
    await untilWeight(third, 50);
  });

  await t.test("one approval repairs a differing primary and secondary from the intact member", async (t) => {
    await untilIdle(world, namespace);
    await insertUnlogged(first, -2);
    await insertUnlogged(second, -3);
    const differing = [first, second].map(({ pod }) => ({
      name: pod,
      since: formatTime(Date.now()),
    }));
    const body = { status: { verification: { state: "Different", differing } } };
    await api.patch(ref, { subresource: "status", body }, LIMIT);
    const plan = await untilPlan(world, namespace, ({ members }) => members.length === 2);
    const since = first.lines.length;
    await approve(world, namespace, plan);
    await untilCompleted(second, plan.hash);
    t.equal(await untilHealthy(world, namespace, HEAL_MS), third.pod);
    t.same([...new Set(actionsSince(first, since))].slice(0, 3), [
      "set-primary",
      "leave-group",
      "reclone-instance",
    ]);
    for (const one of instances) {
      t.same([...await rowsOf(one)], [1, 2], safety(`${one.pod} has the intact rows`));
    }
    t.ok(first.lines.some(({ msg }) => msg === "errant transactions saved"), "its logs are saved");
    await waitFor("no second plan is offered", HEAL_MS, async () => {
      const plan = await planOf(world, namespace);
      return plan === undefined || JSON.stringify(plan);
    });
    await api.patch(
      ref,
      { subresource: "status", body: { status: { verification: null } } },
      LIMIT,
    );
  });

  await t.test("a member that a reboot excludes stays out although its GTID is reused", async (t) => {
    await untilIdle(world, namespace);
    for (const one of instances) await one.stopAgent();
    for (const one of [first, second]) await one.sql("STOP GROUP_REPLICATION");
    await third.sql("INSERT INTO app.t (id) VALUES (-4)");
    await third.sql("STOP GROUP_REPLICATION");
    await first.session([
      "SET GLOBAL super_read_only = OFF",
      ...[3, 4, 5].map((id) => `INSERT INTO app.t (id) VALUES (${id})`),
    ]);
    for (const one of instances) await one.startAgent();

    const reboot = async (): Promise<string> => {
      const plan = await untilPlan(
        world,
        namespace,
        ({ members }) => members.map(({ fate }) => fate).join() === "Seed,Rejoin,Diverges",
      );
      await approve(world, namespace, plan);
      await untilCompleted(first, plan.hash);
      await untilPlan(world, namespace, ({ action }) => action === "Reclone");
      t.equal(await groupStart(third), "", safety("it is outside the group"));
      await waitFor("two are ONLINE", HEAL_MS, async () => await onlineIn(first) === 2 || "no");
      return plan.members[2]?.beyond ?? "";
    };
    const discarded = await reboot();
    const [row] = await first.sql(`SELECT GTID_SUBSET('${discarded}', @@gtid_executed) isReused`);
    t.equal(row?.isReused, 1, "the group has reused the discarded GTID");

    // A later outage.
    await untilIdle(world, namespace);
    for (const one of [first, second]) await one.stopAgent();
    for (const one of [second, first]) await one.sql("STOP GROUP_REPLICATION");
    for (const one of [first, second]) await one.startAgent();
    await reboot();
    t.ok((await firstAnswer(() => rowsOf(third))).has(-4), safety("it keeps its row"));

    await approve(world, namespace, await untilPlan(world, namespace, ({ seed }) => seed === ""));
    await untilHealthy(world, namespace, CLONE_MS);
    await untilWritable(first);
    t.same([...await rowsOf(third)], [1, 2, 3, 4, 5], safety("the clone has the group's rows"));
  });
});

/** Inserts a row on one ONLINE member only. */
async function insertUnlogged(instance: Instance, id: number): Promise<void> {
  await instance.session([
    "SET SESSION sql_log_bin = 0",
    "SET @was = @@global.super_read_only",
    "SET GLOBAL super_read_only = OFF",
    `INSERT INTO app.t (id) VALUES (${id})`,
    "SET GLOBAL super_read_only = @was",
  ]);
}

async function untilWeight(instance: Instance, expected: number): Promise<void> {
  await waitFor(`${instance.pod} has the election weight ${expected}`, HEAL_MS, async () => {
    const [row] = await instance.sql("SELECT @@group_replication_member_weight weight");
    return row?.weight === expected || `${row?.weight}`;
  });
}
