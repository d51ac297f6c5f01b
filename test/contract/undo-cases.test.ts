// `undo --apply` with unusual keys, values and logs, and what it must refuse.
//
// UNDO_SERIES=8.4 runs that series, which needs micromamba.

import t from "tap";
import { safety } from "../safety.ts";
import { findDifference } from "./application-sql/compare.ts";
import type { Series } from "./application-sql/stage.ts";
import { CASES } from "./undo-apply/cases.ts";
import { asRoot, readDatabase, UndoStage } from "./undo-apply/stage.ts";

const timeout = 1_500_000;
t.setTimeout(timeout);
const TRANSACTION_LIMIT = 500_000;

const stage = await UndoStage.start(t, 18_630, {
  size: 2,
  series: (process.env["UNDO_SERIES"] ?? "9.7") as Series,
  mysqld: { group_replication_transaction_size_limit: String(TRANSACTION_LIMIT) },
});

/** The primary's rows and definitions, and then the secondary's. */
async function read(): Promise<string[]> {
  await stage.catchUp();
  return (await Promise.all(stage.group.members.map((one) => readDatabase(one, "app")))).flat();
}

async function setUp(statements: readonly string[]): Promise<string[]> {
  await stage.clear();
  await stage.write("CREATE DATABASE app", "USE app", ...statements);
  return await read();
}

/** A wrong entry in a secondary index would not show in the rows. */
const findCorruption = () =>
  asRoot(stage.primary, async (client) => {
    const tables = (await client.query("SHOW FULL TABLES FROM app WHERE Table_type <> 'VIEW'")).map(
      ([name]) => `app.${name}`,
    );
    return (await client.query(`CHECK TABLE ${tables}`)).filter((row) => row[3] !== "OK");
  });

for (const [title, { later, mistake, report: expected, setup }] of Object.entries(CASES)) {
  await t.test(safety(title), { timeout }, async (t) => {
    const right = await setUp(setup);
    const gtids = await stage.write("USE app", "SET sql_mode = ''", ...mistake);
    if (later) await stage.write("USE app", ...later);
    const before = await stage.executed();
    const report = await stage.undo(gtids, { batchRows: 2 });
    if (!t.match(report, expected ?? { outcome: "Applied" }, report.message)) return;
    if (expected) return void t.equal(await stage.executed(), before, "nothing is written");
    t.strictSame(findDifference("the original", right, await read()), []);
    t.strictSame(await findCorruption(), []);
  });
}

await t.test(safety("rows of four times the group's transaction limit"), { timeout }, async (t) => {
  const insert = `INSERT INTO t (body) VALUES (REPEAT('x', ${TRANSACTION_LIMIT / 10}))`;
  const right = await setUp(["CREATE TABLE t (body BLOB)", ...Array(40).fill(insert)]);
  t.match(await stage.undo(await stage.write("TRUNCATE app.t")), { outcome: "Applied" });
  t.equal(findDifference("the original", right, await read()).length, 0);
});
