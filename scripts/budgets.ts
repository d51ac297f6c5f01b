// Part of `npm run check`: prints the lines of code in each folder of src, and the words of the
// manual. It fails if the Kubernetes client and the controller runtime are no longer small enough
// to audit, or if the manual is too long.

import { globSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import process from "node:process";

const CORE = "kube + runtime";
/** This limit is fixed: simplify the code instead of raising it. */
const MAX_CORE_LINES = 2_000;
const MAX_MANUAL_WORDS = 42_000;

/** Counts the lines that are neither empty nor only a comment. */
export function countCode(text: string): number {
  let inComment = false;
  return text.split("\n").filter((line) => {
    const bare = line.trim();
    const starts = bare.startsWith("/*");
    const isComment = inComment || starts || bare.startsWith("//");
    if (inComment || starts) inComment = !bare.includes("*/");
    return bare !== "" && !isComment;
  }).length;
}

/** Counts words as `wc -w` does, without the generated tables and their markers. */
export function countWords(page: string): number {
  const written = page.replace(/<!-- ([\w-]+) -->.*?<!-- \/\1 -->/gs, "");
  return written.match(/\S+/g)?.length ?? 0;
}

function partOf(path: string): string {
  if (/^(kube|runtime)\//.test(path)) return CORE;
  return path.includes("/") ? path.slice(0, path.indexOf("/")) : "top level";
}

if (import.meta.main) {
  const root = resolve(import.meta.dirname, "../src");
  const counts = new Map<string, number>();
  for (const path of globSync("**/*.ts", { cwd: root })) {
    const lines = countCode(readFileSync(join(root, path), "utf8"));
    for (const part of [partOf(path), "total"]) counts.set(part, (counts.get(part) ?? 0) + lines);
  }
  for (const [part, lines] of [...counts].toSorted()) {
    const limit = part === CORE ? ` of at most ${MAX_CORE_LINES}` : "";
    process.stdout.write(`${part.padEnd(20)}${String(lines).padStart(7)}${limit}\n`);
  }
  const manual = resolve(import.meta.dirname, "../deploy/docs");
  let words = 0;
  for (const path of globSync("**/*.md", { cwd: manual })) {
    words += countWords(readFileSync(join(manual, path), "utf8"));
  }
  process.stdout.write(`\nThe manual has ${words} words of at most ${MAX_MANUAL_WORDS}.\n`);
  const isCoreTooLong = (counts.get(CORE) ?? Infinity) > MAX_CORE_LINES;
  process.exitCode = isCoreTooLong || words > MAX_MANUAL_WORDS ? 1 : 0;
}
