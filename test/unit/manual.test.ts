// Every command in the user manual is run by a long test, unless it is marked "# needs Docker".

import { globSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import t from "tap";
import { type Block, manualBlocks, parseBlocks, sectionsWithCommands } from "../e2e/manual.ts";

const ROOT = resolve(import.meta.dirname, "../..");

t.test("a section needs a test unless all of its commands are marked", async (t) => {
  const page = [
    "## Marked\n\n```sh\ndocker ps    # needs Docker\n```",
    "## Partly marked\n\n```sh\n# a comment\ndocker ps    # needs Docker\nls\n```",
    "### The user's `spec`\n\n```yaml\nspec: {}\n```\n\n```sh\nls\n```",
    "## Only YAML\n\n```yaml\nspec: {}\n```",
  ].join("\n\n");
  t.strictSame(sectionsWithCommands(parseBlocks("a.md", page)), [
    "a.md#partly-marked",
    "a.md#the-users-spec",
  ]);
});

t.test("the long tests name exactly the sections that have commands", async (t) => {
  const named = globSync("test/e2e/long/{manual*,kind}.test.ts", { cwd: ROOT })
    .map((file) => readFileSync(join(ROOT, file), "utf8"))
    .flatMap((source) => [...source.matchAll(/\b(?:follow|scriptOf)\(\s*"([^"]+)"/g)])
    .map(([, section = ""]) => section);
  t.strictSame([...new Set(named)].sort(), sectionsWithCommands(manualBlocks()).sort());
});

t.test("no command escapes by its block's language or a wrong mark", async (t) => {
  const blocks = manualBlocks();
  // e2e/long/manual-clients runs the programs.
  const isProgram = ({ language, section }: Block) =>
    section.includes("/connect.md#") && ["go", "java", "js", "python"].includes(language);
  // e2e/long/manual compares it with the demo's output.
  const isOutput = ({ language, section }: Block) =>
    section === "README.md#mysql-operator" && language === "text";
  const unchecked = blocks.filter((block) =>
    !["sh", "yaml", "mermaid"].includes(block.language) && !isProgram(block) && !isOutput(block)
  );
  t.strictSame(unchecked, []);
  const marked = blocks.flatMap(({ text }) => text.split("\n"))
    .filter((line) => line.endsWith("# needs Docker"));
  t.strictSame(marked.filter((line) => !/^(docker|kind) /.test(line)), []);
});
