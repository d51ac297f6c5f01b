import t from "tap";
import { type RewriteOptions, Rewriter } from "../../../../../src/mysql/dump/rewrite/rewriter.ts";
import { SqlText } from "../../../../../src/mysql/dump/sql-text.ts";

type State = Partial<RewriteOptions> & { currentDatabase?: string | undefined };

const TARGET = {
  ...{ maxAllowedPacket: 2 ** 20, transactionLimit: 0, restrictsForeignKeys: true },
  ...{ isMultiPrimary: false, trustsFunctions: false, ignoresCase: false },
  accounts: new Set(["app@%", "root@localhost"]),
  ...{ readOnlyDatabases: new Set<string>(), plugins: new Set<string>(), routineGrants: [] },
  databases: new Set(["shop"]),
  tables: new Map([["shop.live", { database: "shop", name: "live", kind: "TABLE" } as const]]),
};
const REPLACING = { missingDefiner: { replacement: "a`@b@%" } };
const RENAMING = { renames: new Map([["shop", "copy"]]) };
const KEYED = "CREATE TABLE t (id INT PRIMARY KEY";

function decide(text: string, state: State = {}) {
  const rewriter = new Rewriter(TARGET, { missingDefiner: "refuse", ...state });
  const push = (sql: string) =>
    rewriter.push({ kind: "statement", sql: new SqlText(sql), place: "line 1" });
  const { currentDatabase } = { currentDatabase: "shop", ...state };
  if (currentDatabase !== undefined) push(`USE ${currentDatabase}`);
  const earlier = rewriter.notes.describe();
  const step = push(text).at(-1);
  const [refusal] = rewriter.obstacles.describe();
  const sql = step && "sql" in step && !refusal ? step.sql.text : undefined;
  return { sql, refusal, notes: rewriter.notes.describe().filter((one) => !earlier.includes(one)) };
}

t.test("import runs ordinary statements unchanged", async (t) => {
  const rows: [sql: string, state?: State][] = [
    ["INSERT INTO t VALUES ('SET sql_log_bin=0', 'ENGINE=MyISAM', 'mysql.user')"],
    ["INSERT INTO `mysql` VALUES (1)"],
    ["INSERT INTO shop.t VALUES (1)", { currentDatabase: "mysql" }],
    ["SET @MYSQLDUMP_TEMP_LOG_BIN = @@SESSION.SQL_LOG_BIN"],
    ["SET @sql_log_bin = IF(1, 2, 3), @a = 'x, sql_log_bin = 0'"],
    ["/*!40101 SET NAMES latin1 */", { currentDatabase: "mysql" }],
    ["UNLOCK TABLES", { currentDatabase: "mysql" }],
    [`${KEYED}, engine TEXT COMMENT 'ENGINE=MyISAM', text CHAR(1) DEFAULT 'a')`],
    [`${KEYED}, a TEXT, b CHAR(1) DEFAULT 'a', c TEXT DEFAULT ('a'))`],
    ["CREATE TABLE t LIKE u"],
    ["ALTER TABLE t ADD PRIMARY KEY (id)"],
    ["ALTER TABLE keyless ADD KEY (id), AUTO_INCREMENT=3"],
    ["CREATE DEFINER='root'@'LocalHost' PROCEDURE p() BEGIN SET sql_log_bin=0; END"],
    ["CREATE DEFINER=CURRENT_USER VIEW v AS SELECT * FROM mysql.user WHERE definer = a"],
    ["CREATE DEFINER=app EVENT e ON SCHEDULE EVERY 1 DAY DO DO 1"],
    ["USE shop", { database: "shop" }],
  ];
  for (const [sql, state] of rows) {
    const verdict = decide(sql, state);
    t.strictSame([verdict.sql, verdict.notes], [sql, []], sql);
  }
});

t.test("import skips statements about replication, accounts and system databases", async (t) => {
  const rows: [sql: string, note: RegExp, state?: State][] = [
    ["SET @@SESSION.SQL_LOG_BIN= 0", /SQL_LOG_BIN/],
    ["/*!32316 set session `sql_log_bin` := OFF */", /SQL_LOG_BIN/],
    ["SET @@GLOBAL.GTID_PURGED=/*!80000 '+'*/ 'a:1,\nb:2'", /GTIDs/],
    ["SET GLOBAL gtid_slave_pos='0-1-2'", /GTIDs/],
    ["/*!50606 SET GLOBAL INNODB_STATS_AUTO_RECALC=OFF */", /server-wide/],
    ["SET GLOBAL a = 1, b = 2", /server-wide/],
    ["SET innodb_strict_mode = 0", /innodb_strict_mode/],
    ["CHANGE MASTER TO MASTER_LOG_POS=4", /replication/],
    ["/*! FLUSH PRIVILEGES */", /administration/],
    ["DROP USER mysqlagent", /accounts/],
    ["GRANT ALL ON *.* TO a", /accounts/],
    ["/*!40000 DROP DATABASE IF EXISTS `mysql`*/", /system database mysql, including/],
    ["USE mysql_innodb_cluster_metadata", /system database/],
    ["DROP TABLE IF EXISTS `user`", /system database/, { currentDatabase: "mysql" }],
    ["INSERT IGNORE INTO `mysql` . `user` VALUES (1)", /system database/],
    ["TRUNCATE TABLE mysql.db", /system database/],
    ["CREATE DEFINER=a VIEW sys.v AS SELECT 1", /system database sys/],
  ];
  for (const [sql, note, state] of rows) {
    const verdict = decide(sql, state);
    t.match(
      [verdict.sql ?? verdict.refusal ?? "skipped", ...verdict.notes],
      [/^skipped$/, note],
      sql,
    );
  }
});

t.test("import rewrites incompatible statements, and notes each change", async (t) => {
  const rows: [sql: string, expected: string, state?: State][] = [
    [
      "/*!50001 SET @a=@@AUTOCOMMIT, @@sql_log_bin=0, b=f(1, 2) */",
      "SET @a=@@AUTOCOMMIT,b=f(1, 2)",
    ],
    ...["REPLICA", "SLAVE"].map((word): [string, string] => [
      `/*!50001 CREATE*/ /*!50001 EVENT e ON SCHEDULE AT 1 DISABLE ON ${word} DO DO 'DISABLE ON SLAVE' */`,
      "/*!50001 CREATE*/ /*!50001 EVENT e ON SCHEDULE AT 1 DISABLE DO DO 'DISABLE ON SLAVE' */",
    ]),
    ["SET sql_mode = 'A,NO_AUTO_CREATE_USER,B'", "SET sql_mode = 'A,B'"],
    [
      "SET NAMES utf8mb4 COLLATE utf8mb4_uca1400_as_cs",
      "SET NAMES utf8mb4 COLLATE utf8mb4_0900_as_cs",
    ],
    [
      "CREATE DATABASE a /*!40100 COLLATE utf8mb3_uca1400_ai_ci */",
      "CREATE DATABASE a /*!40100 COLLATE utf8mb3_unicode_520_ci */",
    ],
    [`${KEYED}) ENGINE=MyISAM ROW_FORMAT=FIXED`, `${KEYED}) ENGINE=InnoDB`],
    [`${KEYED}) DATA DIRECTORY='/a'`, `${KEYED})`],
    [`${KEYED}) ENGINE = Aria PAGE_CHECKSUM=1`, `${KEYED}) ENGINE=InnoDB`],
    [`${KEYED}, a text NOT NULL DEFAULT 'it''s')`, `${KEYED}, a text NOT NULL DEFAULT ('it''s'))`],
    [
      "CREATE TABLE t (a DECIMAL(4,2), `i``d` INT(11) AUTO_INCREMENT, KEY (`i``d`))",
      "CREATE TABLE t (PRIMARY KEY (`i``d`), a DECIMAL(4,2), `i``d` INT(11) AUTO_INCREMENT, KEY (`i``d`))",
    ],
    [
      "/*!50003 CREATE*/ /*!50017 DEFINER=`x`@`y`*/ /*!50003 TRIGGER t */",
      "/*!50003 CREATE*/ /*!50017 DEFINER=`a``@b`@`%`*/ /*!50003 TRIGGER t */",
      REPLACING,
    ],
    [
      "CREATE DEFINER=x@10.0.0.1 VIEW v AS SELECT 1",
      "CREATE DEFINER=`a``@b`@`%` VIEW v AS SELECT 1",
      REPLACING,
    ],
  ];
  for (const [sql, expected, state] of rows) {
    const verdict = decide(sql, state);
    t.strictSame([verdict.sql, verdict.notes.length > 0], [expected, true], sql);
  }
});

t.test("import refuses statements that it cannot convert", async (t) => {
  const rows: [sql: string, refusal: RegExp, state?: State][] = [
    ["DROP TABLE t", /--database/, { currentDatabase: undefined }],
    ["USE other", /--rename other=shop/, { database: "shop" }],
    ["USE other", /also changes the database other/, RENAMING],
    ["PREPARE s FROM 'DROP TABLE `shop`.t'", /Dynamic SQL/, RENAMING],
    ["CALL run('DROP TABLE shop.t')", /Dynamic SQL/, RENAMING],
    ["SET @db = 'shop'", /Dynamic SQL/, RENAMING],
    ["CREATE PROCEDURE p () CALL run('DELETE FROM shop.t')", /Dynamic SQL/, RENAMING],
    ["CALL p()", /--allow-inexact/, { isStrict: true }],
    ["LOAD DATA LOCAL INFILE 'a' INTO TABLE t", /LOAD DATA/],
    [`${KEYED}) ENGINE=FEDERATED`, /shop\.t uses the engine FEDERATED/],
    ["CREATE TABLE t (a INT) /*!50100 PARTITION BY HASH (a) */", /partitioned table shop\.t/],
    ["CREATE ALGORITHM=MERGE DEFINER=`App`@`%` VIEW v AS SELECT 1", /App@% does not exist/],
  ];
  for (const [sql, refusal, state] of rows) {
    const verdict = decide(sql, state);
    t.match([verdict.sql ?? "refused", verdict.refusal], [/^refused$/, refusal], sql);
  }
});

t.test("a rename warns of SQL whose text the dump does not show", async (t) => {
  const rows: [body: string, warns: boolean, state?: State][] = [
    ["SELECT job INTO @s FROM jobs; PREPARE s FROM @s; EXECUTE s", true, RENAMING],
    ["prepare`a b`from@s", true, RENAMING],
    ["CALL sys.execute_prepared_stmt(job)", true, RENAMING],
    ["PREPARE s FROM 'DELETE FROM t'", false, RENAMING],
    ["SELECT 'PREPARE s FROM @s'", false, RENAMING],
    ["PREPARE s FROM @s", false],
  ];
  for (const [body, warns, state] of rows) {
    const { notes, refusal } = decide(`CREATE PROCEDURE p () BEGIN ${body}; END`, state);
    const hasWarning = notes.some((note) => /^Warning: SQL that is built at run time/.test(note));
    t.strictSame([hasWarning, refusal], [warns, undefined], body);
  }
});

t.test("a rename changes the database's name, and no table, alias or string", async (t) => {
  const rows = [
    "DROP DATABASE IF EXISTS $",
    "INSERT INTO $ . t VALUES ('shop.t', 1.5)",
    "SELECT a, shop.live, EXTRACT(DAY FROM shop.d), REPLACE(shop.a), shop.b FROM (shop, $.t), $.u",
    "INSERT $.shop VALUES (1) ON DUPLICATE KEY UPDATE shop.a = 1, shop.b = 2",
    "CREATE TRIGGER $.r AFTER DELETE ON $.shop FOR EACH ROW UPDATE $.shop SET shop.shop = 1",
    "DROP TABLE $.a, $.b",
    `${KEYED}, FOREIGN KEY (id) REFERENCES $.p (id))`,
    "CREATE VIEW v AS SELECT shop.id, $.shop.id, $.f(1), @shop.a FROM $.shop JOIN $.t ON shop.id",
    "UPDATE t shop, $.live SET shop.a = 1",
  ];
  for (const row of rows) {
    t.equal(decide(row.replaceAll("$", "shop"), RENAMING).sql, row.replaceAll("$", "`copy`"));
  }
});
