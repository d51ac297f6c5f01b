// An import discards no row without consent, on a real group.

import { mkdirSync, writeFileSync } from "node:fs";
import { gzipSync } from "node:zlib";
import t from "tap";
import { safety } from "../safety.ts";
import { type Flags, openDumpStage } from "./dump-stage.ts";

t.setTimeout(300_000);
const LIMIT = { timeout: 120_000 };
const { exportText, folder, importFile, importText, members, mysql, progressLines, stage } =
  await openDumpStage(t, 13_940, 1);
const SHOP = { database: ["shop"] };
const REFUSAL = /^DumpError: Nothing was changed.* add --yes/;
const executed = () => mysql("SELECT @@gtid_executed");
const reset = () =>
  mysql(`DROP DATABASE IF EXISTS shop; DROP DATABASE IF EXISTS other;
    CREATE DATABASE other; CREATE TABLE other.\`表\` (id INT KEY) SELECT 1 id;
    CREATE DATABASE shop; USE shop; CREATE TABLE vacant (id INT KEY, n INT);
    CREATE TABLE t (id INT KEY, n INT) PARTITION BY RANGE (id) (PARTITION p VALUES LESS THAN (99));
    INSERT t VALUES (1, 1), (2, 2), (3, 3); CREATE VIEW v AS SELECT * FROM t;
    CREATE PROCEDURE wipe () DELETE FROM t;`);
/** The tables that the imports have listed since the last call. */
const listed = () => progressLines.splice(0).join("\n").match(/(?<=^ {2})\S+/gm)?.join() ?? "";

t.test(safety("without a terminal and --yes, no statement discards rows"), LIMIT, async (t) => {
  await reset();
  const rows: [sql: string, tables?: string, flags?: Flags][] = [
    ["DROP TABLE IF EXISTS t"],
    ["drop tables vacant, `shop` . `t`"],
    ["DROP TABLE other.`表`, t", "other.表,shop.t"],
    ["/*!40000 DROP DATABASE IF EXISTS `shop`*/"],
    ["/* first */ /*!50001 DROP SCHEMA*/ /*!50001 shop */"],
    ["TRUNCATE t"],
    ["TRUNCATE TABLE shop.t"],
    ["DELETE QUICK FROM t WHERE id > 1"],
    ["DELETE a FROM (SELECT 1 id WHERE TRUE) d JOIN t a USING (id)"],
    ["WITH d AS (SELECT 1) DELETE FROM t"],
    ["DELETE FROM v"],
    ["CREATE VIEW w AS SELECT * FROM t; DELETE FROM w"],
    ["UPDATE vacant RIGHT JOIN t USING (id) SET t.n = 0"],
    ["REPLACE INTO t VALUES (1, 0)"],
    ["INSERT t VALUES (1, 0) ON DUPLICATE KEY UPDATE n = 0"],
    ["RENAME TABLE t TO old, vacant TO t; DROP TABLE old"],
    ["ALTER TABLE t RENAME old; DROP TABLE old"],
    ["ALTER TABLE t DROP n"],
    ["ALTER TABLE t TRUNCATE PARTITION ALL"],
    ["ALTER TABLE t EXCHANGE PARTITION p WITH TABLE vacant"],
    ["DELIMITER //\nDO 1; TRUNCATE t//\nDELIMITER ;\nDO 1"],
    ["SET @s = CONCAT('DROP TABLE ', 't'); PREPARE s FROM @s; EXECUTE s"],
    ["PREPARE s FROM 'TRUNCATE other.`表`'; EXECUTE s", "other.表,shop.t"],
    ["CALL wipe()", "shop.t", { ...SHOP, "allow-inexact": true }],
    ["CREATE PROCEDURE p () TRUNCATE t; CALL p()", "shop.t", { ...SHOP, "allow-inexact": true }],
    ["USE old; DROP TABLE t", "shop.t", { rename: ["old=shop"] }],
    ["DROP DATABASE old", "shop.t", { rename: ["old=shop"] }],
  ];
  const before = await executed();
  for (const [sql, tables = "shop.t", flags = SHOP] of rows) {
    t.match(
      [await importText(`${sql};`, flags).catch(String), listed()],
      [REFUSAL, new RegExp(`^${tables}$`)],
      sql,
    );
  }
  const gbk = Buffer.from("SET NAMES gbk; DROP TABLE other.`\xb1\xed`;", "latin1");
  t.match(await importText(gbk).catch(String), REFUSAL, "a name in GBK");
  await t.rejects(importText("CREATE OR REPLACE TABLE t (id INT KEY);", SHOP), /Nothing was/);
  mkdirSync(`${folder}/parts`);
  writeFileSync(`${folder}/parts/metadata`, "Finished dump");
  writeFileSync(`${folder}/parts/shop.t-schema.sql.gz`, gzipSync("DROP TABLE t;"));
  t.match(await importFile(`${folder}/parts`).catch(String), REFUSAL, "a folder");
  t.equal(await executed(), before);
});

t.test("an import that discards no live row needs no consent", LIMIT, async (t) => {
  const rows = [
    "DROP TABLE vacant; DROP TABLE IF EXISTS absent, v; DROP VIEW v",
    "INSERT t VALUES (4, LENGTH('ON DUPLICATE KEY UPDATE; DROP TABLE t'))",
    "CREATE TABLE u (id INT KEY, t INT); REPLACE u TABLE vacant; INSERT u SELECT * FROM t; " +
    "UPDATE u SET t = 0; DELETE FROM u WHERE id IN (SELECT id FROM t); DROP TABLE u",
    "ALTER TABLE t ADD KEY k (n); ALTER TABLE t DROP KEY k, RENAME COLUMN n TO m",
    "CREATE PROCEDURE p () DELETE FROM t",
    "SET @s = 'DO 1'; PREPARE s FROM @s; EXECUTE s",
  ];
  for (const sql of rows) {
    await reset();
    t.match(await importText(`${sql};`, SHOP).catch(String), /Imported/, sql);
    t.equal(await mysql("SELECT COUNT(*) FROM shop.t WHERE id < 4"), "3");
  }
});

t.test(safety("the answer covers only the tables that were shown"), LIMIT, async (t) => {
  await reset();
  const { text } = await exportText();
  await mysql("INSERT shop.t VALUES (4, 4)");
  listed();
  const shown: string[] = [];
  const confirm = async (): Promise<boolean> => {
    shown.push(progressLines.at(-1) ?? "");
    await mysql("REPLACE shop.vacant VALUES (1, 1)");
    return shown.length === 1;
  };
  await t.rejects(importText(text, { confirm }), /Cancelled/);
  t.match(shown, [/:\n {2}shop\.t \(DROP TABLE, rows: 4\)$/, /:\n {2}shop\.vacant .* 1\)$/]);
  const counts = () => mysql("SELECT COUNT(*) FROM shop.t; SELECT COUNT(*) FROM shop.vacant");
  t.equal(await counts(), "4\n1");
  await importText(text, { confirm: () => Promise.resolve(true) });
  t.equal(await counts(), "3\n0");
  listed();
  await importText(text, { yes: true });
  t.equal(listed(), "shop.t", "--yes also shows what goes");
});

t.test(safety("a table that gets rows during the load is kept"), LIMIT, async (t) => {
  await reset();
  const gate = await members.openPrimary();
  t.teardown(() => gate.close());
  await gate.query("DO GET_LOCK('gate', 0)");
  const dump =
    "-- MySQL dump 10.13\nDO GET_LOCK('gate', 60); DROP TABLE vacant;\n-- Dump completed";
  const result = importText(dump, SHOP).catch(String);
  await stage.eventuallySome(4101, "information_schema.PROCESSLIST WHERE STATE = 'User lock'");
  await mysql("INSERT shop.vacant VALUES (1, 1)");
  await gate.query("DO RELEASE_LOCK('gate')");
  t.match(await result, /shop\.vacant has got rows since the check/);
  t.equal(await mysql("SELECT COUNT(*) FROM shop.vacant"), "1");
});
