// A standby compares itself with a managed source, and opens only when the user has seen each
// difference.

import { setTimeout as pause } from "node:timers/promises";
import t from "tap";
import { APPROVE_PLAN_ANNOTATION } from "../../src/api/labels.ts";
import { safety } from "../safety.ts";
import { HEAL_MS } from "./agent-cluster.ts";
import { startCutoverStage } from "./agent-cutover.ts";
import { CREATE_APP, untilRow, writeAsApp } from "./agent-replica.ts";
import { waitFor } from "./operator-world.ts";

t.setTimeout(800_000);

// Guarantee: cutover-compares
t.test("differences hold a cut-over until they are cured or approved", async (t) => {
  const { atSource, member, site, source } = await startCutoverStage(t, { port: 15941 });
  const cutoverText = async (expected: RegExp) =>
    (await site.until(expected)).replica?.cutover ?? "";
  await atSource(
    "CREATE DATABASE app",
    "CREATE TABLE app.t (id INT PRIMARY KEY)",
    "CREATE TABLE app.doomed (id INT PRIMARY KEY)",
    "CREATE TABLE mysql.scratch (id INT PRIMARY KEY)",
    "CREATE TABLE mysql.heartbeat (id INT PRIMARY KEY, n INT)",
    "INSERT INTO mysql.heartbeat VALUES (1, 0)",
    "DROP TABLE app.doomed, mysql.scratch",
    "CREATE USER joiner",
    "CREATE USER named@'%.example.com'",
    "CREATE USER rotated IDENTIFIED BY 'old'",
    "ALTER USER rotated IDENTIFIED BY 'new' RETAIN CURRENT PASSWORD",
    "CREATE ROLE cloudsqlsuperuser",
    "GRANT CONNECTION_ADMIN ON *.* TO cloudsqlsuperuser",
    "CREATE USER cloudapp DEFAULT ROLE cloudsqlsuperuser",
    "SET GLOBAL transaction_isolation = 'READ-COMMITTED', GLOBAL time_zone = '+09:00'",
    "SET GLOBAL event_scheduler = OFF",
    "CREATE EVENT app.purge_all ON SCHEDULE EVERY 1 SECOND DO DELETE FROM app.t",
    "INSERT INTO app.t VALUES (1)",
  );
  await untilRow([member], 1);
  await member.session([
    ...CREATE_APP,
    "CREATE USER leaver",
    "CREATE USER rotated IDENTIFIED BY 'new'",
    "CREATE USER named@'%.example.com'",
    // As after a dump or a clone, the event is enabled here.
    "SET sql_log_bin = 0",
    "ALTER EVENT app.purge_all ENABLE",
  ]);
  const differences = [
    "table app.doomed exists only here",
    "joiner@% is missing here",
    "leaver@% exists only here",
    "named@%.example.com cannot log in here",
    "rotated@% has one that works only at the source",
    "time_zone is 'UTC+09:00' at the source",
    "transaction_isolation is 'READ-COMMITTED' at the source, but 'REPEATABLE-READ' here",
    "app.purge_all would run here, but not at the source",
  ];
  await waitFor("the standby warns about each difference while it follows", HEAL_MS, async () => {
    const { findings = [] } = await site.until(/Standby Following/);
    const message = findings.find(({ reason }) => reason === "SourceDiffers")?.message ?? "";
    return differences.every((one) => message.includes(one)) || message;
  });

  await site.setReplica({ enabled: false });
  await atSource("SET GLOBAL read_only = ON");
  let writer = "INSERT INTO app.t SELECT MAX(id) + 1 FROM app.t";
  let isEnded = false;
  const writing = (async () => {
    for (; !isEnded; await pause(100)) await source.query(writer);
  })();
  t.teardown(() => void (isEnded = true));
  const busy = await site.until(/an administrator or an event keeps writing/);
  t.equal(busy.plan?.action, "Promote", "a source that never gets quiet leads to a plan");

  writer = "UPDATE mysql.heartbeat SET n = n + 1";
  const held = await cutoverText(/Standby .*has all of the source's transactions/);
  for (const one of differences) t.match(held, one);
  t.match(held, "cloudapp@% can write at the source despite read_only");
  const outdated = (await site.until(/Standby/)).plan?.hash;

  await atSource("ALTER EVENT app.purge_all DISABLE", "DROP USER joiner");
  const { plan } = await site.until(/Standby .*has all of the source's(?!.*(purge_all|joiner))/);
  t.not(plan?.hash, outdated, "a cured difference leaves the plan");
  t.match(plan?.promotion?.cost, "table app.doomed exists only here");
  t.equal(
    await writeAsApp(member, -1).catch(({ errno }) => errno),
    1290,
    safety("the Cluster is still read-only"),
  );

  // A source disables a finished event without a log entry, so the copy of it stays enabled.
  const definition = "SELECT DEFINER definer, TIME_ZONE, SQL_MODE FROM information_schema.EVENTS";
  const [event] = await source.query(definition);
  const definer = String(event?.definer).replace(/(.*)@(.*)/, "'$1'@'$2'");
  await member.session([
    "SET sql_log_bin = 0",
    `ALTER DEFINER = ${definer} EVENT app.purge_all ENABLE`,
  ]);
  t.same(await member.sql(definition), [event], "only the event's status differs");
  await site.annotate(APPROVE_PLAN_ANNOTATION, plan?.hash);
  await site.until(/Active Active/);
  await waitFor("the scheduler runs", HEAL_MS, async () => {
    const [row] = await member.sql("SELECT @@event_scheduler state");
    return row?.state === "ON" || "off";
  });
  t.strictSame(
    await member.sql("SELECT STATUS status, LAST_EXECUTED last FROM information_schema.EVENTS"),
    [{ status: "DISABLED", last: null }],
    safety("the event that is disabled at the source never ran"),
  );
  const count = "SELECT CAST(COUNT(*) AS CHAR) n FROM app.t";
  t.same(await member.sql(count), await source.query(count), safety("every row has arrived"));

  await site.setReplica({ delaySeconds: 1 });
  const before = (await site.until(/Active/)).replicaBy;
  await site.setReplica({ delaySeconds: 2 });
  await waitFor("the agent reports again", HEAL_MS, async () => {
    return (await site.until(/Active/)).replicaBy !== before || "not yet";
  });
  t.equal((await site.until(/Active/)).replica?.state, "Active", "heartbeats are no second writer");
  isEnded = true;
  await writing;
  await atSource("INSERT INTO app.t VALUES (0)");
  await site.until(/Active SourceStillWritten/);
});
