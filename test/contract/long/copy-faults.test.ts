// The dump of a difficult source: constant commits, long transactions, schema changes, a lost
// connection, a refused clone, and more data than the Job has memory.

import { existsSync } from "node:fs";
import process from "node:process";
import t from "tap";
import { startMysqld } from "../../../fixtures/mysqld/mod.ts";
import { openSnapshot } from "../../../src/migration/snapshot.ts";
import { systemClock as clock } from "../../../src/base/clock.ts";
import { countTransactions } from "../../../src/mysql/replication/gtid.ts";
import { waitFor } from "../../e2e/wait.ts";
import { inSession, runSql, SOURCE_DATA, underLoad } from "../copy-source.ts";
import { CopyPod, MOVER, requestFor } from "../copy-stage.ts";
import { login } from "../mysql-session.ts";

t.setTimeout(1_200_000);
const LIMIT = { timeout: 400_000 };
const server = await startMysqld({ port: 14_883, serverId: 1 });
t.teardown(() => server.destroy());
const root = { clock, login, server };
const request = requestFor(server);
await runSql(root, ...SOURCE_DATA);

/** `surplus` is the number of GTIDs minus the rows of the load. Exact snapshots agree on it. */
function takeSnapshot(): Promise<{ lock: string; surplus: number }> {
  const options = { source: { ...root, login: MOVER }, tables: ["shop.ticks", "shop.tocks"] };
  return inSession(options.source, async (reader) => {
    const { gtids, lock } = await openSnapshot(reader, options, AbortSignal.timeout(60_000));
    const [row] = await reader.query("SELECT COUNT(*) n FROM shop.ticks");
    return { lock, surplus: countTransactions(gtids) - Number(row?.n) };
  });
}

t.test("every snapshot has exactly the transactions of its GTID set", LIMIT, async (t) => {
  const { surplus } = await takeSnapshot();
  const takeMany = async (count: number): Promise<string[]> => {
    const taken = [];
    while (taken.length < count) taken.push(await takeSnapshot());
    t.strictSame(taken.filter((snapshot) => snapshot.surplus !== surplus), []);
    return [...new Set(taken.map(({ lock }) => lock))];
  };
  t.comment(await underLoad(root, () => takeMany(200)));

  // While a session owns a GTID, a commit may be under way, so a lock is needed.
  const release = await server.hold("SET gtid_next = 'aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa:1'");
  t.teardown(release);
  t.strictSame(await takeMany(1), ["READ"]);
  const locks = await underLoad(root, () => takeMany(4), ["DO SLEEP(0.1 + RAND() / 5)"]);
  t.ok(locks.includes("WRITE"), "overlapping transactions keep a read lock waiting");

  t.teardown(await server.hold("BEGIN", "INSERT INTO shop.ticks VALUES ()"));
  await t.rejects(takeSnapshot(), /its long transactions/);
});

t.test("a disturbed dump fails, and the next attempt starts over", LIMIT, async (t) => {
  await runSql(
    root,
    "CREATE TABLE shop.big (id SERIAL, body LONGBLOB)",
    "INSERT INTO shop.big (body) SELECT REPEAT(RANDOM_BYTES(1000), 700) FROM shop.people LIMIT 100",
  );
  const pod = await CopyPod.start(t, { port: 14_884 });
  const reading =
    "SELECT ID id FROM information_schema.PROCESSLIST WHERE INFO LIKE '%`big`' AND INFO LIKE 'SELECT%'";
  const disturbances = [
    ["RENAME TABLE ticks TO x, tocks TO ticks, x TO tocks", /schema changed/],
    ["TRUNCATE TABLE ticks", /schema changed/],
    ["CREATE INDEX more ON log (said)", /schema changed/],
    ["KILL READER", /closed|lost|interrupted|ECONNRESET/i],
  ] as const;
  for (const [sql, error] of disturbances) {
    const failure = t.rejects(pod.copy(request), error, sql);
    await waitFor("the dump of the first table", 60_000, async () => {
      const [row] = await server.query(reading);
      if (row === undefined) return "not started";
      await runSql(root, "USE shop", sql.replace("READER", String(row.id)));
      return true;
    }, 20);
    await failure;
    t.notOk(existsSync(`${pod.root}/volume/data.restored`));
    await pod.retry();
  }

  await runSql(
    root,
    "INSERT INTO shop.big (body) SELECT REPEAT(RANDOM_BYTES(1000), 700) FROM shop.people",
    "INSERT INTO shop.exact (j) VALUES (JSON_ARRAY(1.50))",
    "SET lc_time_names = de_DE",
    "CREATE TABLE shop.aged (d DATE PRIMARY KEY, m TEXT AS (MONTHNAME(d)) STORED)",
    "INSERT INTO shop.aged (d) VALUES ('2024-05-01')",
    "GRANT INSERT ON shop.tocks TO buyer",
    "DROP TABLE shop.tocks",
    "INSTALL PLUGIN clone SONAME 'mysql_clone.so'",
    "GRANT BACKUP_ADMIN ON *.* TO mover",
    "SET GLOBAL character_set_server = latin1",
  );
  await t.rejects(pod.copy(request), /`aged`\.`m`.*allowInexact/);
  await pod.retry();
  await runSql(root, "CREATE TABLE shop.a (e ENUM('🐬') PRIMARY KEY)");
  await t.rejects(pod.copy(request), /`a`\.`e`.*CREATE TEMPORARY TABLES/);
  await runSql(root, "GRANT CREATE TEMPORARY TABLES ON *.* TO mover");
  await pod.retry();
  const before = process.resourceUsage().maxRSS;
  await pod.copy(requestFor(server, { allowInexact: true }));
  const growthMb = (process.resourceUsage().maxRSS - before) / 1024;
  t.ok(growthMb < 200, `700 MB were copied with ${growthMb} MB more memory`);
  t.strictSame(pod.report?.changedColumns, ["`shop`.`aged`.`m`"]);
  t.match(pod.report?.warnings.slice(-3), [
    /method is Dump.*latin1/,
    /changes the values/,
    /Not copied: GRANT INSERT/,
  ]);
  const sql = "CHECKSUM TABLE shop.big, shop.exact";
  t.strictSame(await (await pod.takeOver(t)).query(sql), await server.query(sql));
});
