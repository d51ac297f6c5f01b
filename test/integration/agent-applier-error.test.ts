// Statements that the primary commits and the secondaries cannot apply. The status keeps the error,
// no member is cloned without consent, and the group ends healthy.

import { readdir, readFile } from "node:fs/promises";
import t from "tap";
import type { RecoveryPlan } from "../../src/api/agent/recovery-plan.ts";
import { clusters } from "../../src/api/group.ts";
import { events } from "../../src/api/kinds.ts";
import { systemClock } from "../../src/base/clock.ts";
import { Secret } from "../../src/base/secret.ts";
import { openSession } from "../../src/mysql/session.ts";
import { exportDump } from "../../src/plugin/dump/export.ts";
import { safety } from "../safety.ts";
import {
  actionsSince,
  FORM_MS,
  HEAL_MS,
  startInstances,
  untilApplied,
  untilHealthy,
  untilIdle,
} from "./agent-cluster.ts";
import { type Instance, PASSWORDS } from "./agent-instance.ts";
import { approve } from "./agent-plans.ts";
import { LIMIT, waitFor, World } from "./operator-world.ts";

t.setTimeout(1_400_000);

const PORT = 15681;
const ONE_REJOIN = /^(start-group-replication|rejoin-instance)$/;
const JOINED_DELETE = [
  "CREATE TABLE posts (id INT PRIMARY KEY, title VARCHAR(20))",
  "CREATE TABLE comments (id INT PRIMARY KEY, post INT, FOREIGN KEY (post) REFERENCES posts (id) ON DELETE CASCADE)",
  "INSERT INTO posts VALUES (1, 'kept'), (2, 'deleted')",
  "INSERT INTO comments VALUES (10, 1), (20, 2)",
  "DELETE p, c FROM posts p JOIN comments c ON c.post = p.id WHERE p.id = 2",
];
const EMOJI_TABLE = [
  "SET NAMES utf8mb4",
  "CREATE TABLE reactions (post INT, kind ENUM('👍', '👎'))",
];

t.test("applier errors", async (t) => {
  const world = await World.start(t);
  world.operator(t);
  const namespace = "applier";
  const ref = { namespace, name: "main" };
  // A user who sets the workers keeps them in spite of cascades.
  const spec = { recovery: { diverged: "Reclone" }, mysqld: { replica_parallel_workers: "4" } };
  // The operator believes a report only if the Pod is running.
  const prepare = ({ pod }: Instance) =>
    world.pretendOnline(namespace, pod, { state: "Starting", quorum: false, hasData: false });
  const instances = await startInstances(t, world, {
    namespace,
    members: 3,
    port: PORT,
    prepare,
    spec,
  });
  const [primary, second, third] = instances as [Instance, Instance, Instance];
  await untilHealthy(world, namespace, 2 * FORM_MS);
  await untilIdle(world, namespace);
  await primary.sql("CREATE DATABASE app");

  const readStatus = async () => (await world.client.of(clusters).get(ref, LIMIT))?.status;

  /** Waits until each of `members` reports the error, and the status has one plan for them. */
  async function untilReported(members: Instance[], error: RegExp): Promise<RecoveryPlan> {
    let plans: RecoveryPlan[] = [];
    await waitFor(`the status has ${error}`, 2 * HEAL_MS, async () => {
      const status = await readStatus();
      plans = status?.plans ?? [];
      const failed = status?.instances?.filter((one) =>
        one.waiting === "Diverged" && error.test(one.message ?? "")
      );
      const lists = [failed, ...plans.map((plan) => plan.members)].map((list) =>
        list?.map(({ name }) => name).join()
      );
      return plans.length === 1 &&
          lists.every((list) => list === members.map(({ pod }) => pod).join()) ||
        JSON.stringify([status?.instances, plans]);
    });
    return plans[0] as RecoveryPlan;
  }

  async function untilRepaired(): Promise<void> {
    await untilHealthy(world, namespace, 3 * HEAL_MS);
    await untilIdle(world, namespace);
    await untilApplied(primary, instances);
  }

  async function untilEvent(text: RegExp): Promise<void> {
    await waitFor(
      `an Event has ${text}`,
      HEAL_MS,
      async () =>
        (await world.list(events, namespace)).some(({ message, reason }) =>
          reason === "ApplierStopped" && text.test(message)
        ) || "none",
    );
  }

  await t.test("a rejoin cures a conflict between reordered transactions", async (t) => {
    await primary.session([
      "USE app",
      "CREATE TABLE gate (id INT PRIMARY KEY)",
      "CREATE TABLE parent (id INT PRIMARY KEY)",
      "CREATE TABLE child (id INT PRIMARY KEY, p INT, FOREIGN KEY (p) REFERENCES parent (id) ON DELETE CASCADE)",
      "INSERT INTO parent VALUES (1), (2)",
      "INSERT INTO child VALUES (10, 1)",
    ]);
    await untilApplied(primary, instances);
    const since = second.lines.length;
    // The lock delays the DELETE, so that the INSERT overtakes it.
    const reader = await second.connection({ user: "root", password: PASSWORDS.root });
    t.teardown(() => reader.end());
    await reader.query("LOCK TABLES app.gate READ");
    await primary.session([
      "BEGIN",
      "INSERT INTO app.gate VALUES (1)",
      "DELETE FROM app.parent WHERE id = 1",
      "COMMIT",
      "INSERT INTO app.child VALUES (10, 2)",
    ]);
    await waitFor(
      "the INSERT has failed",
      HEAL_MS,
      async () =>
        (await second.sql(
          "SELECT 1 FROM performance_schema.replication_applier_status_by_worker WHERE LAST_ERROR_NUMBER = 1062",
        )).length > 0 || "no error",
    );
    reader.end();
    await untilEvent(/error 1062: .*app\.child/);
    await untilApplied(primary, instances);
    await untilRepaired();
    t.match(actionsSince(second, since).join(), ONE_REJOIN);
    t.same(await second.sql("SELECT p FROM app.child"), [{ p: 2 }]);
  });

  await t.test("one approval repairs both members that a joined DELETE expels", async (t) => {
    const since = instances.map(({ lines }) => lines.length);
    await primary.session(["USE app", ...JOINED_DELETE]);
    const plan = await untilReported(
      [second, third],
      /error 1032: .*app\.comments.*statements-to-avoid\.md/,
    );
    t.match(plan.cost, /any row in which it differs from the group is lost/);
    for (const n of [1, 2]) {
      t.match(
        actionsSince(instances[n] as Instance, since[n] ?? 0).join(),
        ONE_REJOIN,
        safety("one retry and no clone"),
      );
    }
    t.match(
      await exportFrom(second, PORT + 1),
      /\(2, ?'deleted'\)/,
      "a fenced member's rows can be exported",
    );
    await approve(world, namespace, plan);
    await untilRepaired();
    for (const one of instances) t.same(await one.sql("SELECT id FROM app.comments"), [{ id: 10 }]);
  });

  await t.test("an error of any kind outlasts a restart and a purge", async (t) => {
    await primary.sql("CREATE TABLE app.notes (id INT PRIMARY KEY, body TEXT)");
    await untilApplied(primary, instances);
    await third.stopAgent();
    await third.session([
      "SET sql_log_bin = 0, GLOBAL super_read_only = OFF",
      "INSERT INTO app.notes VALUES (1, 'not JSON')",
      "SET GLOBAL super_read_only = ON",
    ]);
    await third.startAgent();
    const since = third.lines.length;
    await primary.sql("ALTER TABLE app.notes MODIFY body JSON");
    const plan = await untilReported([third], /error 3140: .*app\.notes/);
    await third.stopServer();
    await waitFor(
      "the plan is withdrawn",
      HEAL_MS,
      async () => !(await readStatus())?.plans || "offered",
    );
    await third.stopAgent();
    await untilApplied(primary, [second]);
    for (const one of [primary, second]) {
      await one.sql("FLUSH BINARY LOGS");
      await one.sql(
        `PURGE BINARY LOGS TO '${(await one.sql("SHOW BINARY LOGS")).at(-1)?.Log_name}'`,
      );
    }
    await third.startAgent();
    third.startServer();
    t.equal((await untilReported([third], /error 3140: /)).hash, plan.hash);
    t.match(
      actionsSince(third, since).join(),
      ONE_REJOIN,
      safety("one retry and no clone"),
    );
    await approve(world, namespace, plan);
    await untilRepaired();
    t.same(await third.sql("SELECT id FROM app.notes"), []);
  });

  await t.test("recovery.applierError: Reclone clones one member at a time", async (t) => {
    // This member meets the statement in its distributed recovery.
    await third.stopAgent();
    await third.sql("STOP GROUP_REPLICATION");
    await primary.session(["USE app", ...EMOJI_TABLE]);
    await third.startAgent();
    const error = /error 1291: .*CREATE TABLE `reactions`/;
    await untilReported([second, third], error);
    const since = new Map(instances.map((one) => [one, one.lines.length]));
    const body = { spec: { recovery: { applierError: "Reclone" } } };
    await world.client.of(clusters).patch(ref, { body }, LIMIT);
    await untilRepaired();
    const spans: string[][] = [];
    for (const one of [second, third]) {
      const lines = one.lines.slice(since.get(one));
      spans.push(
        lines.filter(({ action }) => action === "reclone-instance").map(({ time }) => String(time)),
      );
      const folder = String(lines.find(({ msg }) => msg === "errant transactions saved")?.folder);
      t.match(await readFile(`${folder}/transactions.txt`, "utf8"), error);
      t.match((await readdir(folder)).join(), /binlog\./, safety("its logs are saved"));
    }
    const times = spans.sort().flat();
    t.equal(new Set(times).size, 4, "each clone begins and ends once");
    t.same(times, times.toSorted(), safety("the clones do not overlap"));
    await untilEvent(/error 1291: .*clones it/);
    await primary.session(["SET NAMES utf8mb4", "INSERT INTO app.reactions VALUES (1, '👎')"]);
    await untilApplied(primary, instances);
    for (const one of instances) {
      t.same(await one.sql("SELECT HEX(kind) kind FROM app.reactions"), [{ kind: "F09F918E" }]);
    }
  });
});

async function exportFrom({ host, volumeDirectory }: Instance, port: number): Promise<string> {
  const open = () =>
    openSession({
      server: { host, port },
      login: { user: "root", password: new Secret(PASSWORDS.root) },
      clock: systemClock,
      connectTimeoutMs: HEAL_MS,
      queryTimeoutMs: HEAL_MS,
      isBinary: true,
    });
  const file = `${volumeDirectory}/export.sql`;
  await exportDump(open, { file, progress: () => {} }, AbortSignal.timeout(HEAL_MS));
  return await readFile(file, "utf8");
}
