// One page is damaged on real servers. Under a writer, the Cluster ends with three intact members,
// loses no row and needs no approval.

import { existsSync, readFileSync } from "node:fs";
import t, { type Test } from "tap";
import { parseInstanceReport } from "../../src/api/agent/instance-report.ts";
import { pods } from "../../src/api/kinds.ts";
import { AGENT_REPORT_ANNOTATION } from "../../src/api/labels.ts";
import { silentLogger } from "../../src/base/log.ts";
import { PAGE_STATE_SQL, parsePageState } from "../../src/mysql/pages/state.ts";
import { damageLeafPage, zeroLeafPage } from "../damage-page.ts";
import { safety } from "../safety.ts";
import {
  actionsSince,
  FORM_MS,
  groupStart,
  HEAL_MS,
  membersOf,
  rowsOf,
  startInstances,
  startWriter,
  untilApplied,
  untilHealthy,
  untilIdle,
} from "./agent-cluster.ts";
import type { Instance } from "./agent-instance.ts";
import { LIMIT, waitFor, World } from "./operator-world.ts";

t.setTimeout(1_500_000);

const ABORTED = 2;
const REPAIR_MS = 3 * HEAL_MS;
/** After a start, mysqld then has no page of app.cold in memory until a client asks for it. */
const spec = { mysqld: { innodb_buffer_pool_load_at_startup: "OFF" } };
const TABLES = [
  "CREATE DATABASE app",
  "CREATE TABLE app.t (id INT PRIMARY KEY)",
  "CREATE TABLE app.cold (id INT PRIMARY KEY, n INT, body CHAR(200)) STATS_AUTO_RECALC = 0",
  `INSERT app.cold WITH RECURSIVE s (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s WHERE i < 500)
    SELECT i, 0, REPEAT('x', 200) FROM s`,
];
const READ_COLD = "SELECT SUM(n) n FROM app.cold";

const fileOf = (member: Instance): string => `${member.volumeDirectory}/data/app/cold.ibd`;
const isMarked = (member: Instance): boolean =>
  existsSync(`${member.volumeDirectory}/data/pages-damaged`);
const clonesOf = (member: Instance): number =>
  actionsSince(member, 0).filter((action) => action === "clone").length;

async function stateOf(member: Instance): Promise<string> {
  const [row] = await member.sql(`SELECT ${PAGE_STATE_SQL} pages`);
  return parsePageState(row?.pages);
}

async function damage(member: Instance): Promise<number> {
  await member.session(["FLUSH TABLES app.cold FOR EXPORT", "UNLOCK TABLES"]);
  return await damageLeafPage(fileOf(member));
}

const world = await World.start(t);
world.operator(t);

// Guarantee: damaged-members
t.test("a Cluster of three", async (t) => {
  const namespace = "damage";
  const instances = await startInstances(t, world, { namespace, members: 3, port: 15_701, spec });
  const [first, second, third] = instances as [Instance, Instance, Instance];
  const restartAfterAborts = (one: Instance) => one.restartContainerAfterKills(ABORTED, ABORTED);
  instances.forEach(restartAfterAborts);
  /** `restartAfterAborts` works only while the agent runs. */
  const restartAfterAbort = async (member: Instance): Promise<void> => {
    await waitFor("the container has ended", HEAL_MS, () => {
      const log = member.serverLog;
      return Promise.resolve(log.includes(`ended with exit code ${ABORTED}`) || log.slice(-500));
    });
    await member.stopServer();
    member.startServer();
    restartAfterAborts(member);
  };
  const findPrimary = async (): Promise<Instance> => {
    const pod = await untilHealthy(world, namespace, REPAIR_MS);
    return instances.find((one) => one.pod === pod)!;
  };
  await untilHealthy(world, namespace, 2 * FORM_MS);
  await untilIdle(world, namespace);
  await first.session(TABLES);
  await untilApplied(first, instances);
  const writer = startWriter(world, namespace, instances);
  t.teardown(async () => void await writer.stop());

  const untilWritten = async (): Promise<void> => {
    const wanted = writer.acknowledged.length + 10;
    await waitFor("writes work", REPAIR_MS, async () => {
      return writer.acknowledged.length > wanted ||
        JSON.stringify(await membersOf(world, namespace));
    });
  };
  /** Afterwards neither the buffer pool nor the redo log has a page of app.cold. */
  const restartCold = async (member: Instance): Promise<void> => {
    const since = member.lines.length;
    await member.stopServer();
    member.startServer();
    restartAfterAborts(member);
    await waitFor("the page check has passed", HEAL_MS, () => {
      const lines = member.lines.slice(since);
      return Promise.resolve(lines.some(({ msg }) => msg === "the page check has passed") || "no");
    });
    await untilHealthy(world, namespace, HEAL_MS);
  };
  /** Exactly the members in `cloned` are replaced by a clone after `fault`. */
  const expectRepair = async (t: Test, cloned: Instance[], fault: () => Promise<void>) => {
    const before = instances.map(clonesOf);
    const startedAt = Date.now();
    await fault();
    await waitFor("all pages are intact and checked", REPAIR_MS, async () => {
      const states = await Promise.all(instances.map(stateOf));
      const bad = instances.filter((one) => readFileSync(fileOf(one)).includes("DAMAGED!"));
      if (bad.length === 0 && states.every((state) => state === "checked")) return true;
      const history = instances.map(({ lines }) =>
        lines.flatMap(({ donor, msg }) => donor ?? (/page/.test(`${msg}`) ? msg : []))
      );
      const members = await membersOf(world, namespace);
      return JSON.stringify({ bad: bad.map(({ pod }) => pod), states, history, members });
    });
    await untilWritten();
    await untilIdle(world, namespace);
    const clones = instances.map((one, index) => clonesOf(one) - before[index]!);
    t.comment(`repaired after ${Date.now() - startedAt} ms, with the clones ${clones}`);
    const acknowledged = [...writer.acknowledged];
    await untilApplied(await findPrimary(), instances);
    for (const [index, member] of instances.entries()) {
      const rows = await rowsOf(member);
      t.same(acknowledged.filter((id) => !rows.has(id)), [], safety(`${member.pod} has every row`));
      t.equal(clones[index]! > 0, cloned.includes(member), `whether ${member.pod} was cloned`);
      t.notOk(isMarked(member), `${member.pod} has no mark`);
    }
  };

  await t.test("a donor, before anyone has read the page", async (t) => {
    await restartCold(second);
    await expectRepair(t, [second, third], async () => {
      await damage(second);
      await third.stopServer();
      await third.stopAgent();
      await third.loseVolume();
      await third.initialise(silentLogger);
      await third.startAgent();
      third.startServer();
      restartAfterAborts(third);
    });
    for (const { lines, pod } of [second, third]) {
      t.ok(lines.some(({ msg }) => msg === "the page check found damage"), `${pod} found it`);
    }
  });

  await t.test("a secondary whose agent is down, with a prepared transaction", async (t) => {
    const xa = (verb: string): string => `XA ${verb} 'order', 'branch', 7`;
    await first.session([xa("START"), "INSERT app.t VALUES (-1)", xa("END"), xa("PREPARE")]);
    await untilApplied(first, instances);
    await expectRepair(t, [second], async () => {
      await damage(second);
      await second.stopAgent();
      await t.rejects(second.sql(READ_COLD), "mysqld aborts");
      await restartAfterAbort(second);
      await waitFor("mysqld shows the damage by itself", HEAL_MS, async () => {
        return await stateOf(second) === "damaged" || "it looks intact";
      });
      await second.startAgent();
    });
    await first.session([xa("COMMIT")]);
    await untilApplied(first, instances);
    t.ok((await rowsOf(second)).has(-1), safety("the clone has the prepared transaction"));
  });

  await t.test("the primary", async (t) => {
    // The first primary wrote the page, so its crash recovery could rebuild it. A clone's cannot.
    await restartCold(first);
    const cloned = await findPrimary();
    await expectRepair(t, [cloned], async () => {
      await damage(cloned);
      // Only its restart empties the buffer pool. A crash alone leads to a check.
      await cloned.killServer();
    });
    const primary = await findPrimary();
    await expectRepair(t, [primary], async () => {
      await damage(primary);
      await t.rejects(primary.sql(READ_COLD), "mysqld aborts");
    });
  });

  await t.test("two of three abort at one UPDATE", async (t) => {
    const primary = await findPrimary();
    const others = instances.filter((one) => one !== primary);
    await expectRepair(t, others, async () => {
      // Running agents would take their members out of the group before the aborts.
      for (const member of others) {
        await damage(member);
        await member.stopAgent();
      }
      const before = await groupStart(primary);
      await primary.sql("UPDATE app.cold SET n = 1");
      await Promise.all(others.map(restartAfterAbort));
      for (const member of others) await member.startAgent();
      const startedAt = Date.now();
      await waitFor("the group is rebooted", REPAIR_MS, async () => {
        return !["", before].includes(await groupStart(primary)) ||
          JSON.stringify(await membersOf(world, namespace));
      });
      await untilWritten();
      t.comment(`writes resumed after ${Date.now() - startedAt} ms`);
    });
    t.equal(await findPrimary(), primary, "the intact member is the primary");
    for (const member of instances) t.equal(Number((await member.sql(READ_COLD))[0]?.n), 500);
  });

  await t.test("a page of zeros on both secondaries, and an UPDATE", async (t) => {
    const primary = await findPrimary();
    const others = instances.filter((one) => one !== primary);
    for (const member of others) await restartCold(member);
    await expectRepair(t, others, async () => {
      for (const member of others) await zeroLeafPage(fileOf(member));
      await primary.sql("UPDATE app.cold SET n = 2");
      await waitFor("both are marked", HEAL_MS, () => {
        return Promise.resolve(others.every(isMarked) || "they are not");
      });
    });
    for (const member of instances) t.equal(Number((await member.sql(READ_COLD))[0]?.n), 1000);
  });

  await t.test("an abort of both secondaries without a bad page", async (t) => {
    const primary = await findPrimary();
    const others = instances.filter((one) => one !== primary);
    const before = others.map(({ lines }) => lines.length);
    await expectRepair(t, [], async () => {
      const group = await groupStart(primary);
      await Promise.all(others.map((one) => one.signalServer("SIGSEGV")));
      await waitFor("the group is rebooted", REPAIR_MS, async () => {
        return !["", group].includes(await groupStart(primary)) || "it is not";
      });
      await findPrimary();
    });
    for (const [index, { lines, pod }] of others.entries()) {
      const passed = lines.slice(before[index]).filter(({ msg }) => /has passed/.test(`${msg}`));
      t.equal(passed.length, 1, `${pod} has checked its pages`);
    }
  });
});

t.test("a Cluster of one stays in service, and passes once the table is gone", async (t) => {
  const namespace = "alone";
  const instances = await startInstances(t, world, { namespace, members: 1, port: 15_711, spec });
  const member = instances[0]!;
  const untilWarning = (pattern: RegExp) =>
    waitFor(`the warning matches ${pattern}`, HEAL_MS, async () => {
      const pod = await world.client.of(pods).get({ namespace, name: member.pod }, LIMIT);
      const report = parseInstanceReport(pod?.metadata.annotations?.[AGENT_REPORT_ANNOTATION]);
      const found = report?.findings?.find(({ reason }) => reason === "PagesDamaged");
      const text = found?.message ?? "none";
      return pattern.test(text) || text;
    });
  await untilHealthy(world, namespace, FORM_MS);
  await member.session(TABLES);
  // The recovery from this crash is the last that could repair the page from the doublewrite files.
  const firstGroup = await groupStart(member);
  await member.killServer();
  await waitFor("the group is rebooted", HEAL_MS, async () => {
    return !["", firstGroup].includes(await groupStart(member)) || "it is not";
  });
  await untilHealthy(world, namespace, HEAL_MS);
  const page = await damage(member);
  await member.killServer();
  await untilWarning(new RegExp(`^page ${page} of app/cold.ibd .* restore a backup`));
  await untilHealthy(world, namespace, HEAL_MS);
  await member.session(["INSERT INTO app.t VALUES (1)", "DROP TABLE app.cold"]);
  await untilWarning(/^none$/);
  t.notOk(isMarked(member));
  t.equal(await stateOf(member), "checked");
});
