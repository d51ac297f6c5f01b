// `undo --apply` beside the real pt-online-schema-change, with the options of the manual. The mistake
// and the undo each happen at every phase. The table must end exact, or the undo must write nothing.

import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { resolve } from "node:path";
import { createInterface } from "node:readline";
import t, { type Test } from "tap";
import { safety } from "../../safety.ts";
import { asRoot, UndoStage } from "../undo-apply/stage.ts";

const timeout = 1_800_000;
t.setTimeout(timeout);
const fixture = resolve("fixtures/pt-osc");
execFileSync(`${fixture}/install.sh`, { timeout });
const stage = await UndoStage.start(t, 18_700);
const { host, port } = stage.primary;
const folder = t.testdir({ "client.cnf": "[client]\nuser=app\npassword=app\nssl-enforce=1\n" });

const COPYING = "after_chunk";
const PHASES = [
  "before_create_new_table",
  "after_create_new_table",
  "after_alter_new_table",
  "before_copy_rows",
  COPYING,
  "before_swap_tables",
  "after_swap_tables",
  "after_drop_old_table",
  "end",
];
const SWAPPED = PHASES.indexOf("after_swap_tables");
/** At the phase COPYING, the first 200 rows are copied. */
const MISTAKE = [
  "UPDATE app.t SET amount = 0 WHERE id BETWEEN 101 AND 150 OR id BETWEEN 701 AND 800",
  "DELETE FROM app.t WHERE id IN (7, 1500)",
  "INSERT INTO app.t (id, amount) VALUES (2001, 1)",
];

const read = async () =>
  (await asRoot(stage.primary, (one) => one.query("SELECT id, amount FROM app.t ORDER BY id"))).map(
    String,
  );

/** Fills the table, and starts the tool. */
async function start(t: Test, ...options: string[]) {
  await stage.clear();
  await stage.write(
    "CREATE DATABASE app",
    "CREATE TABLE app.t (id INT PRIMARY KEY, amount DECIMAL(5, 2) NOT NULL)",
    "SET cte_max_recursion_depth = 2000",
    `INSERT INTO app.t WITH RECURSIVE n (i) AS (SELECT 1 UNION SELECT i + 1 FROM n WHERE i < 2000)
      SELECT i, 1 + i % 7 FROM n`,
    "ANALYZE TABLE app.t",
  );
  const child = spawn("pt-online-schema-change", [
    ...["--no-version-check", "--recursion-method=none", "--set-vars=explain_format=TRADITIONAL"],
    ...["--chunk-size=200", "--alter=ADD note VARCHAR(20)", `--plugin=${fixture}/pause.pl`],
    ...[...options, "--execute", `F=${folder}/client.cnf,h=${host},P=${port},D=app,t=t`],
  ]);
  t.teardown(() => void child.kill("SIGKILL"));
  const closed = once(child, "close");
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  let [phase, errors, chunks] = ["", "", 0];
  child.stderr.on("data", (text) => errors += text);
  async function advanceTo(wanted: string): Promise<void> {
    while (phase !== wanted) {
      if (phase !== "") child.stdin.write("\n");
      for (phase = ""; phase === "";) {
        const { done, value } = await lines.next();
        phase = done ? "end" : /^phase (\w+)/.exec(value)?.[1] ?? "";
      }
      if (phase === COPYING) chunks++;
      if (phase !== "end") continue;
      const [code] = await closed;
      if (code === 0 && wanted === "end" && chunks > 5) return;
      throw new Error(`exit code ${code} after ${chunks} chunks, instead of ${wanted}: ${errors}`);
    }
  }
  /** Does what the refusal advises. */
  async function cancel(): Promise<void> {
    child.kill("SIGKILL");
    await closed;
    const triggers = ["del", "upd", "ins"].map((name) => `DROP TRIGGER app.pt_osc_app_t_${name}`);
    await stage.write(...triggers, "DROP TABLE app._t_new");
  }
  return { advanceTo, cancel, right: await read() };
}

const test = (title: string, body: (t: Test) => Promise<void>) =>
  t.test(safety(title), { timeout }, body);

async function undoAt(t: Test, mistakeAt: number, at: number, options: string[] = []) {
  const { advanceTo, right } = await start(t, ...options);
  await advanceTo(PHASES[mistakeAt]!);
  const gtids = await stage.write(...MISTAKE);
  const damaged = await read();
  await advanceTo(PHASES[at]!);
  const before = await stage.executed();
  const { message, outcome } = await stage.undo(gtids);
  const hasWritten = await stage.executed() !== before;
  await advanceTo("end");
  const isPossible = at === 0 || mistakeAt >= SWAPPED;
  t.strictSame([outcome, hasWritten], isPossible ? ["Applied", true] : ["Refused", false], message);
  t.equal(String(await read()), String(isPossible ? right : damaged), "the rows after the swap");
}

for (const [mistakeAt, first] of PHASES.entries()) {
  for (const [at, second] of PHASES.entries().drop(mistakeAt)) {
    await test(`a mistake at ${first}, and its undo at ${second}`, (t) => undoAt(t, mistakeAt, at));
  }
}

for (const mistakeAt of [0, PHASES.indexOf(COPYING)]) {
  await test(`a copy under another name, and a mistake at ${PHASES[mistakeAt]}`, (t) =>
    undoAt(t, mistakeAt, SWAPPED - 1, ["--new-table-name=next"]));
}

for (const phase of PHASES.slice(1)) {
  for (const hook of ["confirm", "onStep"]) {
    await test(`the tool reaches ${phase} after the plan, during ${hook}`, async (t) => {
      const { advanceTo } = await start(t);
      await advanceTo(PHASES[0]!);
      const gtids = await stage.write(...MISTAKE);
      const damaged = await read();
      let before = "";
      const { message, outcome } = await stage.undo(gtids, {
        async [hook]() {
          await advanceTo(phase);
          return Boolean(before = await stage.executed());
        },
      });
      t.equal(outcome, hook === "confirm" ? "Refused" : "Stopped", message);
      t.equal(await stage.executed(), before, "nothing is written");
      await advanceTo("end");
      t.equal(String(await read()), String(damaged));
    });
  }
}

for (const isCancelled of [true, false]) {
  await test(`a copy between two batches stops the undo, and ${isCancelled ? "is cancelled" : "ends"}`, async (t) => {
    const { advanceTo, cancel, right } = await start(t);
    await advanceTo(PHASES[0]!);
    const gtids = await stage.write(...MISTAKE);
    const report = await stage.undo(gtids, {
      batchRows: 50,
      onStep: (step) => step === "committed" ? advanceTo(COPYING) : undefined,
    });
    t.match(report, {
      outcome: "Stopped",
      message: /online schema change/,
      tables: [{ applied: 50 }],
    });
    const stopped = await read();
    if (isCancelled) {
      await cancel();
      t.match(await stage.undo(gtids), { outcome: "Applied" });
    } else await advanceTo("end");
    t.equal(String(await read()), String(isCancelled ? right : stopped));
  });
}

await test("a mistake during the copy is undone once the tool is cancelled", async (t) => {
  const { advanceTo, cancel, right } = await start(t);
  await advanceTo(COPYING);
  const gtids = await stage.write(...MISTAKE);
  await cancel();
  t.match(await stage.undo(gtids), { outcome: "Applied" });
  t.equal(String(await read()), String(right));
});
