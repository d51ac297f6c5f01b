// The decision table in src/agent/README.md names every action and wait reason, and no others.

import t from "tap";
import { ACTION_TYPES } from "../agent/action-types.ts";
import { WAIT_REASONS } from "../../../src/api/conditions.ts";
import { quoted, read, rowsOf } from "./markdown.ts";

const rows = rowsOf(read("src/agent/README.md"), "Decisions");

t.test("every README row names an existing action or wait reason", (t) => {
  const known = new Set<string>([...ACTION_TYPES, ...Object.keys(WAIT_REASONS)]);
  t.ok(rows.length > 20);
  for (const [situation = "", decision] of rows) {
    t.ok(quoted(decision).some((word) => known.has(word)), situation);
  }
  t.end();
});

t.test("every action and every reason has a row", (t) => {
  const named = new Set(rows.flatMap(([, decision]) => quoted(decision)));
  for (const type of ACTION_TYPES.filter((type) => type !== "wait")) t.ok(named.has(type), type);
  for (const reason of Object.keys(WAIT_REASONS)) t.ok(named.has(reason), reason);
  t.end();
});
