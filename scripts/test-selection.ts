// Turns the test runner's arguments into batches of test-plan.ts, and a step into its files.

import { globSync } from "node:fs";
import { resolve } from "node:path";
import type { Batch, FileStep } from "./test-steps.ts";

const ROOT = resolve(import.meta.dirname, "..");

export type Selection = { readonly batches: readonly Batch[] } | { readonly error: string };

export const nameOf = ({ level, part }: Batch): string =>
  part === undefined ? level : `${level}:${part}`;

/** Pure. An argument names a suite, a level or a batch, and no argument means the default suite. */
export function selectBatches(all: readonly Batch[], names: readonly string[]): Selection {
  const namesOf = (batch: Batch): string[] => [batch.suite, batch.level, nameOf(batch)];
  const known = [...new Set(all.flatMap(namesOf))];
  const unknown = names.filter((name) => !known.includes(name));
  if (unknown.length > 0) {
    return { error: `no such suite or level: ${unknown.join(", ")}; choose ${known.join(", ")}` };
  }
  const wanted = new Set(names.length === 0 ? ["default"] : names);
  if (wanted.has("default")) wanted.add("portable");
  return { batches: all.filter((batch) => namesOf(batch).some((name) => wanted.has(name))) };
}

export const pathOf = (glob: string): string => `test/${glob}.test.ts`;

/** A file that matches several globs stands once, at the position of the first. */
export function filesOf({ files, except = [] }: Pick<FileStep, "files" | "except">): string[] {
  const matching = (globs: readonly string[]): string[] =>
    globs.flatMap((glob) => globSync(pathOf(glob), { cwd: ROOT }).sort());
  const excluded = new Set(matching(except));
  return [...new Set(matching(files))].filter((file) => !excluded.has(file));
}
