// Logical Backups and exports on a real group: what they keep, and what a load does to live tables.

import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { gzipSync } from "node:zlib";
import t from "tap";
import { CHECKSUMS, EVERY_KIND, WHAT_IS_THERE } from "../../fixtures/mysqld/every-kind.ts";
import { unpackReleasedSource } from "../releases.ts";
import { safety } from "../safety.ts";
import { openDumpStage } from "./dump-stage.ts";

t.setTimeout(900_000);
const LIMIT = { timeout: 200_000 };
const { backUp, exportText, folder, importText, job, mysql, primary, restore, stage } =
  await openDumpStage(t, 13_970, 2);
const create = (sql: string) =>
  mysql(`DROP DATABASE IF EXISTS shop; CREATE DATABASE shop; USE shop;\n${sql}`);
const run = async (sql: string) =>
  (await mysql(`USE shop; ${sql}`)).replaceAll("\t", " ").replaceAll("\n", "|");
const executed = () => mysql("SELECT @@gtid_executed");
const TRIGGERS = `CREATE TABLE t (id INT PRIMARY KEY);\nDELIMITER //
  CREATE TRIGGER a BEFORE INSERT ON t FOR EACH ROW SET NEW.id = NEW.id + 1; DO 1//
  CREATE TRIGGER b BEFORE INSERT ON t FOR EACH ROW SET NEW.id = NEW.id * 3 -- it's last\n//`;
const INVOICES = `CREATE TABLE customer (id INT PRIMARY KEY); INSERT customer VALUES (1);
  CREATE TABLE invoice (id INT PRIMARY KEY, customer INT, CONSTRAINT owner FOREIGN KEY (customer) REFERENCES customer (id));
  INSERT invoice VALUES (1, 1); CREATE TABLE note (id INT PRIMARY KEY); CREATE VIEW v AS SELECT id FROM invoice;`;
const MIGRATION =
  `ALTER TABLE invoice DROP FOREIGN KEY owner; ALTER TABLE customer MODIFY id BIGINT;
  ALTER TABLE invoice MODIFY customer BIGINT; ALTER TABLE invoice ADD CONSTRAINT owner FOREIGN KEY (customer) REFERENCES customer (id);
  DROP TABLE note; CREATE VIEW note AS SELECT 1; DROP VIEW v; CREATE TABLE v (id INT PRIMARY KEY);`;
const SCHEMA =
  "SHOW CREATE TABLE customer; SHOW CREATE TABLE invoice; SHOW FULL TABLES; SELECT * FROM v";

t.test(safety("values that mysqldump changes arrive exactly"), LIMIT, async (t) => {
  const rows: [setup: string, query: string, expected: string][] = [
    [TRIGGERS, "INSERT t VALUES (1); SELECT * FROM t", "6"],
    [
      "SET time_zone = '+09:00'; CREATE TABLE t (at TIMESTAMP, day DATE AS (DATE(at)) STORED); INSERT t (at) VALUES ('2024-05-01 08:00')",
      "SELECT day, UNIX_TIMESTAMP(at) FROM t",
      "2024-05-01 1714518000",
    ],
    [
      "SET time_zone = '+09:00'; CREATE TABLE t (at TIMESTAMP, CHECK (HOUR(at) = 8)); INSERT t VALUES ('2024-05-01 08:00')",
      "SELECT UNIX_TIMESTAMP(at) FROM t",
      "1714518000",
    ],
    [
      "SET sql_mode = 'ALLOW_INVALID_DATES'; CREATE TABLE t (d DATE, s TEXT CHARSET sjis, g TEXT CHARSET gbk); INSERT t VALUES ('2023-02-30', 0x8740, 0xAAA1)",
      "SELECT d, HEX(s), HEX(g) FROM t",
      "2023-02-30 8740 AAA1",
    ],
    [
      "CREATE TABLE t (j JSON); INSERT t VALUES (JSON_ARRAY(12345678901234567.89, 19.90, DATE '2024-02-29', x'00ff'))",
      "SELECT j->'$[0 to 1]', JSON_TYPE(j->'$[2]'), JSON_TYPE(j->'$[3]') FROM t",
      "[12345678901234567.89, 19.90] DATE BLOB",
    ],
    [
      "CREATE TABLE t (f FLOAT PRIMARY KEY); INSERT t VALUES (1000001), (1000002), (19999.99)",
      "SELECT f * 1e0 FROM t",
      "19999.990234375|1000001|1000002",
    ],
    [
      "CREATE TABLE t (a INT PRIMARY KEY, e ENUM('👍', '👎') DEFAULT '👍', f ENUM('🐬', 'a') DEFAULT (a)); INSERT t (a) VALUES (1)",
      "INSERT t VALUES (2, 2, 1); SELECT e, f FROM t",
      "👍 🐬|👎 🐬",
    ],
    [
      "CREATE TABLE t (d DOUBLE(20, 15), e DOUBLE); INSERT t (d) WITH RECURSIVE n (i) AS (SELECT 1 UNION SELECT i + 1 FROM n WHERE i < 200) SELECT RAND(1) * 32 - 16 FROM n, n m; UPDATE t SET e = d",
      "SELECT SUM(CAST(d AS JSON) = CAST(e AS JSON)) FROM t",
      "40000",
    ],
    [
      "SET NAMES gbk; CREATE VIEW v AS SELECT 'a' a",
      "SELECT COLLATION(a) FROM v",
      "gbk_chinese_ci",
    ],
  ];
  for (const [setup, query, expected] of rows) {
    await create(setup);
    t.notOk((await backUp()).warnings);
    const { text } = await exportText();
    for (const load of [restore, () => importText(text, { strict: true })]) {
      await create("");
      t.notMatch(String(await load()), /Warning/);
      t.equal(await run(query), expected);
    }
  }
  t.equal(
    await mysql("SELECT @@gtid_executed", `-P${stage.server(4102).port}`),
    await executed(),
    "the donor has no errant transaction",
  );
});

t.test("a value as large as max_allowed_packet is restored", LIMIT, async (t) => {
  await create(
    "CREATE TABLE t (b LONGBLOB, j JSON); INSERT t VALUES (REPEAT(x'00ff', 1040000), JSON_ARRAY(REPEAT('é''', 600000)))",
  );
  const before = await run("SELECT CRC32(b), CRC32(j) FROM t");
  t.teardown(() => mysql("SET GLOBAL max_allowed_packet = DEFAULT"));
  await backUp();
  await mysql("SET GLOBAL max_allowed_packet = 1500000");
  await t.rejects(restore(), /nothing was loaded.* at least 2M/);
  await mysql(`SET GLOBAL max_allowed_packet = ${2 ** 21}; TRUNCATE shop.t`);
  await restore();
  t.equal(await run("SELECT CRC32(b), CRC32(j) FROM t"), before);
});

t.test(safety("a column that no load can keep is named"), LIMIT, async (t) => {
  await create(
    "SET lc_time_names = de_DE; CREATE TABLE t (d DATE, m TEXT AS (MONTHNAME(d)) STORED); INSERT t (d) VALUES ('2024-05-01')",
  );
  t.match((await backUp()).warnings, [/values of shop\.t\.m,/]);
  await t.rejects(exportText(), /shop\.t\.m,[^]*--allow-inexact/);
  t.strictSame(readdirSync(folder).filter((name) => name.startsWith("export")), []);
  const { report, text } = await exportText({ "allow-inexact": true });
  t.match(report, /^Warning: .*shop\.t\.m,/);
  t.match(await restore(), [/^Warning: .*shop\.t\.m /]);
  await t.rejects(importText(text, { yes: true }), /shop\.t\.m;.* --allow-inexact.*\nNothing/);
  t.match(await importText(text, { "allow-inexact": true, yes: true }), /^Warning: .*shop\.t\.m /);
});

t.test(
  safety("a Restore of a dump without checksums fails if a value changes"),
  LIMIT,
  async (t) => {
    await create("");
    const dump = `-- MySQL dump 10.13\nSET sql_mode = ''; USE shop;
    CREATE TABLE t (a CHAR(4) KEY); INSERT t VALUES ('abcdefgh');
    CREATE TABLE u (id INT KEY); INSERT u VALUES (1);\n-- Dump completed\n`;
    writeFileSync(`${folder}/store/old.sql.gz`, gzipSync(dump));
    await t.rejects(restore({ path: "old.sql.gz" }), /ran to its end.*changed values in shop\.t/);
    t.equal(await run("TABLE u"), "1", "the rest is loaded");
  },
);

t.test(safety("a load notices a changed value and a missing row"), LIMIT, async (t) => {
  await create(
    "CREATE TABLE t (id INT PRIMARY KEY, name TEXT); INSERT t VALUES (1, 'bolt'), (2, 'nut')",
  );
  const text = String((await exportText()).text);
  await t.rejects(
    importText(text.replace("bolt", "boat"), { yes: true }),
    /shop\.t differs from its checksum in name/,
  );
  await t.rejects(
    importText(text.replace(",(2,'nut')", ""), { yes: true }),
    /shop\.t has 1 rows, but/,
  );
});

t.test(
  safety("a Restore undoes a schema migration, or refuses before any change"),
  LIMIT,
  async (t) => {
    await create(INVOICES);
    const original = await run(SCHEMA);
    await backUp();
    await run(
      `${MIGRATION} CREATE TABLE payment (id BIGINT PRIMARY KEY, FOREIGN KEY (id) REFERENCES customer (id)); RENAME TABLE invoice TO bill`,
    );
    const before = await executed();
    await t.rejects(
      restore(),
      /nothing was loaded.*shop\.payment, which has a foreign key.*shop\.bill, which uses the name shop\.owner/,
    );
    t.equal(await executed(), before);
    await run("DROP TABLE payment; RENAME TABLE bill TO invoice");
    await restore();
    t.equal(await run(SCHEMA), original);
    await run("CREATE TABLE later (id INT PRIMARY KEY, FOREIGN KEY (id) REFERENCES customer (id))");
    t.match(String(await restore()), /Kept shop\.later,/);
  },
);

t.test(safety("a copy under another name never touches the original"), LIMIT, async (t) => {
  await create(
    `${INVOICES} CREATE TABLE shop (id INT PRIMARY KEY); CREATE VIEW w AS SELECT shop.id FROM shop.shop;
    CREATE TRIGGER r AFTER INSERT ON shop.customer FOR EACH ROW INSERT shop.shop VALUES (NEW.id);
    CREATE EVENT e ON SCHEDULE AT '2037-01-01' DO DELETE FROM shop.invoice;`,
  );
  await backUp();
  const { text } = await exportText();
  await run("DELETE FROM invoice");
  for (
    const load of [
      () => restore({ rename: [{ from: "shop", to: "cö py" }] }),
      () => importText(text, { rename: ["shop=cö py"] }),
    ]
  ) {
    await load();
    t.equal(
      await run("USE `cö py`; INSERT customer VALUES (2); SELECT * FROM v; SELECT * FROM w"),
      "1|2",
    );
    t.equal(await run("SELECT * FROM v; SELECT * FROM w"), "");
    t.equal(
      await run("SELECT STATUS FROM information_schema.EVENTS ORDER BY EVENT_SCHEMA"),
      "DISABLED|ENABLED",
    );
    const before = await executed();
    await t.rejects(
      load().then(String),
      /nothing was loaded.* cö py\.customer, .* another name|add --yes/,
    );
    t.equal(await executed(), before, "a copy with rows is not replaced");
    await run("DROP DATABASE `cö py`");
  }
  await t.rejects(
    restore({ rename: [{ from: "shpo", to: "copy" }] }),
    /nothing was loaded.*no database shpo/,
  );
});

t.test(
  "an export honours or refuses its arguments, and leaves out a broken view",
  LIMIT,
  async (t) => {
    await create(
      "CREATE DATABASE other; CREATE TABLE t (a INT); CREATE VIEW v AS SELECT a FROM t; ALTER TABLE t RENAME COLUMN a TO b",
    );
    const { report, text } = await exportText({ database: ["shop", "other"] });
    t.match(report, /left out the view shop\.v,[^]*Exported shop, other/);
    t.equal(String(text).match(/^CREATE DATABASE/gm)?.length, 2);
    await t.rejects(exportText({ database: ["shop", "nope"] }), /no application database nope/);
    await t.rejects(exportText({ file: `${folder}/e.sql.xz` }), /not \.xz/);
    const controller = new AbortController();
    await t.rejects(
      exportText({ progress: () => controller.abort() }, controller.signal),
      /interrupted/,
    );
    t.strictSame(readdirSync(folder).filter((name) => name.startsWith("e")), []);
  },
);

t.test("odd views and broken triggers do not stop a Restore, and grants stay", LIMIT, async (t) => {
  await create(`CREATE TABLE t (a INT PRIMARY KEY, gone INT); INSERT t VALUES (1, 1);
    CREATE TRIGGER bad BEFORE DELETE ON t FOR EACH ROW DO OLD.gone;
    CREATE TRIGGER good BEFORE UPDATE ON t FOR EACH ROW DO NEW.\`A\`; ALTER TABLE t DROP gone;
    CREATE VIEW v AS SELECT a FROM (SELECT a, ${"a + ".repeat(20)} 1 FROM t) d;
    CREATE PROCEDURE P () DO 1; CREATE USER caller; GRANT EXECUTE ON PROCEDURE P TO caller WITH GRANT OPTION;
    CREATE DATABASE outside; CREATE TABLE outside.t (a INT); CREATE VIEW a AS TABLE outside.t;`);
  const grants = await run("SHOW GRANTS FOR caller");
  t.match((await backUp()).warnings, { length: 1, 0: /trigger shop\.bad is left out/ });
  await run("ALTER DATABASE READ ONLY = 1");
  await t.rejects(restore(), /nothing was loaded.*read-only/);
  await run("ALTER DATABASE READ ONLY = 0");
  await restore();
  t.equal(await run("SHOW GRANTS FOR caller"), grants);
  await create("DROP DATABASE outside");
  await t.rejects(restore(), /ran to its end.*CREATE VIEW failed.*outside/);
  t.match(await run("TABLE v; SHOW TRIGGERS"), /^1\|good [^|]*$/);
});

t.test(safety("an encrypted dump needs its key"), LIMIT, async (t) => {
  await create("CREATE TABLE t (a TEXT); INSERT t VALUES ('classified')");
  const encrypted = {
    path: "a.sql.enc",
    encrypt: true,
    encryptionDirectory: t.testdir({ key: "k".repeat(32) }),
  };
  await backUp(encrypted);
  t.match(
    readFileSync(`${folder}/store/a.sql.enc`, "latin1"),
    /^mysql-operator dump 1 (?![^]*classified)/,
  );
  await create("");
  await restore(encrypted);
  t.equal(await run("SELECT a FROM t"), "classified");
  writeFileSync(`${encrypted.encryptionDirectory}/key`, "x".repeat(32));
  await t.rejects(restore(encrypted), /nothing was loaded.*its key/);
});

t.test(safety("the dumps of earlier releases restore"), LIMIT, async (t) => {
  await mysql("DROP DATABASE shop");
  for (const sql of EVERY_KIND) await primary.query(sql);
  await mysql(`CREATE DATABASE old; USE old; ${INVOICES} ${TRIGGERS}`);
  const look = () => mysql(`${CHECKSUMS}; ${WHAT_IS_THERE}; USE old; ${SCHEMA}`);
  const before = await look();
  await importText("DO 1;"); // waits for the secondary, which version 0.2.0 does not do
  for (const release of ["0.2.0", "0.3.0", "0.4.0", "0.5.0"] as const) {
    const code = `${folder}/${release}`;
    unpackReleasedSource(release, code);
    const file = release === "0.5.0" ? "dump/dump.ts" : "dump.ts";
    const { dumpDatabases, storeDump } = await import(`${code}/src/backup/${file}`);
    const usesMysqldump = release === "0.2.0" || release === "0.3.0";
    const { sha256 } = await (usesMysqldump ? dumpDatabases : storeDump)(
      { ...job, databases: ["shop", "gröbe-Näme", "old"] },
      AbortSignal.timeout(60_000),
    );
    await mysql(`DROP DATABASE \`gröbe-Näme\`; DELETE FROM shop.people; USE old; ${MIGRATION}`);
    const message = String(await restore({ sha256 }));
    t.equal(message.includes("Warning: an earlier release"), usesMysqldump, message);
    t.equal(await look(), before, release);
    t.equal(await mysql("USE old; BEGIN; INSERT t VALUES (1); SELECT * FROM t"), "6");
  }
});
