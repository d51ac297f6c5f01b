// The manual's table "Statements to avoid" agrees with the generator of application SQL.

import { readFileSync } from "node:fs";
import t from "tap";
import { planLiveChanges } from "../../../src/mysql/config/live-variables.ts";
import { FORMS, generateRounds } from "../../contract/application-sql/generator.ts";
import { LEFT_OUT } from "../../contract/application-sql/left-out.ts";

const page = readFileSync(
  new URL("../../../deploy/docs/statements-to-avoid.md", import.meta.url),
  "utf8",
);
const section = page.split(/^#+ /m)[1] ?? "";
const listed = [...section.matchAll(/^\| (.*?) \|/gm)].slice(1).map(([, form = ""]) => form);

t.test("the table lists exactly the forms that the generator leaves out", async (t) => {
  t.strictSame(listed, Object.keys(LEFT_OUT));
});

t.test("a change of a listed variable in spec.mysqld restarts the appliers", async (t) => {
  const names = [...listed.join().match(/(?<=`)[a-z]+_[a-z_]+(?=`)/g) ?? []];
  t.equal(names.length, 6);
  const variable = { value: "0", source: "", setBy: "", min: "0", max: "0", persisted: undefined };
  const variables = names.map((name) => ({ ...variable, name }));
  t.strictSame(planLiveChanges({ names, variables, wanted: "", automatic: {} }).needRestart, names);
  const wanted = ["[mysqld]", ...names.map((name) => `${name} = 1`)].join("\n");
  const unchanged = planLiveChanges({ names: [], variables, wanted, automatic: {} });
  t.strictSame(unchanged.needRestart, [], "a value that is already in effect restarts nothing");
});

t.test("a seed repeats its statements, and 30 seeds use every form", async (t) => {
  t.strictSame(generateRounds(1), generateRounds(1));
  const statements = Array.from({ length: 30 }, (_, seed) => generateRounds(seed)).flat(2);
  const used = new Set(statements.map(({ form }) => form));
  t.strictSame(Object.keys(FORMS).filter((form) => !used.has(form)), []);
});
