// Turns the test runner's arguments into batches of test-plan.ts, and a step into its files.

import { globSync } from "node:fs";
import { resolve } from "node:path";
import type { Batch, FileStep } from "./test-steps.ts";

const ROOT = resolve(import.meta.dirname, "..");

export type Selection = { readonly batches: readonly Batch[] } | { readonly error: string };

/**
 * Pure. An argument names a suite or a level, and no argument means the default suite.
 * `--shard N/M` keeps the Nth of M parts of `full` or `long`.
 */
export function selectBatches(all: readonly Batch[], args: readonly string[]): Selection {
  const words = args.flatMap((arg) => arg.split("="));
  const at = words.indexOf("--shard");
  const names = at < 0 ? words : words.toSpliced(at, 2);
  const known = [...new Set(all.flatMap(({ level, suite }) => [suite, level]))];
  const unknown = names.filter((name) => !known.includes(name));
  if (unknown.length > 0) {
    return { error: `no such suite or level: ${unknown.join(", ")}; choose ${known.join(", ")}` };
  }
  const wanted = new Set(names.length === 0 ? ["default"] : names);
  if (wanted.has("default")) wanted.add("portable");
  const batches = all.filter(({ level, suite }) => wanted.has(level) || wanted.has(suite));
  if (at < 0) return { batches };
  if (!["full", "long"].includes(names.join())) {
    return { error: "--shard works only with the suite full or the suite long" };
  }
  const [, index = 0, count = 0] = /^(\d+)\/(\d+)$/.exec(words[at + 1] ?? "")?.map(Number) ?? [];
  if (index < 1 || index > count || count > batches.length) {
    return { error: `--shard needs N/M with 1 <= N <= M <= ${batches.length}, for example 2/4` };
  }
  return { batches: splitIntoShards(batches, count)[index - 1] ?? [] };
}

/** Pure. Gives each batch, the longest first, to the shard that is shortest so far. */
function splitIntoShards(batches: readonly Batch[], count: number): Batch[][] {
  const minutesOf = (some: readonly Batch[]): number =>
    some.reduce((sum, { minutes = 1 }) => sum + minutes, 0);
  const shards = Array.from({ length: count }, (): Batch[] => []);
  for (const batch of batches.toSorted((a, b) => minutesOf([b]) - minutesOf([a]))) {
    shards.reduce((least, shard) => minutesOf(shard) < minutesOf(least) ? shard : least)
      .push(batch);
  }
  return shards.map((shard) => batches.filter((batch) => shard.includes(batch)));
}

export const pathOf = (glob: string): string => `test/${glob}.test.ts`;

/** A file that matches several globs stands once, at the position of the first. */
export function filesOf({ files, except = [] }: Pick<FileStep, "files" | "except">): string[] {
  const matching = (globs: readonly string[]): string[] =>
    globs.flatMap((glob) => globSync(pathOf(glob), { cwd: ROOT }).sort());
  const excluded = new Set(matching(except));
  return [...new Set(matching(files))].filter((file) => !excluded.has(file));
}
