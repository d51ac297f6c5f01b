// The first copy of a real server under write load, by dump and by clone, and the check before it.

import { readFile } from "node:fs/promises";
import t from "tap";
import { startMysqld } from "../../fixtures/mysqld/mod.ts";
import { systemClock as clock } from "../../src/base/clock.ts";
import { Secret } from "../../src/base/secret.ts";
import { readExecutedGtids } from "../../src/mysql/binlog/binary-logs.ts";
import { assertFollowsExactly, runSql, SOURCE_DATA, underLoad } from "./copy-source.ts";
import { CopyPod, MOVER, requestFor } from "./copy-stage.ts";
import { login } from "./mysql-session.ts";

t.setTimeout(400_000);
const LIMIT = { timeout: 180_000 };
const server = await startMysqld({ port: 14_870, serverId: 1, options: { "gtid-mode": "OFF" } });
t.teardown(() => server.destroy());
const source = { clock, login, server };
const request = requestFor(server);
await runSql(source, ...SOURCE_DATA);

t.test(
  "the preflight check's statements remove the obstacles, and the dump is exact",
  LIMIT,
  async (t) => {
    const pod = await CopyPod.start(t, { port: 14_871 });
    const wrong = { sourceLogin: { ...MOVER, password: new Secret("wrong") } };
    await t.rejects(pod.copy(request, wrong), /Access denied.*Correct credentialsSecret/);
    const ca = await readFile(`${pod.root}/volume/data.replaying/ca.pem`, "utf8");
    await t.rejects(pod.copy(request, { sourceLogin: { ...MOVER, ca } }), /Correct caBundle/);
    const untrusted = { ...request.replica.source, insecureSkipTLSVerify: false };
    await t.rejects(
      pod.copy({ ...request, replica: { ...request.replica, source: untrusted } }, wrong),
      /no password is sent.*pin it with caBundle: "-----BEGIN CERTIFICATE-----/,
    );

    await runSql(
      source,
      "CREATE TABLE shop.old (n INT) ENGINE = MyISAM",
      "CREATE TABLE shop.counted (n INT AUTO_INCREMENT, KEY (n))",
      "CREATE TABLE shop.dropped (n INT)",
      "CREATE VIEW shop.broken AS SELECT n FROM shop.dropped",
      "DROP TABLE shop.dropped",
      "CREATE DEFINER = nobody PROCEDURE shop.orphan () DO 1",
      "REVOKE LOCK TABLES ON *.* FROM mover",
      "SET GLOBAL binlog_format = 'MIXED', binlog_expire_logs_seconds = 600",
    );
    await t.rejects(pod.copy(request), { code: "TERMINAL", message: /lists 9 obstacles/ });
    for (const obstacle of pod.report?.obstacles ?? []) {
      const modes = /Set gtid_mode to (.*?)\./.exec(obstacle)?.[1]?.split(", then ");
      const steps = modes?.map((mode) => `SET PERSIST gtid_mode = ${mode}`);
      await runSql(source, ...steps ?? [obstacle.replace(/^.*Run: /, "")]);
    }

    const point = await underLoad(source, () => pod.copy(request));
    t.hasStrict(pod.report, { method: "Dump", copiedBytes: pod.report?.totalBytes });
    t.strictSame([pod.report?.obstacles, pod.report?.changedColumns], [[], []]);
    t.match(pod.report?.warnings, {
      length: 2,
      0: /source has foreign keys/,
      1: /run as an administrator.*`zeroth`/,
    });
    t.strictSame(await pod.copy(request), point, "a repeated Job finds the complete copy");
    const copy = await pod.takeOver(t);
    t.equal(await readExecutedGtids(copy), point.gtidExecuted, "the agent will recognise the data");
    await assertFollowsExactly(t, copy, source);
    await t.rejects(pod.copy(request), /nothing is overwritten/);
  },
);

t.test("a clone keeps nothing that ties it to its source", LIMIT, async (t) => {
  await runSql(
    source,
    "INSTALL PLUGIN clone SONAME 'mysql_clone.so'",
    "GRANT BACKUP_ADMIN ON *.* TO mover",
    "CREATE USER root@'127.0.0.1' IDENTIFIED BY 'rootpw', root@'10.%', mysql_innodb_cluster_7",
    "GRANT ALL ON *.* TO root@'127.0.0.1' WITH GRANT OPTION",
    "ALTER USER root@'%' IDENTIFIED BY 'newer' RETAIN CURRENT PASSWORD",
    "CREATE DATABASE mysql_innodb_cluster_metadata",
    "CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = 14879 FOR CHANNEL 'upstream'",
    "CHANGE REPLICATION SOURCE TO SOURCE_USER = 'a', SOURCE_PASSWORD = 'b' FOR CHANNEL 'group_replication_recovery'",
    "SET PERSIST max_connections = 77",
  );
  const pod = await CopyPod.start(t, { port: 14_872 });
  const ca = await readFile(`${server.directory}/data/ca.pem`, "utf8");
  const point = await underLoad(source, () => pod.copy(request, { sourceLogin: { ...MOVER, ca } }));
  t.equal(pod.report?.method, "Clone");
  const copy = await pod.takeOver(t);
  t.equal(await readExecutedGtids(copy), point.gtidExecuted);
  const leftovers = [
    "SELECT Channel_name FROM mysql.slave_master_info",
    "SHOW DATABASES LIKE 'mysql_innodb%'",
    "SELECT User FROM mysql.user WHERE Host LIKE '1%' OR User LIKE 'mysql_innodb%'",
  ];
  for (const sql of leftovers) t.strictSame(await copy.query(sql), [], sql);
  await t.rejects(readFile(`${pod.root}/volume/data/mysqld-auto.cnf`), { code: "ENOENT" });
  await t.rejects(runSql({ ...pod.access, login }), /Access denied/, "the source's root password");
  await assertFollowsExactly(t, copy, source);
});
