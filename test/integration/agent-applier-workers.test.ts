// A cascading foreign key gives every member one applier worker, without a restart of mysqld.

import { readFile, writeFile } from "node:fs/promises";
import t from "tap";
import { parseInstanceReport } from "../../src/api/agent/instance-report.ts";
import { clusters } from "../../src/api/group.ts";
import { events, pods } from "../../src/api/kinds.ts";
import { AGENT_REPORT_ANNOTATION, REJOIN_ANNOTATION } from "../../src/api/labels.ts";
import { systemClock } from "../../src/base/clock.ts";
import { Secret } from "../../src/base/secret.ts";
import { withDumpSession } from "../../src/mysql/dump/session.ts";
import { openSession } from "../../src/mysql/session.ts";
import { safety } from "../safety.ts";
import {
  actionsSince,
  FORM_MS,
  HEAL_MS,
  startInstances,
  untilApplied,
  untilHealthy,
  untilIdle,
  untilWritable,
} from "./agent-cluster.ts";
import { type Instance, PASSWORDS } from "./agent-instance.ts";
import { LIMIT, waitFor, World } from "./operator-world.ts";

const PORT = 14_471;
const timeout = 1_500_000;
t.setTimeout(timeout);

const namespace = "workers";
const CHILD = `CREATE TABLE app.child (id INT PRIMARY KEY, p INT,
  FOREIGN KEY (p) REFERENCES app.parent (id) ON DELETE CASCADE)`;
const NUMBERS = "WITH RECURSIVE n (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < 99)";

const valuesOf = (instances: readonly Instance[], sql: string): Promise<number[]> =>
  Promise.all(instances.map(async (one) => Number((await one.sql(sql))[0]?.n)));

t.test("applier workers", { timeout }, async (t) => {
  const world = await World.start(t);
  world.operator(t);
  const prepare = ({ pod }: Instance) =>
    world.pretendOnline(namespace, pod, { state: "Starting", quorum: false, hasData: false });
  // No Job runs here, and the primary would wait for its comparison.
  const place = { namespace, members: 3, port: PORT, spec: { verifySchedule: "never" } };
  const instances = await startInstances(t, world, { ...place, prepare });
  const [first, second, third] = instances as [Instance, Instance, Instance];
  await untilHealthy(world, namespace, 2 * FORM_MS);
  // A rolling restart comes before any rejoin, and the instances' own tmpdir would ask for one.
  for (const file of instances.map((one) => one.pathOf("run/my.cnf"))) {
    const text = await readFile(file, "utf8");
    await writeFile(file, text.replace(/^tmpdir\b.*/m, "tmpdir = /tmp"));
  }
  await untilIdle(world, namespace);

  const readCluster = () => world.client.of(clusters).get({ namespace, name: "main" }, LIMIT);
  const workers = () =>
    valuesOf(
      instances,
      `SELECT COUNT(*) n FROM performance_schema.replication_applier_status_by_worker
        WHERE CHANNEL_NAME = 'group_replication_applier'`,
    );
  const untilReported = (applier: string) =>
    waitFor(`every member is ${applier}`, 3 * HEAL_MS, async () => {
      const reports = (await world.list(pods, namespace)).map(({ metadata }) =>
        parseInstanceReport(metadata.annotations?.[AGENT_REPORT_ANNOTATION])
      );
      return reports.every((report) => report?.applier === applier) ||
        JSON.stringify([reports.map((report) => report?.applier), (await readCluster())?.status]);
    });
  const settledPrimary = async (): Promise<Instance> => {
    const name = await untilHealthy(world, namespace, HEAL_MS);
    await untilIdle(world, namespace);
    const primary = instances.find(({ pod }) => pod === name) as Instance;
    await untilWritable(primary);
    return primary;
  };
  const mark = () => {
    const since = instances.map(({ lines }) => lines.length);
    return () => instances.map((one, at) => actionsSince(one, since[at] ?? 0).join());
  };

  await first.session(["CREATE DATABASE app", "CREATE TABLE app.parent (id INT PRIMARY KEY)"]);
  await untilReported("parallel");
  t.strictSame(await workers(), [4, 4, 4], "a schema without cascades keeps the workers");
  const actions = mark();

  await t.test("no member rejoins during an import", { timeout }, async (t) => {
    const open = () =>
      openSession({
        server: { host: first.host, port: PORT },
        login: { user: "root", password: new Secret(PASSWORDS.root) },
        clock: systemClock,
        connectTimeoutMs: HEAL_MS,
        queryTimeoutMs: HEAL_MS,
      });
    await withDumpSession(open, async (session) => {
      await session.query(CHILD);
      await untilReported("outdated");
      await waitFor("the status names the import", HEAL_MS, async () => {
        const text = JSON.stringify((await readCluster())?.status?.conditions);
        return /main-2, main-1, main-0, because .* import or export on main-0/.test(text) || text;
      });
      t.strictSame(actions(), ["", "", ""]);
      const next = await valuesOf(instances, "SELECT @@replica_parallel_workers n");
      t.strictSame(next, [1, 1, 1], "an automatic rejoin would get one worker");
    });
  });

  await t.test(
    "the members then rejoin one at a time, the primary last",
    { timeout },
    async (t) => {
      await untilReported("single");
      t.not(await settledPrimary(), first);
      t.strictSame(await workers(), [1, 1, 1]);
      const rejoin = "leave-to-rejoin,start-group-replication";
      t.strictSame(actions(), [`set-primary,${rejoin}`, rejoin, rejoin]);
      const times = [third, second, first].flatMap(({ lines }) =>
        lines.filter(({ action }) => /^(leave-to|start-group)/.test(String(action))).slice(-4)
          .map(({ time }) => String(time))
      );
      t.strictSame(times, times.toSorted(), safety("the absences do not overlap"));
      await waitFor("the request is removed", HEAL_MS, async () => {
        return (await readCluster())?.metadata.annotations?.[REJOIN_ANNOTATION] ?? true;
      });
      const reasons = (await world.list(events, namespace)).map(({ reason }) => reason);
      t.ok(reasons.includes("Rejoining"));
      t.notOk(reasons.includes("MemberRestarted"));
    },
  );

  await t.test(safety("a cascade misses no row of a load without checks"), async (t) => {
    const primary = await settledPrimary();
    await primary.sql(`INSERT INTO app.parent ${NUMBERS} SELECT i FROM n`);
    for (let round = 0; round < 5; round++) {
      await primary.session([
        "SET foreign_key_checks = 0",
        `INSERT INTO app.child ${NUMBERS} SELECT ${round} * 5000 + a.i * 50 + b.i,
          99 - ${round} - a.i % 90 FROM n a, n b WHERE b.i < 50 ORDER BY 1 DESC`,
        "SET foreign_key_checks = 1",
        `DELETE FROM app.parent WHERE id = ${99 - round}`,
      ]);
    }
    await untilApplied(primary, instances);
    const orphans = "SELECT COUNT(*) n FROM app.child WHERE p NOT IN (SELECT id FROM app.parent)";
    t.strictSame(await valuesOf(instances, orphans), [0, 0, 0]);
  });

  await t.test("a reboot gives restarted servers one worker", { timeout }, async (t) => {
    const later = mark();
    await Promise.all(instances.map((one) => one.signalServer("SIGSTOP")));
    await Promise.all(instances.map((one) => one.killServer()));
    await waitFor("the reboot", 2 * HEAL_MS, async () => /reboot/.test(later().join()) || "none");
    await settledPrimary();
    await untilReported("single");
    t.strictSame(await workers(), [1, 1, 1]);
    t.notMatch(later().join(), /leave-to-rejoin/);
  });

  await t.test("a drop causes no rejoin, and each join decides again", { timeout }, async (t) => {
    const primary = await settledPrimary();
    const member = instances.find((one) => one !== primary) as Instance;
    const at = instances.indexOf(member);
    const later = mark();
    await primary.sql("DROP TABLE app.child");
    await untilReported("parallel");
    t.strictSame([later(), await workers()], [["", "", ""], [1, 1, 1]]);

    const rejoinAfter = async (sql: string): Promise<number | undefined> => {
      await member.stopAgent();
      await member.sql("STOP GROUP_REPLICATION");
      await primary.sql(sql);
      await member.startAgent();
      await untilApplied(primary, [member]);
      await settledPrimary();
      return (await workers())[at];
    };
    t.equal(await rejoinAfter("CREATE TABLE app.plain (id INT PRIMARY KEY)"), 4);
    t.equal(await rejoinAfter(CHILD), 1, "a key that only the group has counts too");
    t.notMatch(later().join(), /leave-to-rejoin/);
  });
});
