// `undo --apply` on tables that applications keep writing to, with and without --skip-conflicts.

import t, { type Test } from "tap";
import type { UndoReport } from "../../src/api/backup/undo-report.ts";
import { BATCH_MARK } from "../../src/backup/undo/earlier-runs.ts";
import { safety } from "../safety.ts";
import { Client } from "./application-sql/stage.ts";
import { runUndo } from "./undo-apply/run.ts";
import { asRoot, UndoStage } from "./undo-apply/stage.ts";

const timeout = 900_000;
t.setTimeout(timeout);
const stage = await UndoStage.start(t, 18_660, { size: 2 });
const test = (title: string, body: (t: Test) => Promise<void>) =>
  t.test(safety(title), { timeout }, body);

const WALLETS = [
  "CREATE TABLE t (id INT PRIMARY KEY, phone VARCHAR(9), cents INT)",
  "INSERT INTO t VALUES (1, '111', 100), (2, '222', 200), (3, '333', 300)",
];
const ERASE = "UPDATE t SET phone = NULL";
const PAY = "UPDATE t SET cents = cents + 50 WHERE id = 1";

const write = (...statements: string[]) => stage.write("USE app", ...statements);

/** Returns the mistake's GTIDs. */
async function setUp(setup: readonly string[], ...mistake: string[]): Promise<string> {
  await stage.clear();
  await stage.write("CREATE DATABASE app", "USE app", ...setup);
  return await write(...mistake);
}

/** A table's rows, if both members have the same. */
async function read(table = "t", columns = "*"): Promise<string> {
  await stage.catchUp();
  const sql = `SELECT ${columns} FROM app.${table} ORDER BY 1`;
  const texts = await Promise.all(
    stage.group.members.map(async (member) =>
      (await asRoot(member, (one) => one.query(sql))).join(" ")
    ),
  );
  return [...new Set(texts)].join(" differs from ");
}

const list = (rows: UndoReport["skipped"] = []): string[] =>
  rows.map(({ key, kind, table }) => `${table.slice(4)} ${key}: ${kind}`).sort();

await test("a payment after the mistake stays, wherever the log has it", async (t) => {
  const expected = { outcome: "Applied", tables: [{ update: 3, applied: 3 }] };
  const right = "1,111,150 2,222,200 3,333,300";
  let gtids = await setUp(WALLETS, ERASE);
  await write(PAY);
  t.match(await stage.undo(gtids), { ...expected, tables: [{ update: 3, merged: 1 }] });
  t.equal(await read(), right, "in the archive");

  const place = await stage.prepare(await setUp(WALLETS, ERASE));
  await write("FLUSH LOCAL BINARY LOGS", "SET binlog_transaction_compression = ON", PAY);
  await write("FLUSH LOCAL BINARY LOGS");
  t.match(await runUndo(place), expected);
  t.equal(await read(), right, "only on the primary");

  gtids = await setUp(WALLETS, ERASE);
  t.match(await stage.undo(gtids, { confirm: async () => !!await write(PAY) }), expected);
  t.equal(await read(), right, "during the question");
});

await test("with PARTIAL_JSON, only a write of a partial value is a conflict", async (t) => {
  const gtids = await setUp(
    [
      ...WALLETS,
      "CREATE TABLE u (id INT PRIMARY KEY, a INT, j JSON, other JSON, b INT)",
      `INSERT INTO u SELECT id, id, JSON_OBJECT('k', 1, 'text', REPEAT('x', 99)), '[1]', 0 FROM t`,
      "INSERT INTO u VALUES (4, 4, NULL, '[2]', 0)",
    ],
    ERASE,
    "UPDATE u SET a = 0",
  );
  await write(
    "SET binlog_row_value_options = PARTIAL_JSON",
    "UPDATE t SET cents = cents + 50",
    "UPDATE u SET b = 7 WHERE id IN (1, 4)",
    `UPDATE u SET j = '{"k": 2}' WHERE id = 2`,
    "UPDATE u SET j = JSON_SET(j, '$.k', 3) WHERE id = 3",
  );
  const { skipped, warnings } = await stage.undo(gtids, { skipConflicts: true });
  t.strictSame(list(skipped), ["u id = 3: RowChanged"]);
  t.match(warnings, { length: 1, 0: /^later writes to app.u were logged without whole rows/ });
  t.equal(await read(), "1,111,150 2,222,250 3,333,350");
  t.equal(await read("u", "id, a, b, j->'$.k'"), "1,1,7,1 2,2,0,2 3,0,0,3 4,4,7,");
});

await test("a payment that commits while the undo waits for the row's lock stays", async (t) => {
  const gtids = await setUp(WALLETS, ERASE);
  await asRoot(stage.primary, async (payer) => {
    for (const sql of ["USE app", "BEGIN", PAY]) await payer.query(sql);
    const commitWhenAwaited = async () => {
      const waits = "SELECT 1 FROM performance_schema.data_lock_waits";
      const signal = AbortSignal.timeout(120_000);
      while ((await payer.query(waits)).length === 0) signal.throwIfAborted();
      await payer.query("COMMIT");
    };
    let committed: Promise<void> | undefined;
    const report = await stage.undo(gtids, {
      onStep: () => void (committed ??= commitWhenAwaited()),
    });
    await committed;
    t.match(report, { outcome: "Applied" });
  });
  t.equal(await read(), "1,111,150 2,222,200 3,333,300");
});

await test("no payment of a constant writer is lost", async (t) => {
  const gtids = await setUp([
    WALLETS[0]!,
    `INSERT INTO t WITH RECURSIVE n (i) AS (SELECT 1 UNION SELECT i + 1 FROM n WHERE i < 300)
      SELECT i, i, 0 FROM n`,
  ], ERASE);
  const payer = await Client.open(stage.primary, "root");
  let [paid, isUndoing] = [0, true];
  const paying = (async () => {
    for (; isUndoing; paid++) {
      const id = paid % 2 ? 7 : 1 + paid % 300;
      await payer.query(`UPDATE app.t SET cents = cents + 1 WHERE id = ${id}`);
    }
  })();
  const report = await stage.undo(gtids, { batchRows: 50 }).finally(() => isUndoing = false);
  await paying.finally(() => payer.close());
  t.match(report, { outcome: "Applied", tables: [{ applied: 300 }] }, report.message);
  t.equal(await read("t", "SUM(phone = id), SUM(cents)"), `300,${paid}`);
});

await test("a batch that waits for one row soon gives the others back", async (t) => {
  const gtids = await setUp(WALLETS, ERASE);
  await asRoot(stage.primary, async (idler) => {
    await idler.query("BEGIN");
    await idler.query("SELECT 1 FROM app.t WHERE id = 3 FOR UPDATE");
    const payMeanwhile = async () => {
      const waits = "SELECT 1 FROM performance_schema.data_lock_waits";
      const signal = AbortSignal.timeout(120_000);
      while ((await idler.query(waits)).length === 0) signal.throwIfAborted();
      await write("SET innodb_lock_wait_timeout = 4", PAY).finally(() => idler.query("COMMIT"));
    };
    let paid: Promise<void> | undefined;
    const report = await stage.undo(gtids, { onStep: () => void (paid ??= payMeanwhile()) });
    await paid;
    t.match(report, { outcome: "Applied" });
  });
  t.equal(await read(), "1,111,150 2,222,200 3,333,300");
});

const CONFLICTS = {
  "the same column": ["UPDATE t SET phone = '9', cents = 0 WHERE id = 1"],
  "a column that changed back": [
    "UPDATE t SET phone = '9' WHERE id = 1",
    "UPDATE t SET phone = NULL WHERE id = 1",
    PAY,
  ],
  "a deleted row": ["DELETE FROM t WHERE id = 1"],
  "a replaced row": ["DELETE FROM t WHERE id = 1", "INSERT INTO t VALUES (1, NULL, 100)", PAY],
  "a row with another key": ["UPDATE t SET id = 9 WHERE id = 1"],
  "a write without whole rows": ["SET binlog_row_image = MINIMAL", PAY],
};
for (const [title, later] of Object.entries(CONFLICTS)) {
  await test(`${title} is a conflict, which can be skipped`, async (t) => {
    const gtids = await setUp(WALLETS, ERASE);
    const place = await stage.prepare(gtids);
    await write(...later);
    const others = async () => (await read()).replace(/ ?[23],\d*,\d+/g, "");
    const before = await others();
    t.strictSame(list((await runUndo(place)).conflicts), ["t id = 1: RowChanged"], "unarchived");
    const report = await stage.undo(gtids, { skipConflicts: true });
    t.match(report, { outcome: "AppliedInPart", tables: [{ update: 2, applied: 2 }] });
    t.strictSame(list(report.skipped), ["t id = 1: RowChanged"]);
    t.match(await read(), "2,222,200 3,333,300");
    t.equal(await others(), before);
  });
}

await test("a row that was replaced during the question gets no value of the earlier row", async (t) => {
  const gtids = await setUp(WALLETS, ERASE);
  const replace = ["DELETE FROM t WHERE id = 2", "INSERT INTO t VALUES (2, NULL, 7)"];
  let replaced: Promise<string> | undefined;
  const onStep = async () => void await (replaced ??= write(...replace));
  const report = await stage.undo(gtids, { onStep, skipConflicts: true });
  t.strictSame(list(report.skipped), ["t id = 2: RowChanged"]);
  t.equal(await read(), "1,111,100 2,,7 3,333,300");
});

await test("keys that the mistake has moved do not pass a payment to another row", async (t) => {
  const gtids = await setUp(
    [...WALLETS, "UPDATE t SET cents = 100"],
    "UPDATE t SET id = id + 1 ORDER BY id DESC",
  );
  await write("UPDATE t SET cents = 150 WHERE id = 2");
  const before = await read();
  t.strictSame(list((await stage.undo(gtids)).conflicts), ["t id = 2: RowChanged"]);
  const report = await stage.undo(gtids, { skipConflicts: true });
  t.equal(report.skipped?.length, 4, "a moved row is neither doubled nor lost");
  t.equal(await read(), before);
});

const COMPUTED = [
  `CREATE TABLE t (id INT PRIMARY KEY, price INT, count INT, j JSON,
    total TINYINT AS (price * count) STORED, twice INT AS (total * 2), KEY (twice),
    seen TIMESTAMP DEFAULT '2020-01-01' ON UPDATE NOW(), CHECK (price + count < 50))`,
  "INSERT INTO t (id, price, count) VALUES (1, 5, 1), (2, 6, 1), (3, 7, 1), (4, 8, 1)",
];

await test("generated columns follow, and ON UPDATE columns keep their later value", async (t) => {
  const gtids = await setUp(COMPUTED, "UPDATE t SET price = 0");
  await write(
    "SET timestamp = UNIX_TIMESTAMP('2030-06-01')",
    "UPDATE t SET count = 3, j = JSON_ARRAY(1.10) WHERE id = 1",
    "UPDATE t SET count = 45 WHERE id = 2",
    "UPDATE t SET count = 30 WHERE id = 3",
  );
  const { skipped } = await stage.undo(gtids, { skipConflicts: true });
  const reasons = skipped?.map(({ key, rejection }) => `${key}: ${rejection}`).sort();
  t.match(reasons, { length: 2, 0: /id = 2: (1264|3819)/, 1: "id = 3: 1264" });
  t.equal(
    await read("t", "id, price, total, twice, YEAR(seen), j"),
    "1,5,15,30,2030,[1.10] 2,0,0,0,2030, 3,0,0,0,2030, 4,8,8,16,2020,",
  );
  await write("UPDATE t SET count = 2 WHERE id IN (2, 3)");
  t.match(await stage.undo(gtids), { outcome: "Applied", tables: [{ done: 2, applied: 2 }] });
  t.equal(await read("t", "id, twice"), "1,30 2,24 3,28 4,16");
});

await test("a result that breaks a check or a unique key is a conflict", async (t) => {
  const gtids = await setUp([
    "CREATE TABLE t (id INT PRIMARY KEY, a INT, b INT, UNIQUE (a, b), CHECK (a <= b))",
    "INSERT INTO t VALUES (1, 5, 9), (2, 6, 9), (3, 6, 8)",
  ], "UPDATE t SET a = -id WHERE id < 3");
  await write("UPDATE t SET b = 4 WHERE id = 1", "UPDATE t SET b = 8 WHERE id = 2");
  const { conflicts } = await stage.undo(gtids);
  t.strictSame(conflicts.toSorted((a, b) => a.key.localeCompare(b.key)), [
    { table: "app.t", key: "id = 1", kind: "RowChanged", rejection: 3819 },
    { table: "app.t", key: "id = 2", kind: "KeyReused", other: "a" },
  ]);
});

await test("a generated column in an unknown time zone is not computed again", async (t) => {
  const gtids = await setUp(
    [
      "CREATE TABLE t (id INT PRIMARY KEY, a INT, b INT, at TIMESTAMP, day DATE AS (DATE(at)) STORED)",
      "SET time_zone = '+05:30'",
      "INSERT INTO t (id, a, at) VALUES (1, 1, '2020-01-01'), (2, 2, '2020-01-01')",
    ],
    "SET time_zone = '+05:30'",
    "UPDATE t SET a = 0, at = IF(id = 1, at, '2021-01-01')",
  );
  await write("SET time_zone = '+05:30'", "UPDATE t SET b = 7");
  t.strictSame(list((await stage.undo(gtids, { skipConflicts: true })).skipped), [
    "t id = 2: RowChanged",
  ]);
  t.equal(await read("t", "id, a, b, day"), "1,1,7,2020-01-01 2,0,7,2021-01-01");
});

await test("a column that a trigger computes with is not reverted alone", async (t) => {
  const gtids = await setUp(
    [
      "CREATE TABLE t (id INT PRIMARY KEY, price INT, count INT, total INT, note CHAR(1))",
      "INSERT INTO t VALUES (1, 10, 1, 10, 'a'), (2, 10, 1, 10, 'a')",
      "CREATE TRIGGER a BEFORE UPDATE ON t FOR EACH ROW SET NEW.total = NEW.price * NEW.count",
    ],
    "UPDATE t SET price = 0 WHERE id = 1",
    "UPDATE t SET note = '' WHERE id = 2",
  );
  await write("UPDATE t SET count = 5");
  t.strictSame(list((await stage.undo(gtids, { skipConflicts: true })).skipped), [
    "t id = 1: RowChanged",
  ]);
  t.equal(await read(), "1,0,5,0,a 2,10,5,50,a");
});

await test("a repeated run keeps what happened after the first", async (t) => {
  const gtids = await setUp(WALLETS, ERASE);
  // Version 0.5.0 wrote whole rows with this mark. Its run has stopped after one row.
  await write("BEGIN", "UPDATE t SET phone = '333' WHERE id = 3", BATCH_MARK, "COMMIT");
  await write(PAY, "UPDATE t SET phone = NULL, cents = 1 WHERE id = 3");
  t.match(await stage.undo(gtids), { outcome: "Applied", tables: [{ done: 1, applied: 2 }] });
  await write(PAY, "UPDATE t SET phone = NULL WHERE id = 1");
  t.match(await stage.undo(gtids), { outcome: "Applied", tables: [{ done: 3, applied: 0 }] });
  t.equal(await read(), "1,,200 2,222,200 3,,1");
  await write("UPDATE t SET phone = 'own' WHERE id = 2");
  await stage.undo(await write("UPDATE t SET cents = 0"));
  t.match(
    await stage.undo(gtids),
    { outcome: "Applied", tables: [{ done: 3 }] },
    "after another undo",
  );
});

await test("two mistakes in different columns are undone in any order", async (t) => {
  const first = await setUp(WALLETS, ERASE);
  const second = await write("UPDATE t SET cents = 0");
  await write("UPDATE t SET cents = 1 WHERE id = 3", "UPDATE t SET cents = 0 WHERE id = 3");
  t.match(await stage.undo(first), { outcome: "Applied" });
  t.strictSame(list((await stage.undo(second, { skipConflicts: true })).skipped), [
    "t id = 3: RowChanged",
  ]);
  t.match(await stage.undo(first), { outcome: "Applied", tables: [{ done: 3, applied: 0 }] });
  t.equal(await read(), "1,111,100 2,222,200 3,333,0");
});

await test("a payment between two mistakes in its row stays", async (t) => {
  const first = await setUp(WALLETS, ERASE);
  await write(PAY);
  t.match(await stage.undo(`${first},${await write("DELETE FROM t")}`), { outcome: "Applied" });
  t.equal(await read(), "1,111,150 2,222,200 3,333,300");
});

await test("a column that was corrected by hand counts as undone on request", async (t) => {
  const gtids = await setUp(WALLETS, ERASE);
  await write(PAY, "UPDATE t SET phone = '111' WHERE id = 1", PAY);
  t.strictSame(list((await stage.undo(gtids)).conflicts), ["t id = 1: OldValue"]);
  t.match(await stage.undo(gtids, { acceptRepaired: true }), {
    outcome: "Applied",
    tables: [{ done: 1, applied: 2 }],
  });
  t.equal(await read(), "1,111,200 2,222,200 3,333,300");
});

const ORDERS = [
  ...WALLETS,
  `CREATE TABLE c (id INT PRIMARY KEY, t INT, up INT,
    FOREIGN KEY (t) REFERENCES t (id) ON DELETE CASCADE, FOREIGN KEY (up) REFERENCES c (id) ON DELETE CASCADE)`,
  "INSERT INTO c VALUES (3, 1, NULL), (2, NULL, 3), (1, NULL, 2), (4, 2, NULL)",
];

await test("the children of a skipped parent do not go to the row that has its key", async (t) => {
  const gtids = await setUp(ORDERS, "DELETE FROM t");
  await write("INSERT INTO t VALUES (1, 'new', 0)");
  t.strictSame(list((await stage.undo(gtids, { skipConflicts: true })).skipped), [
    ...[1, 2, 3].map((id) => `c id = ${id}: NeedsSkippedRow`),
    "t id = 1: KeyReused",
  ]);
  t.strictSame([await read(), await read("c")], ["1,new,0 2,222,200 3,333,300", "4,2,"]);
});

await test("a parent stays for its skipped child", async (t) => {
  const gtids = await setUp(
    ORDERS,
    "INSERT INTO t (id) VALUES (8), (9)",
    "UPDATE c SET t = 9 WHERE id = 4",
  );
  await write("UPDATE c SET t = NULL WHERE id = 4", "UPDATE c SET t = 9 WHERE id = 4");
  t.strictSame(list((await stage.undo(gtids, { skipConflicts: true })).skipped), [
    "c id = 4: RowChanged",
    "t id = 9: LaterChild",
  ]);
  t.equal(await read("t", "id"), "1 2 3 9");
});

await test("more than 10,000 rows are not skipped", async (t) => {
  const gtids = await setUp([
    WALLETS[0]!,
    "SET cte_max_recursion_depth = 20000",
    `INSERT INTO t WITH RECURSIVE n (i) AS (SELECT 1 UNION SELECT i + 1 FROM n WHERE i < 10002)
      SELECT i, i, 0 FROM n`,
  ], ERASE);
  await write("UPDATE t SET phone = 'x' WHERE id > 1");
  t.match(await stage.undo(gtids, { skipConflicts: true }), {
    outcome: "Refused",
    message: /over 10000 rows/,
    skipped: undefined,
  });
  await write("UPDATE t SET phone = 2 WHERE id = 2");
  t.match(await stage.undo(gtids, { skipConflicts: true, acceptRepaired: true }), {
    outcome: "AppliedInPart",
    skipped: { length: 10_000 },
  });
});
