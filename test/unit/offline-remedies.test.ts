// `backup list` and `backup extract` reword the shared code's remedies in terms of their flags.

import { globSync, readFileSync } from "node:fs";
import t from "tap";
import { ERROR_TEXT_REPLACEMENTS } from "../../src/run-offline.ts";

t.test("every remedy that is reworded still occurs in a message", async (t) => {
  const files = globSync(`${import.meta.dirname}/../../src/{backup,objectstore}/**/*.ts`);
  const source = files.map((file) => readFileSync(file, "utf8")).join("\n")
    .replace(/["`] \+\n\s*["`]/g, "");
  t.strictSame(
    ERROR_TEXT_REPLACEMENTS.map(([remedy]) => remedy).filter((remedy) => !remedy.test(source)),
    [],
  );
});
