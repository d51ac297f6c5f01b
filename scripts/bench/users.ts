// bench.sh users: the time from `kubectl apply` of a User to its first login, on a Cluster with 5
// Users and on one with 500. The two take turns.

import process from "node:process";
import { setTimeout as pause } from "node:timers/promises";
import { createUsers, databaseManifest, timeNewUser } from "../../test/e2e/applications.ts";
import { type Database, manifest, waitUntilRight } from "../../test/e2e/database.ts";
import { apply, kubectl } from "../../test/e2e/kubectl.ts";
import { makeNamespace } from "../../test/e2e/namespace.ts";
import { compareToMedian, type Figure, figureTable, isMet } from "./figures.ts";
import { MEMBERS, readRuns, runWithExitCode } from "./stage.ts";
import { dayAndMachine } from "./usage.ts";

const NAMESPACE = "bench-users";
const TARGET_SECONDS = 5;
const AGENT_POLL_INTERVAL_MS = 1_000;

type Side = { readonly cluster: Database; readonly users: number; readonly seconds: number[] };

async function prepare(name: string, users: number): Promise<Side> {
  const cluster = { namespace: NAMESPACE, name };
  await apply(manifest(cluster), databaseManifest(cluster, name, { name: "shop" }));
  await waitUntilRight(cluster, MEMBERS);
  await createUsers(cluster, name, users);
  return { cluster, users, seconds: [] };
}

async function measure(runs: number): Promise<Figure[]> {
  const [few, many] = [await prepare("few", 5), await prepare("many", 500)];
  for (let run = 0; run < runs; run++) {
    for (const { cluster, seconds } of [few, many]) {
      // Each run ends at one of an agent's polls. Without this delay, all runs would start at the
      // same point of the interval, and that point would decide the result.
      await pause(AGENT_POLL_INTERVAL_MS * (1 + run / runs));
      const name = `${cluster.name}-new-${run}`;
      seconds.push(await timeNewUser(cluster, name) / 1000);
      await kubectl(["-n", NAMESPACE, "delete", "mysqluser", name]);
    }
  }
  const difference = compareToMedian(many.seconds, few.seconds, (one, other) => one - other);
  return [
    ...[few, many].map(({ seconds, users }): Figure => (
      { what: `first login, ${users} Users`, of: "worst", values: seconds, most: TARGET_SECONDS }
    )),
    { what: "difference", of: "median", values: difference },
  ];
}

await runWithExitCode(async () => {
  const runs = readRuns(20);
  await makeNamespace(NAMESPACE);
  const figures = await measure(runs);
  process.stdout.write(`${dayAndMachine()}, ${runs} runs\n\n${figureTable(figures)}\n`);
  await kubectl(["delete", "namespace", NAMESPACE, "--wait=false"]);
  return figures.every(isMet);
});
