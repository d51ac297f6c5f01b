// Every command in the user manual is run by a long test.

import { globSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import t from "tap";
import { type Block, manualBlocks, parseBlocks, sectionsWithCommands } from "../e2e/manual.ts";

const ROOT = resolve(import.meta.dirname, "../..");

t.test("a section needs a test if it has a command", async (t) => {
  const page = [
    "## Tests\n\n```sh\n./scripts/test.sh full\n```",
    "## Docker\n\n```sh\n# a comment\ndocker ps\n```",
    "### The user's `spec`\n\n```yaml\nspec: {}\n```\n\n```sh\nls\n```",
    "## Only YAML\n\n```yaml\nspec: {}\n```",
  ].join("\n\n");
  t.strictSame(sectionsWithCommands(parseBlocks("a.md", page)), [
    "a.md#docker",
    "a.md#the-users-spec",
  ]);
});

t.test("the tests name exactly the sections that have commands", async (t) => {
  const files = "test/e2e/{upgrade.test,long/{manual*.test,kind*.test,tutorial-steps}}.ts";
  const named = globSync(files, { cwd: ROOT })
    .map((file) => readFileSync(join(ROOT, file), "utf8"))
    .flatMap((source) => [...source.matchAll(/\b(?:follow|scriptOf)\(\s*"([^"]+)"/g)])
    .map(([, section = ""]) => section);
  t.strictSame([...new Set(named)].sort(), sectionsWithCommands(manualBlocks()).sort());
});

t.test("no command escapes by its block's language", async (t) => {
  const blocks = manualBlocks();
  // e2e/long/manual-clients runs the programs.
  const isProgram = ({ language, section }: Block) =>
    section.includes("/connect.md#") && ["go", "java", "js", "python"].includes(language);
  // e2e/long/manual and tutorial-steps.ts compare it with the real output.
  const isOutput = ({ language, section }: Block) =>
    /^README\.md#mysql-operator$|\/tutorial\.md#/.test(section) && language === "text";
  const unchecked = blocks.filter((block) =>
    !["sh", "yaml", "mermaid"].includes(block.language) && !isProgram(block) && !isOutput(block)
  );
  t.strictSame(unchecked, []);
});
