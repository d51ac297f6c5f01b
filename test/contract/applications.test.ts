// Databases and Users on a real mysqld: what the agent's reconcile changes, what it refuses, and
// that a second reconcile writes nothing.

import t from "tap";
import { applyApplications } from "../../src/agent/tasks/applications/apply-applications.ts";
import { RevokedConnectionCloser } from "../../src/agent/tasks/applications/revoked-connections.ts";
import type { WantedUser } from "../../src/api/agent/applications.ts";
import { silentLogger as log } from "../../src/base/log.ts";
import { Secret } from "../../src/base/secret.ts";
import { ownershipMarkOf } from "../../src/mysql/accounts/ownership.ts";
import {
  ACCOUNT_ATTRIBUTE,
  readApplicationAccounts,
} from "../../src/mysql/accounts/read-accounts.ts";
import { acquireAgentTaskLock } from "../../src/mysql/binlog/binary-logs.ts";
import { tryLockHold } from "../../src/mysql/clients/hold.ts";
import { ACCESS_DENIED, ACCOUNT_LOCKED, type Session } from "../../src/mysql/session.ts";
import { tryLockChannel } from "../../src/mysql/standby/channel.ts";
import { wantedDatabase, wantedUser } from "../unit/agent/tasks/applications/builders.ts";
import { openApplicationsStage } from "./applications-stage.ts";
import { withSession } from "./mysql-session.ts";

t.setTimeout(180_000);
const [DATABASE_DENIED, TABLE_DENIED] = [1044, 1142];

const { asRoot, attempt, grantsOf, openAs, options, owner, root, scripts, server, sync, valueOf } =
  await openApplicationsStage(14_651);

await t.test("special characters in names and passwords are quoted, and a grant covers only its database", async (t) => {
  await asRoot("CREATE DATABASE shopXa", "CREATE TABLE shopXa.t (id INT PRIMARY KEY)");
  for (const name of ["shop_a", "sho%", "a`b'c\"?;--", "größe 日本"]) {
    const password = `${name}\\ ' ; \n x`;
    const user = wantedUser(name, password, owner(name));
    t.strictSame(await sync([user], [wantedDatabase(name)]), [], name);
    const table = `\`${name.replaceAll("`", "``")}\`.t`;
    t.equal(await attempt(name, password, `CREATE TABLE ${table} (id INT PRIMARY KEY)`), "ok");
    t.equal(await attempt(name, password, "SELECT * FROM shopXa.t"), TABLE_DENIED);
  }
  t.equal(await attempt("shop_a", "wrong"), ACCESS_DENIED);
});

await t.test("every privilege that the spec lacks is revoked", async (t) => {
  const user = wantedUser("exact", "p", { grants: [{ database: "shopXa", access: "ReadOnly" }] });
  await sync([user]);
  const wanted = await grantsOf("exact");
  await asRoot(
    "CREATE ROLE r",
    "CREATE PROCEDURE shopXa.p() DO 1",
    "GRANT SUPER, CONNECTION_ADMIN, SELECT ON *.* TO exact WITH GRANT OPTION",
    "GRANT INSERT ON shopXa.* TO exact WITH GRANT OPTION",
    "GRANT ALL ON `other\\_db`.* TO exact",
    "GRANT UPDATE, UPDATE (id), INSERT (id), SHOW VIEW ON shopXa.t TO exact WITH GRANT OPTION",
    "GRANT EXECUTE, ALTER ROUTINE ON PROCEDURE shopXa.p TO exact WITH GRANT OPTION",
    "GRANT r TO exact WITH ADMIN OPTION",
    "INSERT INTO mysql.proxies_priv (Host, User, Proxied_host, Proxied_user) VALUES ('%', 'exact', '%', 'r')",
    "FLUSH PRIVILEGES",
    "REVOKE SELECT ON shopXa.* FROM exact",
    "ALTER USER exact IDENTIFIED BY 'by hand' WITH MAX_USER_CONNECTIONS 3 PASSWORD EXPIRE ACCOUNT LOCK",
  );
  for (const [name, account] of (await readApplicationAccounts(root)).accounts) {
    const { accounts } = await readApplicationAccounts(root, [name, "EXACT"]);
    t.strictSame([...accounts], [[name, account]], `reading only ${name} gives the same account`);
  }
  t.strictSame(await sync([user]), []);
  t.strictSame(await grantsOf("exact"), wanted);
  t.equal(await attempt("exact", "p", "SELECT * FROM shopXa.t"), "ok");
  t.equal(
    await attempt("exact", "by hand"),
    ACCESS_DENIED,
    "no overlap for a password set by hand",
  );
  t.equal(await valueOf("SELECT max_user_connections FROM mysql.user WHERE User = 'exact'"), "0");
});

await t.test("resource limits, table grants and ChangeCapture are applied, also with partial_revokes", async (t) => {
  const user = wantedUser("mixed", "p", {
    maxConnections: 7,
    maxQueriesPerHour: 9_000,
    requireTls: true,
    grants: [
      { database: "shopXa", table: "later", access: "ReadWrite" },
      { database: "shop_a", access: "ChangeCapture" },
      { database: "shopXa", table: "t", access: "Owner" },
    ],
  });
  t.match(await sync([user]), [/^StatementFailed: Cannot grant .*later' doesn't exist/]);
  t.equal(await attempt("mixed", "p", "SELECT * FROM shop_a.t"), "ok", "the others are granted");
  await asRoot("CREATE TABLE shopXa.later (id INT PRIMARY KEY)", "SET GLOBAL partial_revokes = ON");
  t.strictSame(await sync([user]), []);
  t.equal(await attempt("mixed", "p", "SELECT * FROM shop_a.t"), "ok");
  await asRoot("SET GLOBAL partial_revokes = OFF");
  t.strictSame(await sync([user]), []);
  t.equal(await attempt("mixed", "p", "SHOW BINARY LOGS"), "ok");
  t.match(
    await valueOf("SHOW CREATE USER mixed"),
    /REQUIRE SSL WITH MAX_QUERIES_PER_HOUR 9000 .*MAX_USER_CONNECTIONS 7/,
  );
});

await t.test("a rotation keeps the previous password until the overlap ends", async (t) => {
  const logins = () => Promise.all(["one", "two", "three"].map((one) => attempt("rotated", one)));
  await sync([wantedUser("rotated", "one")]);
  await asRoot(
    "UPDATE mysql.user SET password_last_changed = '2020-01-01' WHERE User = 'rotated'",
    "FLUSH PRIVILEGES",
  );
  await sync([wantedUser("rotated", "two")]);
  t.strictSame(await logins(), ["ok", "ok", ACCESS_DENIED]);
  await sync([wantedUser("rotated", "three")]);
  t.strictSame(await logins(), [ACCESS_DENIED, "ok", "ok"]);
  await sync([wantedUser("rotated", "three", { passwordOverlapMinutes: 0 })]);
  t.strictSame(await logins(), [ACCESS_DENIED, ACCESS_DENIED, "ok"]);
});

await t.test("an account made with SQL is changed only by adoption", async (t) => {
  await asRoot("CREATE USER legacy IDENTIFIED BY 'old'", "GRANT ALL ON *.* TO legacy");
  t.match(await sync([wantedUser("legacy", "new")]), [/^NameConflict: .*spec.adopt/]);
  t.strictSame(await sync([wantedUser("legacy", "new", { drop: true })]), []);
  t.equal(await attempt("legacy", "old", "SELECT * FROM mysql.user"), "ok");
  t.strictSame(await sync([wantedUser("legacy", "new", { adopt: true })]), []);
  t.equal(await attempt("legacy", "new", "SELECT * FROM mysql.user"), TABLE_DENIED);
  t.equal(await attempt("legacy", "old"), "ok", "its clients have the overlap to switch");
  await asRoot("CREATE USER legacy@'10.%'");
  t.match(await sync([wantedUser("legacy", "new")]), [/^NameConflict: .* the host 10\.%/]);
  await asRoot("DROP USER legacy@'10.%'");
  await sync([wantedUser("legacy", "newer", { uid: "successor" })]);
  t.strictSame(
    await Promise.all(["old", "new", "newer"].map((one) => attempt("legacy", one))),
    [ACCESS_DENIED, ACCESS_DENIED, "ok"],
    "a new User of the same name inherits no password",
  );
});

await t.test("without its Secret, an account is neither created nor changed", async (t) => {
  await sync([wantedUser("kept", "p")]);
  await sync(["kept", "unborn"].map((name) => wantedUser(name, "", { secret: undefined })));
  t.equal(await attempt("kept", "p"), "ok");
  t.equal(await valueOf("SELECT COUNT(*) FROM mysql.user WHERE User = 'unborn'"), "0");
});

await t.test("a revocation, a lock and a drop close the account's connections", async (t) => {
  const closer = new RevokedConnectionCloser({
    clusterUid: "c",
    log,
    local: { withSession: (work) => withSession(server, work) },
  });
  const round = () => closer.run();
  const user = wantedUser("open", "p", owner("shopXa"));
  const staysOpen = async (after: WantedUser[]) => {
    await sync([user]);
    await round();
    const session = await openAs({ user: "open", password: new Secret("p") });
    await sync(after);
    await round();
    return await session.query("DO 1").then(() => true, () => false).finally(() => session.close());
  };
  t.ok(await staysOpen([wantedUser("open", "q", owner("shopXa"))]), "a rotation");
  t.notOk(await staysOpen([{ ...user, grants: [] }]), "a revocation");
  t.notOk(await staysOpen([]), "a deleted User");
  t.equal(await attempt("open", "p"), ACCOUNT_LOCKED);
  t.notOk(await staysOpen([{ ...user, drop: true }]), "a drop");
  t.equal(await valueOf("SELECT COUNT(*) FROM mysql.user WHERE User = 'open'"), "0");
});

await t.test("a database is altered to match, and dropped only on request", async (t) => {
  const collation = () =>
    valueOf(
      "SELECT MAX(DEFAULT_COLLATION_NAME) FROM information_schema.SCHEMATA WHERE SCHEMA_NAME = 'd'",
    );
  await sync([], [wantedDatabase("d", { characterSet: "UTF8" })]);
  t.equal(await collation(), "utf8mb3_general_ci");
  await sync([], [wantedDatabase("d", { collation: "utf8mb4_bin" })]);
  await sync([]);
  t.equal(await collation(), "utf8mb4_bin");
  const wrong = wantedDatabase("d", { characterSet: "nonsense" });
  t.match(await sync([], [wrong]), [/^StatementFailed: .*Unknown character set/]);
  await sync([], [wantedDatabase("d", { drop: true })]);
  t.equal(await collation(), "null");
});

await t.test("accounts that came with another Cluster's data stay usable", async (t) => {
  const names = ["copied", "adopted", "replaced"];
  await sync(names.map((name) => wantedUser(name, "old")), [], "source");
  const users = [
    wantedUser("adopted", "new", { uid: "1", adopt: true }),
    wantedUser("replaced", "new", { uid: "2" }),
  ];
  const logins = (password: string) => Promise.all(names.map((name) => attempt(name, password)));
  t.strictSame(await sync(users), []);
  t.strictSame(await logins("old"), ["ok", "ok", ACCESS_DENIED]);
  await sync([]);
  t.strictSame(await logins("new"), [ACCESS_DENIED, ACCOUNT_LOCKED, ACCOUNT_LOCKED]);
  t.equal(await attempt("copied", "old"), "ok");
});

await t.test("each option that can lock an application out is undone", async (t) => {
  const user = wantedUser("limited", "p");
  await sync([user]);
  const wanted = await valueOf("SHOW CREATE USER limited");
  const options = [
    "PASSWORD EXPIRE",
    "PASSWORD EXPIRE INTERVAL 1 DAY",
    "WITH MAX_UPDATES_PER_HOUR 1",
    "WITH MAX_CONNECTIONS_PER_HOUR 1",
    "FAILED_LOGIN_ATTEMPTS 1 PASSWORD_LOCK_TIME UNBOUNDED",
    "REQUIRE X509",
  ];
  for (const option of options) {
    await asRoot(`ALTER USER limited ${option}`);
    await attempt("limited", "mistyped");
    t.strictSame(await sync([user]), [], option);
    t.equal(await valueOf("SHOW CREATE USER limited"), wanted);
    t.equal(await attempt("limited", "p"), "ok");
  }
});

await t.test("init SQL runs once, with the account's own privileges", async (t) => {
  const user = wantedUser("init", "p", {
    ...owner("app"),
    initSql: { configMap: "sql", key: "k" },
  });
  const run = (script?: string) => {
    if (script !== undefined) scripts.set("sql", script);
    return sync([user], [wantedDatabase("app")]);
  };
  t.match(await run(), [/^ReferenceMissing/]);
  t.match(await run("DO 1;\nSELEKT secret;"), [/failed in line 2: syntax error\. Earlier/]);
  const create =
    "CREATE TABLE IF NOT EXISTS t (id SERIAL KEY, s TEXT);\nINSERT t (s) VALUES ('ü;?');\n";
  t.match(await run(`${create}CREATE DATABASE other;`), [
    /^InitSqlFailed: .*line 3: Access denied/,
  ]);
  t.equal(await attempt("init", "p", "CREATE DATABASE other"), DATABASE_DENIED);
  const routine = "DELIMITER //\nCREATE PROCEDURE p() BEGIN DO 1; END//\nDELIMITER ;\n";
  t.strictSame(await run(`${routine}BEGIN;\nINSERT t (s) VALUES ('last')`), []);
  t.strictSame(await run("INSERT t (s) VALUES ('again')"), []);
  t.equal(await valueOf("SELECT GROUP_CONCAT(s ORDER BY id) FROM app.t"), "ü;?,last");
});

await t.test("a changed User is applied first, and the same reconcile repairs the others", async (t) => {
  const drifted = wantedUser("drifted", "p", owner("app"));
  await sync([drifted, wantedUser("deleted", "p"), wantedUser("reduced", "p", owner("app"))]);
  await asRoot("REVOKE SELECT ON app.* FROM drifted");
  const users = [
    drifted,
    wantedUser("reduced", "p", { since: 2 }),
    wantedUser("added", "p", { since: 2, ...owner("added") }),
  ];
  const { changes, problems } = await applyApplications(
    { clusterUid: "c", revision: 2, users, databases: [wantedDatabase("added", { since: 2 })] },
    { ...options, verifiedRevision: 1 },
  );
  t.strictSame([...problems], []);
  t.strictSame(
    [...changes.keys()],
    ["database added", "user reduced", "user added", "", "user drifted"],
  );
  t.equal(await attempt("added", "p", "USE added"), "ok");
  t.equal(await attempt("reduced", "p", "USE app"), DATABASE_DENIED);
  t.equal(await attempt("deleted", "p"), ACCOUNT_LOCKED);
  t.equal(await attempt("drifted", "p", "SELECT * FROM app.t"), "ok");
});

for (const forged of [null, { owner: "x" }, { cluster: "other" }]) {
  await t.test(`an account that sets its record to ${JSON.stringify(forged)} stays managed`, async (t) => {
    const user = wantedUser("keep", "p", { adopt: true });
    const loginAfter = async (users: WantedUser[]) => {
      await sync([user]);
      t.equal(
        await attempt(
          "keep",
          "p",
          `ALTER USER keep IDENTIFIED BY 'x' ATTRIBUTE '${
            JSON.stringify({ [ACCOUNT_ATTRIBUTE]: forged })
          }'`,
        ),
        "ok",
      );
      t.equal(
        await attempt("keep", "x", "ALTER USER keep IDENTIFIED BY 'x' PASSWORD_LOCK_TIME 0"),
        1227,
      );
      t.strictSame(await sync(users), []);
      return await attempt("keep", "x");
    };
    t.equal(await loginAfter([user]), ACCESS_DENIED, "its own password gets no overlap");
    t.equal(await loginAfter([]), ACCOUNT_LOCKED);
    t.equal(await loginAfter([{ ...user, uid: "successor", secret: undefined }]), ACCOUNT_LOCKED);
    t.equal(await loginAfter([{ ...user, drop: true }]), ACCESS_DENIED);
  });
}

await t.test("an account of the previous release gets the mark, which never locks it", async (t) => {
  const user = wantedUser("earlier", "p");
  await sync([user]);
  await asRoot("ALTER USER earlier PASSWORD_LOCK_TIME 0");
  t.strictSame(await sync([user]), []);
  t.match(await valueOf("SHOW CREATE USER earlier"), `PASSWORD_LOCK_TIME ${ownershipMarkOf("c")}`);
  for (let count = 0; count < 5; count++) await attempt("earlier", "mistyped");
  t.equal(await attempt("earlier", "p"), "ok");
});

await t.test("a change of partial_revokes neither widens nor interrupts access", async (t) => {
  await asRoot(
    "CREATE DATABASE my_db",
    "CREATE DATABASE `%`",
    "CREATE DATABASE IF NOT EXISTS shop_a",
  );
  const users = ["my_db", "%", "shop_a"].map((name, n) => wantedUser(`wild${n}`, "p", owner(name)));
  for (const value of ["ON", "OFF"]) {
    await applyApplications(
      { clusterUid: "c", revision: 1, users, databases: [] },
      { ...options, isChangingWildcards: true },
    );
    await asRoot(`SET GLOBAL partial_revokes = ${value}`);
    t.equal(await attempt("wild0", "p", "USE my_db"), "ok");
    t.equal(await attempt("wild1", "p", "SELECT * FROM mysql.user"), TABLE_DENIED);
    t.equal(await attempt("wild2", "p", "SELECT * FROM shopXa.t"), TABLE_DENIED);
    t.match(
      (await sync(users)).join(),
      value === "ON" ? /^StatementFailed: Cannot grant access to %/ : /^$/,
    );
  }
});

await t.test("an application cannot keep the agents' named locks", async (t) => {
  await sync([wantedUser("squatter", "p")]);
  const locks = {
    "mysql-agent-purge": (one: Session) =>
      acquireAgentTaskLock(one, "purge").then(() => true, () => false),
    "mysql-operator.source-channel": (one: Session) => tryLockChannel(one, 0),
    "mysql-operator.switchover": tryLockHold,
  };
  for (const [name, take] of Object.entries(locks)) {
    const open = () => openAs({ user: "squatter", password: new Secret("p") });
    const [holder, waiter] = [await open(), await open()];
    await holder.query("DO GET_LOCK(?, 0)", [name]);
    const waiting = t.rejects(
      waiter.query("DO GET_LOCK(?, 60), SLEEP(60)", [name]).then(() => waiter.query("DO 1")),
    );
    await withSession(server, async (agent) => {
      t.ok(await take(agent), name);
      t.notOk(await withSession(server, take), "another agent's lock is respected");
      await agent.query("DO 1");
    });
    await waiting;
    await t.rejects(holder.query("DO 1"));
  }
});
