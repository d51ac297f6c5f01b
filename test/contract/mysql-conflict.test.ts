// A member whose rows differ from the group's although its GTID set is the same. Only a failing
// applier reveals that, and the server keeps the error until the applier runs again.

import t from "tap";
import { applyReceivedTransactions } from "../../src/agent/act/apply-received.ts";
import {
  announceApplyCrash,
  DATA_CONFLICT_ERROR_SQL,
  readJoinProgress,
} from "../../src/mysql/replication/applier.ts";
import { discardRelayLog } from "../../src/mysql/statements.ts";
import { dataOf, withSession } from "./mysql-session.ts";
import { openStage, type Stage } from "./mysqlsh-stage.ts";

t.setTimeout(800_000);

/** Statements that no other member and no binary log ever sees. */
async function byHand(stage: Stage, statement: string): Promise<void> {
  const server = stage.server(4102);
  await server.query("SET GLOBAL super_read_only = OFF");
  (await server.hold("SET SESSION sql_log_bin = 0", statement))();
  await server.query("SET GLOBAL super_read_only = ON");
}

async function conflict(stage: Stage): Promise<string> {
  return (await dataOf(stage.server(4102))).conflict;
}

const isIn = (state: string): string => `performance_schema.replication_group_members
    WHERE MEMBER_ID = @@server_uuid AND MEMBER_STATE = '${state}'`;

/** A member reports ERROR before it enters offline_mode, which closes new connections. */
const HAS_FAILED = `${isIn("ERROR")}
  AND (@@global.offline_mode = 1 OR @@global.group_replication_exit_state_action <> 'OFFLINE_MODE')`;

/** What an applier executes as it was written, each on a server where something is there, or missing, that was not elsewhere. */
const OTHERWISE = [
  "INSERT INTO app.t VALUES (1, 1)",
  "INSERT INTO app.checked VALUES (0)",
  "INSERT INTO app.child VALUES (7)",
  "DELETE FROM app.t WHERE id = 1",
  "CREATE DATABASE app",
  "DROP DATABASE none",
  "CREATE TABLE app.t (id INT PRIMARY KEY)",
  "DROP TABLE app.none",
  "DROP VIEW app.t",
  "ALTER TABLE app.t ADD COLUMN n INT",
  "ALTER TABLE app.t DROP COLUMN none",
  "ALTER TABLE app.t ADD INDEX i (n)",
  "ALTER TABLE app.child ADD CONSTRAINT f FOREIGN KEY (id) REFERENCES app.t (id)",
  "INSERT INTO app.none VALUES (1)",
  "CREATE PROCEDURE app.p() SELECT 1",
  "DROP PROCEDURE app.none",
  "CREATE TRIGGER app.r BEFORE INSERT ON app.t FOR EACH ROW SET @a = 1",
  "DROP TRIGGER app.none",
  "CREATE EVENT app.e ON SCHEDULE EVERY 1 DAY DO SELECT 1",
  "DROP EVENT app.none",
  "CREATE USER u",
  "DROP USER none",
  "GRANT SELECT ON app.* TO none",
  "REVOKE SELECT ON app.t FROM u",
];

await t.test("every error caused by differing rows, tables or accounts counts as a data conflict", async (t) => {
  const stage = await openStage(t, 13_210);
  const server = await stage.start(4101);
  const there = [
    "CREATE DATABASE app",
    "CREATE TABLE app.t (id INT PRIMARY KEY, n INT, KEY i (n))",
    "CREATE TABLE app.checked (id INT PRIMARY KEY, CHECK (id > 0))",
    "CREATE TABLE app.child (id INT, CONSTRAINT f FOREIGN KEY (id) REFERENCES app.t (id))",
    "INSERT INTO app.t VALUES (1, 1)",
    "INSERT INTO app.child VALUES (1)",
    "CREATE PROCEDURE app.p() SELECT 1",
    "CREATE TRIGGER app.r BEFORE INSERT ON app.t FOR EACH ROW SET @a = 1",
    "CREATE EVENT app.e ON SCHEDULE EVERY 1 DAY DO SELECT 1",
    "CREATE USER u",
  ];
  for (const statement of there) await server.query(statement);
  const known = new Set(DATA_CONFLICT_ERROR_SQL.match(/\d+/g)?.map(Number));
  for (const statement of OTHERWISE) {
    const errno = await server.query(statement).then(() => 0, (error) => error.errno);
    t.ok(known.has(errno), `${errno}: ${statement}`);
  }
});

await t.test("a member with conflicting rows reports the applier's error until it restarts", async (t) => {
  const stage = await openStage(t, 13_010);
  await stage.formCluster([4101, 4102]);
  await stage.manualStart(4102);
  const [primary, member] = [stage.server(4101), stage.server(4102)];
  await primary.query("CREATE DATABASE app");
  await primary.query("CREATE TABLE app.t (id INT PRIMARY KEY, n INT)");
  await primary.query("INSERT INTO app.t VALUES (1, 1), (2, 2)");
  await stage.eventuallySome(4102, "app.t WHERE id = 2");
  t.equal(await conflict(stage), "");

  await byHand(stage, "INSERT INTO app.t VALUES (3, 30)");
  await primary.query("INSERT INTO app.t VALUES (3, 3)");
  await stage.eventuallySome(4102, HAS_FAILED);
  t.match(await conflict(stage), /^error 1062: .*Duplicate entry \[hidden\] for key 't.PRIMARY'/);
  await member.query("STOP GROUP_REPLICATION");
  t.match(await conflict(stage), /^error 1062: /, "it is still known");
  t.equal(
    await withSession(member, readJoinProgress),
    undefined,
    "a failed applier reports no progress",
  );
  await t.rejects(member.query("START GROUP_REPLICATION"), "the same again in recovery");
  t.match(await conflict(stage), /^error 1062: /);

  await byHand(stage, "DELETE FROM app.t WHERE id IN (2, 3)");
  await member.kill();
  await member.start();
  t.equal(
    await conflict(stage),
    "",
    "a restart clears the error, which is how an administrator confirms a repair",
  );
  await member.query("START GROUP_REPLICATION");
  await stage.eventuallySome(4102, isIn("ONLINE"));
  t.equal(await conflict(stage), "");
  await primary.query("UPDATE app.t SET n = 20 WHERE id = 2");
  await stage.eventuallySome(4102, HAS_FAILED);
  t.match(await conflict(stage), /^error 1032: /, "a row that is missing");

  await member.query("STOP GROUP_REPLICATION");
  await byHand(stage, "INSERT INTO app.t VALUES (2, 2)");
  await byHand(stage, "ALTER TABLE app.t MODIFY n VARCHAR(9)");
  await t.rejects(member.query("START GROUP_REPLICATION"));
  t.match(await conflict(stage), /^error 13146: /, "another type of a column");
});

await t.test("a seed that cannot apply its relay log reports a conflict, and boots once the log is discarded", async (t) => {
  const stage = await openStage(t, 13_110);
  await stage.formCluster([4101, 4102]);
  await stage.manualStart(4102);
  const [primary, member] = [stage.server(4101), stage.server(4102)];
  await primary.query("CREATE DATABASE app");
  await primary.query("CREATE TABLE app.t (id INT PRIMARY KEY)");
  await stage.eventuallySome(4102, "information_schema.TABLES WHERE TABLE_SCHEMA = 'app'");
  await byHand(stage, "INSERT INTO app.t VALUES (1)");
  await primary.query("INSERT INTO app.t VALUES (1)");
  await stage.eventuallySome(4102, HAS_FAILED);
  await primary.kill();
  await member.query("STOP GROUP_REPLICATION");
  const { executed, received } = await dataOf(member);
  const [rest] = await member.query(`SELECT GTID_SUBTRACT('${received}', '${executed}') gtids`);
  t.match(rest?.gtids, /:\d+$/, "one transaction");

  t.notOk((await dataOf(member)).crashesOnApply);
  await withSession(member, async (session) => {
    await announceApplyCrash(session);
    t.ok((await dataOf(member)).crashesOnApply, "other sessions see that an agent has given up");
  });

  const permit = { isStillHeld: () => true, signal: new AbortController().signal };
  await t.rejects(
    withSession(member, (session) => applyReceivedTransactions(session, permit)),
    /error 1062: /,
  );
  t.match(await conflict(stage), /^error 1062: /, "the next decision sees it");
  await member.query("SET GLOBAL group_replication_bootstrap_group = ON");
  await t.rejects(member.query("START GROUP_REPLICATION"), "it is tried in every group");
  t.match(await conflict(stage), /^error 1062: /);
  await withSession(member, discardRelayLog);
  t.match(await dataOf(member), { conflict: "", received: "", hasApplier: false });
  await member.query("START GROUP_REPLICATION");
  await stage.eventuallySome(4102, isIn("ONLINE"));
  t.notOk((await dataOf(member)).crashesOnApply, "that ends with the agent's session");
  t.same(await member.query(`SELECT GTID_SUBSET('${rest?.gtids}', @@gtid_executed) has`), [{
    has: 0,
  }]);
});
