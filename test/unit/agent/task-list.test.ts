// The rules that every task declaration must follow.

import { existsSync, globSync, readFileSync } from "node:fs";
import { dirname } from "node:path";

import t from "tap";
import * as taskList from "../../../src/agent/task-list.ts";

const ROOT = `${import.meta.dirname}/../../..`;
const declarations = Object.values(taskList).map(({ declaration }) => declaration);
const repeated = (all: string[]) => all.filter((one, at) => all.indexOf(one) !== at);
const sources = globSync("{tasks,standby}/**/*.ts", { cwd: `${ROOT}/src/agent` })
  .filter((file) => !file.includes("/decide/")).sort().map((
    file,
  ) => ({ file, text: readFileSync(`${ROOT}/src/agent/${file}`, "utf8") }));

t.test("every task is listed, under a name of its own", async (t) => {
  const classes = sources.flatMap(({ text }) => text.match(/\w+(?= implements Task\b)/g) ?? []);
  t.strictSame(classes.sort(), Object.keys(taskList));
  t.strictSame(repeated(declarations.map(({ name }) => name)), []);
});

t.test("each resource has one writer", async (t) => {
  t.strictSame(repeated(declarations.flatMap(({ writes }) => writes)), []);
  const owners: [RegExp, string[]][] = [
    [/["`]SET (GLOBAL|PERSIST|\$)|\b(setVariables|changeConnectionLimits)\(/, ["tasks/variables"]],
    [/\b(runSteps|changePassword|planAccount)\(|["`](ALTER USER|DROP USER|REVOKE) /, [
      "standby",
      "tasks/accounts",
      "tasks/applications",
    ]],
    [/\bpurgeBinlogsBefore\(|["`]PURGE /, ["tasks/limits"]],
  ];
  for (const [statement, folders] of owners) {
    const found = sources.filter(({ text }) => statement.test(text)).map(({ file }) =>
      dirname(file)
    );
    t.strictSame([...new Set(found)], folders, String(statement));
  }
});

t.test("every task that writes runs in the simulation or names its test", async (t) => {
  for (const { name, testedBy } of declarations.filter(({ writes }) => writes.length > 0)) {
    t.ok(testedBy === "simulation" || existsSync(`${ROOT}/test/${testedBy}`), name);
  }
});

t.test("only the exceptions in src/agent/tasks/README.md write during a pause", async (t) => {
  const names = declarations.filter(({ whilePaused, writes }) =>
    whilePaused === "run" && writes.length > 0
  ).map(({ name }) => name);
  t.strictSame(names.sort(), [
    "abandoned-redirect",
    "applier-gap",
    "binary-log-archive",
    "certificates",
    "election-weight",
    "member-addresses",
    "pages",
    "primary-endpoint",
    "read-endpoints",
    "replica",
    "schema-comparison",
    "slow-queries",
    "stale-reads",
  ]);
});
