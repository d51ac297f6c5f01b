// Stores and loads logical Backups on a group: the donor, events, and damaged or foreign dumps.

import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { gunzipSync, gzipSync } from "node:zlib";
import t from "tap";
import { CHECKSUMS, EVERY_KIND, WHAT_IS_THERE } from "../../fixtures/mysqld/every-kind.ts";
import { ACCESS_KEY, SECRET_KEY, startS3Server } from "../../fixtures/objectstore/s3-server.ts";
import { storeDump } from "../../src/backup/dump/dump.ts";
import { loadDump } from "../../src/backup/dump/load-dump.ts";
import { storage } from "../e2e/backups.ts";
import { safety } from "../safety.ts";
import { openDumpStage } from "./dump-stage.ts";
import { resumeEvents } from "./resume-events.ts";

t.setTimeout(400_000);
const signal = AbortSignal.timeout(350_000);
const PATH = "main-nightly.20260102030405.sql.gz";
const EVENTS =
  "SELECT EVENT_NAME name, STATUS = 'ENABLED' runs FROM information_schema.EVENTS ORDER BY 1";

t.test("a dump restores its databases", async (t) => {
  const { folder, job, primary, stage } = await openDumpStage(t, 13_780, 2);
  for (const sql of EVERY_KIND) await primary.query(sql);
  // The dump is taken from the secondary, which lags from here until the dump waits for it.
  const endLag = await stage.server(4102).hold("LOCK INSTANCE FOR BACKUP");
  await primary.query("CREATE TABLE shop.gone (id INT PRIMARY KEY)");
  await primary.query("CREATE VIEW shop.broken AS SELECT id FROM shop.gone");
  await primary.query("DROP TABLE shop.gone");
  await resumeEvents(primary);

  const options = { ...job, path: PATH, databases: ["shop", "gröbe-Näme"] };
  const looks = [CHECKSUMS, WHAT_IS_THERE, EVENTS];
  const look = () => Promise.all(looks.map((sql) => primary.query(sql)));
  const before = await look();
  const waiting = "information_schema.PROCESSLIST WHERE INFO LIKE 'SELECT WAIT_FOR_EXECUTED%'";
  const [result] = await Promise.all([
    storeDump(options, signal),
    stage.eventuallySome(4102, waiting).finally(endLag),
  ]);
  t.match(result, { location: PATH, version: /^9\./, leftOut: ["shop.broken"] });
  t.notOk(result.warnings);
  t.ok(result.bytes > 1_000_000 && result.storedBytes < result.bytes, "compressed");

  await primary.query("DROP DATABASE `gröbe-Näme`");
  await primary.query("DELETE FROM shop.people");
  await primary.query("DROP EVENT shop.resting");
  await resumeEvents(primary);
  await primary.query("SET GLOBAL read_only = ON");
  await t.rejects(loadDump(options, signal), /read-only, so nothing was loaded/, "a standby");
  t.strictSame(await primary.query("SELECT id FROM shop.people"), []);
  await primary.query("SET GLOBAL read_only = OFF");
  await loadDump({ ...options, sha256: result.sha256 }, signal);
  t.strictSame(
    (await resumeEvents(primary))?.enabled,
    [],
    safety("the agent does not start an event that was disabled"),
  );
  const kept = (rows: object[][]) =>
    rows.map((some) => some.filter((row) => !JSON.stringify(row).includes("broken")));
  t.strictSame(kept(await look()), kept(before), "everything is back");
  await stage.eventuallySome(4102, "`gröbe-Näme`.`a ``table```");

  await t.test(safety("a dump is not taken from a secondary that keeps lagging"), async (t) => {
    const impatient = { ...options, path: "late.sql.gz", catchUpSeconds: 1 };
    const endLag = await stage.server(4102).hold("LOCK INSTANCE FOR BACKUP");
    t.teardown(endLag);
    await primary.query("CREATE TABLE shop.late (id INT PRIMARY KEY)");
    await storeDump(impatient, signal);
    const text = gunzipSync(readFileSync(`${folder}/store/${impatient.path}`));
    t.ok(text.includes("CREATE TABLE `late`"), "the dump has the last acknowledged write");
    await primary.query("DROP TABLE shop.late");
  });

  await t.test(
    safety("an incomplete or replaced dump is refused before any of it is loaded"),
    async (t) => {
      const stored = readFileSync(`${folder}/store/${PATH}`);
      const text = gunzipSync(stored);
      t.match(
        String(text.subarray(-300)),
        /;\n-- Dump completed.*\n$/,
        "the closing line is last",
      );
      const beforeRows = text.subarray(0, text.indexOf("INSERT INTO `orders`"));
      const rows: [Buffer, RegExp][] = [
        [gzipSync(beforeRows), /nothing was loaded.* is incomplete/],
        [gzipSync(""), /is incomplete/],
        [stored.subarray(0, stored.length / 2), /nothing was loaded.* damaged/],
      ];
      const executed = () => primary.query("SELECT @@gtid_executed");
      const gtids = await executed();
      for (const [data, message] of rows) {
        writeFileSync(`${folder}/store/cut.sql.gz`, data);
        await t.rejects(loadDump({ ...options, path: "cut.sql.gz" }, signal), { message });
      }
      writeFileSync(`${folder}/store/cut.sql.gz`, gzipSync(text, { level: 9 }));
      await t.rejects(loadDump({ ...options, path: "cut.sql.gz", sha256: result.sha256 }, signal), {
        message: /nothing was loaded.* is not the one that its Backup stored/,
      });
      t.strictSame(await executed(), gtids, "nothing was written");
    },
  );

  await t.test(safety("the server's query limits neither cut nor abort a dump"), async (t) => {
    const setEverywhere = (assignment: string) =>
      Promise.all(
        [primary, stage.server(4102)].map((one) => one.query(`SET GLOBAL ${assignment}`)),
      );
    const limited = { ...options, path: "limited.sql.gz" };
    const { bytes } = await storeDump(limited, signal);
    const limits = { sql_select_limit: 100, max_execution_time: 1, max_join_size: 100 };
    for (const [name, value] of Object.entries(limits)) {
      await setEverywhere(`${name} = ${value}`);
      t.equal((await storeDump(limited, signal)).bytes, bytes, name);
      await setEverywhere(`${name} = DEFAULT`);
    }
  });

  await t.test(
    safety("a statement above max_allowed_packet is found before the load"),
    async (t) => {
      await primary.query(`SET GLOBAL max_allowed_packet = ${2 ** 20}`);
      t.teardown(() => primary.query("SET GLOBAL max_allowed_packet = DEFAULT"));
      const load = (bytes: number) => {
        const text = `CREATE DATABASE large;\n${"DO '".padEnd(bytes - 1)}';\n-- Dump completed\n`;
        writeFileSync(`${folder}/store/large.sql.gz`, gzipSync(text));
        return loadDump({ ...options, path: "large.sql.gz" }, signal);
      };
      await t.rejects(load(2 ** 20 - 3), {
        message: /^nothing was loaded.* least 2M \(line 2\)/,
      });
      await t.resolves(load(2 ** 20 - 4), "the database did not exist, and one byte less fits");
    },
  );

  await t.test("a dump with another server's GTIDs is loaded and replicated", async (t) => {
    const old = [
      "SET @MYSQLDUMP_TEMP_LOG_BIN = @@SESSION.SQL_LOG_BIN;",
      "SET @@SESSION.SQL_LOG_BIN= 0;",
      "SET @@GLOBAL.GTID_PURGED=/*!80000 '+'*/ '11111111-1111-1111-1111-111111111111:1-5,",
      "22222222-1111-1111-1111-111111111111:1-5';",
      "CREATE DATABASE old;",
      "CREATE TABLE old.t (id INT PRIMARY KEY);",
      "INSERT INTO old.t VALUES (1);",
      "SET @@SESSION.SQL_LOG_BIN = @MYSQLDUMP_TEMP_LOG_BIN;",
      "-- Dump completed",
    ];
    mkdirSync(`${folder}/store/old`);
    writeFileSync(`${folder}/store/old/a.sql.gz`, gzipSync(old.join("\n")));
    await loadDump({ ...options, path: "old/a.sql.gz" }, signal);
    await t.resolves(stage.eventuallySome(4102, "old.t"), "its rows are replicated");
  });

  await t.test("a failed dump or load quotes the server's error", async (t) => {
    const unknown = storeDump({ ...options, path: "x.sql.gz", databases: ["nope"] }, signal);
    await t.rejects(unknown, { message: /Unknown database 'nope'/ });
    t.notOk(existsSync(`${folder}/store/x.sql.gz`), "nothing is stored");
    const s3 = await startS3Server({ port: 13_789, buckets: ["backups"] });
    t.teardown(() => s3.destroy());
    const keysDirectory = t.testdir({ accessKey: ACCESS_KEY, secretKey: SECRET_KEY });
    const toS3 = { ...options, keysDirectory, storage: storage(s3, "keys"), databases: ["nope"] };
    await t.rejects(storeDump(toS3, signal), { message: /Unknown database 'nope'/ });
    t.strictSame(readdirSync(`${s3.folder}/backups`), [], "its upload is discarded");
    await t.rejects(loadDump({ ...options, path: "y.sql.gz" }, signal), {
      message: /nothing was loaded.* there is no dump at y.sql.gz/,
    });
    writeFileSync(
      `${folder}/store/z.sql.gz`,
      gzipSync("INSERT INTO old.t VALUES (1);\n-- Dump completed\n"),
    );
    await t.rejects(loadDump({ ...options, path: "z.sql.gz" }, signal), {
      message: /line 1: error 1062: Duplicate entry/,
    });
    writeFileSync(`${folder}/store/z.sql.gz`, gzipSync("DO 0;\n").subarray(0, 20));
    await t.rejects(loadDump({ ...options, path: "z.sql.gz" }, signal), { message: /end of file/ });
  });
});
