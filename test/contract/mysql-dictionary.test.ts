// Reading the data dictionary in slices gives the same result as reading it at once, and a slice's
// cost does not depend on the tables outside it.

import t from "tap";
import { buildManyTables } from "../../fixtures/mysqld/many-tables.ts";
import { startMysqld } from "../../fixtures/mysqld/mod.ts";
import { systemClock } from "../../src/base/clock.ts";
import {
  type DictionarySlice,
  hasManyTables,
  readDictionarySlices,
  TABLES_PER_SLICE,
} from "../../src/mysql/dictionary/slices.ts";
import { parseSchemaObjectKey, readSchemaObjectChecksums } from "../../src/mysql/schemas.ts";
import { readGroupRebootBlockers } from "../../src/mysql/shell/reboot-check.ts";
import { isProgramKind } from "../../src/mysql/standby/program-checksums.ts";
import { openTestSession } from "./mysql-session.ts";

t.setTimeout(600_000);

const server = await startMysqld({ port: 15_981, serverId: 1 });
await server.query("SET GLOBAL read_only = OFF, GLOBAL offline_mode = OFF");
const session = await openTestSession(server, systemClock);
t.teardown(async () => {
  session.close();
  await server.destroy();
});
async function run(...statements: string[]) {
  for (const statement of statements) await session.query(statement, [], 60_000);
}

t.test("each object is in exactly one slice, with its complete checksum", async (t) => {
  for (const schema of ["a", "B", "`c?'é`"]) {
    await run(
      `CREATE DATABASE ${schema}`,
      `CREATE TABLE ${schema}.Parent (id INT PRIMARY KEY, CHECK (id > 0))`,
      `CREATE TABLE ${schema}.child (id INT PRIMARY KEY, FOREIGN KEY (id) REFERENCES Parent (id))`,
      `CREATE TABLE ${schema}.\`_ü?\` (id INT PRIMARY KEY) PARTITION BY KEY () PARTITIONS 2`,
      `CREATE VIEW ${schema}.v AS SELECT 1 one`,
      `CREATE PROCEDURE ${schema}.zp (x INT) DO 1`,
      `CREATE TRIGGER ${schema}.zt BEFORE INSERT ON ${schema}.child FOR EACH ROW DO 1`,
      `CREATE EVENT ${schema}.ze ON SCHEDULE EVERY 1 DAY DISABLE DO DO 1`,
    );
  }
  await run("CREATE DATABASE aa");
  const all = [...await readSchemaObjectChecksums(session, "complete", {})].sort();
  t.equal(all.length, 25);
  for (const size of [1, 3, 5]) {
    const sliced = [];
    for (const slice of await readDictionarySlices(session, size)) {
      sliced.push(...await readSchemaObjectChecksums(session, "complete", slice));
    }
    t.strictSame(sliced.sort(), all, `${size} tables in a slice`);
  }
  t.strictSame(
    [...await readSchemaObjectChecksums(session, "programs")].sort(),
    all.filter(([key]) => isProgramKind(parseSchemaObjectKey(key).kind)),
    "triggers and events alone",
  );
});

t.test("a small slice reads few of the dictionary's rows", async (t) => {
  const readRows = async (): Promise<number> => {
    const rows = await session.query("SHOW SESSION STATUS LIKE 'Handler_read%'");
    return rows.reduce((sum, { Value }) => sum + Number(Value), 0);
  };
  const costOf = async (slice: DictionarySlice) => {
    const before = await readRows();
    await readSchemaObjectChecksums(session, "complete", slice);
    return await readRows() - before;
  };
  t.equal(await hasManyTables(session), false);
  await run(...buildManyTables(TABLES_PER_SLICE));
  t.equal(await hasManyTables(session), true);
  const whole = await costOf({ after: "a", before: "z" });
  for (
    const slice of [{ schema: "large", upTo: "t11" }, { after: "tenant1", before: "tenant11" }]
  ) {
    const cost = await costOf(slice);
    t.ok(cost < whole / 10, `${JSON.stringify(slice)} reads ${cost} of ${whole} rows`);
  }
});

t.test("tables without a primary key are found in the first and the last slice", async (t) => {
  await run("CREATE TABLE a.log (id INT)", "CREATE DATABASE z", "CREATE TABLE z.log (id INT)");
  t.ok((await readDictionarySlices(session)).length > 1);
  t.match(await readGroupRebootBlockers(session), [/primary key: a\.log, z\.log\. /]);
});
