// The check before a copy, on sources that would otherwise end with other data than their copy.
// Each remedy is applied as it is printed.

import { writeFile } from "node:fs/promises";
import t from "tap";
import { startMysqld } from "../../fixtures/mysqld/mod.ts";
import { readServerFacts } from "../../src/migration/facts.ts";
import { systemClock as clock } from "../../src/base/clock.ts";
import { quoteSql } from "../../src/mysql/accounts/accounts.ts";
import { readExecutedGtids } from "../../src/mysql/binlog/binary-logs.ts";
import { waitForExecutedGtids } from "../../src/mysql/replication/applier.ts";
import type { Session } from "../../src/mysql/session.ts";
import { readSystemZoneRules } from "../../src/mysql/backup/time-zones.ts";
import {
  generateAuthority,
  generateKey,
  issueServerCertificate,
} from "../../src/pki/certificates.ts";
import { inSession, runSql } from "./copy-source.ts";
import { CopyPod, MOVER, requestFor } from "./copy-stage.ts";
import { login } from "./mysql-session.ts";

t.setTimeout(900_000);
const LIMIT = { timeout: 400_000 };
/** Central European Time. In winter it has the same name and offset as the zone CET-1. */
const WITH_SUMMER_TIME = { TZ: "CET-1CEST,M3.5.0,M10.5.0/3" };
const TRUSTING = { log_bin_trust_function_creators: "ON" };

const plain = await CopyPod.start(t, { port: 14_873, env: WITH_SUMMER_TIME, mysqld: TRUSTING });
const options = [
  "--log-bin=binlog",
  "--init-connect=",
  "--plugin-load-add=auth_socket.so;mysql_clone.so",
];
(await plain.serve("data.replaying", options.map((option) => `'${option}'`))).close();
const source = plain.access;
const request = requestFor(source.server);
await runSql(
  source,
  "SET sql_log_bin = 0, time_zone = 'SYSTEM'", // as before GTIDs were turned on
  `CREATE USER mover IDENTIFIED BY ${quoteSql(MOVER.password.reveal())}`,
  "GRANT REPLICATION SLAVE, REPLICATION CLIENT, SELECT, EVENT, SHOW VIEW, TRIGGER, LOCK TABLES ON *.* TO mover",
  "CREATE DATABASE shop",
  "USE shop",
  "CREATE ROLE cloudsqlsuperuser, cloudiamgroup",
  "GRANT CONNECTION_ADMIN ON *.* TO cloudsqlsuperuser",
  "CREATE USER app, cloudsqluser, named@'%.example.com' IDENTIFIED BY 'rootpw'",
  "CREATE USER iam IDENTIFIED WITH auth_socket REQUIRE SSL",
  "GRANT cloudsqlsuperuser TO cloudsqluser",
  "GRANT ALL ON shop.* TO app, iam",
  "CREATE PROCEDURE by_root () DELETE FROM sales",
  "CREATE PROCEDURE by_caller () SQL SECURITY INVOKER DELETE FROM sales",
  `CREATE TABLE sales (id INT PRIMARY KEY, ts TIMESTAMP NULL, kind ENUM('', 'a'), f FLOAT,
    note VARCHAR(5) CHARSET latin1, due DATE,
    day DATE AS (DATE(ts)) STORED, hour INT AS (HOUR(ts)), KEY (hour))`,
  "CREATE TABLE by_drivers (id INT PRIMARY KEY, ts TIMESTAMP, day DATE AS (DATE(ts)) STORED)",
  "CREATE TABLE orders (id INT PRIMARY KEY, placed TIMESTAMP)",
  "CREATE TABLE utc (ts TIMESTAMP PRIMARY KEY)",
  "INSERT INTO orders VALUES (1, '2026-01-01 00:30:00'), (2, '2026-07-01 00:30:00')",
  "CREATE DEFINER = app EVENT old_purge ON SCHEDULE EVERY 5 SECOND DO DELETE FROM sales",
  "SET time_zone = '+00:00'",
  "INSERT INTO by_drivers (id, ts) VALUES (1, '2026-02-28 23:30:00')",
  // The last two are both 02:30 in local time.
  "INSERT INTO utc VALUES (0), ('2026-02-28 23:30:00'), ('2026-10-25 00:30:00'), ('2026-10-25 01:30:00')",
  "SET time_zone = 'SYSTEM', @id = 0",
  "INSERT INTO sales (id, ts, kind, f, note) SELECT @id := @id + 1, ts, 'invalid', 1.2345678, 'é' FROM utc",
  "SET sql_mode = 'ALLOW_INVALID_DATES'",
  "UPDATE sales SET due = '2026-02-31'",
  "SET sql_mode = ''",
  "INSERT INTO mysql.time_zone VALUES (9000, 'N')",
  "INSERT INTO mysql.time_zone_name VALUES ('Only/There', 9000)",
  "INSERT INTO mysql.time_zone_transition_type VALUES (9000, 0, 18000, 0, 'OT')",
  "SET GLOBAL transaction_isolation = 'READ-COMMITTED', innodb_strict_mode = OFF",
);

const statementOf = (message = ""): string => message.replace(/^.*[Rr]un: /, "");
const prepareXa = (id: number) =>
  runSql(
    source,
    "XA START 'x'",
    `INSERT INTO shop.orders VALUES (${id}, NULL)`,
    "XA END 'x'",
    "XA PREPARE 'x'",
  );

async function obstaclesOf(pod: CopyPod, ...given: Parameters<CopyPod["copy"]>): Promise<string[]> {
  const error = await pod.copy(...given).then(() => new Error("it was copied"), (error) => error);
  if (!("obstacles" in error)) throw error;
  return pod.report?.obstacles ?? [];
}

/** Matches a list that has exactly these messages. */
const only = (...patterns: RegExp[]) => ({ ...patterns, length: patterns.length });

async function follow(replica: Session): Promise<boolean> {
  await replica.query(
    "CHANGE REPLICATION SOURCE TO SOURCE_HOST = ?, SOURCE_PORT = ?, SOURCE_AUTO_POSITION = 1, SOURCE_SSL = 1",
    [source.server.host, source.server.port],
  );
  await replica.query("START REPLICA USER = ? PASSWORD = ?", [MOVER.user, MOVER.password.reveal()]);
  const gtids = await inSession(source, readExecutedGtids);
  return await waitForExecutedGtids(replica, gtids, 55);
}

t.test("a zone's changes are found to the second", async (t) => {
  const rules = await inSession(source, readSystemZoneRules);
  const seconds = (time: string) => Date.parse(time) / 1000;
  t.strictSame(rules.filter(({ since }) => new Date(since * 1000).getUTCFullYear() === 2026), [
    { since: seconds("2026-03-29T01:00:00Z"), offset: 7200 },
    { since: seconds("2026-10-25T01:00:00Z"), offset: 3600 },
  ]);
});

t.test("after the printed remedies, a dump stays equal to its source", LIMIT, async (t) => {
  const pod = await CopyPod.start(t, { port: 14_874, env: { TZ: "CET-1" } });
  const obstacles = await obstaclesOf(pod, request);
  t.match(
    obstacles,
    only(
      /no transaction with a GTID/,
      /log_bin_trust_function_creators: "ON" in spec.mysqld/,
      /offset is \+02:00 there and \+01:00 here.*set TZ/,
      /`old_purge` is enabled, but does not run/,
      /innodb_strict_mode: "OFF" in spec.mysqld/,
    ),
  );
  await runSql(source, statementOf(obstacles[0]));
  t.notMatch((await obstaclesOf(pod, request)).join(), /GTID/);
  const eventSql =
    `SELECT STATUS status, DEFINER definer, CHARACTER_SET_CLIENT, COLLATION_CONNECTION
    FROM information_schema.EVENTS WHERE EVENT_NAME = 'old_purge'`;
  const [event] = await runSql(source, eventSql);
  // The mysql client sends the statements of a pasted line one by one.
  await runSql(source, "SET NAMES latin1", ...statementOf(obstacles[3]).split("; "));
  t.strictSame(await runSql(source, eventSql), [{ ...event, status: "DISABLED" }]);
  await runSql(
    source,
    "SET GLOBAL event_scheduler = ON, SESSION time_zone = 'Only/There'",
    "CREATE DEFINER = app EVENT shop.pay_once ON SCHEDULE AT '2037-01-01 10:00:00' DO DO 1",
  );
  const mysqld = { ...TRUSTING, innodb_strict_mode: "OFF" };
  await pod.changeSpec({ env: WITH_SUMMER_TIME, mysqld });

  await prepareXa(3);
  const [privilege] = await obstaclesOf(pod, request);
  t.match(privilege, "GRANT XA_RECOVER_ADMIN ON");
  await runSql(source, statementOf(privilege));
  t.match(await obstaclesOf(pod, request), only(/prepared XA transactions 0x78\./));
  await runSql(source, "XA COMMIT 'x'");
  await runSql(pod.access, "SET GLOBAL automatic_sp_privileges = ON"); // as in the Job's next Pod

  // The IPv6 form of 127.0.0.1.
  await pod.copy(requestFor({ ...source.server, host: "::ffff:127.0.0.1" }));
  const warnings = pod.report?.warnings ?? [];
  t.match(
    warnings,
    only(
      /Set transaction_isolation: "READ-COMMITTED" in spec.mysqld/,
      /not copied: 'cloudiamgroup'@'%'[,.]/,
      /RENAME USER 'named'@'%.example.com'/,
      /CONNECTION_ADMIN.*diverges: 'cloudsqluser'@'%'\./,
      /run as an administrator.*: `shop`.`by_root`\./,
      /`pay_once` is due at 2037-01-01 10:00:00 \(time zone Only\/There\)/,
      /'iam'@'%' was copied with its grants but is locked/,
    ),
  );

  const copy = await pod.takeOver(t);
  await runSql(
    source,
    "SET time_zone = 'SYSTEM'",
    "ALTER TABLE shop.orders MODIFY placed DATETIME",
    "CREATE FUNCTION shop.twice (n INT) RETURNS INT RETURN n * 2",
    "CREATE EVENT shop.daily ON SCHEDULE EVERY 1 DAY STARTS '2036-07-01 03:00:00' DO DO 1",
    `CREATE TABLE shop.wide (id INT PRIMARY KEY, ${
      [...Array(40).keys()].map((n) => `c${n} BINARY(255)`)
    })`,
  );
  t.ok(await follow(copy), "the copy applies the schema changes");
  await copy.query("SET time_zone = '+00:00'");
  for (
    const sql of [
      "SELECT id, ts, kind + 0, f * 1e0, note, due, day FROM shop.sales",
      "SELECT id FROM shop.sales FORCE INDEX (hour) WHERE hour = 2",
      "SELECT * FROM shop.by_drivers",
      "SELECT * FROM shop.orders",
      "SHOW GRANTS FOR iam",
      `SELECT EVENT_NAME, DEFINER, CONVERT_TZ(IFNULL(EXECUTE_AT, STARTS), TIME_ZONE, '+00:00') due
        FROM information_schema.EVENTS ORDER BY 1`,
    ]
  ) t.strictSame(await copy.query(sql), await runSql(source, sql), sql);
  t.strictSame(
    await copy.query(
      "SELECT day FROM shop.sales WHERE id = 2 UNION ALL SELECT day FROM shop.by_drivers",
    ),
    [{ day: "2026-03-01" }, { day: "2026-02-28" }],
  );

  await copy.query("SET GLOBAL init_connect = ''"); // no agent is there to admit clients
  for (const [user, warning] of [["named", warnings[2]], ["iam", warnings[6]]] as const) {
    const access = { ...pod.access, login: { ...login, user } };
    await t.rejects(runSql(access), /Access denied/);
    await copy.query(statementOf(warning).replace("...", login.password.reveal()));
    await t.resolves(runSql(access), `the remedy lets ${user} log in`);
  }
});

t.test("a replica that filters is refused, also after its filter is removed", LIMIT, async (t) => {
  const server = await startMysqld({
    port: 14_875,
    serverId: 2,
    options: { "replicate-ignore-db": "archive" },
  });
  t.teardown(() => server.destroy());
  const replica = { clock, login, server };
  await runSql(
    replica,
    "SET sql_log_bin = 0",
    `CREATE USER mover IDENTIFIED BY ${quoteSql(MOVER.password.reveal())}`,
    "GRANT ALL ON *.* TO mover",
    `SET GLOBAL gtid_purged = '${await inSession(source, readExecutedGtids)}'`,
  );
  await runSql(
    source,
    "CREATE DATABASE archive",
    "USE archive",
    "CREATE TABLE invoices (id INT PRIMARY KEY)",
  );
  t.ok(await inSession(replica, follow), "the replica has every GTID");
  const facts = await inSession({ ...source, login: MOVER }, readServerFacts);
  t.ok(facts.hasReplicas, "the check sees that the source has a replica");
  const pod = await CopyPod.start(t, { port: 14_876, env: WITH_SUMMER_TIME });
  const check = async () =>
    (await obstaclesOf(pod, requestFor(source.server, { port: server.port, method: "Dump" })))
      .filter((obstacle) => obstacle.startsWith("The replica"));
  const missing = /lacks tables of the source: `archive`.`invoices`/;
  t.match(await check(), only(/because it has replicate_ignore_db=archive\./, missing));
  await runSql(replica, "STOP REPLICA", "CHANGE REPLICATION FILTER REPLICATE_IGNORE_DB = ()");
  t.match(await check(), only(missing));
});

t.test("a dump keeps generated values from several time zones", LIMIT, async (t) => {
  const mysqld = { ...TRUSTING, innodb_strict_mode: "OFF" };
  const pod = await CopyPod.start(t, { port: 14_877, env: WITH_SUMMER_TIME, mysqld });
  await runSql(source, "INSERT INTO shop.sales (id, ts) VALUES (9, '2026-02-28 23:30:00')");
  const dumped = await CopyPod.start(t, { port: 14_882, env: WITH_SUMMER_TIME, mysqld });
  await dumped.copy(request);
  const sql = "SELECT id, UNIX_TIMESTAMP(ts), day FROM shop.sales ORDER BY id";
  t.strictSame(await (await dumped.takeOver(t)).query(sql), await runSql(source, sql));

  await t.test("a clone copies them, once the source's identity is verified", LIMIT, async (t) => {
    const authority = generateAuthority(clock.now());
    const sourceLogin = { ...MOVER, ca: authority.certificate, verifyIdentity: true };
    const certify = async (name: string) => {
      const key = generateKey();
      const certificate = issueServerCertificate({
        authority,
        key,
        dnsNames: [name],
        now: clock.now(),
      });
      await writeFile(
        `${plain.root}/source.pem`,
        `${certificate}\n${authority.certificate}\n${key.reveal()}`,
      );
      const file = quoteSql(`${plain.root}/source.pem`);
      await runSql(
        source,
        `SET GLOBAL ssl_ca = ${file}, ssl_cert = ${file}, ssl_key = ${file}`,
        "ALTER INSTANCE RELOAD TLS",
      );
    };
    await runSql(source, "GRANT BACKUP_ADMIN ON *.* TO mover");
    await prepareXa(4);
    await pod.retry();
    const byName = requestFor({ ...source.server, host: "localhost" });
    await certify("impostor");
    t.match(
      await obstaclesOf(pod, byName, { sourceLogin }),
      only(/Correct caBundle, verifyIdentity/),
    );
    await certify("localhost");
    const { replica } = byName;
    const verified = { ...replica, source: { ...replica.source, verifyIdentity: true } };
    await pod.copy({ replica: verified, from: { method: "Clone" } }, { sourceLogin });
    t.equal(pod.report?.method, "Clone");
    t.match(pod.report?.warnings.join(), /A clone checks the source's CA, but not its host name/);
    t.match(pod.report?.warnings.at(-1), /'iam'@'%' was copied with its grants but is locked/);

    const copy = await pod.takeOver(t);
    await runSql(source, "XA COMMIT 'x'");
    t.ok(await follow(copy), "a clone includes a prepared transaction");
    for (const sql of ["SELECT * FROM shop.orders", "SELECT id, day FROM shop.sales"]) {
      t.strictSame(await copy.query(sql), await runSql(source, sql), sql);
    }
  });
});
