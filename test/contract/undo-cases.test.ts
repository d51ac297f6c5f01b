// `undo --apply` with unusual keys, values and logs, and what it must refuse.
//
// UNDO_SERIES=8.4 runs that series, which needs micromamba.

import t from "tap";
import type { Mysqld } from "../../fixtures/mysqld/mod.ts";
import { waitFor } from "../e2e/wait.ts";
import { safety } from "../safety.ts";
import { findDifference } from "./application-sql/compare.ts";
import type { Series } from "./application-sql/stage.ts";
import { CASES } from "./undo-apply/cases.ts";
import { runUndo } from "./undo-apply/run.ts";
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

const ROWS = [
  "CREATE TABLE t (id INT PRIMARY KEY, n INT)",
  "INSERT INTO t VALUES (1, 1), (2, 2), (3, 3)",
];
const EDITS = [
  "DELETE FROM app.t WHERE id = 1",
  "UPDATE app.t SET n = 0",
  "INSERT INTO app.t VALUES (4, 4)",
];

await t.test(safety("a repeated run keeps later writes to its rows"), { timeout }, async (t) => {
  const original = await setUp(ROWS);
  const gtids = await stage.write(...EDITS);
  const { logs } = await stage.prepare(gtids);
  t.match(await stage.undo(gtids), { outcome: "Applied", tables: [{ applied: 4 }] });
  const again = await stage.write(...EDITS, "UPDATE app.t SET n = 9 WHERE id = 3");
  const right = await read();
  t.match(await runUndo({ ...await stage.prepare(gtids), logs }), {
    outcome: "Applied",
    tables: [{ done: 4, applied: 0 }],
  }, "the earlier run is not archived yet");
  t.match(await stage.undo(gtids), { outcome: "Applied", tables: [{ done: 4, applied: 0 }] });
  t.strictSame(await read(), right);
  t.match(await stage.undo(again), { outcome: "Applied", tables: [{ done: 0, applied: 4 }] });
  t.strictSame(await read(), original, "the same mistake can be undone a second time");
});

await t.test(
  safety("two mistakes in the same rows are undone in reverse order"),
  { timeout },
  async (t) => {
    const right = await setUp(ROWS);
    const first = await stage.write(...EDITS);
    await stage.undo(await stage.write("DELETE FROM app.t"));
    t.match(await stage.undo(first), { outcome: "Applied", tables: [{ done: 0, applied: 4 }] });
    t.strictSame(await read(), right);
  },
);

/** Row 3 needs row 2 of the same batch, so both are written without foreign key checks. */
const TREE = [
  `CREATE TABLE tree (id INT PRIMARY KEY, ref INT,
    FOREIGN KEY (ref) REFERENCES tree (id) ON DELETE CASCADE)`,
  "INSERT INTO tree VALUES (1, NULL), (2, 1), (3, 2)",
];

await t.test(safety("a cascade does not overtake restored rows"), { timeout }, async (t) => {
  await setUp([...ROWS, ...TREE]);
  const gtids = await stage.write("DELETE FROM app.t", "DELETE FROM app.tree WHERE id = 2");
  await stage.catchUp();
  const secondary = stage.group.members[1] as Mysqld;
  await asRoot(secondary, async (reader) => {
    await reader.query("LOCK TABLES app.t READ");
    t.match(await stage.undo(gtids), { outcome: "Applied", warnings: { length: 0 } });
    await stage.write("DELETE FROM app.tree WHERE id = 1");
    const waiting = `SELECT state FROM performance_schema.processlist
      WHERE state RLIKE 'Waiting for (preceding|dependent) transaction'`;
    await waitFor(
      "the DELETE on the secondary",
      60_000,
      async () => (await secondary.query(waiting)).length > 0 || "no applier waits",
    );
  });
  await stage.catchUp();
  t.strictSame(await secondary.query("SELECT id FROM app.tree"), []);
});

await t.test(safety("a cascade that may overtake them is reported"), { timeout }, async (t) => {
  await setUp(TREE);
  const report = await stage.undo(await stage.write("DELETE FROM app.tree WHERE id = 2"), {
    afterWrite: ({ sql }) => sql.startsWith("COMMIT") && stage.write("DELETE FROM app.tree"),
  });
  t.match(report, { outcome: "Applied", warnings: [/kubectl mysql verify/] });
});

await t.test(
  safety("a blocked barrier stops the run with that warning"),
  { timeout },
  async (t) => {
    const right = await setUp(TREE);
    const gtids = await stage.write("DELETE FROM app.tree WHERE id = 2");
    await asRoot(stage.group.members[0] as Mysqld, async (backup) => {
      await backup.query("LOCK INSTANCE FOR BACKUP");
      t.match(await stage.undo(gtids), {
        outcome: "Stopped",
        message: /another client holds a lock/,
        warnings: [/kubectl mysql verify/],
      });
    });
    t.match(await stage.undo(gtids), { outcome: "Applied", tables: [{ done: 2, applied: 0 }] });
    t.strictSame(await read(), right);
  },
);

await t.test(
  safety("a row that was changed and changed back is a conflict"),
  { timeout },
  async (t) => {
    await setUp(ROWS);
    const gtids = await stage.write(...EDITS);
    await stage.write(
      "UPDATE app.t SET n = 7 WHERE id = 2",
      "CREATE TABLE app.other (id INT PRIMARY KEY)",
      "UPDATE app.t SET n = 0 WHERE id = 2",
      "DELETE FROM app.t WHERE id = 4",
      "INSERT INTO app.t VALUES (4, 4), (1, 9)",
      "DELETE FROM app.t WHERE id = 1",
    );
    const { conflicts } = await stage.undo(gtids);
    t.strictSame(conflicts.map(({ key, kind }) => `${key}: ${kind}`), [
      "id = 2: RowChanged",
      "id = 4: RowChanged",
    ]);
    await stage.write("UPDATE app.t SET n = 2 WHERE id = 2", "DELETE FROM app.t WHERE id = 4");
    t.match(await stage.undo(gtids), { conflicts: [{ kind: "OldValue" }, { kind: "OldValue" }] });
    t.match(await stage.undo(gtids, { acceptRepaired: true }), {
      outcome: "Applied",
      tables: [{ done: 2, applied: 2 }],
    });
  },
);

await t.test("the plan warns of a parent that may have been replaced", { timeout }, async (t) => {
  await setUp(TREE);
  const gtids = await stage.write("DELETE FROM app.tree WHERE id = 3");
  await stage.write("DELETE FROM app.tree WHERE id = 2", "INSERT INTO app.tree VALUES (2, NULL)");
  t.match(await stage.undo(gtids, { confirm: () => Promise.resolve(false) }), {
    outcome: "Planned",
    warnings: [/rows of app.tree were deleted and inserted/],
  });
});

await t.test("the plan warns of keys that move, and of lost histograms", { timeout }, async (t) => {
  const warningsOf = async (mistake: string[], ...later: string[]) => {
    await setUp([
      "CREATE TABLE p (id INT PRIMARY KEY, n INT, code INT UNIQUE)",
      "CREATE TABLE c (id INT PRIMARY KEY, code INT, FOREIGN KEY (code) REFERENCES p (code) ON UPDATE CASCADE)",
      "CREATE TABLE d (id INT PRIMARY KEY, FOREIGN KEY (id) REFERENCES p (id) ON UPDATE CASCADE)",
      "INSERT INTO p VALUES (1, 0, 1), (2, 0, 2)",
      "INSERT INTO c VALUES (1, 1)",
      "ANALYZE TABLE c UPDATE HISTOGRAM ON code",
    ]);
    const gtids = await stage.write("USE app", ...mistake);
    await stage.write("USE app", ...later);
    return (await stage.undo(gtids, { confirm: () => Promise.resolve(false) })).warnings.join("\n");
  };
  const swap = ["UPDATE p SET code = -code", "UPDATE p SET code = 3 + code"];
  t.equal(await warningsOf(swap, "UPDATE p SET n = 1 WHERE id = 0"), "");
  t.equal(await warningsOf(["DELETE FROM c"], "UPDATE p SET n = 1"), "");
  t.match(
    await warningsOf(swap, "INSERT INTO c VALUES (3, 1)"),
    /^keys of app.p return to other rows; rows of app.c /,
  );
  const shift = ["UPDATE p SET id = id + 1 ORDER BY id DESC"];
  t.match(
    await warningsOf(shift, "INSERT INTO d VALUES (2)"),
    /keys of app.p return to other rows; rows of app.d /,
  );
  t.match(await warningsOf(["DELETE FROM c"], ...swap), /^rows of app.p got other keys/);
  t.match(
    await warningsOf(["DROP TABLE c"], ...swap),
    /histograms of app.c.code again\nrows of app.p got other keys/,
  );
});

await t.test("a set that was partly undone gets the right remedy", { timeout }, async (t) => {
  const right = await setUp(ROWS);
  const first = await stage.write("UPDATE app.t SET n = 8");
  const second = await stage.write("DELETE FROM app.t");
  t.match(await stage.undo(second), { outcome: "Applied" });
  t.match(await stage.undo(`${first},${second}`), {
    outcome: "Conflicts",
    warnings: [/leave those out/],
  });
  const dryRun = { skipConflicts: true, confirm: () => Promise.resolve(false) };
  t.match(await stage.undo(`${first},${second}`, dryRun), { warnings: [/leave those out/] });
  t.match(await stage.undo(first), { outcome: "Applied" });
  t.strictSame(await read(), right);
});

await t.test("a later DROP of a child table gets the right remedy", { timeout }, async (t) => {
  const right = await setUp([
    ...ROWS,
    "CREATE TABLE c (id INT PRIMARY KEY, t INT, FOREIGN KEY (t) REFERENCES t (id) ON DELETE SET NULL)",
    "INSERT INTO c VALUES (1, 1), (2, 2)",
  ]);
  const first = await stage.write("DELETE FROM app.t WHERE id = 1");
  const second = await stage.write("DROP TABLE app.c");
  t.match(await stage.undo(first), {
    outcome: "Refused",
    message: `${second}. If that was a mistake too, and is not undone yet, add it to the GTIDs`,
  });
  t.match(await stage.undo(`${first},${second}`), { outcome: "Applied" });
  t.strictSame(await read(), right);
});

await t.test("an empty table keeps the exact default of a FLOAT", { timeout }, async (t) => {
  await setUp(["CREATE TABLE t (id INT PRIMARY KEY, f FLOAT NOT NULL DEFAULT 1234567.9)"]);
  t.match(await stage.undo(await stage.write("DROP TABLE app.t")), { outcome: "Applied" });
  await stage.write("INSERT INTO app.t (id) VALUES (1)");
  t.strictSame(await asRoot(stage.primary, (one) => one.query("SELECT f + 0e0 FROM app.t")), [[
    "1234567.875",
  ]]);
});

await t.test(
  safety("no client can write to a table before it has its triggers"),
  { timeout },
  async (t) => {
    await setUp([]);
    await stage.write(
      "USE app",
      "CREATE TABLE `größe` (id INT AUTO_INCREMENT PRIMARY KEY, n INT CHECK (n <> 7), up INT, FOREIGN KEY (up) REFERENCES `größe` (id))",
      "CREATE TRIGGER one BEFORE INSERT ON `größe` FOR EACH ROW SET NEW.n = 1",
      "CREATE TRIGGER two BEFORE INSERT ON `größe` FOR EACH ROW SET NEW.n = NEW.n * 42",
      "INSERT INTO `größe` () VALUES ()",
    );
    const insert = (up: number) =>
      stage.write(`INSERT INTO app.größe (n, up) VALUES (-1, NULLIF(${up}, 0))`);
    const gtids = await stage.write("DROP DATABASE app");
    const errors = new Set<string>();
    const onStep = () => insert(0).then(() => {}, (error) => void errors.add(error.code));
    t.match(await stage.undo(gtids, { onStep }), { outcome: "Applied" });
    t.strictSame([...errors].sort(), ["ER_BAD_DB_ERROR", "ER_NO_SUCH_TABLE"]);
    const values = await asRoot(
      stage.primary,
      (one) => one.query("SELECT n, COUNT(*) > 1 FROM app.`größe` GROUP BY n"),
    );
    t.strictSame(values, [["42", "1"]]);
    await t.rejects(insert(999), /foreign key constraint fails/);
    await t.resolves(insert(1));
    const tables = await asRoot(stage.primary, (one) => one.query("SHOW TABLES FROM app"));
    t.equal(tables.length, 1, "no staging table is left");
  },
);

await t.test("a time zone is found for a column with a non-ASCII name", { timeout }, async (t) => {
  await setUp([]);
  await stage.write(
    "CREATE TABLE app.t (id INT PRIMARY KEY, créé TIMESTAMP, day DATE AS (DATE(créé)) STORED)",
    "SET time_zone = '+05:30'",
    "INSERT INTO app.t VALUES (1, '2020-01-01', DEFAULT)",
  );
  t.match(await stage.undo(await stage.write("DELETE FROM app.t")), { outcome: "Applied" });
  const days = await asRoot(stage.primary, (one) => one.query("SELECT day FROM app.t"));
  t.strictSame(days, [["2020-01-01"]]);
});

await t.test("a range may include the operator's own statements", { timeout }, async (t) => {
  const right = await setUp(ROWS);
  const gtids = await stage.write(
    "DELETE FROM app.t WHERE id = 3",
    "FLUSH /* GTID probe 1 */ OPTIMIZER_COSTS",
    "DROP TABLE IF EXISTS mysql.undo_of_mysql_operator",
    ...EDITS,
  );
  t.match(await stage.undo(gtids), { outcome: "Applied" });
  t.strictSame(await read(), right);
});

await t.test(safety("a row that has left its new key is a conflict"), { timeout }, async (t) => {
  const [moveAll, moveOn] = [
    "UPDATE app.t SET id = id + 100",
    "UPDATE app.t SET id = 9 WHERE id = 101",
  ];
  const histories = [
    [moveAll, "DELETE FROM app.t WHERE id = 101"],
    [moveAll, moveOn],
    ["INSERT INTO app.t VALUES (101, 0)", moveOn],
  ] as const;
  for (const [mistake, later] of histories) {
    const right = await setUp(ROWS);
    const gtids = await stage.write(mistake);
    const both = `${gtids},${await stage.write(later)}`;
    t.match(await stage.undo(gtids), { conflictCount: 1, conflicts: [{ key: "id = 101" }] }, later);
    await stage.undo(both);
    t.strictSame(await read(), right, "both can be undone together");
  }
});
