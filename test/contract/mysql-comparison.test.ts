// What a comparison of two servers reads: schema objects, settings, privileged accounts and
// heartbeats.

import { createConnection } from "mysql2/promise";
import t from "tap";
import { startMysqld } from "../../fixtures/mysqld/mod.ts";
import { SourceWriteWatcher } from "../../src/agent/standby/source-writes.ts";
import { systemClock } from "../../src/base/clock.ts";
import { Secret } from "../../src/base/secret.ts";
import { GtidSet } from "../../src/mysql/replication/gtid.ts";
import {
  findMissingSchemaPrivileges,
  parseSchemaObjectKey,
  readSchemaObjectChecksums,
  setSessionLimitsForChecksums,
} from "../../src/mysql/schemas.ts";
import { readInventoryAccounts } from "../../src/mysql/standby/inventory.ts";
import { readReadOnlyOverriders } from "../../src/mysql/standby/overriders.ts";
import { compareSettings, readSettings } from "../../src/mysql/standby/settings.ts";
import { readSourceState } from "../../src/mysql/standby/source-state.ts";
import { openTestSession } from "./mysql-session.ts";

t.setTimeout(600_000);

const server = await startMysqld({ port: 15931, serverId: 1 });
await server.query("SET GLOBAL read_only = OFF, GLOBAL offline_mode = OFF");
const session = await openTestSession(server, systemClock);
t.teardown(async () => {
  session.close();
  await server.destroy();
});
async function run(...statements: string[]) {
  for (const statement of statements) await session.query(statement, [], 60_000);
}

t.test("the complete scope shows each change of a definition, and only that", async (t) => {
  await run(
    "SET GLOBAL log_bin_trust_function_creators = ON",
    "CREATE USER owner",
    "CREATE DATABASE d",
    "USE d",
    "CREATE TABLE parent (id INT PRIMARY KEY)",
    `CREATE TABLE t (id INT PRIMARY KEY, p INT, s VARCHAR(9), g INT AS (id + 1) STORED, KEY k (s(3)),
       e CHAR(9) DEFAULT (CONCAT('a', 'b')), CONSTRAINT f FOREIGN KEY (p) REFERENCES parent (id),
       CONSTRAINT c CHECK (s <> 'x'))`,
    "CREATE TABLE parts (id INT PRIMARY KEY) PARTITION BY RANGE (id) (PARTITION a VALUES LESS THAN (9))",
    "CREATE VIEW v AS SELECT id FROM t WHERE s = 'ä'",
    "CREATE FUNCTION f(n INT) RETURNS INT RETURN n",
    "CREATE TRIGGER g BEFORE INSERT ON t FOR EACH ROW SET NEW.s = 'a'",
    "CREATE EVENT e ON SCHEDULE EVERY 1 DAY STARTS '2035-01-01' DO DO 1",
  );
  await setSessionLimitsForChecksums(session);
  const rows: [string[], string[]][] = [
    [["INSERT INTO parent VALUES (1)", "ALTER EVENT e DISABLE", "ANALYZE TABLE t"], []],
    [["SET NAMES latin1", "ALTER TABLE t FORCE", "SET NAMES utf8mb4"], []],
    [["ALTER DATABASE d COLLATE utf8mb4_bin"], ["database "]],
    [["ALTER TABLE t ALTER s SET DEFAULT ''"], ["table t"]],
    [["ALTER TABLE t ALTER e SET DEFAULT (CONCAT('a', 'c'))"], ["table t"]],
    [["ALTER TABLE t MODIFY g INT AS (id + 2) STORED"], ["table t"]],
    [["ALTER TABLE parts MODIFY id INT UNSIGNED"], ["table parts"]],
    [["ALTER TABLE t DROP KEY k, ADD KEY k (s(4))"], ["table t"]],
    [["ALTER TABLE t ALTER CHECK c NOT ENFORCED"], ["table t"]],
    [
      [
        "ALTER TABLE t DROP FOREIGN KEY f",
        "ALTER TABLE t ADD CONSTRAINT f FOREIGN KEY (p) REFERENCES parent (id) ON DELETE CASCADE",
      ],
      ["table t"],
    ],
    [["ALTER TABLE parts ADD PARTITION (PARTITION b VALUES LESS THAN (19))"], ["table parts"]],
    [["ALTER VIEW v AS SELECT id FROM t WHERE s = 'ö'"], ["table v"]],
    [["DROP FUNCTION f", "CREATE FUNCTION f(n INT) RETURNS INT RETURN -n"], ["function f"]],
    [["DROP FUNCTION f", "CREATE FUNCTION f(n BIGINT) RETURNS INT RETURN -n"], ["function f"]],
    [["DROP TRIGGER g"], ["trigger g"]],
    [["ALTER EVENT e ON SCHEDULE EVERY 1 DAY STARTS '2035-01-01 09:00'"], ["event e"]],
    [["ALTER DEFINER = owner EVENT e DISABLE"], ["event e"]],
  ];
  let before = await readSchemaObjectChecksums(session, "complete");
  for (const [statements, expected] of rows) {
    await run(...statements);
    const after = await readSchemaObjectChecksums(session, "complete");
    const changed = [...new Set([...before.keys(), ...after.keys()])]
      .filter((key) => before.get(key) !== after.get(key)).map(parseSchemaObjectKey);
    t.strictSame(changed.map(({ kind, name }) => `${kind} ${name}`), expected, statements.join());
    before = after;
  }
  const [key = ""] = [...before.keys()].filter((key) => parseSchemaObjectKey(key).name === "t");
  const part = await readSchemaObjectChecksums(session, "complete", [parseSchemaObjectKey(key)]);
  t.equal(part.get(key), before.get(key), "one object can be read alone");
});

t.test("the privileges that would hide objects are named, also behind a role", async (t) => {
  await run(
    "CREATE ROLE viewer",
    "GRANT SHOW VIEW ON *.* TO viewer",
    "CREATE USER reader IDENTIFIED BY 'reader' DEFAULT ROLE viewer",
    "GRANT SELECT ON *.* TO reader",
    "GRANT TRIGGER ON d.* TO reader",
  );
  const login = { user: "reader", password: new Secret("reader") };
  const reader = await openTestSession(server, systemClock, login);
  t.teardown(() => reader.close());
  t.strictSame(await findMissingSchemaPrivileges(reader), ["TRIGGER", "EVENT"]);
  t.strictSame(await findMissingSchemaPrivileges(session), []);
});

t.test("required TLS is a difference only while the source has clients without it", async (t) => {
  await run("CREATE USER unencrypted");
  const cluster = { ...await readSettings(session), require_secure_transport: "ON" };
  t.strictSame(compareSettings(await readSettings(session), cluster), []);
  const client = await createConnection({
    host: server.host,
    port: server.port,
    user: "unencrypted",
  });
  t.teardown(() => client.end());
  const source = await readSettings(session);
  t.strictSame(compareSettings(source, cluster), [
    {
      name: "require_secure_transport",
      source: "OFF, with clear text from unencrypted",
      cluster: "ON",
    },
  ]);
  t.strictSame(compareSettings(source, { ...cluster, require_secure_transport: "OFF" }), []);
});

t.test("a retained password has the digest that it had before, whatever its salt", async (t) => {
  const read = async () =>
    (await readInventoryAccounts(session)).find(({ user }) => user === "turn");
  await run("CREATE USER turn IDENTIFIED BY 'first'");
  for (let round = 0; round < 20; round++) {
    const { password } = await read() ?? {};
    await run(`ALTER USER turn IDENTIFIED BY 'number ${round}' RETAIN CURRENT PASSWORD`);
    const after = await read();
    t.strictSame([after?.oldPassword === password, after?.password === password], [true, false]);
  }
});

t.test("time zones are compared by their offsets, and limits by their size", async (t) => {
  await run("SET GLOBAL time_zone = '+00:00', GLOBAL group_concat_max_len = 2000");
  const cluster = await readSettings(session);
  const differences = async (assignments: string) => {
    await run(`SET ${assignments}`);
    return compareSettings(await readSettings(session), cluster);
  };
  t.strictSame(await differences("GLOBAL group_concat_max_len = 1000"), []);
  t.strictSame(await differences("GLOBAL time_zone = '-03:30', GLOBAL local_infile = ON"), [
    { name: "time_zone", source: "UTC-03:30", cluster: "UTC+00:00" },
    { name: "local_infile", source: "ON", cluster: "OFF" },
  ]);
  await run("SET GLOBAL time_zone = SYSTEM, GLOBAL local_infile = OFF");
  t.strictSame(
    compareSettings(await readSettings(session), { ...cluster, system_time_zone: "UTC-05:00" }),
    [{ name: "system_time_zone", source: "UTC+00:00", cluster: "UTC-05:00" }],
    "an equal default zone does not hide another system zone that the source uses",
  );
  const [{ year } = {}] = await session.query("SELECT YEAR(UTC_DATE()) year");
  await run(
    "INSERT INTO mysql.time_zone VALUES (9000, 'N')",
    "INSERT INTO mysql.time_zone_name VALUES ('Summer', 9000)",
    "INSERT INTO mysql.time_zone_transition_type VALUES (9000, 0, 0, 0, 'GMT'), (9000, 1, 3600, 1, 'BST')",
    `INSERT INTO mysql.time_zone_transition VALUES (9000, UNIX_TIMESTAMP('${year}-01-10'), 1)`,
  );
  t.strictSame(await differences("GLOBAL time_zone = 'Summer', GLOBAL local_infile = OFF"), [
    { name: "time_zone", source: "UTC+00:00, UTC+01:00 by Jan 15", cluster: "UTC+00:00" },
  ]);
});

t.test("every way to override read_only is found", async (t) => {
  const read = async () => (await readReadOnlyOverriders(session)).map(({ user }) => user);
  const builtIn = await read();
  t.ok(builtIn.includes("root"));
  await run(
    "CREATE ROLE admin, outer_role",
    "GRANT CONNECTION_ADMIN ON *.* TO admin",
    "GRANT admin TO outer_role",
    "CREATE USER by_role, by_super, plain",
    "CREATE USER locked, locked_definer ACCOUNT LOCK",
    "GRANT outer_role TO by_role, locked, locked_definer",
    "GRANT SUPER ON *.* TO by_super",
    "CREATE DEFINER = locked_definer PROCEDURE d.p() DO 1",
  );
  const added = async () => (await read()).filter((user) => !builtIn.includes(user));
  t.strictSame(await added(), ["by_role", "by_super", "locked_definer"]);
  await run("SET GLOBAL mandatory_roles = 'viewer, `outer_role`@`%`'");
  t.ok((await added()).includes("plain"), "a mandatory role reaches every account");
});

t.test("only an application's write restarts a locked source's quiet period", async (t) => {
  await run("CREATE TABLE mysql.heartbeat (id INT PRIMARY KEY)", "SET GLOBAL read_only = ON");
  const observe = async (watcher: SourceWriteWatcher, taken?: string) => {
    const readAt = systemClock.monotonic();
    const state = await readSourceState(session, false);
    const writes = await watcher.update(session, state, { isPeer: false, readAt, taken });
    return { ...writes, executed: state.executed, beats: new GtidSet(writes.heartbeats).size };
  };
  const watcher = new SourceWriteWatcher(systemClock);
  const { executed, quietSince } = await observe(watcher);
  await run(
    "INSERT INTO mysql.heartbeat VALUES (1)",
    "FLUSH BINARY LOGS",
    "INSERT INTO mysql.heartbeat VALUES (2)",
  );
  t.has(await observe(watcher), { quietSince, beats: 2 });
  await run("BEGIN", "DELETE FROM mysql.heartbeat", "INSERT INTO d.parent VALUES (7)", "COMMIT");
  const written = await observe(watcher);
  t.ok(written.quietSince > quietSince);
  t.equal(written.beats, 2, "a transaction that changes both kinds of table is a write");
  const restarted = await observe(new SourceWriteWatcher(systemClock), executed);
  t.equal(restarted.heartbeats, written.heartbeats, "a new agent finds the same in the logs");
});
