// `undo --apply` where equal values or other tables' copies could hide a wrong result. The schema
// changes are plain SQL here; long/undo-schema-change runs the real pt-online-schema-change.

import t, { type Test } from "tap";
import type { UndoReport } from "../../src/api/backup/undo-report.ts";
import { safety } from "../safety.ts";
import type { Overrides } from "./undo-apply/run.ts";
import { asRoot, UndoStage } from "./undo-apply/stage.ts";

const timeout = 900_000;
t.setTimeout(timeout);
const stage = await UndoStage.start(t, 18_680);
const test = (title: string, body: (t: Test) => Promise<void>) =>
  t.test(safety(title), { timeout }, body);

const CREDITS = [
  "CREATE TABLE t (id INT PRIMARY KEY, cents INT)",
  "INSERT INTO t VALUES (1, 500), (2, 700), (3, 900)",
];
const RIGHT = "1,500 2,700 3,900";
const ZERO = "UPDATE t SET cents = 0";
const topUp = (id: number, cents: number) =>
  `UPDATE t SET cents = cents + ${cents} WHERE id = ${id}`;

const write = (...statements: string[]) => stage.write("USE app", ...statements);
const read = async (table = "t") =>
  (await asRoot(stage.primary, (one) => one.query(`SELECT * FROM app.${table} ORDER BY 1`))).join(
    " ",
  );
const list = (rows: UndoReport["skipped"] = []) =>
  rows.map(({ key, kind }) => `${key}: ${kind}`).sort();

/** Returns the mistake's GTIDs. */
async function setUp(setup: readonly string[], ...mistake: string[]): Promise<string> {
  await stage.clear();
  await stage.write("CREATE DATABASE app", "USE app", ...setup);
  return await write(...mistake);
}

/** Runs the statements during the question, or after the last check before the first batch. */
function later(moment: "question" | "batch", ...statements: string[]): Overrides {
  let written: Promise<string> | undefined;
  const run = async () => void await (written ??= write(...statements));
  return moment === "batch" ? { onStep: run } : { confirm: () => run().then(() => true) };
}

await test("a write that reaches the old value is a conflict", async (t) => {
  const gtids = await setUp(CREDITS, ZERO);
  await write(topUp(1, 500));
  t.strictSame(list((await stage.undo(gtids)).conflicts), ["id = 1: OldValue"]);
  for (const run of ["first", "repeated"]) {
    const report = await stage.undo(gtids, { skipConflicts: true });
    t.strictSame(
      [report.outcome, list(report.skipped)],
      ["AppliedInPart", ["id = 1: OldValue"]],
      run,
    );
  }
});

await test("so is a deleted row that is inserted again, and an inserted row that is deleted", async (t) => {
  const gtids = await setUp(CREDITS, "DELETE FROM t WHERE id = 1", "INSERT INTO t VALUES (4, 0)");
  await write("INSERT INTO t VALUES (1, 500)", "DELETE FROM t WHERE id = 4");
  t.strictSame(list((await stage.undo(gtids)).conflicts), ["id = 1: OldValue", "id = 4: OldValue"]);
});

for (const moment of ["question", "batch"] as const) {
  await test(`only the plan's rows count as repaired, not one before the ${moment} ends`, async (t) => {
    const gtids = await setUp(CREDITS, ZERO);
    await write("UPDATE t SET cents = 500 WHERE id = 1");
    const flags = { acceptRepaired: true, skipConflicts: true };
    await stage.undo(gtids, {
      ...flags,
      confirm: async ({ repaired }) => (t.strictSame(list(repaired), ["id = 1: OldValue"]), false),
    });
    const report = await stage.undo(gtids, { ...flags, ...later(moment, topUp(2, 700)) });
    t.strictSame(list(report.skipped), ["id = 2: OldValue"]);
    t.equal(await read(), RIGHT);
  });
}

await test("the skipped rows come sorted, with their old, damaged and current values", async (t) => {
  const gtids = await setUp([
    `CREATE TABLE t (id INT PRIMARY KEY, n BIGINT UNSIGNED, s VARCHAR(9) CHARSET latin1, b BLOB,
      f FLOAT, j JSON, e ENUM('x'), at TIMESTAMP(1), u TEXT)`,
    "SET time_zone = '+01:00'",
    `INSERT INTO t VALUES (10, ~0, 'grün', 0xff00, 0.5, '[1]', 'x', '2020-01-01 01:00:00.5', 'a\u2028b')`,
    "INSERT INTO t (id, n) VALUES (9, 1), (2, 1), (3, 1)",
  ], "UPDATE t SET n = 0");
  await write("UPDATE t SET n = n + 1 WHERE id = 10", "DELETE FROM t WHERE id = 9");
  let lines: string[] = [];
  await stage.undo(gtids, {
    ...later("batch", "UPDATE t SET n = 1 WHERE id = 2"),
    skipConflicts: true,
    onSkipped: async (all) => void (lines = await Array.fromAsync(all)),
  });
  t.notMatch(lines.join(), "\u2028");
  const rows = lines.map((line) => JSON.parse(line));
  t.strictSame(
    rows.map(({ current, damaged, key, old }) => [key, old.n, damaged.n, current && current.n]),
    [
      ["id = 2", "1", "0", "1"],
      ["id = 9", "1", "0", null],
      ["id = 10", "18446744073709551615", "0", "1"],
    ],
  );
  const values = {
    id: "10",
    s: "grün",
    b: "0xFF00",
    f: "0.5",
    j: "[1]",
    e: "x",
    at: "2020-01-01 00:00:00.5",
    u: "a\u2028b",
  };
  t.strictSame(rows[2].old, { n: "18446744073709551615" });
  t.strictSame(rows[2].current, { ...values, n: "1" });
  t.equal(rows[0].current.s, null);
});

const mirror = (shadow: string) => [
  `CREATE TABLE ${shadow} LIKE t`,
  `CREATE TRIGGER d AFTER DELETE ON t FOR EACH ROW DELETE IGNORE FROM app.${shadow} WHERE id <=> OLD.id`,
  ...["UPDATE", "INSERT"].map((event) =>
    `CREATE TRIGGER on_${event} AFTER ${event} ON t FOR EACH ROW REPLACE INTO app.${shadow} VALUES (NEW.id, NEW.cents)`
  ),
];
const DROP_TRIGGERS = ["d", "on_UPDATE", "on_INSERT"].map((name) => `DROP TRIGGER ${name}`);
const copy = (shadow: string) => `INSERT IGNORE INTO ${shadow} SELECT * FROM t`;
/** gh-ost uses no triggers. It copies rows, and applies the binary log. */
const GHOST = ["CREATE TABLE _t_ghc (id SERIAL PRIMARY KEY)", "CREATE TABLE _t_gho LIKE t"];
const COPYING = /online schema change seems to copy/;

async function expectRefusal(t: Test, gtids: string, message: RegExp): Promise<void> {
  const before = await stage.executed();
  t.match(await stage.undo(gtids), { outcome: "Refused", message });
  t.equal(await stage.executed(), before, "nothing is written");
}

await test("a copy by triggers is refused under any name, also if the mistake left no trace in it", async (t) => {
  for (const mistake of [ZERO, "DELETE FROM t WHERE id = 3"]) {
    const gtids = await setUp([...CREDITS, ...mirror("next")], mistake);
    await write(copy("next"));
    await expectRefusal(t, gtids, /copy app.t to next/);
  }
});

await test("the undo works once the schema change is cancelled", async (t) => {
  const gtids = await setUp([...CREDITS, ...mirror("_t_new")], ZERO);
  await expectRefusal(t, gtids, COPYING);
  await write(...DROP_TRIGGERS);
  await expectRefusal(t, gtids, COPYING);
  await write("DROP TABLE _t_new");
  t.match(await stage.undo(gtids), { outcome: "Applied", tables: { length: 1 } });
  t.equal(await read(), RIGHT);
});

await test("a copy without triggers is refused until the swap, and an earlier mistake after it", async (t) => {
  const gtids = await setUp(CREDITS, ZERO);
  await write(...GHOST);
  await expectRefusal(t, gtids, COPYING);
  await expectRefusal(t, await write(copy("_t_gho")), COPYING);
  await write("RENAME TABLE t TO _t_del, _t_gho TO t");
  await expectRefusal(t, gtids, /app.t was altered since the mistake, by the RENAME/);
  t.match(
    await stage.undo(await write("DELETE FROM t")),
    { outcome: "Applied" },
    "a later mistake",
  );
});

for (
  const [title, start] of [["with triggers", mirror("next")], ["without triggers", GHOST]] as const
) {
  await test(`a copy ${title} that begins after the plan stops all further writes`, async (t) => {
    for (const [moment, outcome] of [["question", "Refused"], ["batch", "Stopped"]] as const) {
      const report = await stage.undo(await setUp(CREDITS, ZERO), later(moment, ...start));
      t.match(report, { outcome, message: COPYING });
      t.equal(await read(), "1,0 2,0 3,0");
    }
  });
}

await test("a trigger is noticed that appears while a batch writes another table", async (t) => {
  const gtids = await setUp(
    [...CREDITS, "CREATE TABLE a LIKE t", "INSERT INTO a TABLE t"],
    "DELETE FROM a",
    "DELETE FROM t",
  );
  let started: Promise<string> | undefined;
  const report = await stage.undo(gtids, {
    afterWrite: ({ count }) => count > 1 && (started ??= write(...mirror("next"))),
  });
  t.match(report, { outcome: "Stopped", message: COPYING });
  t.strictSame([await read("a"), await read()], ["", ""]);
});

const LOG = [
  "CREATE TABLE log (id SERIAL PRIMARY KEY, cents INT)",
  "CREATE PROCEDURE note (n INT) INSERT INTO log (cents) VALUES (n)",
  "CREATE FUNCTION noted (n INT) RETURNS INT BEGIN CALL note(n); RETURN n; END",
];
const onUpdate = (body: string) => `CREATE TRIGGER late BEFORE UPDATE ON t FOR EACH ROW ${body}`;

await test("a later trigger is refused if it writes elsewhere", async (t) => {
  const gtids = await setUp([...CREDITS, ...LOG], ZERO);
  for (
    const body of ["UPDATE log SET cents = cents + NEW.cents", "SET NEW.cents = noted(NEW.cents)"]
  ) {
    await write(onUpdate(body));
    await expectRefusal(t, gtids, /trigger late of app.t is newer than the mistake/);
    await write("DROP TRIGGER late");
  }
  await write(onUpdate("SET NEW.cents = REPLACE(NEW.cents, 'DELETE', '')"));
  t.match(await stage.undo(gtids), { outcome: "Applied" });
  t.equal(await read(), RIGHT);
});

await test("a trigger between two mistakes is refused too", async (t) => {
  const first = await setUp([...CREDITS, ...LOG], ZERO);
  await write(onUpdate("CALL note(NEW.cents)"));
  await expectRefusal(t, `${first},${await write(topUp(1, 1))}`, /newer than the mistake/);
});

await test("a complete copy that earlier triggers maintain is reverted with its table", async (t) => {
  const gtids = await setUp(
    [
      ...CREDITS,
      "CREATE TABLE search LIKE t",
      copy("search"),
      "CREATE TRIGGER d AFTER DELETE ON t FOR EACH ROW DELETE FROM search WHERE id = OLD.id",
      onUpdate("UPDATE search /*!80000 s */ SET cents = NEW.cents WHERE id = OLD.id"),
    ],
    ZERO,
    "DELETE FROM t WHERE id = 1",
  );
  t.match(await stage.undo(gtids), { outcome: "Applied" });
  t.strictSame([await read(), await read("search")], [RIGHT, RIGHT]);
});
