// Checks the sources against the architecture in src/README.md: imports point down, external APIs
// are used only in their designated files, pure code stays pure, and source files stay small.
// Each rule is first tried on a made-up source, so that a rule that stops working fails too.

import { existsSync, globSync, readdirSync, readFileSync, statSync } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import t from "tap";
import {
  boundaryViolations,
  classifySource,
  CORE_BOUNDARY,
  type CoreBoundary,
  unusedFeatureFolders,
} from "./architecture-features.ts";
import {
  fileViolations,
  importCycles,
  importGraph,
  type Source,
  violations,
} from "./architecture-rules.ts";

const ROOT = resolve(dirname(fileURLToPath(import.meta.url)), "../..");

function sourcesUnder(folder: string): Source[] {
  return readdirSync(join(ROOT, folder), { recursive: true, encoding: "utf8" })
    .filter((name) => name.endsWith(".ts"))
    .map((name) => ({
      path: join(folder, name),
      text: readFileSync(join(ROOT, folder, name), "utf8"),
    }));
}

t.test("each rule catches a source that breaks it", async (t) => {
  const rows: [string, Source, RegExp][] = [
    ["an import that points up", {
      path: "src/base/x.ts",
      text: 'import { a } from "../kube/client.ts";\n',
    }, /up or sideways/],
    ["an import between neighbours", {
      path: "src/agent/x.ts",
      text: 'import { a } from "../controllers/apply.ts";\n',
    }, /up or sideways/],
    ["a type import that points up", {
      path: "src/kube/x.ts",
      text: 'import type {\n  A,\n} from "../api/group.ts";\n',
    }, /up or sideways/],
    ["a decision that imports an observer", {
      path: "src/agent/decide/x.ts",
      text: 'import { a } from "../observe/local.ts";\n',
    }, /higher layer of src\/agent/],
    ["a model that imports an operation", {
      path: "src/controllers/cluster/model/x.ts",
      text: 'import { a } from "../operations/stop.ts";\n',
    }, /higher layer of src\/controllers\/cluster/],
    ["a status that imports the plan", {
      path: "src/controllers/cluster/status/x.ts",
      text: 'import type { A } from "../plan.ts";\n',
    }, /higher layer/],
    ["an unknown subfolder", { path: "src/controllers/cluster/x/y.ts", text: "\n" }, /no layer/],
    ["a package's internal path", {
      path: "src/kube/dispatcher.ts",
      text: 'import Agent from "undici/lib/dispatcher/agent.js";\n',
    }, /internal path/],
    ["a dynamic import of an internal path", {
      path: "src/x.ts",
      text: 'await import("yaml/dist/index.js");\n',
    }, /internal path/],
    ["I/O in a pure folder", {
      path: "src/controllers/cluster/operations/restore/x.ts",
      text: 'import { a } from "node:fs";\n',
    }, /must be pure/],
    ["randomness in a file whose header says Pure", {
      path: "src/backup/x.ts",
      text: "// Picks a name.\n// Pure.\n\nrandomUUID();\n",
    }, /must be pure/],
    ["the operator connecting to MySQL", {
      path: "src/controllers/x.ts",
      text: 'import { a } from "../mysql/session.ts";\n',
    }, /connect to MySQL/],
    ["undici outside the transport", {
      path: "src/kube/x.ts",
      text: 'import { Agent } from "undici";\n',
    }, /undici/],
    ["a computed import", { path: "src/x.ts", text: 'import("./" + a);\n' }, /hides an import/],
    ["a hidden import", { path: "src/x.ts", text: "createRequire();\n" }, /hides an import/],
    [
      "a clock outside base",
      { path: "src/agent/x.ts", text: "const now = Date.now();\n" },
      /clock, timers/,
    ],
    [
      "the environment outside config",
      { path: "src/agent/x.ts", text: "process.env.HOME;\n" },
      /environment/,
    ],
    [
      "a socket's insides",
      { path: "src/kube/x.ts", text: "socket._handle.readStop();\n" },
      /private interface/,
    ],
    [
      "a socket's insides behind a type",
      { path: "src/kube/x.ts", text: "type Inner = { _handle?: Handle };\n" },
      /private interface/,
    ],
    ["waiting in a pure file", {
      path: "src/agent/decide/decide.ts",
      text: "export async function f() {}\n",
    }, /pure/],
    [
      "an import without .ts",
      { path: "src/agent/x.ts", text: 'import { a } from "./y";\n' },
      /without \.ts/,
    ],
    [
      "a builtin without node:",
      { path: "src/agent/x.ts", text: 'import fs from "fs";\n' },
      /without node:/,
    ],
    ["a vague name", { path: "src/agent/utils.ts", text: "\n" }, /says nothing/],
    ["an enum", { path: "src/agent/x.ts", text: "export enum A { B }\n" }, /erased/],
    ["a folder in no layer", { path: "src/stuff/x.ts", text: "\n" }, /no layer/],
    ["fixtures in the product", {
      path: "src/agent/x.ts",
      text: 'import { a } from "../../fixtures/a.ts";\n',
    }, /imports fixtures/],
    ["a long file", { path: "src/agent/x.ts", text: "\n".repeat(351) }, /351 lines/],
  ];
  for (const [name, source, expected] of rows) {
    t.match(violations(source).join("\n"), expected, name);
  }
  const circle = [["a", "b"], ["b", "c"], ["c", "b"]].map(([from, to]) => ({
    path: `src/${from}.ts`,
    text: `import type { X } from "./${to}.ts";\n`,
  }));
  t.strictSame(importCycles(circle), [
    "src/b.ts imports itself by way of src/c.ts",
    "src/c.ts imports itself by way of src/b.ts",
  ]);
  const fine = 'import { a } from "./y.ts";\nimport { b } from "../base/log.ts";\n';
  t.strictSame(
    violations({ path: "src/agent/x.ts", text: fine }),
    [],
    "a source that keeps to them",
  );
});

t.test("src follows the rules", async (t) => {
  const sources = sourcesUnder("src");
  t.strictSame(importCycles(sources), []);
  t.ok(sources.length > 30, `${sources.length} sources`);
  t.strictSame(sources.flatMap(violations), []);
});

t.test("a file belongs to the innermost folder that is named after a feature", async (t) => {
  const rows = {
    "src/backup/create/clone.ts": { part: "backups", root: "backup" },
    "src/backup/archive/replay.ts": { part: "archive", root: "backup/archive" },
    "src/backup/undo/revert.ts": { part: "undo", root: "backup/undo" },
    "src/plugin/verify.ts": { part: "verify", root: "plugin/verify.ts" },
    "src/controllers/verify/schedule.ts": { part: "verify", root: "controllers/verify" },
    "src/objectstore/s3.ts": { part: "shared", root: "objectstore" },
    "src/agent/tasks/scheduled-events.ts": { part: "core" },
    "src/api/backup/restore.ts": { part: "core" },
  };
  for (const [path, expected] of Object.entries(rows)) {
    t.strictSame(classifySource(path), expected, path);
  }
});

t.test("the core's boundary catches each way to reach a feature", async (t) => {
  const crossing = 'import { a } from "./standby/a.ts";\n';
  const check = (text: string, lists: Partial<CoreBoundary> = {}, path = "src/agent/x.ts") =>
    boundaryViolations(
      [{ path, text }, { path: "src/agent/list.ts", text: crossing }],
      { wiring: ["agent/list.ts"], exceptions: [], ...lists },
    ).join("\n");
  const refused = [
    crossing,
    'import type {\n  A,\n} from "./standby/a.ts";\n',
    'export * from "./standby/a.ts";\n',
    'import "../objectstore/a.ts";\n',
    'await import(\n  "./standby/a.ts"\n);\n',
    'import { a } from "./list.ts";\n',
    `// Reads logs/*.\n${crossing}/** A comment. */\n`,
  ];
  for (const text of refused) t.match(check(text), /^src\/agent\/x.ts imports .*: the core may/);
  t.match(check('import "../../mysql/dump/a.ts";\n', {}, "src/api/backup/x.ts"), /the core may/);
  t.equal(check('import { a } from "../api/backup/backup.ts";\n'), "", "a schema");
  t.equal(check(crossing, {}, "src/backup/x.ts"), "", "an import between features");

  const exception = { from: "agent/x.ts", to: "agent/standby/a.ts", reason: "Fencing needs it." };
  const exceptions = [exception];
  t.equal(check(crossing, { exceptions }), "", "a listed exception");
  t.match(check(`${crossing}import "./standby/b.ts";\n`, { exceptions }), /b.ts: the core may/);
  t.match(check("", { exceptions }), /^stale exception/);
  t.match(check(crossing, { exceptions: [{ ...exception, reason: " " }] }), /has no reason/);
  t.match(check(crossing, { exceptions: Array(6).fill(exception) }), /more than 5/);
  for (const path of ["agent/x.ts", "gone.ts"]) {
    t.equal(check("", { wiring: ["agent/list.ts", path] }), `stale wiring file: src/${path}`);
  }
});

t.test("the core imports no feature", async (t) => {
  const sources = sourcesUnder("src");
  t.strictSame(boundaryViolations(sources, CORE_BOUNDARY), []);
  t.strictSame(unusedFeatureFolders(sources), []);
  const withoutVerify = sources.filter(({ path }) => !path.includes("/verify"));
  t.strictSame(unusedFeatureFolders(withoutVerify), ["verify"]);

  const actors = sources.filter(({ path }) => /^src\/agent\/(act|tasks)\//.test(path));
  t.strictSame(
    [...importGraph(actors).values()].flat().filter((to) => to.startsWith("src/agent/standby/")),
    [],
    "no exception lets an action or a task import agent/standby",
  );
});

t.test("fixtures, scripts and tests follow the rules for names and sizes", async (t) => {
  const sources = ["fixtures", "scripts", "test"].flatMap(sourcesUnder);
  t.strictSame(sources.flatMap(fileViolations), []);
});

t.test("each unit test is named after its source file or folder", async (t) => {
  const ofOtherFolders =
    /^(architecture|guarantees|manual|docs|deploy|fixtures|scripts|history|migration-oracle)\b/;
  const tests = globSync("**/*.test.ts", { cwd: join(ROOT, "test/unit") })
    .filter((path) => !ofOtherFolders.test(path));
  t.not(tests.length, 0);
  const withoutSource = tests.filter((path) => {
    const source = join(ROOT, "src", path.slice(0, path.indexOf(".")));
    return !existsSync(source) && !existsSync(`${source}.ts`);
  });
  t.strictSame(withoutSource, []);
});

t.test("the top folders are the agreed ones", async (t) => {
  const folders = readdirSync(ROOT).filter((name) => statSync(join(ROOT, name)).isDirectory());
  const allowed = [
    ".ci",
    ".git",
    ".github",
    ".tap",
    "deploy",
    "fixtures",
    "node_modules",
    "scripts",
    "src",
    "test",
  ];
  t.strictSame(folders.filter((name) => !allowed.includes(name)), []);
});

t.test("the run-time tree is small and installs nothing by script", async (t) => {
  type Package = {
    dev?: boolean;
    optional?: boolean;
    devOptional?: boolean;
    link?: boolean;
    hasInstallScript?: boolean;
  };
  const lock = JSON.parse(readFileSync(join(ROOT, "package-lock.json"), "utf8")) as {
    packages: Record<string, Package>;
  };
  const runtime = Object.entries(lock.packages).filter(([path, entry]) =>
    path.startsWith("node_modules/") && !entry.dev && !entry.optional && !entry.link
  );
  t.ok(runtime.length >= 4 && runtime.length <= 16, `${runtime.length} packages at run time`);
  t.strictSame(runtime.filter(([, entry]) => entry.hasInstallScript).map(([path]) => path), []);
  t.comment(
    relative(ROOT, join(ROOT, "package-lock.json")),
    runtime.map(([path]) => path).join(" "),
  );
});
