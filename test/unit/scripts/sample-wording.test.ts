// What the sampler counts as a comment, name, message and sentence, and that a seed fixes the draw.

import t from "tap";
import {
  draw,
  findComments,
  findExportedNames,
  findMessages,
  findSentences,
  type Item,
} from "../../../scripts/sample-wording.ts";

const located = (items: Item[]): string[] =>
  items.map(({ firstLine, text }) => `${firstLine}: ${text}`);

const SOURCE = [
  "// First line,",
  "// second line.",
  'export const URL = "https://example.org"; // trailing',
  "const quote = /[\"'`]\\/\\//;",
  "export async function run() {",
  '  query("SELECT a, b FROM the table of members");',
  '  throw new Error(`the Pod ${names.map((name) => `${name}}`)} ` + "is not ready");',
  "}",
  "/** Last. */",
].join("\n");

t.test("comments, names and messages are told apart", async (t) => {
  t.strictSame(located(findComments(SOURCE)), [
    "1: // First line,\n// second line.",
    "3: // trailing",
    "9: /** Last. */",
  ]);
  t.strictSame(located(findExportedNames(SOURCE)), ["3: URL", "5: run"]);
  t.strictSame(located(findMessages(SOURCE)), [
    '7: `the Pod ${names.map((name) => `${name}}`)} ` + "is not ready"',
  ]);
});

t.test("sentences come from paragraphs and lists only", async (t) => {
  const page = [
    "# A heading of five words",
    "Version 9.7 is the default. This sentence has\ntwo lines:",
    "```sh\nnot a sentence at all.\n```",
    "| not a sentence at all. |",
    "1. An item without a stop\n2. The second list item.",
  ].join("\n\n");
  t.strictSame(located(findSentences(page)), [
    "3: Version 9.7 is the default.",
    "3: This sentence has\ntwo lines:",
    "12: An item without a stop",
    "13: The second list item.",
  ]);
});

t.test("a seed fixes the draw", async (t) => {
  const items = Array.from({ length: 100 }, (_, index) => index);
  const sample = draw(items, 10, "a");
  t.equal(new Set(sample).size, 10);
  t.strictSame(draw(items.toReversed(), 10, "a"), sample);
  t.notSame(draw(items, 10, "b"), sample);
});
