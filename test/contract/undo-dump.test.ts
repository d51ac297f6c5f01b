// `undo --apply` after a file of the real mysqldump was loaded into the wrong database.

import { execFileSync } from "node:child_process";
import t, { type Test } from "tap";
import { findServerRoot, programCommand } from "../../fixtures/mysqld/server-root.ts";
import { safety } from "../safety.ts";
import { findDifference } from "./application-sql/compare.ts";
import { asRoot, readDatabase, UndoStage } from "./undo-apply/stage.ts";

const timeout = 900_000;
t.setTimeout(timeout);
const stage = await UndoStage.start(t, 18_670);
const test = (title: string, body: (t: Test) => Promise<void>) =>
  t.test(safety(title), { timeout }, body);
const { host, port } = stage.primary;
const folder = t.testdir({
  "client.cnf": `[client]\nuser=root\npassword=rootpw\nhost=${host}\nport=${port}`,
});

function run(name: string, args: string[], input?: Buffer): Buffer {
  const [program = "", ...rest] = programCommand(findServerRoot(), `usr/bin/${name}`);
  const all = [...rest, `--defaults-file=${folder}/client.cnf`, ...args];
  return execFileSync(program, all, { timeout, ...(input && { input }) });
}

const SCHEMA = [
  "CREATE TABLE item (id INT AUTO_INCREMENT PRIMARY KEY, name VARCHAR(9) UNIQUE)",
  "CREATE TABLE part (id INT PRIMARY KEY, item INT, FOREIGN KEY (item) REFERENCES item (id))",
  "CREATE TRIGGER up BEFORE INSERT ON item FOR EACH ROW SET NEW.name = UPPER(NEW.name)",
  "CREATE VIEW names AS SELECT name FROM item",
  "CREATE PROCEDURE tidy () DELETE FROM part",
];

const read = () => readDatabase(stage.primary, "app");
const write = (...statements: string[]) => stage.write("USE app", ...statements);

/** Loads a dump of `app2`, which `other` fills, into `app`. */
async function loadDump(other: readonly string[]): Promise<{ right: string[]; gtids: string }> {
  await stage.clear();
  await stage.write("CREATE DATABASE app2", "USE app2", ...other);
  await stage.write("CREATE DATABASE app");
  await write(
    ...SCHEMA,
    "INSERT INTO item VALUES (1, 'a'), (2, 'b'), (3, 'c')",
    "INSERT INTO part VALUES (1, 1), (2, 3)",
  );
  const [right, before] = [await read(), await stage.executed()];
  run("mysql", ["app"], run("mysqldump", ["--set-gtid-purged=OFF", "--routines", "app2"]));
  const added = `SELECT GTID_SUBTRACT(@@global.gtid_executed, '${before}')`;
  return { right, gtids: String(await asRoot(stage.primary, (one) => one.query(added))) };
}

await test("the DROP TABLE of a dump is undone despite its DISABLE KEYS", async (t) => {
  await stage.clear();
  const create = "CREATE TABLE item (id INT PRIMARY KEY)";
  await stage.write(
    "CREATE DATABASE app",
    "USE app",
    create,
    "INSERT INTO item VALUES (1), (2), (3)",
  );
  const right = await read();
  const gtids = await write("DROP TABLE IF EXISTS item");
  await write(
    create,
    "/*!40000 ALTER TABLE item DISABLE KEYS */",
    "/*!40000 ALTER TABLE item ENABLE KEYS */",
  );
  t.match(await stage.undo(gtids), { outcome: "Applied", tables: [{ applied: 3 }] });
  t.strictSame(await read(), right);
  await write("DROP TABLE item");
  t.match(
    await stage.undo(gtids),
    { outcome: "Refused", message: /altered since/ },
    "a repetition",
  );
});

const SAME = [
  ...SCHEMA,
  "INSERT INTO item VALUES (2, 'a'), (3, 'c'), (4, 'd')",
  "INSERT INTO part VALUES (2, 4), (3, 2)",
];

await test("a dump with the same definitions is undone as a whole", async (t) => {
  const { gtids, right } = await loadDump(SAME);
  t.match(await stage.undo(gtids), { outcome: "Applied", warnings: { length: 0 } });
  t.strictSame(findDifference("the original", right, await read()), []);
  t.match(await stage.undo(gtids), {
    outcome: "Applied",
    tables: [{ applied: 0 }, { applied: 0 }],
  });
});

await test("the plan warns that a later child of a loaded row gets another parent", async (t) => {
  const { gtids } = await loadDump(SAME);
  await write("INSERT INTO part VALUES (9, 2)");
  t.match(await stage.undo(gtids, { confirm: () => Promise.resolve(false) }), {
    warnings: [/keys of app.item return to other rows; rows of app.part .* another parent/],
  });
});

await test("it is also undone after its tables were dropped", async (t) => {
  const { gtids, right } = await loadDump(SAME);
  await write(
    "DROP TABLE part",
    "RENAME TABLE item TO saved",
    "DROP TABLE saved",
    "DROP VIEW names",
  );
  t.match(await stage.undo(gtids), { outcome: "Applied" });
  t.strictSame(findDifference("the original", right, await read()), []);
});

await test("other definitions are named at once, and new objects stay", async (t) => {
  const { gtids, right } = await loadDump([
    "CREATE TABLE item (id INT PRIMARY KEY, code CHAR(2))",
    "CREATE TABLE extra (id INT PRIMARY KEY)",
    "INSERT INTO item VALUES (7, 'x')",
    "INSERT INTO extra VALUES (7)",
    "CREATE PROCEDURE tidy () DO 1",
  ]);
  t.match(await stage.undo(gtids), {
    outcome: "Refused",
    message: "another definition has taken the name of TABLE app.item, PROCEDURE app.tidy.",
  });
  await write("SET foreign_key_checks = 0", "DROP TABLE item", "DROP PROCEDURE tidy");
  t.match(await stage.undo(gtids), {
    outcome: "Applied",
    warnings: [/objects that stay.*: TABLE app.extra$/],
  });
  await write("DROP TABLE extra");
  t.strictSame(findDifference("the original", right, await read()), []);
});

await test("a later plain index blocks no undo, and is not reverted", async (t) => {
  await loadDump(SAME);
  const rows = () =>
    asRoot(stage.primary, (one) => one.query("SELECT * FROM app.item ORDER BY id"));
  const right = await rows();
  const gtids = await write("UPDATE item SET name = NULL");
  const index = await write(
    "CREATE INDEX i ON item (name, id)",
    "ALTER TABLE item COMMENT 'x', ADD FULLTEXT (name)",
  );
  t.match(await stage.undo(index), {
    outcome: "Refused",
    message: /does not revert the changes to indexes/,
  });
  t.match(await stage.undo(gtids), { outcome: "Applied" });
  t.strictSame(await rows(), right);
  const created = await write("CREATE TABLE more (id INT PRIMARY KEY)");
  t.match(await stage.undo(created), { outcome: "Refused", message: /an undo drops nothing/ });
});
