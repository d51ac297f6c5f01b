// bench.sh cluster: the time from kubectl apply until three members are Ready. Every other run
// forms the group manually on the same Pods, as a baseline.

import process from "node:process";
import { type Database, manifest, waitUntilRight } from "../../test/e2e/database.ts";
import { apply, kubectl } from "../../test/e2e/kubectl.ts";
import { formGroup, pauseCluster, podsOf } from "./by-hand.ts";
import { type Figure, figureTable, isMet, ratio } from "./figures.ts";
import { MEMBERS, readRuns, remove, runWithExitCode } from "./stage.ts";
import { dayAndMachine } from "./usage.ts";

const READY_MS = 300_000;

const runs = readRuns(3);
const byOperator: number[] = [];
const byHand: number[] = [];

async function oneRun(run: number): Promise<void> {
  const database: Database = { namespace: `bench-cluster-${run}`, name: "main" };
  const isByHand = run % 2 === 1;
  await kubectl(["create", "namespace", database.namespace]);
  const began = Date.now();
  await apply(manifest(database));
  if (isByHand) {
    const pods = await podsOf(database, MEMBERS);
    await pauseCluster(database);
    await formGroup(database, pods);
  } else {
    await waitUntilRight(database, MEMBERS, READY_MS);
  }
  const seconds = (Date.now() - began) / 1000;
  (isByHand ? byHand : byOperator).push(seconds);
  process.stdout.write(`${isByHand ? "by hand" : "Cluster"}: ${seconds.toFixed(1)} s\n`);
  await remove(database);
}

await runWithExitCode(async () => {
  for (let run = 0; run < 2 * runs; run++) await oneRun(run);
  const figures: Figure[] = [
    { what: "kubectl apply → three members Ready", of: "median", values: byOperator },
    { what: "manual setup on the same Pods", of: "median", values: byHand },
    ratio("operator / manual", { values: byOperator, others: byHand, most: 1.25 }),
  ];
  process.stdout.write(`${dayAndMachine()}, ${runs} runs of each\n\n${figureTable(figures)}\n`);
  return figures.every(isMet);
});
