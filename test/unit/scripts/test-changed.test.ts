// Which commits count as the change, and which steps of `full` CI runs for it.

import { globSync } from "node:fs";
import { resolve } from "node:path";
import t from "tap";
import {
  BUDGET_MINUTES,
  candidatesOf,
  choose,
  recentPaths,
} from "../../../scripts/test-changed.ts";
import { BATCHES } from "../../../scripts/test-plan.ts";
import { filesOf } from "../../../scripts/test-selection.ts";

const ROOT = resolve(import.meta.dirname, "../../..");
const CANDIDATES = candidatesOf(BATCHES);

t.test("the change is the last twelve hours of commits, and at most 100", async (t) => {
  const at = (hour: number, ...paths: string[]) => ({ seconds: hour * 3600, paths });
  const hundred = Array.from({ length: 100 }, () => at(20, "a"));
  const rows = [
    ["one commit", [at(20, "a", "b")], ["a", "b"]],
    ["a file counts once", [at(20, "a"), at(19, "a", "b")], ["a", "b"]],
    ["twelve hours and more", [at(20, "a"), at(8, "b"), at(7.9, "c")], ["a", "b"]],
    ["a merge has no files of its own", [at(20), at(19, "a")], ["a"]],
    ["a commit from a clock that was ahead", [at(20, "a"), at(99, "b")], ["a", "b"]],
    ["101 commits", [...hundred, at(20, "b")], ["a"]],
  ] as const;
  for (const [name, commits, paths] of rows) t.strictSame(recentPaths(commits), paths, name);
});

t.test("the best step, the rotation and the next best steps fill the budget", async (t) => {
  const steps = [
    { name: "a", minutes: 15, paths: ["a/**", "shared/**"] },
    { name: "b", minutes: 10, paths: ["b/**", "shared/**"] },
    { name: "c", minutes: 4, paths: ["c/**"] },
    { name: "large", minutes: 26, paths: ["large/**"] },
    { name: "rare", minutes: 5, paths: ["rare/**"], isOnlyOnChange: true },
  ];
  const rows: [why: string, changed: string, turn: number, running: string, leftOut: string][] = [
    ["only the rotation", "README.md", 1, "b", ""],
    ["the rotation wraps around", "README.md", 8, "large", ""],
    ["it skips a step that needs a change", "README.md", 4, "a", ""],
    ["which a change chooses", "rare/x", 4, "rare a", ""],
    ["it adds another step than the best", "a/x", 0, "a b", ""],
    ["it skips what does not fit", "large/x", 0, "large c", ""],
    ["more files win", "a/x b/x b/y", 2, "b c a", ""],
    ["a shared file counts less", "shared/x c/x", 3, "c large", "a b"],
    ["the turn breaks a tie", "shared/x", 1, "b c a", ""],
    ["a smaller step takes what is left", "a/x a/y a/z large/x large/y c/x", 1, "a b c", "large"],
  ];
  for (const [why, changed, turn, ...expected] of rows) {
    const { running, leftOut } = choose(steps, { changed: changed.split(" "), turn });
    const names = [running, leftOut].map((some) => some.map(({ name }) => name).join(" "));
    t.strictSame(names, expected, why);
  }
});

t.test("each step of the plan leaves time for one of the rotation", async (t) => {
  for (const step of CANDIDATES) {
    const others = CANDIDATES.filter((other) => other !== step && !other.isOnlyOnChange);
    t.ok(others.some(({ minutes }) => minutes + step.minutes <= BUDGET_MINUTES), step.name);
  }
});

t.test("each path of a trigger matches a file", async (t) => {
  const globs = new Set(CANDIDATES.flatMap(({ step }) => step.trigger?.paths ?? []));
  const alternatives = [...globs].flatMap((glob) => {
    const [, before, names, after] = /^(.*)\{(.*)\}(.*)$/.exec(glob) ?? [];
    return names?.split(",").map((name) => `${before}${name}${after}`) ?? [glob];
  });
  t.strictSame(alternatives.filter((glob) => globSync(glob, { cwd: ROOT }).length === 0), []);
});

t.test("rbac is the only test with servers that CI never runs", async (t) => {
  const inCi = BATCHES.flatMap(({ steps, suite }) =>
    steps.filter(({ trigger }) => trigger !== undefined || suite === "default")
  );
  const files = inCi.filter((step) => "files" in step).flatMap(filesOf);
  const all = filesOf({ files: ["{contract,integration,e2e}/*"] });
  t.strictSame(all.filter((file) => !files.includes(file)), ["test/e2e/rbac.test.ts"]);
});
