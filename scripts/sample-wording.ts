// `node scripts/sample-wording.ts SEED` draws a sample for a readability review: 60 comments,
// 40 exported names and 40 messages from src, and 40 sentences from the Markdown pages. Each item
// is printed with its location and a few lines of context. The same seed and the same files give
// the same sample.

import { createHash } from "node:crypto";
import { globSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import process from "node:process";

export type Item = {
  readonly text: string;
  /** The item's first and last line, counted from 1. */
  readonly firstLine: number;
  readonly lastLine: number;
};
type LocatedItem = Item & { readonly path: string };
type Token = { readonly kind: "comment" | "string"; readonly start: number; readonly end: number };

const ROOT = resolve(import.meta.dirname, "..");
const SOURCES = ["src/**/*.ts"];
const PAGES = ["*.md", "{deploy,fixtures,scripts,src,test}/**/*.md"];
const LINES_BEFORE = 2;
const LINES_AFTER = 4;
const MIN_WORDS = 4;

const CATEGORIES = [
  { name: "comment", count: 60, files: SOURCES, find: findComments },
  { name: "name", count: 40, files: SOURCES, find: findExportedNames },
  { name: "message", count: 40, files: SOURCES, find: findMessages },
  { name: "sentence", count: 40, files: PAGES, find: findSentences },
];

const COMMENT = /\/\/.*|\/\*[\s\S]*?\*\//y;
const QUOTED_STRING = /"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'/y;
/** A slash starts a regular expression only where an operand is expected. */
const REGEXP = /(?<=(?:[=(,:[!&|?>{;]|return)\s*)\/(?:\\.|\[(?:\\.|[^\]\\\n])*\]|[^/\\\n[])+\//y;
const SQL = /^.\s*(?:SELECT|SET|ALTER|CREATE|DROP|GRANT|SHOW)\b|\b(?:FROM|WHERE|AND) /;

/** Returns the offset after the pattern's match at `at`, or undefined if it does not match. */
function matchEnd(pattern: RegExp, source: string, at: number): number | undefined {
  pattern.lastIndex = at;
  return pattern.test(source) ? pattern.lastIndex : undefined;
}

/** Returns the offset after the template literal that starts at `start`. */
function templateEnd(source: string, start: number): number {
  let at = start + 1;
  while (at < source.length && source[at] !== "`") {
    if (source.startsWith("${", at)) at = scanCode(source, at + 2).end;
    at += source[at] === "\\" ? 2 : 1;
  }
  return at + 1;
}

/** Finds comments and strings from `start` to the first unmatched closing brace or the end. */
function scanCode(source: string, start: number): { tokens: Token[]; end: number } {
  const tokens: Token[] = [];
  let depth = 0;
  let at = start;
  while (at < source.length) {
    const character = source[at];
    if (character === "{") depth++;
    if (character === "}" && --depth < 0) break;
    const commentEnd = matchEnd(COMMENT, source, at);
    const stringEnd = character === "`"
      ? templateEnd(source, at)
      : matchEnd(QUOTED_STRING, source, at);
    if (commentEnd !== undefined) tokens.push({ kind: "comment", start: at, end: commentEnd });
    if (stringEnd !== undefined) tokens.push({ kind: "string", start: at, end: stringEnd });
    const regExpEnd = character === "/" ? matchEnd(REGEXP, source, at) : undefined;
    at = commentEnd ?? stringEnd ?? regExpEnd ?? at + 1;
  }
  return { tokens, end: at };
}

function itemAt(source: string, start: number, end: number): Item {
  const text = source.slice(start, end);
  const firstLine = source.slice(0, start).split("\n").length;
  return { text, firstLine, lastLine: firstLine + text.split("\n").length - 1 };
}

/** Finds the tokens of one kind, and merges neighbours that only `joiner` separates. */
function findTokens(source: string, kind: Token["kind"], joiner: RegExp): Item[] {
  const spans: { start: number; end: number }[] = [];
  for (const token of scanCode(source, 0).tokens) {
    if (token.kind !== kind) continue;
    const last = spans.at(-1);
    if (last !== undefined && joiner.test(source.slice(last.end, token.start))) {
      last.end = token.end;
    } else {
      spans.push({ start: token.start, end: token.end });
    }
  }
  return spans.map(({ start, end }) => itemAt(source, start, end));
}

/** Consecutive comment lines count as one comment. Tool directives are left out. */
export function findComments(source: string): Item[] {
  return findTokens(source, "comment", /^\n *$/).filter(({ text }) => !/^\/\/ deno-/.test(text));
}

export function findExportedNames(source: string): Item[] {
  const declaration =
    /^export (?:async |abstract )?(?:function\*?|class|const|type|interface) (\w+)/gm;
  return [...source.matchAll(declaration)].map((match) => ({
    ...itemAt(source, match.index, match.index),
    text: match[1] ?? "",
  }));
}

/**
 * A message is a string literal, or several joined by `+`, that has at least four English words and
 * is neither SQL nor a shell script. This includes field descriptions and --help texts.
 */
export function findMessages(source: string): Item[] {
  return findTokens(source, "string", /^\s*\+\s*$/).filter(({ text }) => {
    const prose = text.replace(/\$\{[^}]*\}/g, "").replace(/["'`]/g, " ");
    const words = prose.split(/\s+/).filter((word) => /^[A-Za-z][a-z]*[,.:;]?$/.test(word));
    return words.length >= MIN_WORDS && !SQL.test(text) && !/#!\/bin\/|\$\(|&&|\|\|/.test(prose);
  });
}

/** Finds the sentences of paragraphs and list items. Headings, tables and code are left out. */
export function findSentences(page: string): Item[] {
  const blank = (text: string): string => text.replace(/[^\n]/g, " ");
  const prose = page
    .replace(/^ *```[\s\S]*?^ *```/gm, blank)
    .replace(/^(?:#|\||<!--|!\[| {4}).*/gm, blank)
    .replace(/^ *(?:[-*]|\d+\.) /gm, (marker) => `${blank(marker.slice(1))}\0`);
  // A sentence ends at punctuation before white space, at an empty line, or at a list marker (\0).
  const sentence = /[^\s\0][^\0]*?(?:[.?!]\**(?=\s)|(?=\n *\n|\s*\0|\s*$))/g;
  return [...prose.matchAll(sentence)]
    .map((match) => itemAt(page, match.index, match.index + match[0].length))
    .filter(({ text }) => text.split(/\s+/).length >= MIN_WORDS);
}

/** Draws `count` items without replacement, by sorting on a hash of the seed and the item. */
export function draw<T>(items: readonly T[], count: number, seed: string): T[] {
  const ranked = items.map((item) => ({
    item,
    rank: createHash("sha256").update(JSON.stringify([seed, item])).digest("hex"),
  }));
  return ranked.sort((a, b) => a.rank < b.rank ? -1 : 1).slice(0, count).map(({ item }) => item);
}

const read = (path: string): string => readFileSync(join(ROOT, path), "utf8");

/** The item's lines, marked with ">", between the lines around them. */
function renderContext({ path, firstLine, lastLine }: LocatedItem): string {
  const lines = read(path).split("\n").map((line, index) => {
    const isItem = index + 1 >= firstLine && index + 1 <= lastLine;
    return `${isItem ? ">" : " "} ${line}`.trimEnd();
  });
  const linesAfter = path.endsWith(".md") ? LINES_BEFORE : LINES_AFTER;
  return lines.slice(Math.max(0, firstLine - 1 - LINES_BEFORE), lastLine + linesAfter).join("\n");
}

function printSample(seed: string): void {
  let number = 0;
  for (const { name, count, files, find } of CATEGORIES) {
    const paths = globSync(files, { cwd: ROOT, exclude: ["**/node_modules/**"] });
    const items = paths.flatMap((path) => find(read(path)).map((item) => ({ ...item, path })));
    process.stdout.write(`# ${count} of ${items.length} ${name}s, seed ${seed}\n\n`);
    for (const item of draw(items, count, seed)) {
      const title = `## ${++number}. ${name} at ${item.path}:${item.firstLine}`;
      // A comment is not repeated, because the marked lines already show it.
      const text = name === "comment" ? "" : `${item.text.replace(/\s+/g, " ")}\n\n`;
      process.stdout.write(`${title}\n${text}${renderContext(item)}\n\n`);
    }
  }
}

if (import.meta.main) {
  const [seed] = process.argv.slice(2);
  if (seed === undefined) {
    process.stderr.write("usage: node scripts/sample-wording.ts SEED\n");
    process.exitCode = 2;
  } else {
    printSample(seed);
  }
}
