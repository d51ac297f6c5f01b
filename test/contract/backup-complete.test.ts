// A Backup contains all of the server's data, or it fails and names what would be missing.

import { cpSync, existsSync, mkdirSync, rmSync } from "node:fs";
import t from "tap";
import { createMysqld, type Mysqld, startMysqld } from "../../fixtures/mysqld/mod.ts";
import { createBackup, type CreateBackupOptions } from "../../src/backup/create/create.ts";
import { systemClock as clock } from "../../src/base/clock.ts";
import { silentLogger as log } from "../../src/base/log.ts";
import { cloneInstance } from "../../src/mysql/replication/clone.ts";
import { FolderStore } from "../../src/objectstore/folder.ts";
import { waitFor } from "../e2e/wait.ts";
import { safety } from "../safety.ts";
import { login, withSession } from "./mysql-session.ts";
import { openStage } from "./mysqlsh-stage.ts";

t.setTimeout(600_000);
const signal = AbortSignal.timeout(500_000);
const SCRATCH = {
  "plugin-load-add": "mysql_clone.so",
  "event-scheduler": "OFF",
  "skip-log-bin": "",
};

t.test("a Backup is complete or fails", async (t) => {
  const folder = t.testdir({ store: {}, elsewhere: {} });
  const elsewhere = `${folder}/elsewhere`;
  const stage = await openStage(t, 13_880);
  const primary = await stage.start(4101, { options: { "innodb-directories": elsewhere } });
  await stage.shell(4101, "dba", "create-cluster", "c1");
  await primary.query("CREATE DATABASE shop");

  const backUp = (scratch: Mysqld, more: Partial<CreateBackupOptions> = {}, until = signal) => {
    const options: CreateBackupOptions = {
      storage: { persistentVolumeClaim: { claimName: "backups" } },
      ...{
        keysDirectory: "",
        encryptionDirectory: "/nowhere",
        backupsDirectory: `${folder}/store`,
      },
      ...{ clock, log, login, env: {}, checkTables: false, madeBy: "0.1.0", epoch: "" },
      ...{ path: "b", attempt: "a", namespace: "db", clusterName: "main", backupName: "b" },
      server: { host: scratch.host, port: scratch.port },
      exitCode: () => Promise.resolve(scratch.pid === undefined ? "0" : undefined),
      members: [{ host: primary.host, port: primary.port }],
      dataDirectory: `${scratch.directory}/data`,
    };
    return createBackup({ ...options, ...more }, until);
  };
  const scratch = await startMysqld({ port: 13_890, serverId: 99, options: SCRATCH });
  t.teardown(() => scratch.destroy());

  await t.test(
    safety("a backup fails and names tablespaces outside the data directory"),
    async (t) => {
      await primary.query(
        `CREATE TABLE shop.far (id INT PRIMARY KEY) DATA DIRECTORY = '${elsewhere}'`,
      );
      await primary.query(`CREATE TABLESPACE far ADD DATAFILE '${elsewhere}/general.ibd'`);
      const message = await backUp(scratch).then(() => "stored", String);
      t.match(message, `${elsewhere}/shop/far.ibd (tablespace)`);
      t.match(message, `${elsewhere}/general.ibd (tablespace)`);
      await primary.query("DROP TABLE shop.far");
      await primary.query("DROP TABLESPACE far");
    },
  );

  await t.test(safety("a backup fails and names tables that CLONE does not copy"), async (t) => {
    const engines = ["ARCHIVE", "CSV", "MyISAM"];
    const create = (engine: string) =>
      `CREATE TABLE shop.${engine} (id INT NOT NULL) ENGINE = ${engine}`;
    // The group refuses writes to such tables.
    const release = await primary.hold(
      "SET sql_log_bin = 0",
      ...engines.map(create),
      "INSERT INTO shop.CSV VALUES (1)",
      "INSERT INTO shop.MyISAM VALUES (1)",
    );
    release();
    await t.rejects(backUp(scratch), {
      message:
        /`shop`.`ARCHIVE` \(ARCHIVE\), `shop`.`CSV` \(CSV\), `shop`.`MyISAM` \(MyISAM\)\. Convert/,
    });
    await primary.query("DROP TABLE shop.ARCHIVE, shop.CSV, shop.MyISAM");
  });

  await t.test(
    safety("a backup fails and names InnoDB system files outside the data directory"),
    async (t) => {
      const own = `${folder}/own`;
      mkdirSync(own);
      const settings = {
        "innodb-undo-directory": own,
        "innodb-data-home-dir": own,
        "innodb-log-group-home-dir": own,
      };
      const moved = await createMysqld({
        port: 13_891,
        serverId: 98,
        options: { ...SCRATCH, ...settings },
      });
      t.teardown(() => moved.destroy());
      // The directory for tests may be on another file system than the server's.
      for (const name of ["undo_001", "undo_002", "ibdata1", "#innodb_redo"]) {
        cpSync(`${moved.directory}/data/${name}`, `${own}/${name}`, { recursive: true });
        rmSync(`${moved.directory}/data/${name}`, { recursive: true });
      }
      await moved.start();
      const message = await backUp(moved).then(() => "stored", String);
      t.match(message, `${own}/ibdata1 (system tablespace)`);
      t.match(message, `${own}/undo_001 (undo tablespace)`);
      t.match(message, `${own} (redo log)`);
    },
  );

  // The next test shows that the temporary server can clone after such a refusal.
  await t.test("a backup waits while its only member serves another clone", async (t) => {
    // CLONE throttles only after its first 100 ms, in which a small copy can finish.
    await primary.query("CREATE TABLE shop.large (id INT PRIMARY KEY) AUTOEXTEND_SIZE = 256M");
    const other = await startMysqld({ port: 13_892, serverId: 97, options: SCRATCH });
    t.teardown(() => other.destroy());
    await other.query("SET GLOBAL clone_max_data_bandwidth = 1");
    const cloned = withSession(other, (session) => cloneInstance(session, primary, login));
    await waitFor("the other clone", 120_000, async () => {
      const rows = await other.query("SELECT 1 FROM performance_schema.clone_progress WHERE DATA");
      return rows.length > 0 || "no data yet";
    });
    const stop = new AbortController();
    const info = (text: string) => void (text.startsWith("waiting") && stop.abort(new Error(text)));
    await t.rejects(backUp(scratch, { log: { ...log, info } }, stop.signal), {
      message: /^waiting for a member that serves no other clone/,
    });
    await other.query("SET GLOBAL clone_max_data_bandwidth = 0");
    await cloned;
    await primary.query("DROP TABLE shop.large");
  });

  await t.test(safety("unusual files are accepted, and a lost chunk is noticed"), async (t) => {
    for (
      const sql of [
        "CREATE TABLESPACE named ADD DATAFILE 'binlog.ibd'",
        "CREATE UNDO TABLESPACE more ADD DATAFILE 'more.ibu'",
        "CREATE TABLE shop.unused (id INT NOT NULL) ENGINE = CSV",
        "CREATE TABLE shop.discarded (id INT PRIMARY KEY)",
        "ALTER TABLE shop.discarded DISCARD TABLESPACE",
      ]
    ) await primary.query(sql);
    // The storage accepts the first chunk and does not keep it.
    const { put } = FolderStore.prototype;
    FolderStore.prototype.put = function (key, body, signal) {
      return key.endsWith("/000000") ? Promise.resolve() : put.call(this, key, body, signal);
    };
    t.teardown(() => FolderStore.prototype.put = put);
    await t.rejects(backUp(scratch), {
      message: /lost uploaded data: b-a\/data\/000000 is missing/,
    });
    t.notOk(existsSync(`${folder}/store/b-a/manifest.json`), "there is no manifest");
  });
});
