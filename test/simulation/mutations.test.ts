// Each mutation must still match its source file. Otherwise its guard would silently go untested.

import { existsSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import t from "tap";
import { readMutations } from "./mutations.ts";

const ROOT = resolve(import.meta.dirname, "../..");
const mutations = readMutations();

t.test("each change in mutations.txt matches exactly one place", (t) => {
  for (const { changes, name } of mutations) {
    t.ok(changes.length > 0, name);
    for (const { file, from, to } of changes) {
      t.not(from, to, `${name}: ${file} is changed`);
      const pieces = readFileSync(join(ROOT, file), "utf8").split(from);
      t.equal(pieces.length, 2, `${name}: ${file} has this once: ${from}`);
    }
  }
  t.end();
});

t.test("mutation names are unique, and the tests that they name exist", (t) => {
  t.equal(new Set(mutations.map(({ name }) => name)).size, mutations.length);
  for (const { name, test } of mutations) {
    if (test !== undefined) t.ok(existsSync(join(ROOT, "test", test)), `${name}: ${test}`);
  }
  t.end();
});
