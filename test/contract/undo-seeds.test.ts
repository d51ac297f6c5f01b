// After `undo --apply`, a seeded history equals a server that ran everything except the mistake. If
// the seed has a conflict, the undo names it and writes nothing. With --skip-conflicts, exactly the
// listed rows then differ, and no row loses its parent.
//
// UNDO_SEEDS and UNDO_FIRST_SEED choose the seeds. Odd seeds use InnoDB's foreign keys, and even
// seeds those of the SQL layer. Every third seed asks for a conflict, and every fifth draws counters.

import t, { type Test } from "tap";
import type { Mysqld } from "../../fixtures/mysqld/mod.ts";
import { safety } from "../safety.ts";
import { findDifference } from "./application-sql/compare.ts";
import { startReference } from "./application-sql/stage.ts";
import { Generator, USED_UP_ID } from "./undo-apply/generator.ts";
import { type History, readLinks, readRows, type Row, runHistory } from "./undo-apply/history.ts";
import { runKilled } from "./undo-apply/run.ts";
import { asRoot, describeKeys, readCounter, readDatabase, UndoStage } from "./undo-apply/stage.ts";

const { UNDO_FIRST_SEED = 1, UNDO_SEEDS = 8 } = process.env;
const seeds = Array.from({ length: Number(UNDO_SEEDS) }, (_, at) => Number(UNDO_FIRST_SEED) + at);
const timeout = 1_200_000 + seeds.length * 30_000;
t.setTimeout(timeout);

const totals: Record<string, number> = {};
const count = (name: string, more = 1) => totals[name] = (totals[name] ?? 0) + more;

const reference: Mysqld = await startReference(t, 18_619, "9.7");
await reference.query("SET GLOBAL sql_generate_invisible_primary_key = ON");

async function findSkipProblems(
  stage: UndoStage,
  s: Generator,
  history: History,
): Promise<string[]> {
  const before = await readRows(stage.primary, s);
  const report = await stage.undo(history.gtids, {
    batchRows: s.one(1, 3, 1000),
    skipConflicts: true,
  });
  if (report.outcome !== "AppliedInPart") return [JSON.stringify(report)];
  const [after, right] = [await readRows(stage.primary, s), await readRows(reference, s)];
  const listed = new Set(
    report.skipped?.map(({ key, table }) =>
      `${table.split(".")[1]} ${/= \(?(-?\d+)/.exec(key)?.[1]}`
    ),
  );
  count("skipped rows", listed.size);
  count(
    "skipped rows with their old values",
    report.skipped?.filter(({ kind }) => kind === "OldValue").length ?? 0,
  );
  const textOf = (rows: Row[], key: string) =>
    rows.filter((row) => row.key === key).map(({ text }) => text).join();
  const problems: string[] = [];
  for (
    const key of new Set([...[...before, ...after, ...right].map(({ key }) => key), ...listed])
  ) {
    const differs = textOf(after, key) !== textOf(right, key);
    const isKept = textOf(after, key) === textOf(before, key);
    // The reference lacks the conflicting write.
    const isExcused = isKept && history.conflictKeys.includes(key);
    if (listed.has(key) && !isKept) problems.push(`the skipped row ${key} has changed`);
    if (listed.has(key) !== differs && !isExcused) {
      problems.push(`${key} is ${differs ? "wrong, but not listed" : "right, but listed"}`);
    }
  }
  const links = await asRoot(reference, async (client) => {
    await client.query(`USE ${s.database}`);
    return await readLinks(client);
  });
  const listOrphans = (rows: Row[]) =>
    links.flatMap(({ child, column, parent }) =>
      rows.filter(({ ref, table }) =>
        table === child && ref !== null &&
        !rows.some((row) => row.table === parent && row[column] === ref)
      ).map(({ key, ref }) => `${key} has lost its parent ${ref}`)
    );
  const known = listOrphans(before);
  return [...problems, ...listOrphans(after).filter((orphan) => !known.includes(orphan))];
}

async function findProblems(stage: UndoStage, s: Generator, history: History): Promise<string[]> {
  const { conflict, gtids, script } = history;
  const batchRows = s.one(1, 3, 1000);
  if (conflict === undefined && s.is(0.3)) {
    const outcome = await runKilled(await stage.prepare(gtids), 1 + s.below(12), batchRows);
    count(`repeated after ${outcome}`);
  }
  const before = await stage.executed();
  const report = await stage.undo(gtids, { batchRows });
  if (report.outcome !== (conflict ? "Conflicts" : "Applied")) return [JSON.stringify(report)];
  if (conflict) {
    const isNamed = conflict.rows.some(({ id, table }) =>
      report.conflicts.some((one) =>
        one.table === `${s.database}.${table}` && one.key === `id = ${id}`
      )
    );
    return [
      ...isNamed ? [] : [`the conflict is not among ${JSON.stringify(report.conflicts)}`],
      ...await stage.executed() === before ? [] : ["the undo wrote despite a conflict"],
      ...await findSkipProblems(stage, s, history),
    ];
  }
  const problems = findDifference(
    "the reference",
    await readDatabase(reference, s.database),
    await readDatabase(stage.primary, s.database),
  );
  for (const [, table] of script.matchAll(/CREATE TABLE (\w+) \(id INT AUTO_INCREMENT/g)) {
    const next = await readCounter(stage.primary, `${s.database}.${table}`);
    if (next <= USED_UP_ID) problems.push(`${table} would reuse the ID ${next}`);
  }
  return problems;
}

async function runSeeds(t: Test, own: number[], isNative: boolean): Promise<void> {
  const stage = await UndoStage.start(t, isNative ? 18_600 : 18_610, { isNative });
  for (const seed of own) {
    await stage.clear();
    const s = new Generator(seed, isNative);
    const history = await runHistory(s, [stage.primary, reference], seed % 3 === 0);
    const kind = history.conflict?.kind ?? "no conflict";
    const problems = await findProblems(stage, s, history).catch((error) => [error.stack]);
    if (!t.strictSame(problems, [], safety(`seed ${seed}: ${kind}`))) t.comment(history.script);
    count(kind);
    count("other writes", history.otherWrites);
    count("other writes to damaged rows", history.mergedWrites);
    const mistakes = /(?<=mistake \*\/ )(DELETE|UPDATE|INSERT|REPLACE|TRUNCATE|DROP \w+)/g;
    for (const verb of history.script.match(mistakes) ?? []) count(`mistaken ${verb}`);
  }
}

for (const isNative of [true, false]) {
  const own = seeds.filter((seed) => (seed % 2 === 1) === isNative);
  if (own.length === 0) continue;
  await t.test(describeKeys(isNative), { timeout }, (t) => runSeeds(t, own, isNative));
}
for (const name of Object.keys(totals).sort()) t.comment(`${name}: ${totals[name]}`);
