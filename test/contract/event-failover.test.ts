// Which scheduled events a new primary enables, after changes that the last record does not have.

import t from "tap";
import type { Mysqld } from "../../fixtures/mysqld/mod.ts";
import { ScheduledEventEnabler } from "../../src/agent/tasks/scheduled-events.ts";
import type { PendingSettings } from "../../src/agent/tasks/settings/pending.ts";
import type { ServerView } from "../../src/agent/tasks/task.ts";
import { systemClock } from "../../src/base/clock.ts";
import { silentLogger } from "../../src/base/log.ts";
import type { Runs } from "../../src/mysql/event-decision.ts";
import { readDisabledEventsTag, writeDisabledEventsTag } from "../../src/mysql/scheduled-events.ts";
import { waitUntilCaughtUpWithGroup } from "../../src/mysql/statements.ts";
import { safety } from "../safety.ts";
import { openTestSession, withSession } from "./mysql-session.ts";
import { openStage } from "./mysqlsh-stage.ts";
import { eventLogOf, resumeEvents } from "./resume-events.ts";

t.setTimeout(800_000);
const stage = await openStage(t, 12_330);
await stage.formCluster([4101, 4102]);
let [primary, secondary] = [stage.server(4101), stage.server(4102)] as [Mysqld, Mysqld];

const create = (name: string, status = ""): string =>
  `CREATE EVENT ${name} ON SCHEDULE EVERY 1 DAY ${status} DO DO 1`;
const run = async (...statements: string[]): Promise<void> =>
  (await primary.hold("USE app", ...statements))();
const ENABLED_SQL =
  "SELECT EVENT_NAME name FROM information_schema.EVENTS WHERE STATUS = 'ENABLED'";
const AN_HOUR_AGO = "SET timestamp = UNIX_TIMESTAMP() - 3600";

/** Starts with only the events of `statements`, which the primary has recorded. */
async function record(...statements: string[]): Promise<void> {
  await primary.query("DROP DATABASE IF EXISTS app");
  await primary.query("CREATE DATABASE app");
  await run(AN_HOUR_AGO, ...statements);
  await resumeEvents(primary);
}

/** Leaves only the list of disabled events, as release 0.6.0 and a standby write it. */
const keepList = (...disabled: string[]): Promise<void> =>
  withSession(primary, (session) => writeDisabledEventsTag(session, disabled));

async function purgeSecondary(): Promise<void> {
  await withSession(secondary, waitUntilCaughtUpWithGroup);
  await secondary.query("FLUSH LOCAL BINARY LOGS");
  const logs = await secondary.query("SHOW BINARY LOGS");
  await secondary.query(`PURGE BINARY LOGS TO '${logs.at(-1)?.Log_name}'`);
}

/** Returns the new primary's verdicts, and checks that its server and its list agree with them. */
async function switchOver(hasSource = false): Promise<Record<string, Runs>> {
  const [target] = await secondary.query("SELECT @@server_uuid uuid");
  await primary.query(`SELECT group_replication_set_as_primary('${target?.uuid}')`);
  [primary, secondary] = [secondary, primary];
  const states = (await resumeEvents(primary, { hasSource }))?.states ?? [];
  const rows = await primary.query(ENABLED_SQL);
  t.strictSame(
    new Set(rows.map(({ name }) => name)),
    new Set(states.filter(({ runs }) => runs === true).map(({ name }) => name)),
  );
  t.strictSame(
    await withSession(primary, readDisabledEventsTag),
    states.filter(({ runs }) => runs !== true).map(({ name }) => `app.${name}`),
    "the list for release 0.6.0 is current",
  );
  return Object.fromEntries(states.map(({ name, runs }) => [name, runs]));
}

const RECORDED = [
  ...["kept", "stopped", "edited", "old_on", "replaced", "ensured_on"].map((name) => create(name)),
  ...["off", "started", "old_off", "ensured_off"].map((name) => create(name, "DISABLE")),
];
const CHANGES = [
  "ALTER EVENT STOPPED DISABLE",
  "ALTER EVENT stopped COMMENT 'ENABLE'",
  "ALTER EVENT edited DO DO 2",
  "ALTER EVENT app.started ENABLE",
  "FLUSH BINARY LOGS",
  "ALTER EVENT old_on RENAME TO new_on",
  "ALTER EVENT old_off RENAME TO new_off",
  "DROP EVENT replaced",
  create("replaced", "DISABLE"),
  create("IF NOT EXISTS ensured_off"),
  create("IF NOT EXISTS ensured_on", "DISABLE"),
  create("born_on"),
  create("born_off", "DISABLE"),
  create("born_aside", "DISABLE ON REPLICA"),
];
const AFTER_CHANGES = Object.fromEntries([
  ...["kept", "edited", "started", "new_on", "ensured_on", "born_on"].map((name) => [name, true]),
  ...["off", "stopped", "new_off", "replaced", "ensured_off", "born_off", "born_aside"]
    .map((name) => [name, false]),
]);

await t.test("the binary log has what the record lacks", async (t) => {
  await record(...RECORDED);
  await run(...CHANGES);
  t.strictSame(await switchOver(), AFTER_CHANGES, safety("only enabled events run"));
  t.strictSame(await switchOver(), AFTER_CHANGES, safety("also on the former primary"));
});

await t.test("it also completes the list of release 0.6.0", async (t) => {
  await record(...RECORDED);
  await keepList("app.ensured_off", "app.off", "app.old_off", "app.started");
  await run(...CHANGES);
  t.strictSame(await switchOver(), AFTER_CHANGES, safety("only enabled events run"));
});

await t.test("a change counts although LAST_ALTERED stays the same", async (t) => {
  const second = `SET timestamp = ${Math.floor(Date.now() / 1000) - 100}`;
  await record(second, create("kept"), create("stopped"));
  await run(second, "ALTER EVENT stopped DISABLE");
  t.strictSame(await switchOver(), { kept: true, stopped: false }, safety("it stays off"));
});

await t.test("an event that no statement seems to name is in doubt", async (t) => {
  await record(create("café"));
  await run("DO SLEEP(1)", "ALTER EVENT cafe DISABLE");
  t.strictSame(await switchOver(), { café: "unknown" }, safety("it stays off"));
});

await t.test("without the logs, as after a clone, only changed events are in doubt", async (t) => {
  await record(create("kept"), create("off", "DISABLE"), create("lost"), create("started"));
  await run("ALTER EVENT lost DISABLE", "ALTER EVENT started DISABLE");
  await purgeSecondary();
  await run("ALTER EVENT lost COMMENT 'x'", "ALTER EVENT started ENABLE", create("born"));
  const expected = { born: true, kept: true, lost: "unknown", off: false, started: true };
  t.strictSame(await switchOver(), expected, safety("the event in doubt stays off"));
  await run(create("IF NOT EXISTS lost"));
  t.match((await resumeEvents(primary))?.states[2], { runs: "unknown" }, "the doubt lasts");
  await run("ALTER EVENT lost ENABLE");
  t.strictSame(await switchOver(), { ...expected, lost: true }, "until the owner decides");
});

await t.test("a one-time event does not run twice", async (t) => {
  const once = (name: string, delay: string): string =>
    `CREATE EVENT ${name} ON SCHEDULE AT NOW() + INTERVAL ${delay} ON COMPLETION PRESERVE DO DO 1`;
  await record();
  await run(once("done", "1 SECOND"), once("later", "1 DAY"));
  const finished = "SELECT 1 FROM information_schema.EVENTS WHERE STATUS = 'DISABLED'";
  await stage.until("the run", async () => (await primary.query(finished)).length > 0);
  t.strictSame(await switchOver(), { done: "unknown", later: true }, safety("it stays off"));
});

/** A clone of the primary has its events enabled. */
async function enableAsInClone(name: string): Promise<void> {
  await withSession(secondary, waitUntilCaughtUpWithGroup);
  (await secondary.hold(
    "SET GLOBAL super_read_only = OFF, SESSION sql_log_bin = 0",
    `ALTER EVENT app.${name} ENABLE`,
    "SET GLOBAL super_read_only = ON",
  ))();
}

await t.test("a member that was cloned from the primary runs its events", async (t) => {
  await record("CREATE TABLE runs (id SERIAL PRIMARY KEY, server INT)");
  await run(
    `CREATE EVENT tick ON SCHEDULE EVERY 1 SECOND STARTS NOW() + INTERVAL 3 SECOND
       DO INSERT INTO runs (server) VALUES (@@server_id)`,
  );
  await enableAsInClone("tick");
  const untilRuns = (count: number): Promise<void> =>
    stage.until("the runs", async () => {
      return (await primary.query("SELECT 1 FROM app.runs WHERE server = @@server_id")).length >=
        count;
    });
  await untilRuns(3);
  t.strictSame(await switchOver(), { tick: true });
  await untilRuns(1);
});

await t.test("a cloned member gives up the events that it could run twice", async (t) => {
  await record(create("daily"), "CREATE EVENT once ON SCHEDULE AT NOW() + INTERVAL 1 DAY DO DO 1");
  for (const [multiPrimary, expected] of [[false, [{ name: "daily" }]], [true, []]] as const) {
    for (const name of ["daily", "once"]) await enableAsInClone(name);
    await resumeEvents(primary, { hasNewView: true, multiPrimary });
    await withSession(secondary, waitUntilCaughtUpWithGroup);
    t.strictSame(await secondary.query(ENABLED_SQL), expected);
  }
});

await t.test("a copy reports its events until the spec sets event_scheduler", async (t) => {
  const reported = async (user: object, holdsEvents = true): Promise<string> => {
    const task = new ScheduledEventEnabler({
      ...{ holdsEvents, log: silentLogger, readEventLog: eventLogOf(primary) },
      root: { openSession: () => openTestSession(primary, systemClock) },
      pending: { current: { user } as PendingSettings },
    });
    await task.run({ local: { member: {} } } as ServerView);
    return task.findings.map(({ message, reason }) => `${reason}: ${message}`).join();
  };
  await record(create("off", "DISABLE"));
  t.equal(await reported({}), "", "no event would run");
  await run(create("nightly"));
  t.match(await reported({}), /^EventsHeld: .*: app\.nightly\. Set event_scheduler/);
  t.equal(await reported({ mysqld: { event_scheduler: "OFF" } }), "");
  t.equal(await reported({ userText: "[mysqld]\nevent-scheduler=ON" }), "");
  t.equal(await reported({}, false), "", "the Cluster is no copy");
  await run("ALTER EVENT nightly ON SCHEDULE AT NOW() + INTERVAL 2 SECOND ON COMPLETION PRESERVE");
  await stage.until("the run", async () => (await primary.query(ENABLED_SQL)).length === 0);
  await switchOver();
  t.match(await reported({}, false), /^EventsInDoubt: .*: app\.nightly\. For each/);
});

await t.test("a promoted standby follows its source's list and its own log", async (t) => {
  await record(create("kept"), create("stopped"), create("ahead", "DISABLE"));
  await run("ALTER EVENT ahead ENABLE", "ALTER EVENT stopped DISABLE");
  await keepList("app.ahead");
  t.strictSame(
    await switchOver(true),
    { ahead: "unknown", kept: true, stopped: false },
    safety("an event that either shows as disabled stays off"),
  );
});

await t.test("with several primaries, an event can be disabled on any of them", async (t) => {
  await record(create("kept"), create("stopped"));
  await primary.query("SELECT group_replication_switch_to_multi_primary_mode()");
  for (const sql of ["ALTER EVENT app.stopped DISABLE", create("app.born")]) {
    await secondary.query(sql);
  }
  t.strictSame((await resumeEvents(primary))?.enabled, ["app.born"], safety("it stays off"));
  t.strictSame((await resumeEvents(primary))?.enabled, []);
});
