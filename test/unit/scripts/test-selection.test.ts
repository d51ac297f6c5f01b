// Every test file runs in some level, and the workflows run every batch.

import { readdirSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import t from "tap";
import { parse } from "yaml";
import { LOCAL_CLUSTER_ONLY } from "../../../scripts/test-local-only.ts";
import { BATCHES } from "../../../scripts/test-plan.ts";
import { filesOf, selectBatches } from "../../../scripts/test-selection.ts";

const ROOT = resolve(import.meta.dirname, "../../..");
const ALL_FILES = readdirSync(join(ROOT, "test"), { recursive: true, encoding: "utf8" })
  .filter((name) => name.endsWith(".test.ts")).map((name) => `test/${name}`).sort();

function select(...args: string[]) {
  const selection = selectBatches(BATCHES, args);
  if ("error" in selection) throw new Error(selection.error);
  return selection.batches;
}

const stepsOf = (batches: typeof BATCHES) =>
  batches.flatMap(({ steps }) => steps).filter((step) => "files" in step);
const filesIn = (batches: typeof BATCHES) => [...new Set(stepsOf(batches).flatMap(filesOf))].sort();

t.test("each test file belongs to a level", async (t) => {
  t.strictSame(filesIn(BATCHES), ALL_FILES);
  t.strictSame(
    filesIn(select("default", "full")),
    ALL_FILES.filter((file) => !file.includes("/long/")),
    "the default suite and full run every file outside the folders long",
  );
});

t.test("of the default suite's files with servers, full repeats only the CRD's", async (t) => {
  const withServers = (suite: string) =>
    filesIn(select(suite).filter(({ needs, level }) => needs && level !== "runtimes"));
  const inDefault = withServers("default");
  t.strictSame(withServers("full").filter((file) => inDefault.includes(file)), [
    "test/contract/crd.test.ts",
  ]);
});

t.test("each glob of the plan matches a file", async (t) => {
  const globs = [
    ...stepsOf(BATCHES).flatMap(({ files, except = [] }) => [...files, ...except]),
    ...Object.values(LOCAL_CLUSTER_ONLY).flat(),
  ];
  const alternatives = [...new Set(globs)].flatMap((glob) => {
    const [, before, names, after] = /^(.*)\{(.*)\}(.*)$/.exec(glob) ?? [];
    return names?.split(",").map((name) => `${before}${name}${after}`) ?? [glob];
  });
  t.strictSame(alternatives.filter((glob) => filesOf({ files: [glob] }).length === 0), []);
});

/** The batches of each job in a workflow's matrix. */
function jobsOf(workflow: string) {
  const { jobs } = parse(readFileSync(join(ROOT, `.github/workflows/${workflow}.yaml`), "utf8"));
  const lines: string[] = jobs.suite.strategy.matrix.suite;
  return lines.map((line) => select(...line.split(" ")));
}

t.test("the workflow that gates a release runs the default suite and all of full", async (t) => {
  const run = jobsOf("test").flat();
  t.strictSame(select("default", "full").filter((batch) => !run.includes(batch)), []);
});

t.test("the weekly workflow has a job for each batch of long", async (t) => {
  t.strictSame(jobsOf("long"), select("long").map((batch) => [batch]));
});

t.test("a level name selects its batches in every suite", async (t) => {
  const names = "check unit deno oldest model simulation crds contract runtimes integration";
  for (const name of [...names.split(" "), "operator", "e2e", "long"]) {
    t.strictSame([...new Set(select(name).map(({ level }) => level))], [name]);
  }
  t.strictSame(filesIn(select("e2e")), filesOf({ files: ["e2e/*"] }));
  t.strictSame(select(), select("default"));
  t.strictSame(select("portable").filter(({ needs }) => needs), [], "npm test starts no server");
});

t.test("invalid arguments are refused with their cause", async (t) => {
  const rows: [string, RegExp][] = [
    ["units", /no such suite or level: units; choose .*unit/],
    ["e2e:fault", /no such suite or level: e2e:fault; choose .*e2e:faults/],
  ];
  for (const [line, error] of rows) {
    t.match(selectBatches(BATCHES, line.split(" ")), { error }, line);
  }
});
