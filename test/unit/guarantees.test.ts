// The guarantee tables in test/README.md and test/contract/README.md name the test that fails when
// a guarantee is broken. If you rename or remove such a test, update its row.

import { existsSync } from "node:fs";
import t from "tap";
import { read, rowsOf } from "./docs/markdown.ts";

const TABLES = [
  { page: "test/README.md", heading: "Guarantees", minRows: 40 },
  {
    page: "test/contract/README.md",
    heading: "Guarantees of the Kubernetes client and runtime",
    minRows: 20,
  },
];

/** Returns a message for each test of the row whose file or title does not exist. */
function problemsOf([guarantee, tests = ""]: readonly string[]): string[] {
  return tests.split("<br>").flatMap((test) => {
    const [, name, title = ""] = /^`([^`]+)` (.+)$/.exec(test) ?? [];
    if (name === undefined) return [`${guarantee}: names no file and title`];
    const path = `test/${name}.test.ts`;
    if (!existsSync(new URL(`../../${path}`, import.meta.url))) {
      return [`${guarantee}: ${path} does not exist`];
    }
    return read(path).includes(title) ? [] : [`${guarantee}: ${path} has no test "${title}"`];
  });
}

t.test("every guarantee names tests that exist", async (t) => {
  for (const { page, heading, minRows } of TABLES) {
    const rows = rowsOf(read(page), heading);
    t.ok(rows.length >= minRows, `${page} has ${rows.length} guarantees`);
    t.strictSame(rows.flatMap(problemsOf), [], page);
  }
});

t.test("the check sees what is missing", async (t) => {
  t.strictSame(problemsOf(["g", "`unit/kube/store` synced"]), []);
  t.match(problemsOf(["g", "`unit/kube/no` x"]), [/no\.test\.ts does not exist/]);
  t.match(problemsOf(["g", "`unit/kube/store` no such title"]), [/no such title/]);
  t.match(problemsOf(["g", "none"]), [/names no file/]);
});
