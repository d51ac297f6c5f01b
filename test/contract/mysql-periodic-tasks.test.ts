// The periodic checks and repairs of a healthy primary's agent.
import t, { type Test } from "tap";
import { startMysqld } from "../../fixtures/mysqld/mod.ts";
import { systemClock } from "../../src/base/clock.ts";
import { readGtidsAndMetadata } from "../../src/mysql/queries.ts";
import { readGroupRebootBlockers } from "../../src/mysql/shell/reboot-check.ts";
import { disablePasswordExpiry } from "../../src/mysql/statements.ts";
import { readUpgradeObstacles } from "../../src/mysql/upgrade-check.ts";
import { openTestSession } from "./mysql-session.ts";

/**
 * Starts a server, and returns an agent's session and a function that runs SQL as an administrator.
 */
async function start(t: Test, port: number) {
  const server = await startMysqld({ port, serverId: 1 });
  t.teardown(() => server.destroy());
  const session = await openTestSession(server, systemClock);
  t.teardown(() => session.close());
  const run = async (...statements: string[]) => {
    for (const statement of statements) await server.query(statement);
  };
  return { session, run };
}

// That MySQL Shell refuses to start a group again for just these: recordings N11, N12 and N19.
t.test("readGroupRebootBlockers() finds tables without a primary key and extra channels", async (t) => {
  const { run, session } = await start(t, 10_390);
  await run(
    "CREATE DATABASE shop",
    "CREATE TABLE shop.a (id INT PRIMARY KEY)",
    "CREATE TABLE shop.b (id INT NOT NULL UNIQUE)",
    "CREATE VIEW shop.v AS SELECT 1",
    "CREATE TEMPORARY TABLE shop.t (id INT)",
  );
  t.strictSame(await readGroupRebootBlockers(session), []);
  await run(
    "CREATE TABLE shop.log (id INT)",
    "CREATE TABLE shop.`od``d` (id INT UNIQUE)",
    "CHANGE REPLICATION SOURCE TO SOURCE_HOST = 'old' FOR CHANNEL 'migration'",
  );
  const [tables = "", channel = ""] = await readGroupRebootBlockers(session);
  t.match(tables, /^tables without a primary key: shop\.log, shop\.od`d\. /);
  t.match(channel, /'migration'.*RESET REPLICA ALL FOR CHANNEL 'migration'/);
  // What they say to do ends them.
  await run(
    /(ALTER TABLE .* FIRST)/.exec(tables)?.[1] ?? "",
    "DROP TABLE shop.`od``d`",
    /(RESET REPLICA .*)$/.exec(channel)?.[1] ?? "",
  );
  t.strictSame(await readGroupRebootBlockers(session), []);
});

t.test("readUpgradeObstacles() finds accounts that use mysql_native_password", async (t) => {
  const { run, session } = await start(t, 10_394);
  await run("CREATE USER 'shop keeper'@'10.%' IDENTIFIED BY 'a'");
  t.strictSame(await readUpgradeObstacles(session), []);
  // As it is in data of 8.0; this server makes no such account any more.
  await run("UPDATE mysql.user SET plugin = 'mysql_native_password' WHERE User = 'shop keeper'");
  const [accounts = "", ...more] = await readUpgradeObstacles(session);
  t.match(accounts, /9\.x removes: 'shop keeper'@'10\.%'\. .*ALTER USER 'shop keeper'@'10\.%' /);
  t.strictSame(more, []);
  await run("FLUSH PRIVILEGES", accounts.slice(accounts.indexOf("ALTER USER")));
  t.strictSame(
    await readUpgradeObstacles(session),
    [],
    "the suggested statement removes the obstacle",
  );
});

t.test("password expiry is detected and disabled", async (t) => {
  const { run, session } = await start(t, 10_391);
  t.equal((await readGtidsAndMetadata(session)).expires, false);
  await run("SET GLOBAL default_password_lifetime = 90");
  t.equal((await readGtidsAndMetadata(session)).expires, true);
  await disablePasswordExpiry(session);
  t.equal((await readGtidsAndMetadata(session)).expires, false);
});
