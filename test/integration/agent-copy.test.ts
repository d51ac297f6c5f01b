// A member clones and catches up outside the group. A throttled clone, a held start and a held
// applier make the small database behave like a large one.

import t from "tap";
import { purgeBinaryLogs } from "../../fixtures/mysqld/mod.ts";
import { type InstanceReport, parseInstanceReport } from "../../src/api/agent/instance-report.ts";
import { clusters } from "../../src/api/group.ts";
import { pods } from "../../src/api/kinds.ts";
import {
  AGENT_REPORT_ANNOTATION,
  FORCE_SWITCHOVER_ANNOTATION,
  SET_PRIMARY_ANNOTATION,
} from "../../src/api/labels.ts";
import { AGENT_USER } from "../../src/api/names.ts";
import { silentLogger } from "../../src/base/log.ts";
import { safety } from "../safety.ts";
import {
  actionsSince,
  FORM_MS,
  groupStart,
  HEAL_MS,
  onlineIn,
  rowsOf,
  startInstances,
  untilApplied,
  untilHealthy,
  untilIdle,
  untilWritable,
} from "./agent-cluster.ts";
import { type Instance, PASSWORDS } from "./agent-instance.ts";
import { untilPlan } from "./agent-plans.ts";
import { LIMIT, waitFor, World } from "./operator-world.ts";

const namespace = "copy";
const COPY_MS = 2 * HEAL_MS;
const THROTTLE = "SET GLOBAL clone_max_data_bandwidth = ";

t.setTimeout(1_500_000);

// Guarantee: copy-outside
t.test("a member copies its data outside the group", async (t) => {
  const world = await World.start(t);
  world.operator(t);
  const spec = { mysqld: { loose_clone_max_data_bandwidth: "1" } };
  const instances = await startInstances(t, world, { namespace, members: 3, port: 15311, spec });
  const [first, second, joiner] = instances as [Instance, Instance, Instance];
  await untilHealthy(world, namespace, 2 * FORM_MS);
  await untilIdle(world, namespace);
  await first.session(["CREATE DATABASE app", "CREATE TABLE app.t (id INT PRIMARY KEY)"]);

  let lastId = 0;
  const write = (count: number, on = first): Promise<void> =>
    on.session(Array.from({ length: count }, () => `INSERT INTO app.t VALUES (${++lastId})`));
  const untilReport = (what: string, isRight: (report: InstanceReport) => boolean, of = joiner) =>
    waitFor(what, COPY_MS, async () => {
      const pod = await world.client.of(pods).get({ namespace, name: of.pod }, LIMIT);
      const report = parseInstanceReport(pod?.metadata.annotations?.[AGENT_REPORT_ANNOTATION]);
      return report !== undefined && isRight(report) || JSON.stringify(report);
    });
  /** Returns the connection ID and the donor of a running clone that began after `earlier`. */
  const untilCopying = async (earlier = ""): Promise<{ began: string; donor: Instance }> => {
    let found = { began: "", donor: first };
    await waitFor("a clone copies files", COPY_MS, async () => {
      const [row] = await joiner.sql(
        `SELECT CAST(s.BEGIN_TIME AS CHAR) began, SOURCE source
           FROM performance_schema.clone_status s, performance_schema.clone_progress p
          WHERE s.STATE = 'In Progress' AND PID > 0 AND STAGE = 'FILE COPY' AND p.STATE = s.STATE`,
      );
      found = { began: String(row?.began), donor: /1$/.test(String(row?.source)) ? first : second };
      return row !== undefined && found.began !== earlier || "none";
    });
    return found;
  };
  const patch = (body: object) =>
    world.client.of(clusters).patch({ namespace, name: "main" }, { body }, LIMIT);
  const setPaused = (paused: boolean) => patch({ spec: { paused } });
  const annotate = (annotations: object) => patch({ metadata: { annotations } });
  const killDonorsAndAwaitReboot = async (): Promise<void> => {
    const before = await groupStart(first);
    await Promise.all([first.killServer(), second.killServer()]);
    await waitFor("the group is rebooted without it", COPY_MS, async () => {
      const starts = await Promise.all([first, second].map(groupStart));
      return starts.every((start) => start !== "" && start !== before) || starts.join();
    });
  };
  const hasEveryRow = async (on: Instance): Promise<boolean> => {
    await untilApplied(on, instances);
    const sizes = await Promise.all(instances.map(async (one) => (await rowsOf(one)).size));
    return sizes.every((size) => size === lastId);
  };
  /** Holds a lock with the agents' account, whose connections they never close. */
  const stallApplier = async (): Promise<{ end(): void }> => {
    const locally = (sql: string) =>
      joiner.session([
        "SET sql_log_bin = 0, GLOBAL super_read_only = OFF",
        sql,
        "SET GLOBAL super_read_only = ON",
      ]);
    await locally(`GRANT LOCK TABLES ON *.* TO ${AGENT_USER}`);
    const holder = await joiner.connection({ user: AGENT_USER, password: PASSWORDS.agent });
    await locally(`REVOKE LOCK TABLES ON *.* FROM ${AGENT_USER}`);
    await holder.query("LOCK TABLES app.t READ");
    return holder;
  };

  await t.test("a member that is behind catches up first, while another one rejoins", async (t) => {
    await joiner.stopAgent();
    await joiner.sql("STOP GROUP_REPLICATION");
    await write(300);
    const reader = await stallApplier();
    const client = await joiner.connection({ user: "root", password: PASSWORDS.root });
    await client.query("LOCK TABLES app.t READ");
    const since = joiner.lines.length;
    await joiner.startAgent();
    await untilReport(
      "the gap and its trend",
      ({ progress }) => progress === "catch-up: about 300 transactions behind, and not gaining",
    );
    t.equal(await onlineIn(first), 2, "it is outside the group");
    t.strictSame(await joiner.sql("SELECT @@super_read_only readOnly"), [{ readOnly: 1 }]);
    await second.stopServer();
    second.startServer();
    await waitFor(
      "the other member is back",
      HEAL_MS,
      async () => await onlineIn(second) === 2 || "no",
    );
    await untilReport(
      "the warning",
      ({ findings }) => /has not gained on the group/.test(JSON.stringify(findings)),
    );
    await t.rejects(client.query("DO 0"), "the agent has closed the blocking client");
    reader.end();
    await untilHealthy(world, namespace, HEAL_MS);
    t.equal(actionsSince(joiner, since)[0], "catch-up");
    const purges = await joiner.sql(
      `SELECT COUNT_STAR - SUM_ERRORS count FROM performance_schema.events_statements_summary_by_digest
        WHERE QUERY_SAMPLE_TEXT = "RESET REPLICA FOR CHANNEL 'group_replication_applier'"`,
    );
    t.match(purges, [{ count: /^[1-9]/ }], "it purged its old relay log before it joined");
    t.ok(await hasEveryRow(first), safety("every member has every row"));
  });

  await t.test("a clone survives its agent, and is repeated after a kill or a complete outage", async (t) => {
    await untilIdle(world, namespace);
    await joiner.stopServer();
    // MySQL first throttles a clone after 100 ms, in which a fast machine copies a small database.
    await first.sql("CREATE TABLE app.large (id INT PRIMARY KEY) AUTOEXTEND_SIZE = 512M");
    await untilApplied(first, [second]);
    for (const one of [first, second]) await purgeBinaryLogs((sql) => one.sql(sql));
    joiner.startServer();
    const { began, donor } = await untilCopying();
    t.equal(donor, second, "a secondary is the donor");
    await joiner.stopAgent();
    await t.rejects(
      joiner.sql("START GROUP_REPLICATION"),
      { errno: 3663, message: /provisioned by CLONE INSTANCE/ },
      "MySQL lets no late MySQL Shell make it join, as the simulation assumes",
    );
    const restarted = joiner.lines.length;
    await setPaused(true);
    await joiner.startAgent();
    await untilReport(
      "a paused agent shows the clone",
      ({ action, progress = "" }) => action === undefined && progress.startsWith("clone: FILE"),
    );
    await setPaused(false);
    await untilReport(
      "the next agent watches the clone",
      ({ progress = "" }) =>
        actionsSince(joiner, restarted).includes("clone") && progress.startsWith("clone: FILE"),
    );
    t.equal((await untilCopying()).began, began, "it is the same clone");

    const before = await groupStart(first);
    await joiner.killServer();
    await write(1);
    const again = await untilCopying(began);
    t.equal(await groupStart(first), before, "the group has not noticed");
    t.equal(again.donor, second, "the abandoned clone does not block its donor");

    await killDonorsAndAwaitReboot();
    await untilCopying(again.began);
    const [{ port } = {}] = await first.sql(
      "SELECT MEMBER_PORT port FROM performance_schema.replication_group_members WHERE MEMBER_ROLE = 'PRIMARY'",
    );
    const primary = /1$/.test(String(port)) ? first : second;
    const start = await joiner.delayStart();
    await joiner.sql(`${THROTTLE} 0`);
    await untilReport("mysqld restarts", ({ state }) => state !== "Offline");
    await untilWritable(primary);
    await write(300, primary);
    const since = joiner.lines.length;
    await start();
    await untilHealthy(world, namespace, COPY_MS);
    t.strictSame([...new Set(actionsSince(joiner, since))], ["catch-up", "rejoin-instance"]);
    t.ok(await hasEveryRow(primary), safety("every member has every row"));
  });

  await t.test("a replaced volume is cloned, once the primary's agent has granted the privilege", async (t) => {
    await untilIdle(world, namespace);
    const primary = await untilHealthy(world, namespace, HEAL_MS) === first.pod ? first : second;
    await primary.sql("REVOKE BACKUP_ADMIN ON *.* FROM mysqlagent");
    await joiner.stopServer();
    await joiner.stopAgent();
    await joiner.loseVolume();
    await joiner.initialise(silentLogger);
    const since = joiner.lines.length;
    await joiner.startAgent();
    joiner.startServer();
    await untilCopying();
    await joiner.sql(`${THROTTLE} 0`);
    await untilHealthy(world, namespace, COPY_MS);
    t.strictSame(
      [...new Set(actionsSince(joiner, since))],
      ["remove-instance", "clone", "add-instance"],
    );
    t.ok(
      await hasEveryRow(primary),
      safety("every member has every row"),
    );
  });

  await t.test("a switchover away from a donor waits, unless it is forced", async (t) => {
    await untilIdle(world, namespace);
    const primary = await untilHealthy(world, namespace, HEAL_MS) === first.pod ? first : second;
    await joiner.stopServer();
    await write(1, primary);
    await untilApplied(primary, [first, second]);
    for (const one of [first, second]) await purgeBinaryLogs((sql) => one.sql(sql));
    joiner.startServer();
    const { began, donor } = await untilCopying();
    await annotate({ [SET_PRIMARY_ANNOTATION]: donor.pod });
    await untilWritable(donor);
    await annotate({ [SET_PRIMARY_ANNOTATION]: primary.pod });
    await untilReport(
      "SwitchoverBlocked",
      ({ findings }) =>
        /the switchover waits for connection .*CLONE/.test(JSON.stringify(findings)),
      donor,
    );
    await write(1, donor);
    t.equal((await untilCopying()).began, began, "writes and the clone continue");
    const since = donor.lines.length;
    await annotate({ [FORCE_SWITCHOVER_ANNOTATION]: primary.pod });
    await untilWritable(primary);
    t.match(JSON.stringify(donor.lines.slice(since)), /blocked the switchover.*CLONE/);
    await annotate({ [SET_PRIMARY_ANNOTATION]: null, [FORCE_SWITCHOVER_ANNOTATION]: null });
    await joiner.sql(`${THROTTLE} 0`);
    await untilHealthy(world, namespace, COPY_MS);
    t.ok(await hasEveryRow(primary), safety("every member has every row"));
  });

  await t.test("a blocked catch-up does not hold up the reboot of the group", async (t) => {
    await untilIdle(world, namespace);
    const primary = await untilHealthy(world, namespace, HEAL_MS) === first.pod ? first : second;
    await joiner.stopAgent();
    await joiner.sql("STOP GROUP_REPLICATION");
    await write(300, primary);
    const reader = await stallApplier();
    await joiner.startAgent();
    await untilReport("a blocked catch-up", ({ progress = "" }) => /not gaining/.test(progress));
    await killDonorsAndAwaitReboot();
    reader.end();
    const next = await untilHealthy(world, namespace, COPY_MS) === first.pod ? first : second;
    t.ok(await hasEveryRow(next), safety("every member has every row"));
  });

  await t.test("a catch-up that meets other rows asks for approval", async (t) => {
    await untilIdle(world, namespace);
    const primary = await untilHealthy(world, namespace, HEAL_MS) === first.pod ? first : second;
    await joiner.stopAgent();
    await joiner.session([
      "STOP GROUP_REPLICATION",
      "SET sql_log_bin = 0, GLOBAL super_read_only = OFF",
      `INSERT INTO app.t VALUES (${lastId + 5})`,
    ]);
    await write(300, primary);
    const since = joiner.lines.length;
    await joiner.startAgent();
    const plan = await untilPlan(world, namespace, ({ action }) => action === "Reclone");
    t.match(plan.members, [{ name: joiner.pod, fate: "Differs" }]);
    t.strictSame(
      actionsSince(joiner, since),
      ["catch-up", "stop-copy", "catch-up"],
      safety("it neither joins nor is cloned"),
    );
  });
});
