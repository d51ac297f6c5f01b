// The data comparison on a group under writes, DDL and switchovers: no false difference, and a real
// one is still proven. The cases share the servers, and run in order.

import t, { type Test } from "tap";
import { safety } from "../safety.ts";
import { openStage } from "./mysqlsh-stage.ts";
import {
  catchUp,
  formGroup,
  linesOf,
  plant,
  run,
  switchTo,
  verify,
  whileWriting,
} from "./verify-stage.ts";

const slow = () => ({ timeout: 600_000 });
t.setTimeout(1_800_000);
const group = await formGroup(await openStage(t, 13_910));
let [primary] = group;
await run(
  primary,
  "CREATE DATABASE app",
  "CREATE TABLE app.spread (id INT PRIMARY KEY, v INT, note CHAR(9))",
  "CREATE TABLE app.hot (id INT PRIMARY KEY, v INT, note CHAR(9))",
  "CREATE TABLE app.appended (writer INT, n BIGINT UNSIGNED, PRIMARY KEY (writer, n))",
  "CREATE TABLE app.altered (id INT PRIMARY KEY, v INT NOT NULL)",
  "SET cte_max_recursion_depth = 30000",
  `INSERT INTO app.spread WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 30000)
    SELECT i, 0, '' FROM n`,
  "INSERT INTO app.hot VALUES (1, 0, ''), (2, 0, '')",
  "INSERT INTO app.altered SELECT id, -id FROM app.spread LIMIT 2000",
);

/** The hot row changes and changes back, so reading it again proves nothing. */
const WRITERS = [
  (round: number) => `UPDATE app.spread SET v = v + 1 WHERE id = ${2 + round * 7919 % 29_999}`,
  () => "UPDATE app.hot SET v = 1 - v WHERE id = 1",
  () => "UPDATE app.hot SET v = 1 - v WHERE id = 1",
  () => "INSERT INTO app.appended VALUES (1, UUID_SHORT())",
  () => "INSERT INTO app.appended VALUES (2, UUID_SHORT())",
];
const DDL = [
  "CREATE TABLE IF NOT EXISTS app.brief (id INT PRIMARY KEY)",
  "CREATE TRIGGER IF NOT EXISTS app.brief BEFORE INSERT ON app.brief FOR EACH ROW SET @a = 1",
  "ALTER TABLE app.altered ADD extra INT DEFAULT 7",
  "DROP TABLE IF EXISTS app.brief",
  "ALTER TABLE app.altered DROP extra",
];

async function assertEqualRepeatedly(t: Test, runs: number) {
  for (let count = 0; count < runs; count++) {
    const { differences, equal, undecided } = await verify(group);
    t.strictSame(differences, [], safety("no false difference"));
    t.strictSame([equal.toSorted(), undecided], [["m-0", "m-1", "m-2"], []]);
  }
}

await t.test("writes cause no false difference, and none of them fails", slow(), async (t) => {
  const { errors, writes } = await whileWriting(
    () => primary,
    WRITERS,
    () => assertEqualRepeatedly(t, 5),
  );
  t.strictSame(errors, []);
  t.ok(writes > 100, `${writes} writes`);
});

await t.test("DDL causes no false difference", slow(), async (t) => {
  const clients = [...WRITERS.slice(0, 2), (round: number) => DDL[round % DDL.length] ?? ""];
  await whileWriting(() => primary, clients, async () => {
    // An object that never stops changing may stay undecided.
    for (let count = 0; count < 3; count++) {
      const { differences } = await verify(group, { patienceMs: 10_000 });
      t.strictSame(differences, [], safety("no false difference"));
    }
  });
  await assertEqualRepeatedly(t, 1);
});

await t.test("switchovers cause no false difference", slow(), async (t) => {
  await whileWriting(() => primary, WRITERS, async () => {
    for (const next of [group[1], group[2], group[0]]) {
      const switching = switchTo(next).then(() => primary = next);
      let isSwitching = true;
      void switching.finally(() => isSwitching = false);
      while (isSwitching) await assertEqualRepeatedly(t, 1);
    }
  });
});

await t.test("a member that does not apply is undecided, not different", slow(), async (t) => {
  const release = await group[2].hold("LOCK TABLES app.hot READ");
  await primary.query("UPDATE app.hot SET v = v + 1 WHERE id = 2");
  const report = await verify(group, { patienceMs: 2_000 }).finally(release);
  t.strictSame([report.different, report.equal], [[], []]);
  t.match(report.undecided, [/m-2 is more than 1 s behind/]);
});

await t.test("a difference is proven among rows that are being written", slow(), async (t) => {
  await catchUp(group, primary);
  await plant(group[1], "UPDATE app.spread SET note = 'x' WHERE id = 1");
  await plant(group[2], "UPDATE app.hot SET note = 'x' WHERE id = 1");
  // A full row image would repair the hot row with its next change.
  await primary.query("SET GLOBAL binlog_row_image = MINIMAL");
  const { errors, result } = await whileWriting(() => primary, WRITERS, () => verify(group));
  t.strictSame(linesOf(result), [
    "m-1 table app.spread: rows differ: id = 1",
    "m-2 table app.hot: rows differ: id = 1",
  ]);
  t.strictSame([result.equal, errors], [["m-0"], []]);
  await plant(group[2], "UPDATE app.hot SET note = '' WHERE id = 1");
});

await t.test("with several primaries, only the real difference is reported", slow(), async (t) => {
  await primary.query("SELECT group_replication_switch_to_multi_primary_mode()");
  await whileWriting((client) => group[client % 3] ?? primary, WRITERS, async () => {
    for (let count = 0; count < 3; count++) {
      const report = await verify(group);
      t.strictSame(linesOf(report), ["m-1 table app.spread: rows differ: id = 1"]);
      t.strictSame(report.undecided, []);
    }
  });
});

await t.test(
  "a table that differs throughout costs a bounded number of locks",
  slow(),
  async (t) => {
    await catchUp(group, primary);
    await plant(group[1], "UPDATE app.spread SET note = 'x'");
    await plant(group[2], "UPDATE app.spread SET note = 'y' WHERE id = 30000");
    t.match(linesOf(await verify(group)), [
      /^m-1 table app.spread: rows differ: id from 1 to \d+; later rows were not compared$/,
      "m-2 table app.spread: rows differ: id = 30000",
    ]);
  },
);
