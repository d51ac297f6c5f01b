// Point-in-time recovery from a backup and its archive is exact: across a switchover and a
// scale-out, with events, accounts and tagged GTIDs, and also if a past release wrote both. A target
// that they do not cover is refused.

import t from "tap";
import type { Mysqld } from "../../fixtures/mysqld/mod.ts";
import { pruneArchivedLogs } from "../../src/backup/archive/prune.ts";
import { prepareRecovery } from "../../src/backup/archive/open-recovery.ts";
import { FolderStore } from "../../src/objectstore/folder.ts";
import { safety } from "../safety.ts";
import { openStage } from "./mysqlsh-stage.ts";
import {
  executed,
  HISTORY,
  pollArchiver,
  Recovery,
  releasedPrograms,
  ROOT,
  write,
} from "./recovery-stage.ts";

t.setTimeout(1_200_000);
const signal = AbortSignal.timeout(1_100_000);
/** Transactions, so that a server is not done before it is asked. */
const MANY = 3_000;
const DAILY = "ON SCHEDULE EVERY 1 DAY STARTS '2037-01-01 00:00:00'";

async function contentOf(server: Mysqld) {
  const [row] = await server.query(`SELECT
    (SELECT IFNULL(GROUP_CONCAT(id ORDER BY id), '') FROM shop.t) ids,
    (SELECT COUNT(*) FROM shop.many) many,
    (SELECT GROUP_CONCAT(CONCAT(EVENT_NAME, ' ', STATUS) ORDER BY EVENT_NAME) FROM information_schema.EVENTS) events,
    (SELECT IFNULL(GROUP_CONCAT(user ORDER BY user), '') FROM mysql.user WHERE user = 'app' OR user LIKE 'mysql\\_innodb%') users`);
  return { ...row, many: Number(row?.many) };
}

t.test("point-in-time recovery reaches each target after a backup", async (t) => {
  const stage = await openStage(t, 13_760);
  await stage.formCluster([4101]);
  const first = stage.server(4101);
  const folder = t.testdir({});
  const current = new Recovery(`${folder}/current`, 13_770);
  const released = new Map<string, Recovery>();
  for (const release of ["0.2.0", "0.3.0", "0.4.0", "0.5.0"] as const) {
    const programs = await releasedPrograms(`${folder}/source-${release}`, release);
    released.set(release, new Recovery(`${folder}/${release}`, 13_770, programs));
  }
  const archive = (server: Mysqld) =>
    Promise.all([current, ...released.values()].map((r) => r.archive(server)));
  await first.query("CREATE DATABASE shop");
  await first.query("CREATE TABLE shop.t (id INT PRIMARY KEY)");
  await first.query("CREATE TABLE shop.many (id INT AUTO_INCREMENT PRIMARY KEY)");
  await first.query(`CREATE EVENT shop.old ${DAILY} DO DO 0`);
  await first.query(
    `CREATE PROCEDURE shop.fill () BEGIN DECLARE i INT DEFAULT 0;
      WHILE i < ${MANY} DO INSERT INTO shop.many VALUES (); SET i = i + 1; END WHILE; END`,
  );
  const early = await write(first, "INSERT INTO shop.t VALUES (1)");
  await archive(first);
  await first.query("FLUSH BINARY LOGS");
  t.match((await archive(first))[0], { lacksBackup: true, window: { earliest: undefined } });
  const backup = await current.backUp(first);
  const alone = await prepareRecovery({ ...current.place, path: backup, until: "" }, signal);
  t.ok(alone.time >= Date.parse(early.after), "the backup's own time is after the last write");
  t.ok(alone.time < Date.parse(alone.backup.copiedAt), "and before the end of its copy");
  for (const [release, recovery] of released) {
    t.equal(await recovery.backUp(first), backup, release);
  }

  await first.query("CALL shop.fill()");
  const two = await write(first, "INSERT INTO shop.t VALUES (2)");
  await first.query("FLUSH BINARY LOGS");
  await first.query("CREATE USER app IDENTIFIED BY 'x'");
  await first.query("CREATE USER mysql_innodb_cluster_admin IDENTIFIED BY 'x'");
  await first.query(`CREATE EVENT shop.off ${DAILY} DISABLE DO DO 0`);
  await first.query(`CREATE EVENT shop.draft ${DAILY} COMMENT 'DISABLE' DO DO 0`);
  await first.query("ALTER EVENT shop.draft RENAME TO shop.`new one`");
  const three = await write(first, "INSERT INTO shop.t VALUES (3)");
  const second = await stage.start(4102);
  const join = ["add-instance", "127.0.0.1:4102", "--recoveryMethod=incremental"];
  await stage.shell(4101, "cluster", ...join);
  await archive(first);
  await stage.shell(4101, "cluster", "set-primary-instance", "127.0.0.1:4102");
  await second.query("ALTER EVENT shop.old ENABLE"); // as the new primary's agent does
  await second.query("SET GLOBAL binlog_transaction_compression = ON");
  await second.query("INSERT INTO shop.t VALUES (4)");
  const mistake = await write(second, "DELETE FROM shop.t");
  // MySQL Shell runs such statements when it rebuilds or upgrades the metadata.
  (await second.hold(
    "USE mysql_innodb_cluster_metadata",
    "DROP VIEW IF EXISTS rebuilt",
    "CREATE SQL SECURITY INVOKER VIEW rebuilt AS SELECT cluster_id FROM clusters",
    "DROP PROCEDURE IF EXISTS rebuild",
    "CREATE PROCEDURE rebuild (a INT, b INT) SQL SECURITY INVOKER DO 0",
    "CREATE TABLE shop.marker (id INT PRIMARY KEY)",
  ))();
  const release = await second.hold(
    "SET gtid_next = 'AUTOMATIC:batch'",
    ...Array.from({ length: 300 }, () => "INSERT INTO shop.many VALUES ()"),
  );
  release();
  const end = await write(second, "DO 0");
  const all = await executed(second);
  const [reported] = await archive(second);
  t.equal(reported?.lacksBackup, false);
  t.ok(String(reported?.window?.earliest) <= two.after, "the window starts with the backup");
  t.ok(Date.parse(String(reported?.window?.latest)) >= Date.parse(end.after), "and ends now");

  const store = new FolderStore(current.place.backupsDirectory);
  const prune = () =>
    pruneArchivedLogs({ ...current.place, root: ROOT, store, key: undefined }, signal);
  t.equal(await prune(), 1, "the log that ended before the backup is pruned");
  t.equal(await prune(), 0, "and no other");

  const before = { many: MANY, events: "old ENABLED", users: "" };
  const later = {
    many: MANY,
    events: "new one ENABLED,off DISABLED,old ENABLED",
    users: "app,mysql_innodb_cluster_admin",
  };
  const last = { ...later, ids: "", many: MANY + 300 };
  const tagGtid = `${mistake.gtid.split(":")[0]}:batch:101`;
  // Today's programs, on the storage that a release wrote.
  const storageOf = (release: string) => new Recovery(`${folder}/${release}`, 13_770);
  const [of020, of030] = [storageOf("0.2.0"), storageOf("0.3.0")];
  const moments: [string, Recovery, string, object][] = [
    ["to just before an accidental DELETE, by its GTID", current, mistake.gtid, {
      ...later,
      ids: "1,2,3,4",
    }],
    ["to a time before a switchover", current, three.after, { ...later, ids: "1,2,3" }],
    ["to just before the first row after the backup", current, two.gtid, { ...before, ids: "1" }],
    ["to just before a tagged GTID", current, tagGtid, { ...last, many: MANY + 100 }],
    ["to the end of an archive that ends with tagged GTIDs", current, end.after, last],
    ["to a time, in an archive written by 0.2.0", of020, two.after, { ...before, ids: "1,2" }],
    ["to the end of an archive written by 0.2.0", of020, "latest", last],
    ["to the end of an archive written by 0.3.0", of030, "latest", last],
    ["to the end of an archive written by 0.4.0", storageOf("0.4.0"), "latest", last],
    ["to the end of an archive written by 0.5.0", storageOf("0.5.0"), "latest", last],
  ];
  for (const [name, recovery, until, expected] of moments) {
    await t.test(safety(name), async (t) => {
      const { replay, server } = await recovery.unpack(t, backup);
      const { point, record } = await replay(until);
      t.strictSame(await contentOf(server), expected);
      const isUnchecked = recovery === of020 || recovery === of030;
      t.equal(point.warning !== undefined, isUnchecked, "only a backup before 0.4.0 is doubted");
      const set = await executed(server);
      t.equal(record.gtidExecuted, set, "the agent gets the server's set");
      t.equal(point.gtidExecuted, set, "and so does the status");
      if (expected === last) t.equal(set, all, "which is the source's");
      if (until.endsWith("Z")) t.equal(Date.parse(point.time), Date.parse(until));
    });
  }
  // Counts rounds instead of time, which depends on the machine's load. Two rounds fit into one
  // interval (unit/agent/tasks/archive/archive.test.ts).
  // Guarantee: recovery-point
  await t.test(safety("losing all members loses at most one archive interval"), async (t) => {
    let rounds = 0;
    const archiver = current.archiver(second, { intervalMs: 1_000, reached: () => rounds++ });
    t.teardown(() => archiver.close());
    const acknowledged: { id: number; at: number; rounds: number }[] = [];
    const timeout = Date.now() + 120_000;
    for (let id = 100; rounds < 10; id++) {
      if (Date.now() > timeout) throw new Error(`only ${rounds} rounds: ${archiver.failure}`);
      pollArchiver(archiver, HISTORY);
      await second.query(`INSERT INTO shop.t VALUES (${id})`);
      acknowledged.push({ id, at: Date.now(), rounds });
    }
    const { replay, server } = await current.unpack(t, backup);
    const { point } = await replay("latest");
    const [{ last } = {}] = await server.query("SELECT MAX(id) last FROM shop.t");
    const lost = acknowledged.filter(({ id }) => id > Number(last));
    t.ok(acknowledged.some((row) => row.rounds < rounds - 2));
    const lostEarlier = lost.filter((row) => row.rounds < rounds - 2);
    t.strictSame(lostEarlier, [], "only rows of the last two rounds are lost");
    const lostBefore = lost.filter(({ at }) => at < Date.parse(point.time) - 1);
    t.strictSame(lostBefore, [], "none before the reported time");
  });
  await t.test(safety("an invalid or uncovered target is refused"), async (t) => {
    const { replay, server } = await current.unpack(t, backup);
    const limit = "The last restorable time with this backup is 20";
    const rows: [string, string, RegExp][] = [
      [
        "before the backup",
        early.after,
        /was taken at .*, after the recovery target: use an earlier/,
      ],
      ["a transaction that the backup has", early.gtid, /the backup already contains transaction /],
      ["later than the archive", "2050-01-01T00:00:00Z", RegExp(`2050.* ends before.*${limit}`)],
      [
        "an unknown transaction",
        `${mistake.gtid.split(":")[0]}:999999`,
        RegExp(`no such transaction.*${limit}`),
      ],
      ["neither a time nor a GTID", "yesterday", /neither a time such as/],
    ];
    for (const [name, until, message] of rows) await t.rejects(replay(until), { message }, name);
    await server.query("SET GLOBAL gtid_purged = '+bbbbbbbb-0000-0000-0000-000000000000:1'");
    const differs = /differs from the backup's manifest.*extra transactions bbbbbbbb/;
    await t.rejects(replay(""), { message: differs }, "a server with other transactions");
  });
  await t.test(safety("another system time zone is refused if it would shift times"), async (t) => {
    const latest = await current.backUp(second);
    const rows = await write(second, "INSERT INTO shop.t VALUES (-1 - HOUR(NOW()))");
    await second.query("ALTER TABLE shop.t ADD made DATETIME DEFAULT CURRENT_TIMESTAMP");
    await current.archive(second);
    const { replay } = await current.unpack(t, latest, { TZ: "JST-9" });
    const message =
      /offset is \+00:00 there and \+09:00 here. Add { name: TZ, value: "LOCAL\+00:00"/;
    await t.rejects(replay("latest"), { code: "TERMINAL", message });
    t.equal((await replay(rows.after)).point.warning, undefined, "rows do not depend on the zone");
  });
  await t.test("a statement that needs the group's metadata is refused with a remedy", async (t) => {
    const view = "CREATE VIEW shop.v AS SELECT 1 one FROM mysql_innodb_cluster_metadata.clusters";
    const { gtid } = await write(second, view);
    for (let row = 0; row < 20; row++) await second.query("INSERT INTO shop.many VALUES ()");
    await current.archive(second);
    const { replay } = await current.unpack(t, backup);
    const message = RegExp(`Unknown database.*until.gtid ${gtid} restores everything before it`);
    await t.rejects(replay("latest"), { code: "TERMINAL", message });
  });
});
