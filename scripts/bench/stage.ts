// The common frame of the cluster benchmarks. It puts a three-member Cluster under write load,
// injects one fault per run and waits for recovery. At the end it checks every acknowledged row on
// every member.

import process from "node:process";
import { parseArgs } from "node:util";
import { CLUSTER_LABEL } from "../../src/api/labels.ts";
import { type Database, manifest, type Spec, waitUntilRight } from "../../test/e2e/database.ts";
import { wholeAt } from "../../test/e2e/healing.ts";
import { apply, kubectl } from "../../test/e2e/kubectl.ts";
import { startWriterOutside } from "../../test/e2e/outside-writer.ts";
import { withVersion } from "../../test/e2e/versions.ts";
import { waitFor } from "../../test/e2e/wait.ts";
import { countOf, type Writer, wrongRows } from "../../test/e2e/writer.ts";
import { type Figure, figureTable, isMet } from "./figures.ts";
import { dayAndMachine } from "./usage.ts";

export const MEMBERS = 3;
const LOAD = { clients: 4, number: 1, pauseMs: 20 };
const HEAL_MS = 300_000;

/** Injects the fault of one run. The function that it returns is called after recovery. */
export type Play = (stage: Stage, run: number) => Promise<(healed: Healed) => Promise<void>>;
/** Creates the objects that the Cluster's spec refers to, and returns that spec. */
type SpecOf = (database: Database) => Promise<Spec>;
export type Scenario = { spec?: SpecOf; play: Play; figures: () => readonly Figure[] };
export type Stage = { readonly database: Database; readonly writer: Writer };
export type Healed = {
  /** When the Cluster became healthy and stayed so, in milliseconds since 1970. */
  readonly healthyAt: number;
  /** The longest time without an acknowledged row since the fault, seconds. */
  readonly gapS: number;
};

/** The value of --runs, and of the further flags that this bench takes. */
export function readFlags(...further: readonly string[]): Record<string, string | undefined> {
  const flags = ["runs", ...further].map((name) => [name, { type: "string" }] as const);
  return parseArgs({ options: Object.fromEntries(flags) }).values;
}

/** The number of runs, from --runs. */
export function readRuns(defaultRuns: number, flags = readFlags()): number {
  const runs = Number(flags["runs"] ?? defaultRuns);
  if (!Number.isInteger(runs) || runs < 1) throw new Error("--runs must be a positive integer");
  return runs;
}

/**
 * Runs `measure` and sets the exit code: 0 if every target is met, 1 if not, and 2 if it throws.
 * After a 2, bench.sh keeps the cluster for inspection.
 */
export async function runWithExitCode(measure: () => Promise<boolean>): Promise<void> {
  try {
    process.exitCode = await measure() ? 0 : 1;
  } catch (error) {
    process.stderr.write(`${error instanceof Error ? error.stack : error}\n`);
    process.exitCode = 2;
  }
}

/** Runs a bench as the flags say, and prints its figures. `--before` first runs it with that operator. */
export async function bench(
  name: string,
  defaultRuns: number,
  prepare: () => Scenario,
  flags = readFlags("before"),
): Promise<void> {
  const runs = readRuns(defaultRuns, flags);
  const { before } = flags;
  await runWithExitCode(async () => {
    if (before !== undefined) {
      process.stdout.write(`With the operator of ${before}:\n`);
      await withVersion(before, () => measure(name, runs, prepare()));
      process.stdout.write("\nWith this operator:\n");
    }
    return await measure(name, runs, prepare());
  });
}

/** Returns whether every target is met. */
async function measure(name: string, runs: number, scenario: Scenario): Promise<boolean> {
  const { play, figures, spec } = scenario;
  const database: Database = { namespace: `bench-${name}`, name: "main" };
  const cleanups: (() => Promise<void>)[] = [];
  try {
    const stage = await begin(database, cleanups, spec);
    for (let run = 1; run <= runs; run++) await oneRun(stage, run, play);
    const report = await stage.writer.stop();
    const say = (text: string): void => void process.stdout.write(`${text}\n`);
    const { lost, twice } = await wrongRows(database, report, say);
    const wrong = lost.size + twice.size;
    say(`${dayAndMachine()}, ${runs} runs, ${countOf(report)} rows acknowledged\n`);
    say(figureTable(figures(), wrong));
    await remove(database);
    return wrong === 0 && figures().every(isMet);
  } finally {
    for (const end of cleanups.toReversed()) await end();
  }
}

async function begin(
  database: Database,
  cleanups: (() => Promise<void>)[],
  spec?: SpecOf,
): Promise<Stage> {
  await kubectl(["create", "namespace", database.namespace]);
  await apply(manifest(database, await spec?.(database)));
  await waitUntilRight(database, MEMBERS, 240_000);
  const t = { teardown: (end: () => Promise<void>) => void cleanups.push(end) };
  return { database, writer: await startWriterOutside(t, database, LOAD) };
}

async function oneRun(stage: Stage, run: number, play: Play): Promise<void> {
  const { database, writer } = stage;
  await writer.lap();
  const began = Date.now();
  const measured = await play(stage, run);
  const at = await wholeAt(database, MEMBERS, { healed: waitUntilRight, limitMs: HEAL_MS });
  const { lapGapAtMs, lapGapMs } = await writer.lap();
  const gapS = lapGapMs / 1000;
  await measured({ healthyAt: at, gapS });
  const from = (lapGapAtMs / 1000).toFixed(1);
  const healthy = ((at - began) / 1000).toFixed(1);
  process.stdout.write(
    `run ${run}: no write for ${gapS.toFixed(2)} s from ${from} s on, healthy after ${healthy} s\n`,
  );
}

export async function remove({ namespace }: Database): Promise<void> {
  await kubectl(["-n", namespace, "delete", "mysqlclusters", "--all"]);
  // A namespace that still has Pods is looked at again only after a part of their grace period.
  await waitFor("the members' Pods are gone", HEAL_MS, async () => {
    const left = await kubectl(["-n", namespace, "get", "pods", "-l", CLUSTER_LABEL, "-o", "name"]);
    return left.trim() === "" || left;
  }, 1000);
  await kubectl(["delete", "namespace", namespace], { limitMs: 600_000 }); // the next benchmark recreates it
}
