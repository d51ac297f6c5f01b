// bench.sh agent: the CPU, memory and API writes of an idle Cluster's agents during one minute.

import process from "node:process";
import { setTimeout as pause } from "node:timers/promises";
import { AGENT_PORT } from "../../src/api/agent/pod-paths.ts";
import { type Database, getPods, manifest, waitUntilRight } from "../../test/e2e/database.ts";
import { wholeAt } from "../../test/e2e/healing.ts";
import { apply, kubectl, kubectlJson } from "../../test/e2e/kubectl.ts";
import { agentPids } from "../../test/e2e/processes.ts";
import { waitFor } from "../../test/e2e/wait.ts";
import { withVersion } from "../../test/e2e/versions.ts";
import { table } from "./report.ts";
import { MEMBERS, readFlags, remove, runWithExitCode } from "./stage.ts";
import { cpuSeconds, dayAndMachine, residentMb } from "./usage.ts";

const MINUTE = 60_000;
const database: Database = { namespace: "bench-agent", name: "main" };

/**
 * The resourceVersions of all objects that agents write. If they are unchanged, nothing was
 * written.
 */
async function versions(): Promise<string> {
  const kinds = "pods,leases,services,mysqlclusters";
  const { items } = await kubectlJson<{ items: { metadata: { resourceVersion: string } }[] }>(
    ["-n", database.namespace, "get", kinds],
  );
  return items.map(({ metadata }) => metadata.resourceVersion).join();
}

/** How often the agents have run MySQL Shell so far. */
async function shellRuns(pods: readonly string[]): Promise<number> {
  const counts = await Promise.all(pods.map(async (pod) => {
    const path = `/api/v1/namespaces/${database.namespace}/pods/${pod}:${AGENT_PORT}/proxy/metrics`;
    const text = await kubectl(["get", "--raw", path]);
    return [...text.matchAll(/^mysql_agent_shell_seconds_count\S* (\d+)$/gm)]
      .reduce((sum, [, count]) => sum + Number(count), 0);
  }));
  return counts.reduce((sum, count) => sum + count, 0);
}

async function measure(): Promise<{ percent: number; isMet: boolean }> {
  await kubectl(["create", "namespace", database.namespace]);
  await apply(manifest(database));
  await waitUntilRight(database, MEMBERS, 240_000);
  await wholeAt(database, MEMBERS, { healed: waitUntilRight, limitMs: 120_000 });
  // Wait until the follow-up work of the last join, such as the preflight checks, is over.
  let last = "";
  await waitFor("20 s without a write", 5 * MINUTE, async () => {
    const now = await versions();
    if (now !== last) {
      last = now;
      return "something was written";
    }
    await pause(20_000);
    return now === await versions() || "something was written";
  });
  const pods = (await getPods(database)).map(({ metadata }) => metadata.name);
  const found = agentPids(database);
  const readCpu = () => pods.map((pod) => cpuSeconds(found.get(pod) ?? 0));
  const writtenBefore = await versions();
  const startedBefore = await shellRuns(pods);
  const cpuBefore = readCpu(); // read last, to exclude the cost of the metrics requests
  await pause(MINUTE);
  const cpuAfter = readCpu();
  const written = await versions() !== writtenBefore;
  const started = await shellRuns(pods) - startedBefore;
  const percent = Math.max(...cpuAfter.map((now, at) => (now - (cpuBefore[at] ?? 0)) / 0.6));
  const resident = Math.max(...pods.map((pod) => residentMb(found.get(pod) ?? 0).now));
  const rows: [string, string, string, boolean][] = [
    ["CPU, of one core", `${percent.toFixed(2)} %`, "≤ 1 %", percent <= 1],
    ["resident", `${resident.toFixed(1)} MB`, "≤ 110 MB", resident <= 110],
    ["runs of MySQL Shell", String(started), "0", started === 0],
    ["writes to the API server", written ? "some" : "none", "none", !written],
  ];
  const head = ["idle agent, highest of three", "in a minute", "target", ""];
  process.stdout.write(
    `${dayAndMachine()}\n\n${
      table([
        head,
        ...rows.map(([what, seen, target, met]) => [what, seen, target, met ? "met" : "MISSED"]),
      ])
    }\n`,
  );
  await remove(database);
  return { percent, isMet: rows.every(([, , , met]) => met) };
}

await runWithExitCode(async () => {
  const commit = readFlags("before")["before"];
  const before = commit === undefined ? undefined : await withVersion(commit, measure);
  const { isMet, percent } = await measure();
  if (before) {
    process.stdout.write(`CPU relative to ${commit}: ${(percent / before.percent).toFixed(2)}\n`);
  }
  return isMet;
});
