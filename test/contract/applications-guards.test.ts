// Databases and Users on a real mysqld: what keeps one from harming another, and what is reported.

import t from "tap";
import {
  applyApplications,
  type PassOptions,
} from "../../src/agent/tasks/applications/apply-applications.ts";
import { HAS_KEY_PROCEDURE_SQL } from "../../src/agent/tasks/applications/key-procedure.ts";
import { RevokedConnectionCloser } from "../../src/agent/tasks/applications/revoked-connections.ts";
import type { WantedDatabase, WantedUser } from "../../src/api/agent/applications.ts";
import { silentLogger as log } from "../../src/base/log.ts";
import { Secret } from "../../src/base/secret.ts";
import { ACCOUNT_LOCKED, sqlErrno } from "../../src/mysql/session.ts";
import { waitFor } from "../e2e/wait.ts";
import { wantedDatabase, wantedUser } from "../unit/agent/tasks/applications/builders.ts";
import { openApplicationsStage } from "./applications-stage.ts";
import { withSession } from "./mysql-session.ts";

t.setTimeout(180_000);
const {
  asRoot,
  attempt,
  grantsOf,
  newRunner,
  openAs,
  options,
  owner,
  scripts,
  server,
  sync,
  valueOf,
} = await openApplicationsStage(14_652);
const DENIED = 1227;

const pass = (
  users: WantedUser[],
  databases: WantedDatabase[] = [],
  more: Partial<PassOptions> = {},
) => applyApplications({ clusterUid: "c", revision: 1, users, databases }, { ...options, ...more });
const notesOf = async (...args: Parameters<typeof pass>) =>
  (await pass(...args)).notes.map(([, { message, reason }]) => `${reason}: ${message}`).join("\n");
const logIn = (user: string) => openAs({ user, password: new Secret("p") });
const charsetOf = (name: string) =>
  valueOf(
    `SELECT MAX(DEFAULT_CHARACTER_SET_NAME) FROM information_schema.SCHEMATA WHERE SCHEMA_NAME = '${name}'`,
  );
const sleepers = () =>
  valueOf("SELECT COUNT(*) FROM performance_schema.threads WHERE PROCESSLIST_STATE = 'User sleep'");
const untilSleepers = (count: string) =>
  waitFor(
    `${count} sleeping statements`,
    20_000,
    async () => await sleepers() === count || "not yet",
    50,
  );

await asRoot("CREATE DATABASE shop", "SET GLOBAL sql_generate_invisible_primary_key = ON");

await t.test("grants that would disappoint are refused or reported", async (t) => {
  const user = (...grants: WantedUser["grants"]) => [wantedUser("noted", "p", { grants })];
  for (
    const grant of [{ database: "*" }, { database: "tenant_%" }, { database: "shop", table: "*" }]
  ) {
    t.match(await sync(user({ ...grant, access: "Owner" })), [/^InvalidSpec: .*no wildcards/]);
  }
  t.match(
    await notesOf(user({ database: "shpo", access: "ReadOnly" })),
    /^Warning: .*no database shpo$/,
  );
  const both = user(
    { database: "shop", access: "ChangeCapture" },
    { database: "shop", access: "Owner" },
  );
  t.match(await notesOf(both), /^Hint: .*trust_function_creators/);
  await asRoot("SET GLOBAL log_bin_trust_function_creators = ON");
  t.equal(await notesOf(both), "");
  await sync([wantedUser("noted", "q\n")]);
  t.match(await notesOf([wantedUser("noted", "q\n")]), /^Warning: .*ends with a newline/);
  t.equal(await notesOf([wantedUser("noted", "q")]), "");
});

await t.test("ChangeCapture without a database lets a User read the log, and no table", async (t) => {
  const users = (changeCapture: boolean) => [wantedUser("capture", "p", { changeCapture })];
  t.strictSame(await sync(users(true)), []);
  t.equal(await attempt("capture", "p", "SHOW BINLOG EVENTS LIMIT 1"), "ok");
  t.equal(await attempt("capture", "p", "USE shop"), 1044);
  t.strictSame(await sync(users(false)), []);
  t.equal(await attempt("capture", "p", "SHOW BINLOG EVENTS LIMIT 1"), 1227);
});

await t.test("xaRecover lets a User list and finish a prepared XA transaction", async (t) => {
  const NOT_ALLOWED = 1401;
  const users = (xaRecover: boolean) => [wantedUser("xa", "p", { ...owner("shop"), xaRecover })];
  t.strictSame(await sync(users(true)), []);
  t.strictSame([...(await pass(users(true))).changes.values()].flat(), [], "the privilege stays");
  const [first, second] = [await logIn("xa"), await logIn("xa")];
  t.teardown(() => [first, second].forEach((session) => session.close()));
  await first.query("CREATE TABLE shop.xa (id INT PRIMARY KEY)");
  for (const sql of ["XA START 'x'", "INSERT shop.xa VALUES (1)", "XA END 'x'", "XA PREPARE 'x'"]) {
    await first.query(sql);
  }
  t.strictSame((await second.query("XA RECOVER")).map(({ data }) => String(data)), ["x"]);
  await second.query("XA COMMIT 'x'");
  t.equal(await valueOf("SELECT COUNT(*) FROM shop.xa"), "1");
  t.strictSame(await sync(users(false)), []);
  t.equal(await attempt("xa", "p", "XA RECOVER"), NOT_ALLOWED);
});

await t.test("schemaMigrations allows changing a primary key, and nothing else", async (t) => {
  const CALL = "CALL mysql.disable_generated_keys()";
  const users = [wantedUser("keys", "p", { ...owner("shop"), schemaMigrations: true })];
  t.strictSame([...(await pass(users, [], { site: { role: "standby" } })).problems], []);
  t.equal(
    await valueOf(`SELECT ${HAS_KEY_PROCEDURE_SQL}`),
    "0",
    "a standby gets the procedure from its source",
  );
  t.strictSame(await sync(users), []);
  const session = await logIn("keys");
  t.teardown(() => session.close());
  await session.query("CREATE TABLE shop.k (a INT PRIMARY KEY, b INT)");
  t.equal(await session.query("ALTER TABLE shop.k DROP PRIMARY KEY").catch(sqlErrno), 1235);
  for (
    const sql of [
      CALL,
      "ALTER TABLE shop.k DROP PRIMARY KEY",
      "ALTER TABLE shop.k ADD PRIMARY KEY (a, b)",
    ]
  ) await session.query(sql);
  for (const sql of ["SET sql_log_bin = 0", "SET GLOBAL offline_mode = OFF"]) {
    t.equal(await session.query(sql).catch(sqlErrno), DENIED);
  }
  t.equal(await attempt("keys", "p", "DROP PROCEDURE mysql.disable_generated_keys"), 1370);
  t.equal(await attempt("keys", "p", "SELECT * FROM mysql.user"), 1142);
  await asRoot("SET GLOBAL offline_mode = ON");
  t.equal(await attempt("keys", "p"), 3032, "fencing applies");
  await asRoot("SET GLOBAL offline_mode = OFF");
  await sync([wantedUser("keys", "p", owner("shop"))]);
  t.equal(await attempt("keys", "p", CALL), 1370);
});

await t.test("Monitor sees the server's activity, but no table", async (t) => {
  t.strictSame(await sync([wantedUser("monitor", "p", { monitor: true })]), []);
  for (
    const sql of [
      "SHOW ENGINE INNODB STATUS",
      "SHOW BINARY LOGS",
      "SELECT * FROM performance_schema.threads",
    ]
  ) t.equal(await attempt("monitor", "p", sql), "ok", sql);
  t.equal(await attempt("monitor", "p", "SELECT * FROM shop.k"), 1142);
});

await t.test("the account of a deleted User is locked while other accounts need its objects", async (t) => {
  const [definer, app] = [
    wantedUser("definer", "p", owner("shop")),
    wantedUser("app", "p", owner("shop")),
  ];
  await sync([definer, app]);
  for (
    const sql of [
      "TRIGGER shop.g BEFORE INSERT ON shop.k FOR EACH ROW SET NEW.b = 1",
      "VIEW shop.v AS SELECT * FROM shop.k",
      "PROCEDURE shop.p() DO 1",
    ]
  ) {
    t.equal(await attempt("definer", "p", `CREATE ${sql}`), "ok");
  }
  t.match(await notesOf([{ ...definer, grants: [] }, app]), /lost privileges.*trigger shop.g/);
  await sync([definer, app]);
  const deleted = [{ ...definer, drop: true }, app];
  t.strictSame(await sync(deleted), []);
  t.match(await notesOf(deleted), /locked instead.*view shop.v, routine shop.p, trigger shop.g$/);
  t.equal(await attempt("definer", "p"), ACCOUNT_LOCKED);
  for (const sql of ["INSERT shop.k VALUES (1, 0)", "SELECT * FROM shop.v", "CALL shop.p()"]) {
    t.equal(await attempt("app", "p", sql), "ok", sql);
  }
});

await t.test("an account keeps its connection and the privileges on a routine that it creates", async (t) => {
  const closer = new RevokedConnectionCloser({
    clusterUid: "c",
    log,
    local: { withSession: (work) => withSession(server, work) },
  });
  const user = wantedUser("proc", "p", {
    grants: [{ database: "shop", privileges: ["CREATE ROUTINE"] }],
  });
  await sync([user]);
  const session = await logIn("proc");
  t.teardown(() => session.close());
  for (
    const sql of [
      "CREATE PROCEDURE shop.Own() DO 1",
      "CALL shop.own()",
      "DROP PROCEDURE shop.own",
      "CREATE PROCEDURE shop.own() DO 1",
    ]
  ) {
    await session.query(sql);
    t.strictSame([...(await pass([user])).changes], [], sql);
    await closer.run();
  }
  await asRoot("GRANT EXECUTE ON PROCEDURE shop.p TO proc");
  await sync([user]);
  t.equal(await session.query("CALL shop.p()").catch(sqlErrno), 1370, "another definer's routine");
  await sync([{ ...user, grants: [] }]);
  t.equal((await grantsOf("proc")).length, 1);
});

await t.test("a database with content is altered or dropped only after its adoption", async (t) => {
  await asRoot(
    "CREATE DATABASE legacy CHARACTER SET utf8mb4",
    "CREATE TABLE legacy.t (id SERIAL PRIMARY KEY)",
  );
  const legacy = (
    more: Partial<WantedDatabase>,
  ) => [wantedDatabase("legacy", { origin: "Unknown", ...more })];
  t.strictSame(await sync([], legacy({})), []);
  t.match(await sync([], legacy({ characterSet: "latin1" })), [/^NameConflict: .*spec.adopt/]);
  t.match(await notesOf([], legacy({ drop: true })), /database is kept/);
  t.equal(await charsetOf("legacy"), "utf8mb4");
  await sync([], legacy({ adopt: true, characterSet: "latin1" }));
  t.equal(await charsetOf("legacy"), "latin1");
  await sync([], legacy({ adopt: true, drop: true }));
  t.equal(await charsetOf("legacy"), "null");
});

await t.test("a dropped database is created again only after an acknowledgement", async (t) => {
  const originsOf = async (
    more: Partial<WantedDatabase>,
  ) => [
    ...(await pass([], [wantedDatabase("lost", { characterSet: "latin1", ...more })])).origins
      .values(),
  ];
  t.strictSame(await originsOf({ origin: "Unknown" }), ["Created"]);
  await asRoot("CREATE TABLE lost.t (id SERIAL PRIMARY KEY)");
  t.strictSame(await originsOf({ origin: "Unknown" }), ["Created"], "while the operator is down");
  t.strictSame(await originsOf({ origin: "Created" }), []);
  await asRoot("DROP DATABASE lost");
  t.strictSame(await originsOf({ origin: "Created" }), ["Dropped"]);
  await asRoot("CREATE DATABASE lost");
  t.strictSame(
    await originsOf({ origin: "Created" }),
    ["Dropped"],
    "also if its owner has recreated it",
  );
  await asRoot("DROP DATABASE lost");
  await originsOf({ origin: "Dropped" });
  t.equal(await charsetOf("lost"), "null");
  t.strictSame(await originsOf({ origin: "Unknown", acknowledged: "1" }), ["Created"]);
  t.equal(await charsetOf("lost"), "latin1");
});

function withScript(name: string, ...lines: string[]): WantedUser[] {
  scripts.set(name, lines.join(";\n"));
  return [wantedUser(name, "p", { ...owner("shop"), initSql: { configMap: name, key: "k" } })];
}
const SLOW = "UPDATE t SET n = n + 1 + 0 * SLEEP(70)";
const total = () => valueOf("SELECT SUM(n) FROM shop.t FOR UPDATE");

await t.test("init SQL is killed at its deadline, and no statement is applied twice", async (t) => {
  const start = ["CREATE TABLE IF NOT EXISTS t (n INT)", "/* seed */ -- row\nINSERT t VALUES (1)"];
  options.initSql = newRunner(3_000);
  t.match(await sync(withScript("slow", ...start, SLOW)), [
    /^InitSqlFailed: .*line 4: killed after 3 s/,
  ]);
  await untilSleepers("0");
  t.equal(await total(), "1");
  options.initSql = newRunner();
  t.match(await sync(withScript("slow", ...start, "DO 1")), [/was not run.*: line \d$/]);
  const rest = ["UPDATE t SET n = n + 10", "BEGIN", "UPDATE t SET n = n + 100"];
  t.match(await sync(withScript("slow", ...rest, "DELETE FROM missing")), [/failed in line 4/]);
  t.match(
    await sync(withScript("slow", ...rest)),
    [/was not run.*: line 1$/],
    "line 3 was rolled back",
  );
  t.strictSame(await sync(withScript("slow", ...rest.slice(1))), []);
  t.equal(await total(), "111");
});

await t.test("a running script delays no lock, and the next agent kills it", async (t) => {
  const users = withScript("orphan", SLOW);
  await pass([...users, wantedUser("leaver", "p")]);
  await untilSleepers("1");
  t.match([...(await pass(users)).problems.values()], [{ reason: "Pending" }]);
  t.equal(await attempt("leaver", "p"), ACCOUNT_LOCKED);
  options.initSql = newRunner();
  t.match(await sync(users), [/^InitSqlFailed: .*interrupted/]);
  await untilSleepers("0");
  t.equal(await total(), "111");
});

await t.test("neither a restored database, a formatter nor a dropped account repeats init SQL", async (t) => {
  const users = withScript("seed", "DROP TABLE IF EXISTS old", "INSERT t VALUES (1000)", "BAD");
  t.match(await sync(users, [wantedDatabase("shop", { origin: "Dropped" })]), [
    /^Pending: .*DatabaseDropped/,
  ]);
  t.match(await sync(users), [/failed in line 3/]);
  t.match(await sync(withScript("seed", "drop table if exists `old`", "insert t values(1000)")), [
    /: line 1, line 2$/,
  ]);
  await sync(withScript("seed", "INSERT t VALUES (10000)"));
  await asRoot("DROP USER seed");
  t.strictSame(await sync(users), []);
  t.equal(await total(), "11111");
});

await t.test("the rows of a script's query are not kept", async (t) => {
  const before = process.resourceUsage().maxRSS;
  const rows = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 600)";
  t.strictSame(await sync(withScript("big", `${rows} SELECT REPEAT('x', 1000000) FROM n`)), []);
  const growth = (process.resourceUsage().maxRSS - before) / 1024;
  t.ok(growth < 200, `${growth} MiB for 600 MB of rows`);
});
