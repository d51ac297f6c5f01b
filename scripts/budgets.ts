// Part of `npm run check`: prints the lines of code in each folder of src, and fails if one of the
// two parts that must stay small enough to audit exceeds its limit.

import { readdirSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import process from "node:process";

type Limit = { readonly part: string; readonly paths: RegExp; readonly maxLines: number };

/** These limits are fixed: simplify the code instead of raising one. Paths are relative to src. */
export const LIMITS: readonly Limit[] = [
  { part: "kube + runtime", paths: /^(kube|runtime)\//, maxLines: 2_000 },
  { part: "agent/decide", paths: /^agent\/decide\//, maxLines: 1_600 },
];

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

function partOf(path: string): string {
  const folder = path.includes("/") ? path.slice(0, path.indexOf("/")) : "top level";
  return LIMITS.find(({ paths }) => paths.test(path))?.part ?? folder;
}

/** Returns the table of line counts, and one message for each limit that is exceeded. */
export function checkLimits(
  files: ReadonlyMap<string, string>,
): { table: string; exceeded: string[] } {
  const counts = new Map<string, number>();
  for (const [path, text] of files) {
    const part = partOf(path);
    counts.set(part, (counts.get(part) ?? 0) + countCode(text));
  }
  const total = [...counts.values()].reduce((sum, lines) => sum + lines, 0);
  const row = (part: string, lines: number): string => {
    const limit = LIMITS.find((candidate) => candidate.part === part);
    return `${part.padEnd(20)}${String(lines).padStart(7)}${limit ? ` of ${limit.maxLines}` : ""}`;
  };
  const rows = [...counts].map(([part, lines]) => row(part, lines)).toSorted();
  return {
    table: [...rows, row("total", total)].join("\n"),
    exceeded: LIMITS.filter(({ part, maxLines }) => (counts.get(part) ?? 0) > maxLines)
      .map(({ part, maxLines }) =>
        `${part} has ${counts.get(part)} lines of code; the limit is ${maxLines}`
      ),
  };
}

if (import.meta.main) {
  const root = resolve(import.meta.dirname, "../src");
  const names = readdirSync(root, { recursive: true, encoding: "utf8" })
    .filter((name) => name.endsWith(".ts"));
  const read = (name: string): [string, string] => [name, readFileSync(join(root, name), "utf8")];
  const { table, exceeded } = checkLimits(new Map(names.map(read)));
  process.stdout.write(`${[table, ...exceeded].join("\n")}\n`);
  process.exitCode = exceeded.length > 0 ? 1 : 0;
}
