// `npm run check`: how many lines of code each part of src has, and how many it may have. Whoever needs more raises the
// number here, in a commit that says what for: a tree that people audit does not grow by accident.

import { readdirSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import process from "node:process";

/** First match wins; paths are below src. */
export const BUDGETS: readonly {
  readonly part: string;
  readonly of: RegExp;
  readonly most: number;
}[] = [
  { part: "agent/decide", of: /^agent\/decide\//, most: 1_600 },
  { part: "agent/observe", of: /^agent\/observe\//, most: 2_000 },
  { part: "agent/act", of: /^agent\/act\//, most: 3_400 },
  { part: "agent/tell", of: /^agent\/tell\//, most: 800 },
  { part: "agent, agent/init", of: /^agent\//, most: 900 },
  { part: "controllers", of: /^controllers\//, most: 8_000 },
  { part: "api", of: /^api\//, most: 2_600 },
  { part: "kube, access, runtime, base", of: /^(kube|access|runtime|base)\//, most: 3_100 },
  { part: "mysql, objectstore, backup", of: /^(mysql|objectstore|backup)\//, most: 7_700 },
  { part: "plugin", of: /^plugin\//, most: 250 },
  { part: "top level", of: /^[^/]+$/, most: 2_000 },
];
const ALL = { part: "all", most: 31_800 };

/** Lines that are neither empty nor only a comment. */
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

/** The table, and the parts that have more than they may. */
export function judgeBudgets(
  files: ReadonlyMap<string, string>,
): { table: string; over: string[] } {
  const counts = new Map<string, number>();
  const add = (part: string, lines: number): unknown =>
    counts.set(part, (counts.get(part) ?? 0) + lines);
  for (const [path, text] of files) {
    const lines = countCode(text);
    add(BUDGETS.find(({ of }) => of.test(path))?.part ?? `${path} (in no part)`, lines);
    add(ALL.part, lines);
  }
  const budgets: readonly { part: string; most: number }[] = [...BUDGETS, ALL];
  const rows = [...counts].map(([part, lines]) => ({
    part,
    lines,
    most: budgets.find((budget) => budget.part === part)?.most ?? 0,
  })).toSorted((a, b) => a.most - b.most);
  return {
    table: rows.map(({ part, lines, most }) =>
      `${part.padEnd(30)}${String(lines).padStart(7)} of ${String(most).padStart(6)}`
    ).join("\n"),
    over: rows.filter(({ lines, most }) => lines > most).map(({ part, lines, most }) =>
      `src, ${part}: ${lines} lines of code, and ${most} are its budget (scripts/budgets.ts)`
    ),
  };
}

if (import.meta.main) {
  const root = resolve(import.meta.dirname, "../src");
  const names = readdirSync(root, { recursive: true, encoding: "utf8" })
    .filter((name) => name.endsWith(".ts"));
  const read = (name: string): [string, string] => [name, readFileSync(join(root, name), "utf8")];
  const { table, over } = judgeBudgets(new Map(names.map(read)));
  process.stdout.write(`${[table, ...over].join("\n")}\n`);
  process.exitCode = over.length > 0 ? 1 : 0;
}
