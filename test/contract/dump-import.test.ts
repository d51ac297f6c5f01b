// What an import makes of ordinary files, on a real group. e2e/import.test.ts covers kubectl.

import { mkdirSync, writeFileSync } from "node:fs";
import { gzipSync } from "node:zlib";
import t from "tap";
import type { ImportFlags } from "../../src/plugin/dump/import.ts";
import * as forms from "../e2e/dump-forms.ts";
import { safety } from "../safety.ts";
import { openDumpStage } from "./dump-stage.ts";

t.setTimeout(600_000);
const {
  backUp,
  exportText,
  restore,
  folder,
  importFile,
  importText,
  members,
  mysql,
  progressLines,
  stage,
} = await openDumpStage(t, 13_950, 2);
const SHOP = { database: ["shop"] };
const ITEM = "CREATE TABLE t (id INT PRIMARY KEY, name VARCHAR(4));";
const KEY =
  "SELECT GROUP_CONCAT(COLUMN_NAME ORDER BY ORDINAL_POSITION) FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = 'shop' AND COLUMN_KEY = 'PRI';";
const NO_ADDED_KEY = /^(?![^]*my_row_id)/;
const reset = () => mysql("DROP DATABASE IF EXISTS shop");
const executed = () => mysql("SELECT @@gtid_executed");
/** Reads from the secondary without waiting, because an import has waited for it. */
const read = async (sql: string) =>
  (await mysql(`USE shop; ${sql}`, `-P${stage.server(4102).port}`)).replaceAll("\t", " ")
    .replaceAll("\n", "|");

type Case = { sql: string; rows: string; query?: string; report?: RegExp; flags?: ImportFlags };

const CASES: Record<string, Case> = {
  "--database keeps the file's collation": {
    sql: `SELECT 'start'; CREATE DATABASE IF NOT EXISTS shop COLLATE utf8mb4_bin; USE shop;
      CREATE TABLE t (name VARCHAR(9) PRIMARY KEY); REPLACE INTO t VALUES ('ab'), ('AB');`,
    rows: "AB|ab",
  },
  "--database with a plain CREATE DATABASE": {
    sql: `DROP DATABASE IF EXISTS shop; CREATE DATABASE shop; ${ITEM} INSERT t VALUES (1, 'a');`,
    rows: "1 a",
  },
  "a transaction in a DELIMITER block": {
    sql:
      `${ITEM}\nDELIMITER //\nSTART TRANSACTION; INSERT t VALUES (1, 'a'); INSERT t VALUES (2, 'b'); COMMIT//`,
    rows: "1 a|2 b",
  },
  "skipped statements around a program in a DELIMITER block": {
    sql: `${ITEM}\nDELIMITER //\nSET GLOBAL max_connections = 7;
      CREATE PROCEDURE p () BEGIN IF 1 THEN INSERT t VALUES (1, 'a'); END IF; SELECT 1; END;
      SET sql_log_bin = 0; CALL p()//`,
    flags: { "allow-inexact": true },
    rows: "1 a",
    report: /server-wide.*line 3[^]*SQL_LOG_BIN.*line 5/,
  },
  "AUTO_INCREMENT in a unique key": {
    sql:
      "CREATE TABLE t (id INT NOT NULL AUTO_INCREMENT, v INT NOT NULL, UNIQUE (id, v)); REPLACE t VALUES (1, 1), (1, 2); INSERT t VALUES (1, 3);",
    rows: "1 1|1 2|1 3",
    report: NO_ADDED_KEY,
  },
  "AUTO_INCREMENT without a unique key": {
    sql: "CREATE TABLE t (id INT AUTO_INCREMENT, KEY (id)); INSERT t VALUES (1), (NULL);",
    rows: "1|2",
    report: /AUTO_INCREMENT column of shop\.t its primary key/,
  },
  "AUTO_INCREMENT added later": {
    sql:
      "CREATE TABLE t (id INT NOT NULL, KEY (id)); INSERT t VALUES (1); ALTER TABLE t MODIFY id INT NOT NULL AUTO_INCREMENT;",
    query: KEY,
    rows: "id",
    report: /AUTO_INCREMENT column of shop\.t its primary key/,
  },
  "a partitioned table without a key": {
    sql:
      "CREATE TABLE t (id INT NOT NULL) PARTITION BY HASH (id) PARTITIONS 2; REPLACE t VALUES (1), (1);",
    rows: "1|1",
    report: /my_row_id to shop\.t\./,
  },
  "an emoji in an ENUM of a table without a key": {
    sql: Buffer.from("CREATE TABLE t (e ENUM('👍') DEFAULT '👍'); INSERT t VALUES ();").toString(
      "latin1",
    ),
    rows: "👍",
  },
  "a backslash at the end of a line": {
    sql: "CREATE TABLE t (id INT KEY, \\\n name TEXT);\nINSERT t \\\r\n VALUES (1, 'o\\\nne');",
    rows: "1 o|ne",
  },
  "a stored function with the name of a removed one": {
    sql: `${ITEM} CREATE TRIGGER h BEFORE INSERT ON t FOR EACH ROW SET NEW.name = ENCODE(1);
      CREATE FUNCTION encode (n INT) RETURNS INT NO SQL RETURN n + 1; INSERT t VALUES (1, '');`,
    rows: "1 2",
  },
  "no final semicolon": {
    sql: `${ITEM} INSERT t VALUES (1, 'a')`,
    rows: "1 a",
    report: /Warning: .* may be cut/,
  },
  "mysqldump 10.9": { sql: `-- MySQL dump 10.9\n${ITEM} INSERT t VALUES (1, 'a');`, rows: "1 a" },
  "phpMyAdmin 3.3": {
    sql:
      `/*!40101 SET @OLD_COLLATION_CONNECTION=@@COLLATION_CONNECTION */; ${ITEM} INSERT t VALUES (1, 'a');`,
    flags: { "allow-incomplete": true },
    rows: "1 a",
  },
  "GBK": {
    sql: `SET NAMES gbk; ${ITEM} INSERT t VALUES (1, '\x95\x5c'); INSERT t VALUES (2, '\\'');`,
    rows: "1 昞|2 '",
  },
  "MariaDB's defaults, types and collations": {
    sql:
      `CREATE TABLE t (id uuid PRIMARY KEY DEFAULT uuid(), a date NOT NULL DEFAULT current_timestamp(),
        b date DEFAULT curdate(), c text DEFAULT 'it''s', d inet6) COLLATE='utf8mb4_uca1400_ai_ci';
      SET timestamp = 1000000000; INSERT t (d) VALUES ('::1');`,
    query: "SELECT LENGTH(id), a, b, c, d, COLLATION(c) FROM t",
    rows: "36 2001-09-09 2001-09-09 it's ::1 utf8mb4_0900_ai_ci",
  },
  "MariaDB's repeated constraint names": {
    sql: ["t", "u"].map((name) =>
      `CREATE TABLE ${name} (id INT PRIMARY KEY, CONSTRAINT \`CONSTRAINT_1\` CHECK (id > 0));`
    ).join(""),
    query:
      "SELECT CONSTRAINT_NAME FROM information_schema.CHECK_CONSTRAINTS WHERE CONSTRAINT_SCHEMA = 'shop' ORDER BY 1",
    rows: "CONSTRAINT_1|u_chk_1",
  },
  "MariaDB's values for generated columns": {
    sql:
      "CREATE TABLE t (id INT PRIMARY KEY, g INT AS (id * 2) STORED, s TEXT); INSERT t VALUES (1,2,'),('),\n(2,4,NULL); INSERT t (`g`, id) VALUES (6, 3);",
    rows: "1 2 ),(|2 4 NULL|3 6 NULL",
  },
  ...Object.fromEntries(
    Object.entries({
      "beside a unique key":
        "(id INT NOT NULL, c INT NOT NULL UNIQUE); INSERT t VALUES (1, 1); ALTER TABLE t ADD PRIMARY KEY (id)",
      "as a new column":
        "(c INT); INSERT t VALUES (5); ALTER TABLE t ADD id INT AUTO_INCREMENT PRIMARY KEY FIRST",
      "after CREATE TABLE with SELECT": "SELECT 1 id; ALTER TABLE t ADD PRIMARY KEY (id)",
      "in a partitioned table":
        "(id INT NOT NULL) PARTITION BY HASH (id) PARTITIONS 2; INSERT t VALUES (1); ALTER TABLE t ADD PRIMARY KEY (id)",
      "in place of another":
        "(id INT, c INT PRIMARY KEY); INSERT t VALUES (1, 5); ALTER TABLE t DROP PRIMARY KEY; ALTER TABLE t ADD PRIMARY KEY (id)",
      "as SERIAL": "(id SERIAL, c INT); INSERT t (c) VALUES (5)",
    }).map((
      [name, rest],
    ) => [`a key ${name}`, {
      sql: `CREATE TABLE t ${rest};`,
      query: `${KEY} SELECT id FROM t`,
      rows: "id|1",
      report: NO_ADDED_KEY,
    }]),
  ),
  "MyISAM's counter in each group": {
    sql:
      "CREATE TABLE t (a INT, b INT AUTO_INCREMENT, PRIMARY KEY (a, b)) ENGINE=MyISAM; INSERT t VALUES (1, 1), (1, 2), (2, 1);",
    query: "SELECT * FROM t ORDER BY a, b",
    rows: "1 1|1 2|2 1",
    report: /Warning: added an index/,
  },
  "other ways to choose MyISAM": {
    sql:
      `SET default_storage_engine = MyISAM; ${ITEM} CREATE TABLE u (engine INT PRIMARY KEY) ENGINE MyISAM; ALTER TABLE u ENGINE 'MyISAM';`,
    query: "SELECT ENGINE FROM information_schema.TABLES WHERE TABLE_SCHEMA = 'shop'",
    rows: "InnoDB|InnoDB",
  },
  "a foreign key that MyISAM ignores": {
    sql: `CREATE TABLE p (id INT PRIMARY KEY) ENGINE=MyISAM;
      CREATE TABLE t (id INT PRIMARY KEY, FOREIGN KEY (id) REFERENCES p (id)) ENGINE=MyISAM; INSERT IGNORE t VALUES (1);`,
    rows: "1",
  },
  "commands of the client": {
    sql: `USE shop\n${ITEM}\nsource rows.sql\nsource rows.sql ;\nSELECT 1\\G\nexit\nDROP TABLE t;`,
    rows: "1 a|2 a",
  },
  "an empty string for a number": {
    sql: `SET sql_mode = ''; ${ITEM} INSERT t VALUES ('', 'a');`,
    flags: { "allow-inexact": true },
    rows: "0 a",
    report:
      /Warning: the server changed values in shop\.t: Incorrect integer value for column 'id'/,
  },
  "ROLLBACK, and functions about the previous statement": {
    sql:
      `${ITEM} BEGIN; INSERT t VALUES (7, 'a'); ROLLBACK; INSERT t VALUES (5, 'b'); INSERT t VALUES (ROW_COUNT(), 'c');`,
    rows: "1 c|5 b",
  },
};

t.test(safety("an import gives the plain client's rows"), { timeout: 300_000 }, async (t) => {
  writeFileSync(`${folder}/rows.sql`, "INSERT t SELECT COUNT(*) + 1, 'a' FROM t;");
  for (
    const [name, { flags, query = "SELECT * FROM t", report = /^/, rows, sql }] of Object.entries(
      CASES,
    )
  ) {
    await reset();
    const output = await importText(Buffer.from(sql, "latin1"), { ...SHOP, ...flags }).catch(
      String,
    );
    if (!t.match([output, output], [/confirmed on main-0, main-1/, report], name)) continue;
    t.equal(await read(query), rows, `${name}: rows`);
  }
});

t.test(
  "values that are not UTF-8 fail with a remedy that works",
  { timeout: 120_000 },
  async (t) => {
    const sql = `${ITEM} INSERT t VALUES (1, '\xfc');`;
    await reset();
    await t.rejects(importText(Buffer.from(sql, "latin1"), SHOP), /not UTF-8.*SET NAMES latin1/);
    await reset();
    await importText(Buffer.from(`SET NAMES latin1; ${sql}`, "latin1"), SHOP);
    t.equal(await read("SELECT HEX(name) FROM t"), "C3BC");
  },
);

t.test(
  "definitions that are not UTF-8 are refused before the load",
  { timeout: 120_000 },
  async (t) => {
    const run = async (sql: string) => {
      await reset();
      return await importText(Buffer.from(sql, "latin1"), SHOP).catch(String);
    };
    const label = "CREATE TABLE t (id INT PRIMARY KEY, c ENUM('\xfc')); INSERT t VALUES (1, 1);";
    const definitions = [
      label,
      "CREATE VIEW t AS SELECT '\xfc' c;",
      "CREATE TABLE t (id INT PRIMARY KEY) COMMENT '\xfc';",
      `${ITEM} ALTER TABLE t ADD c ENUM("\xfc");`,
      `SET @old = @@character_set_client; SET NAMES latin1; SET character_set_client = @old; ${label}`,
    ];
    for (const sql of definitions) {
      t.match(await run(sql), /shop\.t has text that is not UTF-8[^]*Nothing was imported/, sql);
    }
    await run(`SET NAMES latin1; ${label}`);
    t.equal(await read("SELECT HEX(c) FROM t"), "C3BC");
    await run(`CREATE TABLE t (id INT PRIMARY KEY, /* \xfc */ b VARBINARY(1) DEFAULT '\xfc',
    c CHAR(1) DEFAULT _latin1'\xfc'); INSERT t (id) VALUES (1);`);
    t.equal(await read("SELECT HEX(b), HEX(c) FROM t"), "FC C3BC");
  },
);

t.test("the formats of other tools give the same rows", { timeout: 120_000 }, async (t) => {
  for (const sql of forms.LEGACY_SOURCE) await stage.server(4101).query(sql);
  const expected = await mysql(forms.LEGACY_CONTENT.join(";"));
  for (const name of ["MYSQL_5_7", "MARIADB", "PHPMYADMIN", "ADMINER"] as const) {
    await mysql("DROP DATABASE legacy");
    await importText(forms[name], { database: ["legacy"], definer: "root" });
    t.equal(await mysql(forms.LEGACY_CONTENT.join(";")), expected, name);
  }
  await reset();
  mkdirSync(`${folder}/mydumper`);
  const files = {
    "metadata": "Finished dump",
    "shop-schema-create.sql": "CREATE DATABASE shop;",
    "shop.t-schema-triggers.sql":
      "CREATE TRIGGER r BEFORE INSERT ON t FOR EACH ROW BEGIN SET NEW.name = 'no'; \nEND;\n",
    "shop.t-schema.sql": ITEM,
    "shop.t.00000.sql.gz": gzipSync(
      '/*!40101 SET NAMES binary*/;\nINSERT INTO t VALUES (1,"é");\n',
    ),
  };
  for (const [name, content] of Object.entries(files)) {
    writeFileSync(`${folder}/mydumper/${name}`, content);
  }
  await importFile(`${folder}/mydumper`);
  t.equal(await read("SELECT * FROM t"), "1 é", "mydumper");
});

t.test(safety("the check lists every obstacle, and writes nothing"), async (t) => {
  const obstacles: [string, RegExp][] = [
    [
      "CREATE TABLE a (id INT PRIMARY KEY, name TEXT, UNIQUE (name) USING HASH)",
      /shop\.a .* 1170.* VARCHAR/,
    ],
    [
      "CREATE TABLE k (id INT AUTO_INCREMENT, KEY (id)); REPLACE k VALUES (1), (1)",
      /shop\.k has no key/,
    ],
    ["CREATE TABLE k (id INT PRIMARY KEY)", /shop\.k exists/],
    ["INSERT t VALUES (1)", /does not create the table shop\.t/],
    ["CREATE TABLE e (a INT) ENCRYPTION='Y'", /no keyring/],
    ["CREATE TABLE g (a TEXT, FULLTEXT (a) WITH PARSER mecab)", /parser mecab/],
    [
      "CREATE TABLE h (a INT CHECK (a > 0), FOREIGN KEY (a) REFERENCES k (id) ON DELETE SET NULL)",
      /CHECK on shop\.h\.a/,
    ],
    ["CREATE SEQUENCE s", /1064/],
    ["CREATE TABLE b (id INT PRIMARY KEY) WITH SYSTEM VERSIONING", /shop\.b .* 1064/],
    ["CREATE TABLE c (id INT PRIMARY KEY) COLLATE utf8mb4_nopad_bin", /1273/],
    ["CREATE TABLE d (id INT PRIMARY KEY, e ENUM('?') DEFAULT 0xF09F918D)", /1067/],
    ["CREATE FUNCTION f () RETURNS INT RETURN 1", /log_bin_trust_function_creators/],
    ["CREATE DEFINER = gone VIEW v AS SELECT 1", /gone@% does not exist/],
    ["SET time_zone = 'No/Where'", /1298/],
    ["PREPARE s FROM 'SET sql_log_bin = 0'", /Dynamic SQL/],
    [
      `SET innodb_strict_mode = 0; CREATE TABLE w (${
        Array.from({ length: 30 }, (_, at) => `c${at} TEXT`)
      }) CHARSET utf8mb4 ROW_FORMAT=COMPACT`,
      /1118/,
    ],
    [
      "CREATE TABLE p (a INT, b INT, KEY (a), FOREIGN KEY (b) REFERENCES p (a))",
      /unique key on shop\.p \(a\)/,
    ],
  ];
  const before = await executed();
  const script = ["DROP TABLE t", ...obstacles.map(([sql]) => sql), ""].join(";\n");
  const lines = (await importText(script, SHOP).catch(String)).split("\n");
  t.match(lines, [
    ...obstacles.map(([, message], at) => new RegExp(`${message.source}.*line ${at + 2}\\)`)),
    "Nothing was imported.",
  ]);
  await t.rejects(
    importText("-- HeidiSQL Version: 12.6\nDROP TABLE t;", SHOP),
    /truncated.*--allow-incomplete/,
  );
  await t.rejects(importText("DROP TABLE shop.t; USE missing;"), /add --database missing/);
  await t.rejects(importText("DROP TABLE shop.t;", { definer: "absent" }), /absent@%/);
  t.equal(await executed(), before);
});

t.test(safety("a small transaction stays whole, and a large one is split"), async (t) => {
  await reset();
  const failing =
    `${ITEM} INSERT t VALUES (1, 'a');\nBEGIN;\nDELETE FROM t;\nINSERT t VALUES (2, 'b'), (2, 'b');\nCOMMIT;`;
  await t.rejects(importText(failing, SHOP), /line 4: error 1062/);
  t.equal(await mysql("SELECT id FROM shop.t"), "1");
  await mysql("SET GLOBAL group_replication_transaction_size_limit = 100000");
  t.teardown(() => mysql("SET GLOBAL group_replication_transaction_size_limit = DEFAULT"));
  const rows = Array.from({ length: 3000 }, (_, id) => `INSERT t VALUES (${id}, 'a');`).join("\n");
  for (const start of ["BEGIN", "SET autocommit = 0; LOCK TABLES t WRITE"]) {
    t.match(
      await importText(`TRUNCATE t; ${start}; ${rows} COMMIT;`, { ...SHOP, yes: true }),
      /Committed a transaction early/,
    );
    t.equal(await read("SELECT COUNT(*) FROM t"), "3000");
  }
  await t.rejects(importText(`BEGIN; ${rows} ROLLBACK;`, SHOP), /ROLLBACK cannot work.*\nNothing/);
});

t.test("an import that leaves a table without a key fails", async (t) => {
  await reset();
  await t.rejects(
    importText(`${ITEM} ALTER TABLE t DROP PRIMARY KEY;`, SHOP),
    /shop\.t takes no writes/,
  );
});

t.test("an import fails when MySQL changes or skips a value", async (t) => {
  for (const values of ["(1, 'too long', 1)", "(1, 'a', 1.25)", "(1, 'a', 1), (1, 'b', 1)"]) {
    await reset();
    const sql =
      `SET sql_notes = 0; CREATE TABLE t (id INT PRIMARY KEY, a CHAR(1), b DECIMAL(2, 1));\nINSERT IGNORE t VALUES ${values};`;
    await t.rejects(
      importText(sql, SHOP),
      /line 2: the server (changed|skipped) .* --allow-inexact/,
      values,
    );
    await reset();
    t.match(await importText(sql, { ...SHOP, "allow-inexact": true }), /Warning: the server/);
  }
  await t.rejects(importText("CALL p();", SHOP), /--allow-inexact.*\nNothing was imported/);
});

t.test(safety("a warning fails an import only if a value has changed"), async (t) => {
  const table = `SET sql_mode = 'NO_ZERO_DATE,NO_ZERO_IN_DATE'; DROP TABLE IF EXISTS t;
    CREATE TABLE t (id INT(11) ZEROFILL KEY, e ENUM('a'), f FLOAT(7, 2),
      d DATETIME NOT NULL DEFAULT '0000-00-00 00:00:00') CHARSET utf8;`;
  const many = Array.from({ length: 2000 }, (_, id) => `(${id + 9}, '')`);
  const rows: [sql: string, stored?: string][] = [
    ["INSERT t VALUES (1, '', 1, '0000-00-00 00:00:00')", " 0000-00-00 00:00:00"],
    [
      "INSERT t (d, e, id) VALUES ('0000-00-00', 'a', 1)",
      "a 0000-00-00 00:00:00",
    ],
    [
      "SET sql_mode = DEFAULT; INSERT IGNORE t VALUE (1, '', 1, '0000-00-00')",
      " 0000-00-00 00:00:00",
    ],
    [`INSERT t (id, e) VALUES ${many}`, " 0000-00-00 00:00:00"],
    [`INSERT t (id, e) VALUES ${many}, (1, 'b')`],
    ["INSERT t VALUES (1, '', '', NOW())"],
    ["INSERT t VALUES (1, 'a', 1, '0000-00-00'), (2, 'a', 1, '2020-00-10')"],
    ["CREATE TABLE u (a CHAR(1)) SELECT 'long' a"],
  ];
  for (const [sql, stored] of rows) {
    await reset();
    const output = await importText(`${table} ${sql};`, SHOP).catch(String);
    t.match(
      output,
      stored ? /^(?![^]*Warning)[^]*Imported/ : /the server changed/,
      sql.slice(0, 70),
    );
    if (stored) t.equal(await read("SELECT DISTINCT e, d FROM t"), stored);
  }
});

t.test("an import refuses removed functions, and a Restore warns", async (t) => {
  await reset();
  const before = await executed();
  const trigger = (call: string) =>
    `${ITEM}\nCREATE TRIGGER h BEFORE INSERT ON t FOR EACH ROW SET NEW.name = ${call};`;
  await t.rejects(importText(trigger("AsText(1)"), SHOP), /shop.h uses ASTEXT\(\).*ST_ \(line 2/);
  t.equal(await executed(), before);
  const hasMd5 = await mysql("DO MD5(1)").then(() => true, () => false);
  const column = "CREATE TABLE t (id INT KEY, h BINARY(16) AS (UNHEX(MD5(id))) VIRTUAL);";
  for (const sql of [trigger("MD5(NEW.id)"), column, `${ITEM} INSERT t VALUES (1, md5(NULL));`]) {
    const refusal =
      /uses MD5\(\), which this MySQL version lacks; use SHA2[^]*Nothing was imported/;
    t.match(await importText(sql, SHOP).catch(String), hasMd5 ? /Imported/ : refusal);
    await reset();
  }
  await mysql(`CREATE DATABASE shop; USE shop; ${trigger("ENCODE(1)")}`);
  await backUp();
  t.match(JSON.stringify(await restore()), /shop.h uses ENCODE/);
  await mysql("CREATE FUNCTION shop.encode (n INT) RETURNS INT NO SQL RETURN n + 1");
  await importText("INSERT t VALUES (ENCODE(4), '');", SHOP);
  t.equal(await read("TABLE t"), "5 2", "the Cluster's own function is no obstacle");
});

t.test("export --table dumps only the named tables, with their triggers", async (t) => {
  await reset();
  await mysql(`CREATE DATABASE other; USE other; ${ITEM} CREATE DATABASE shop; USE shop; ${ITEM}
    CREATE TABLE u (id INT KEY, FOREIGN KEY (id) REFERENCES t (id) ON DELETE CASCADE);
    INSERT t VALUES (1, 'a'); INSERT u VALUES (1); CREATE VIEW v AS TABLE t;
    CREATE TRIGGER of_t BEFORE INSERT ON t FOR EACH ROW SET NEW.name = 'new';
    CREATE TRIGGER t BEFORE INSERT ON u FOR EACH ROW DO 1; CREATE PROCEDURE t () DO 1;`);
  const { report, text } = await exportText({ table: ["t", "shop.t"] });
  t.match(report, /^Exported shop.t to /);
  t.notMatch(String(text), /`[uv]`|ON u|PROCEDURE|ALTER DATABASE/);
  await mysql("UPDATE shop.t SET name = 'b'");
  t.match(await importText(text, { yes: true }), /match their checksums: 1/);
  t.equal(await read("TABLE t; TABLE u"), "1 a|1");
  t.match(await read("SHOW TRIGGERS"), /of_t/);
  const named = (...table: string[]) => exportText({ database: undefined, table });
  t.match((await named("u", "v", "other.t")).report, /^Exported shop.u, shop.v, other.t to /);
  await t.rejects(named("t"), /both other and shop have a table t; use --table DATABASE.TABLE/);
  await t.rejects(named("mysql.user"), /there is no table mysql.user in /);
});

t.test(safety("an interrupted import stops on the server, and none runs beside it"), async (t) => {
  await reset();
  const script =
    `DROP TABLE IF EXISTS t; ${ITEM} INSERT t VALUES (BENCHMARK(1e12, SHA2('a', 256)), 'a'); INSERT t VALUES (2, 'b');`;
  const running = "information_schema.PROCESSLIST WHERE INFO LIKE 'INSERT t%'";
  const controller = new AbortController();
  const first = importText(script, SHOP, controller.signal).catch(String);
  await stage.eventuallySome(4101, running);
  await t.rejects(importText(script, SHOP), /being loaded already/);
  controller.abort();
  t.match(await first, /the load was interrupted\n/);
  t.equal(await mysql(`SELECT COUNT(*) FROM ${running}; SELECT COUNT(*) FROM shop.t`), "0\n0");
});

t.test("a large import warns if the group's memory use has no bound", async (t) => {
  t.notMatch(progressLines.join(), /preemptive/);
  await importText(`DO 1;\n${`-- ${"x".repeat(1020)}\n`.repeat(9000)}`);
  t.match(progressLines.join(), /preemptiveGarbageCollection/);
});

t.test("an import succeeds only if every member confirms it", async (t) => {
  await stage.server(4102).query("STOP GROUP_REPLICATION");
  await t.rejects(
    importText("DROP DATABASE shop;", { yes: true }),
    /main-1 has not applied the dump: it has left[^]*not every member has confirmed/,
  );
  members.all[1]!.isOnline = false;
  await t.rejects(importText("DO 1;"), /main-1 is not ONLINE, so nothing was imported/);
});
