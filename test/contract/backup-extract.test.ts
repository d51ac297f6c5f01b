// With only a bucket's credentials and the encryption key, the real command line lists a backup and
// extracts it, and the printed commands bring a plain mysqld to the recovery target.

import { execFile } from "node:child_process";
import { chmodSync, cpSync, existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { promisify } from "node:util";
import t from "tap";
import { startMysqld } from "../../fixtures/mysqld/mod.ts";
import { findServerRoot, programCommand } from "../../fixtures/mysqld/server-root.ts";
import { ACCESS_KEY, SECRET_KEY, startS3Server } from "../../fixtures/objectstore/s3-server.ts";
import { deriveEncryptionKey } from "../../src/base/seal.ts";
import { waitFor } from "../e2e/wait.ts";
import { safety } from "../safety.ts";
import { executed, Recovery, write } from "./recovery-stage.ts";

t.setTimeout(600_000);
const MAIN = resolve(import.meta.dirname, "../../src/main.ts");
const KEY = "the encryption key of this test, and of no other";
const LIMIT = { timeout: 180_000 };
const DAILY = "ON SCHEDULE EVERY 1 DAY STARTS '2037-01-01 00:00:00'";
const CONTENT_SQL = `SELECT CONCAT_WS(' | ',
  (SELECT GROUP_CONCAT(id ORDER BY id) FROM shop.t),
  (SELECT GROUP_CONCAT(EVENT_NAME, ' ', DEFINER, ' ', STATUS ORDER BY EVENT_NAME) FROM information_schema.EVENTS),
  (SELECT GROUP_CONCAT(user) FROM mysql.user WHERE user = 'app')) content`;
const LEFTOVERS_SQL =
  `SELECT SCHEMA_NAME FROM information_schema.SCHEMATA WHERE SCHEMA_NAME LIKE 'mysql_%'
  UNION SELECT user FROM mysql.user WHERE user LIKE 'mysql_innodb%'`;
const run = promisify(execFile);

/** Puts `mysqld` and `mysql` into a folder, as a package would install them. */
function installMysql(bin: string): void {
  const root = findServerRoot();
  const places = `--basedir=${root.root}/usr --plugin-dir=${root.root}/usr/lib/mysql/plugin ` +
    `--lc-messages-dir=${root.root}/usr/share/mysql`;
  for (const [name, path, more] of [["mysqld", "sbin", places], ["mysql", "bin", ""]]) {
    const program = programCommand(root, `usr/${path}/${name}`).join(" ");
    writeFileSync(`${bin}/${name}`, `#!/bin/sh\nexec ${program} "$@" ${more}\n`);
    chmodSync(`${bin}/${name}`, 0o755);
  }
}

t.test("an encrypted backup in a bucket is restored without Kubernetes", async (t) => {
  let pidFile = "";
  t.teardown(() => {
    if (existsSync(pidFile)) process.kill(Number(readFileSync(pidFile, "utf8")), "SIGKILL");
  });
  const source = await startMysqld({
    port: 13_850,
    serverId: 1,
    options: { "plugin-load-add": "mysql_clone.so;group_replication.so" },
  });
  t.teardown(() => source.destroy());
  const s3 = await startS3Server({ port: 13_852, buckets: ["backups"] });
  t.teardown(() => s3.destroy());
  const folder = t.testdir({
    bin: {},
    key: { key: KEY },
    "key.txt": `\ufeff${KEY}\r\n`,
    credentials:
      `[dr]\r\naws_access_key_id = ${ACCESS_KEY}\r\naws_secret_access_key = ${SECRET_KEY}\r\n`,
  });
  installMysql(`${folder}/bin`);
  const recovery = new Recovery(folder, 13_851);
  const archive = () => recovery.archive(source, { key: deriveEncryptionKey(KEY) });
  const execute = async (...statements: string[]) => (await source.hold(...statements))();

  await execute(
    "SET GLOBAL group_replication_group_name = 'aaaaaaaa-1111-1111-1111-111111111111'",
    "SET GLOBAL group_replication_local_address = '127.0.0.1:13853'",
    "SET GLOBAL group_replication_bootstrap_group = ON",
    "START GROUP_REPLICATION",
  );
  // A member refuses commits while it is RECOVERING.
  await waitFor("the source to be ONLINE", 60_000, async () => {
    const [row] = await source.query(
      "SELECT MEMBER_STATE state FROM performance_schema.replication_group_members",
    );
    return row?.state === "ONLINE" || String(row?.state);
  });
  await execute(
    "SET GLOBAL super_read_only = OFF, GLOBAL read_only = OFF",
    "CREATE DATABASE mysql_innodb_cluster_metadata",
    "CREATE TABLE mysql_innodb_cluster_metadata.instances (id INT PRIMARY KEY)",
    "CREATE USER mysql_innodb_cluster_1",
    "CREATE DATABASE shop",
    "CREATE TABLE shop.t (id INT PRIMARY KEY)",
    "INSERT INTO shop.t VALUES (1)",
    `CREATE EVENT shop.Old ${DAILY} DO DO 0`,
    `CREATE EVENT shop.paused ${DAILY} DO DO 0`,
  );
  await archive();
  const location = `team/${await recovery.backUp(source)}`;
  await execute(
    "INSERT INTO shop.t VALUES (2)",
    "ALTER USER mysql_innodb_cluster_1 IDENTIFIED BY 'reset at a join'",
    "INSERT INTO mysql_innodb_cluster_metadata.instances VALUES (2)",
    "FLUSH BINARY LOGS",
    "CREATE USER app IDENTIFIED BY 'x'",
    "ALTER EVENT shop.old COMMENT 'keeps its status'",
    "ALTER EVENT shop.paused DISABLE",
    `CREATE DEFINER = app EVENT shop.draft ${DAILY} DO DO 0`,
    "ALTER DEFINER = app EVENT shop.draft RENAME TO shop.`ü'; ``x`",
  );
  const { after: until } = await write(source, "INSERT INTO shop.t VALUES (3)");
  const expected = {
    content: (await source.query(CONTENT_SQL))[0]?.content,
    gtids: await executed(source),
  };
  await source.query("DELETE FROM shop.t");
  await archive();
  await source.destroy();
  cpSync(recovery.place.backupsDirectory, `${s3.folder}/backups/team`, { recursive: true });

  const env = { PATH: `${folder}/bin:/usr/bin:/bin` };
  const storage = [
    ...["--bucket=backups", `--endpoint=${s3.endpoint}`, "--force-path-style", "--prefix=team/"],
    ...[`--credentials=${folder}/credentials`, "--profile=dr"],
  ];
  const backup = async (...args: string[]) =>
    (await run(process.execPath, [MAIN, "backup", ...args, ...storage], { env, ...LIMIT })).stdout;

  const [listed] = JSON.parse(await backup("list", "--json")).clusters[0].backups;
  t.match(listed, { location, state: "locked", encrypted: true }, "it is listed without its key");
  t.ok(Date.parse(listed.window.latest) > Date.parse(until), "the window includes the target");

  const output = `${folder}/the user's folder`;
  const extract = (target: string) =>
    backup(
      "extract",
      "--location",
      location,
      "--output",
      output,
      "--until",
      target,
      `--key-file=${folder}/key.txt`,
    );
  const beyond = new Date(Date.parse(listed.window.latest) + 1).toISOString();
  await t.rejects(extract(beyond), {
    code: 1,
    stderr: `with this backup is ${listed.window.latest}`,
  });
  t.strictSame(readdirSync(output), [], "a refused target leaves nothing");

  const printed = await extract(until);
  t.match(printed, `Time:     ${until.replace(".000", "")}\nGTID set: ${expected.gtids}\n`);
  pidFile = `${output}/data/mysqld.pid`;
  const commands = printed.split("\n").filter((line) => line.startsWith("  ")).join("\n");
  const replayed = await run("bash", ["-eo", "pipefail", "-c", commands], { env, ...LIMIT });
  t.match(replayed.stdout, "Verified:");
  const ask = async (sql: string) => {
    const args = ["--defaults-file=client.cnf", "--skip-column-names", "--raw", "--execute", sql];
    return (await run("mysql", args, { env, cwd: output, ...LIMIT })).stdout.trim();
  };
  const restored = {
    content: await ask(CONTENT_SQL),
    gtids: (await ask("SELECT @@gtid_executed")).replace(/\s/g, ""),
  };
  t.strictSame(
    restored,
    expected,
    safety("rows, events, accounts and GTID set equal the source's"),
  );
  t.match(
    restored.content,
    /^1,2,3 \| Old .* ENABLED,paused .* DISABLED,.* app@% ENABLED \| app$/i,
  );
  t.equal(await ask(LEFTOVERS_SQL), "", "nothing of the old group or of the replay is left");
  t.equal(readdirSync(`${output}/binlogs`).length, 3, "both logs and their index are kept");
  process.kill(Number(readFileSync(pidFile, "utf8")), "SIGKILL");
  pidFile = "";
});
