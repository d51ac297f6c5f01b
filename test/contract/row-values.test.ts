// Provokes the errors that quote a row in the programs of Jobs and on a standby's channel. Their
// messages and logs reach Kubernetes, so they must not have the marker values.

import { writeFileSync } from "node:fs";
import { gzipSync } from "node:zlib";
import t from "tap";
import { systemClock as clock } from "../../src/base/clock.ts";
import { describeError } from "../../src/base/errors.ts";
import { createLogger } from "../../src/base/log.ts";
import { readChannel, SOURCE_CHANNEL } from "../../src/mysql/replication/channel.ts";
import { waitFor } from "../e2e/wait.ts";
import { openDumpStage } from "./dump-stage.ts";
import { withSession } from "./mysql-session.ts";
import { Recovery } from "./recovery-stage.ts";
import { catchUp, follow, plant, run } from "./verify-stage.ts";

const timeout = 600_000;
t.setTimeout(timeout);

const MARKERS = /marker|6D61726B6572|4242424/i;
const TABLE = "CREATE TABLE t (id INT PRIMARY KEY, name VARCHAR(40) UNIQUE, n INT, day DATE, " +
  "doc JSON, place POINT SRID 4326)";
const insert = (column: string, value: string): string =>
  `${TABLE}; INSERT INTO t (id, ${column}) VALUES (1, ${value})`;

/** Each statement, with the part of its error that must remain. */
const CASES: [string, RegExp][] = [
  [`${TABLE}; INSERT INTO t (id) VALUES (4242424), (4242424)`, /1062: Duplicate .*'t.PRIMARY'/],
  [
    `${insert("name", `"a' for key 'marker"`)}, (2, "a' for key 'marker")`,
    /1062: Duplicate entry \[hidden\] for key 't.name'/,
  ],
  [insert("n", "'marker'"), /Incorrect integer value.* for column 'n'/],
  [`SET sql_mode = TRADITIONAL; ${insert("day", "'marker'")}`, /Incorrect date value.*'day'/],
  [insert("doc", "'{marker'"), /3140: Invalid JSON text.*'t.doc'/],
  [insert("place", "ST_GeomFromText('POINT(1 4242424)', 4326)"), /3616: Longitude/],
  [insert("n", "4242424 * 9223372036854775807"), /1690: BIGINT value is out of range/],
  [insert("name", "CONVERT(x'6D61726B6572FF' USING utf8mb4) + 0"), /./],
  [insert("name", "UUID_TO_BIN('marker')"), /1411: Incorrect string value/],
  [insert("name", "'a' oops 'marker'"), /1064: syntax error/],
  [
    "CREATE TABLE t (id INT PRIMARY KEY) PARTITION BY LIST (id) (PARTITION p VALUES IN (1)); " +
    "INSERT INTO t VALUES (4242424)",
    /1526: Table has no partition/,
  ],
  [
    "CREATE TABLE t (id INT PRIMARY KEY, name TEXT); CREATE TRIGGER g BEFORE INSERT ON t FOR EACH " +
    "ROW SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'marker'; INSERT INTO t VALUES (1, '')",
    /error 1644/,
  ],
];

t.test("errors that quote a row", { timeout }, async (t) => {
  const { folder, primary, restore, stage } = await openDumpStage(t, 16_900, 1);

  await t.test("the load of a dump", async (t) => {
    for (const [statements, kept] of CASES) {
      const lines: string[] = [];
      const write = (line: string): void => void lines.push(line);
      const log = createLogger({ level: "debug", format: "json", clock, write });
      await run(primary, "DROP DATABASE IF EXISTS shop", "CREATE DATABASE shop");
      const dump = `USE shop;\n${statements.replaceAll("; ", ";\n")};\n-- Dump completed\n`;
      writeFileSync(`${folder}/store/dump.sql.gz`, gzipSync(dump));
      const message = await restore({ log }).then((notes) => notes.join(), describeError);
      t.match(message, kept);
      t.notMatch([message, ...lines].join("\n"), MARKERS);
    }
  });

  await run(
    primary,
    "DROP DATABASE shop",
    "CREATE DATABASE app",
    "CREATE TABLE app.t (id VARCHAR(20) PRIMARY KEY)",
  );

  await t.test("a standby's channel", async (t) => {
    const source = await stage.start(4102);
    await follow(primary, source);
    await run(source, "CREATE DATABASE far", "CREATE TABLE far.t (id INT PRIMARY KEY)");
    await catchUp([primary], source);
    await plant(primary, "INSERT INTO far.t VALUES (4242424)");
    await run(source, "INSERT INTO far.t VALUES (4242424)");
    const read = async () =>
      (await withSession(primary, (session) => readChannel(session, SOURCE_CHANNEL)))?.applier
        .error;
    await waitFor("the applier's error", 60_000, async () => Boolean(await read()) || "none");
    t.match(await read(), /on table far.t; Duplicate entry .* for key 't.PRIMARY'/);
    t.notMatch(await read(), MARKERS);
    await run(primary, "STOP REPLICA", `RESET REPLICA ALL FOR CHANNEL '${SOURCE_CHANNEL}'`);
  });

  await t.test("the replay of the archive", { timeout }, async (t) => {
    const recovery = new Recovery(t.testdir({}), 16_910);
    await run(primary, "INSERT INTO app.t VALUES ('marker')");
    await recovery.archive(primary);
    const backup = await recovery.backUp(primary);
    await plant(primary, "DELETE FROM app.t");
    await run(primary, "INSERT INTO app.t VALUES ('marker')");
    await recovery.archive(primary);
    const { replay } = await recovery.unpack(t, backup);
    const message = await replay("latest").then(() => "", describeError);
    t.match(message, /on table app.t; Duplicate entry .* for key 't.PRIMARY'/);
    t.notMatch(message, MARKERS);
  });
});
