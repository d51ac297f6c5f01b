// An undo is killed, loses its primary or meets a later write. Repeating it leaves the rows from
// before the mistake on all three members.
//
// UNDO_KILLS is the number of steps at which to kill it, and UNDO_FAILOVERS the number of crashes of
// the primary. UNDO_FIRST_SEED chooses the steps.

import t, { type Test } from "tap";
import { waitFor } from "../e2e/wait.ts";
import { Chance } from "../model/random.ts";
import { safety } from "../safety.ts";
import { findDifference } from "./application-sql/compare.ts";
import { join } from "./application-sql/stage.ts";
import { runKilled } from "./undo-apply/run.ts";
import { readCounter, readDatabase, UndoStage } from "./undo-apply/stage.ts";

const { UNDO_FAILOVERS = 1, UNDO_FIRST_SEED = 1, UNDO_KILLS = 3 } = process.env;
const timeout = 1_200_000 + (Number(UNDO_KILLS) + Number(UNDO_FAILOVERS)) * 60_000;
t.setTimeout(timeout);
const PORT = 18_620;
const batchRows = 4;

const SETUP = [
  "CREATE DATABASE app",
  "USE app",
  "CREATE TABLE orders (id INT PRIMARY KEY, place INT UNIQUE, state CHAR(9))",
  ...Object.entries({ items: "CASCADE", payments: "SET NULL", invoices: "CASCADE" }).map((
    [table, action],
  ) => `CREATE TABLE ${table} (id INT AUTO_INCREMENT PRIMARY KEY, ref INT,
      FOREIGN KEY (ref) REFERENCES orders (id) ON DELETE ${action})`),
  "CREATE TABLE mails (id INT AUTO_INCREMENT PRIMARY KEY, ref INT)",
  `INSERT INTO orders WITH RECURSIVE n (i) AS (SELECT 1 UNION SELECT i + 1 FROM n WHERE i < 10)
    SELECT i, i, 'shipped' FROM n`,
  ...["items", "payments", "invoices", "mails"].flatMap((table) => [
    `INSERT INTO ${table} SELECT id, id FROM orders`,
    `DELETE FROM ${table} WHERE id > 7`,
  ]),
  "CREATE TRIGGER fresh BEFORE INSERT ON orders FOR EACH ROW SET NEW.state = 'new'",
  "CREATE TRIGGER mail AFTER INSERT ON invoices FOR EACH ROW INSERT INTO mails (ref) VALUES (NEW.ref)",
  "CREATE TRIGGER copy AFTER INSERT ON invoices FOR EACH ROW INSERT INTO mails (ref) VALUES (0)",
];
const MISTAKE = [
  "DELETE FROM app.orders WHERE id <= 5",
  "UPDATE app.orders SET place = place + 1 ORDER BY id DESC",
  "INSERT INTO app.orders VALUES (11, 1, '')",
  "DROP TABLE app.invoices",
  "TRUNCATE app.mails",
];

const chance = new Chance(Number(UNDO_FIRST_SEED));
const stage = await UndoStage.start(t, PORT, { size: 3 });
const { members } = stage.group;

async function makeMistake(statements = MISTAKE) {
  await stage.clear();
  await stage.write(...SETUP);
  const right = await readDatabase(stage.primary, "app");
  const gtids = await stage.write(...statements);
  await stage.catchUp();
  return { gtids, right };
}

async function expectOnAllMembers(t: Test, right: string[]): Promise<void> {
  await stage.catchUp();
  for (const member of members) {
    t.strictSame(findDifference("the original", right, await readDatabase(member, "app")), []);
    for (const table of ["app.invoices", "app.mails"]) {
      t.equal(await readCounter(member, table), 11);
    }
  }
}

async function repeat(t: Test, gtids: string): Promise<void> {
  const report = await stage.undo(gtids, { batchRows });
  t.equal(report.outcome, "Applied", "the repeated run succeeds", { report });
}

async function awaitNewPrimary(): Promise<void> {
  const others = members.filter((member) => member !== stage.primary);
  const setExpelTimeout = async (seconds: number) => {
    for (const member of others) {
      await member.query(`SET GLOBAL group_replication_member_expel_timeout = ${seconds}`);
    }
  };
  await setExpelTimeout(0);
  await waitFor("a new primary", 180_000, async () => {
    for (const member of others) {
      if ((await member.query("SELECT @@read_only fenced"))[0]?.fenced !== 0) continue;
      stage.primary = member;
      return true;
    }
    return "no member is writable";
  }, 500);
  await setExpelTimeout(120);
}

const steps: number[] = [];

await t.test(safety("an uninterrupted run"), { timeout }, async (t) => {
  const { gtids, right } = await makeMistake();
  const report = await stage.undo(gtids, {
    batchRows,
    afterWrite: ({ count }) => steps.push(count),
  });
  t.equal(report.outcome, "Applied", "it succeeds", { report });
  t.ok(steps.length > 15, `it has ${steps.length} steps`);
  await expectOnAllMembers(t, right);
});

for (const step of chance.shuffled(steps).slice(0, Number(UNDO_KILLS))) {
  await t.test(safety(`a run that is killed after step ${step}`), { timeout }, async (t) => {
    const { gtids, right } = await makeMistake();
    t.equal(await runKilled(await stage.prepare(gtids), step, batchRows), "Stopped");
    await repeat(t, gtids);
    await expectOnAllMembers(t, right);
  });
}

await t.test(safety("a conflict in a later batch stops the run"), { timeout }, async (t) => {
  const { gtids, right } = await makeMistake(["UPDATE app.orders SET state = 'lost'"]);
  const countOrders = async (state: string) =>
    (await stage.primary.query(`SELECT id FROM app.orders WHERE state = '${state}'`)).length;
  let later = "";
  const report = await stage.undo(gtids, {
    batchRows,
    afterWrite: async () =>
      await countOrders("shipped") > 0 &&
      (later ||= await stage.write("UPDATE app.orders SET state = 'later' WHERE state = 'lost'")),
  });
  t.match(report, {
    outcome: "Stopped",
    tables: [{ table: "app.orders", applied: 4 }],
    conflicts: [{ kind: "RowChanged" }],
  });
  t.strictSame([await countOrders("shipped"), await countOrders("later")], [4, 6]);
  await repeat(t, `${gtids},${later}`);
  await expectOnAllMembers(t, right);
});

for (const step of chance.shuffled(steps.slice(2, -2)).slice(0, Number(UNDO_FAILOVERS))) {
  await t.test(safety(`the primary crashes after step ${step}`), { timeout }, async (t) => {
    const { gtids, right } = await makeMistake();
    const old = stage.primary;
    const report = await stage.undo(gtids, {
      batchRows,
      afterWrite: ({ count }) => count === step && old.kill(),
    });
    t.equal(report.outcome, "Stopped");
    await awaitNewPrimary();
    await repeat(t, gtids);
    const seed = `127.0.0.1:${stage.primary.port + 3}`;
    await old.start({ options: { group_replication_group_seeds: seed } });
    await join(old);
    await expectOnAllMembers(t, right);
  });
}
