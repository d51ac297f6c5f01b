// Every guarantee in test/guarantees.md has a test, and every guarantee that a test names is listed.

import { globSync } from "node:fs";
import { resolve } from "node:path";
import t from "tap";
import { read } from "./docs/markdown.ts";

const ROOT = resolve(import.meta.dirname, "../..");

function idsIn(text: string, pattern: RegExp): string[] {
  return [...text.matchAll(pattern)].map(([, id = ""]) => id);
}

t.test("test/guarantees.md and the tests name the same guarantees", async (t) => {
  const listed = idsIn(read("test/guarantees.md"), /^\| `([^`]+)` \|/gm);
  const tested = globSync("test/**/*.test.ts", { cwd: ROOT })
    .flatMap((file) => idsIn(read(file), /^ *\/\/ Guarantee: (.*)$/gm));
  t.strictSame([...new Set(tested)].sort(), listed.sort());
});
