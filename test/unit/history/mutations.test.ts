// A change that no longer fits its file would only be noticed in the next run of mutate.ts.

import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import t from "tap";
import { MUTATIONS } from "../../e2e/history/mutations.ts";

t.test("each mutation of the history test matches exactly one place in the source", async (t) => {
  for (const { file, from } of Object.values(MUTATIONS).flat()) {
    const text = readFileSync(resolve(import.meta.dirname, "../../..", file), "utf8");
    t.equal(text.split(from).length, 2, `${file} contains this once: ${from}`);
  }
});
