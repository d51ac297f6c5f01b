// `test.sh changed`: chooses the steps of `full` that the latest commits concern, and one more in
// rotation, within a time budget. test/README.md has the rules.

import { execFileSync } from "node:child_process";
import { matchesGlob } from "node:path";
import process from "node:process";
import { filesOf, nameOf } from "./test-selection.ts";
import type { Batch, Step, Trigger } from "./test-steps.ts";

/** The default suite takes up to 25 minutes with an empty cache, and CI must end within 60. */
export const BUDGET_MINUTES = 30;
const RECENT_SECONDS = 12 * 3600;
const MAX_COMMITS = 100;

export type Commit = { readonly seconds: number; readonly paths: readonly string[] };
export type Candidate = Trigger & { readonly name: string; readonly step: Step };
export type Choice<T> = { readonly running: T[]; readonly leftOut: T[] };

/** Pure. The files of the last twelve hours' commits, counted from the first one, the newest. */
export function recentPaths(commits: readonly Commit[]): string[] {
  const since = (commits[0]?.seconds ?? 0) - RECENT_SECONDS;
  const recent = commits.slice(0, MAX_COMMITS).filter(({ seconds }) => seconds >= since);
  return [...new Set(recent.flatMap(({ paths }) => paths))];
}

/**
 * Pure. Each changed file divides one point among the steps that test it, so that a file with one
 * test counts more than a file with many. Returns the steps with points, the best first.
 */
function rank<T extends Trigger>(steps: readonly T[], changed: readonly string[]): T[] {
  const points = new Map<T, number>();
  for (const file of changed) {
    const concerned = steps.filter(({ paths }) => paths.some((glob) => matchesGlob(file, glob)));
    for (const step of concerned) points.set(step, (points.get(step) ?? 0) + 1 / concerned.length);
  }
  return steps.filter((step) => points.has(step))
    .sort((a, b) => (points.get(b) ?? 0) - (points.get(a) ?? 0));
}

/** Pure. Fills the budget with the best step, one step of the rotation, and then the next best. */
export function choose<T extends Trigger>(
  steps: readonly T[],
  { changed, turn }: { changed: readonly string[]; turn: number },
): Choice<T> {
  const start = turn % steps.length;
  const inTurn = [...steps.slice(start), ...steps.slice(0, start)];
  const ranked = rank(inTurn, changed);
  const running = ranked.slice(0, 1);
  const canAdd = (step: T): boolean => {
    const total = running.reduce((sum, { minutes }) => sum + minutes, step.minutes);
    return !running.includes(step) && total <= BUDGET_MINUTES;
  };
  const rotated = inTurn.find((step) => !step.isOnlyOnChange && canAdd(step));
  if (rotated !== undefined) running.push(rotated);
  for (const step of ranked) if (canAdd(step)) running.push(step);
  return { running, leftOut: ranked.filter((step) => !running.includes(step)) };
}

/** The steps that have a trigger, with their own test files among its paths. */
export function candidatesOf(batches: readonly Batch[]): Candidate[] {
  return batches.flatMap((batch) =>
    batch.steps.flatMap((step) => {
      if (step.trigger === undefined) return [];
      const [words, own] = "files" in step ? [step.files, filesOf(step)] : [step.command, []];
      const exceptions = "except" in step ? " (without the files of other steps)" : "";
      const name = `${nameOf(batch)}: ${words.join(" ")}${exceptions}`;
      return [{ ...step.trigger, paths: [...step.trigger.paths, ...own], name, step }];
    })
  );
}

function git(...args: string[]): string {
  // Another user may own the checkout.
  const options = ["-c", `safe.directory=${process.cwd()}`];
  return execFileSync("git", [...options, ...args], { encoding: "utf8", maxBuffer: 2 ** 26 });
}

function readCommits(): Commit[] {
  const log = git("log", `-${MAX_COMMITS}`, "--format=%x00%ct", "--name-only", "--no-renames");
  return log.split("\0").slice(1).map((entry) => {
    const [seconds, ...paths] = entry.split("\n").filter(Boolean);
    return { seconds: Number(seconds), paths };
  });
}

/** Prints the choice for this checkout, and returns its batches with only the chosen steps. */
export function changedBatches(all: readonly Batch[]): Batch[] {
  const changed = recentPaths(readCommits());
  const turn = Number(git("rev-list", "--count", "HEAD"));
  const { running, leftOut } = choose(candidatesOf(all), { changed, turn });
  const list = (steps: readonly Candidate[]): string =>
    steps.map(({ minutes, name }) => `${String(minutes).padStart(4)} min  ${name}\n`).join("");
  process.stdout.write(`${changed.length} files have changed. These steps run:\n${list(running)}`);
  if (leftOut.length > 0) {
    process.stdout.write(`LEFT OUT for lack of time, the most concerned first:\n${list(leftOut)}`);
  }
  const chosen = new Set(running.map(({ step }) => step));
  return all.flatMap((batch): Batch[] => {
    const steps = batch.steps.filter((step) => chosen.has(step));
    // Compiling Kubernetes would take half of the budget.
    return steps.length === 0 ? [] : [{ kubernetes: "conda-forge", ...batch, steps }];
  });
}
