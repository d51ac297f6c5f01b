// Caveats that only the manual can give, because the product neither prevents nor reports them.

import { globSync } from "node:fs";
import { resolve } from "node:path";
import t from "tap";
import { read } from "./docs/markdown.ts";

const ROOT = resolve(import.meta.dirname, "../..");
const LINES = globSync(["README.md", "{deploy,src}/**/*.md"], { cwd: ROOT })
  .flatMap((path) => read(path).split("\n"));

const linesWith = (pattern: RegExp): string[] => LINES.filter((line) => pattern.test(line));

const CAVEATS = {
  "a generated primary key breaks a later ADD PRIMARY KEY": /invisible primary key.*1068/,
  "a reader's connection survives a promotion": /`main-replicas` stays open when .* promoted/,
  "a Backup can use any ServiceAccount": /Backup.*any ServiceAccount/,
  "members need a pull Secret for the operator's image":
    /private registry.*`spec\.imagePullSecrets`/,
  "members do not verify each other's certificates": /not verify each other's certificates/,
};

for (const [caveat, pattern] of Object.entries(CAVEATS)) {
  t.test(`the manual says that ${caveat}`, async (t) => t.not(linesWith(pattern).length, 0));
}

t.test("no page says that spec.metrics is refused", async (t) => {
  t.strictSame(linesWith(/`(spec\.)?metrics`[^.]*\brefused\b/), []);
});
