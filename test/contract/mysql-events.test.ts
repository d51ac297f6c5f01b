// Scheduled events after a switchover: they run only on the new primary, and keep their definers.
import t from "tap";
import { ScheduledEventEnabler } from "../../src/agent/tasks/scheduled-events.ts";
import { systemClock as clock } from "../../src/base/clock.ts";
import { silentLogger as log } from "../../src/base/log.ts";
import { Secret } from "../../src/base/secret.ts";
import { resumeEventScheduler, suspendEventScheduler } from "../../src/mysql/event-scheduler.ts";
import { prepareForShutdown } from "../../src/mysql/statements.ts";
import { waitFor } from "../e2e/wait.ts";
import { openTestSession, withSession } from "./mysql-session.ts";
import { openStage, type Stage } from "./mysqlsh-stage.ts";
import { eventLogOf } from "./resume-events.ts";
import { pollTask } from "../unit/agent/poll-task.ts";

t.setTimeout(800_000);
const PRIMARY = { actsForGroup: true, local: { member: { viewId: "1:2" } } };

async function eventsAt(stage: Stage, port: number): Promise<string[]> {
  const rows = await stage.server(port).query(
    "SELECT CONCAT(EVENT_NAME, ' ', STATUS, ' ', DEFINER) seen FROM information_schema.EVENTS ORDER BY 1",
  );
  return rows.map(({ seen }) => String(seen));
}

t.test("scheduled events run only on the new primary after a switchover", async (t) => {
  const stage = await openStage(t, 12_320);
  await stage.formCluster([4101, 4102]);
  const [first, second] = [stage.server(4101), stage.server(4102)];
  for (
    const sql of [
      "CREATE DATABASE app",
      "CREATE TABLE app.ticks (id INT AUTO_INCREMENT PRIMARY KEY)",
      "CREATE USER 'shop keeper'@'10.%'",
      "GRANT ALL ON app.* TO 'shop keeper'@'10.%'",
      "CREATE DEFINER = 'shop keeper'@'10.%' EVENT app.`tick ``1` ON SCHEDULE EVERY 1 SECOND DO INSERT INTO app.ticks VALUES ()",
      "CREATE EVENT app.off ON SCHEDULE EVERY 1 HOUR DISABLE DO DO 1",
    ]
  ) await first.query(sql);
  await stage.eventuallySome(4102, "information_schema.EVENTS WHERE EVENT_NAME = 'off'");
  const keeperOf = (server: typeof first) =>
    new ScheduledEventEnabler({
      log,
      readEventLog: eventLogOf(server),
      root: { openSession: () => openTestSession(server, clock) },
    });
  pollTask(keeperOf(first), PRIMARY, clock);
  const tags = "mysql_innodb_cluster_metadata.clusters WHERE attributes->'$.tags' LIKE '%app.off%'";
  await stage.eventuallySome(4102, tags);
  await stage.shell(4101, "cluster", "set-primary-instance", "127.0.0.1:4102");
  for (const event of await eventsAt(stage, 4102)) {
    t.match(event, /SIDE_DISABLED/, "the new primary starts with the event disabled");
  }

  pollTask(keeperOf(second), PRIMARY, clock);
  await waitFor("events at the new primary", 30_000, async () => {
    const events = await eventsAt(stage, 4102);
    return events.at(-1) === "tick `1 ENABLED shop keeper@10.%" || events.join();
  });
  const count = async () => Number((await second.query("SELECT COUNT(*) n FROM app.ticks"))[0]?.n);
  const before = await count();
  await waitFor("the next tick", 30_000, async () => await count() > before || "none yet");
  await waitFor("the other one to know", 30_000, async () => {
    const events = await eventsAt(stage, 4101);
    return /SIDE_DISABLED/.test(events.at(-1) ?? "") || events.join();
  });
  t.match((await eventsAt(stage, 4102))[0], /^off \w+DISABLED/, "what was off stays off");

  // The former primary leaves with its event enabled. The real Shell makes it writable in the join.
  await stage.shell(4102, "cluster", "set-primary-instance", "127.0.0.1:4101");
  await stage.shell(4101, "cluster", "remove-instance", "127.0.0.1:4102");
  const own = async () =>
    (await second.query("SELECT GTID_SUBSET(CONCAT(@@server_uuid, ':1'), @@gtid_executed) has"))[0];
  const scheduler = async () => (await second.query("SELECT @@event_scheduler state"))[0]?.state;
  await withSession(second, suspendEventScheduler);
  t.equal(await scheduler(), "OFF");
  await stage.shell(
    4101,
    "cluster",
    "add-instance",
    "127.0.0.1:4102",
    "--recoveryMethod=incremental",
  );
  t.equal(Number((await own())?.has), 0, "it has no errant transaction");
  await withSession(second, resumeEventScheduler);
  t.equal(await scheduler(), "ON", "also on a read-only secondary");

  await first.query("CREATE USER dba IDENTIFIED BY 'dba'");
  await first.query("GRANT ALL ON *.* TO dba");
  await stage.eventuallySome(4102, "mysql.user WHERE user = 'dba' AND Super_priv = 'Y'");
  const dba = await openTestSession(second, clock, { user: "dba", password: new Secret("dba") });
  await dba.query("SET GLOBAL event_scheduler = OFF").finally(() => dba.close());
  await withSession(second, suspendEventScheduler);
  await withSession(second, resumeEventScheduler);
  t.equal(await scheduler(), "OFF", "an administrator's choice stays");

  await withSession(first, prepareForShutdown);
  t.strictSame(
    await first.query("SELECT @@event_scheduler state"),
    [{ state: "OFF" }],
    "no event starts during a shutdown",
  );
});
