// bench.sh agent: what the agents of a Cluster that nobody uses cost in a minute, each beside its member.

import { readdirSync, readFileSync } from "node:fs";
import process from "node:process";
import { setTimeout as pause } from "node:timers/promises";
import { AGENT_PORT } from "../../src/api/agent/pod-paths.ts";
import { type Database, getPods, manifest, waitUntilRight } from "../../test/e2e/database.ts";
import { wholeAt } from "../../test/e2e/healing.ts";
import { apply, kubectl, kubectlJson } from "../../test/e2e/kubectl.ts";
import { waitFor } from "../../test/e2e/wait.ts";
import { table } from "./report.ts";
import { conclude, MEMBERS, remove } from "./stage.ts";
import { cpuSeconds, dayAndMachine, residentMb } from "./usage.ts";

const MINUTE = 60_000;
const database: Database = { namespace: "bench-agent", name: "main" };

/** The agents' processes, by Pod: this machine sees into every container. */
function agents(): Map<string, number> {
  const found = new Map<string, number>();
  for (const pid of readdirSync("/proc").filter((name) => /^\d+$/.test(name))) {
    try {
      const [argv, env] = ["cmdline", "environ"].map((file) =>
        readFileSync(`/proc/${pid}/${file}`, "utf8").split("\0")
      );
      const pod = env?.find((line) => line.startsWith("POD_NAME="))?.slice("POD_NAME=".length);
      const isOurs = env?.includes(`POD_NAMESPACE=${database.namespace}`) &&
        argv?.includes("agent");
      if (isOurs && pod !== undefined) found.set(pod, Number(pid));
    } catch {
      // It has ended meanwhile.
    }
  }
  return found;
}

/** Versions of everything that agents write: equal ones mean that nothing was written. */
async function versions(): Promise<string> {
  const kinds = "pods,leases,services,mysqlclusters";
  const { items } = await kubectlJson<{ items: { metadata: { resourceVersion: string } }[] }>(
    ["-n", database.namespace, "get", kinds],
  );
  return items.map(({ metadata }) => metadata.resourceVersion).join();
}

/** How often they have run MySQL Shell. */
async function programs(pods: readonly string[]): Promise<number> {
  const counts = await Promise.all(pods.map(async (pod) => {
    const path = `/api/v1/namespaces/${database.namespace}/pods/${pod}:${AGENT_PORT}/proxy/metrics`;
    const text = await kubectl(["get", "--raw", path]);
    return [...text.matchAll(/^mysql_agent_shell_seconds_count\S* (\d+)$/gm)]
      .reduce((sum, [, count]) => sum + Number(count), 0);
  }));
  return counts.reduce((sum, count) => sum + count, 0);
}

await conclude(async () => {
  await kubectl(["create", "namespace", database.namespace]);
  await apply(manifest(database));
  await waitUntilRight(database, MEMBERS, 240_000);
  await wholeAt(database, MEMBERS, { healed: waitUntilRight, limitMs: 120_000 });
  // What follows the last join, such as the Shell's look for obstacles, is over.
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
  const found = agents();
  const look = () => pods.map((pod) => cpuSeconds(found.get(pod) ?? 0));
  const [writtenBefore, startedBefore] = [await versions(), await programs(pods)];
  const cpuBefore = look(); // last: the agents have just answered
  await pause(MINUTE);
  const cpuAfter = look();
  const written = await versions() !== writtenBefore;
  const started = await programs(pods) - startedBefore;
  const percent = Math.max(...cpuAfter.map((now, at) => (now - (cpuBefore[at] ?? 0)) / 0.6));
  const resident = Math.max(...pods.map((pod) => residentMb(found.get(pod) ?? 0).now));
  const rows: [string, string, string, boolean][] = [
    ["CPU, of one core", `${percent.toFixed(2)} %`, "≤ 0.5 %", percent <= 0.5],
    ["resident", `${resident.toFixed(1)} MB`, "≤ 95 MB", resident <= 95],
    ["runs of MySQL Shell", String(started), "0", started === 0],
    ["writes to the API server", written ? "some" : "none", "none", !written],
  ];
  const head = ["idle agent, the costliest of three", "in a minute", "bar", ""];
  process.stdout.write(
    `${dayAndMachine()}\n\n${
      table([
        head,
        ...rows.map(([what, seen, bar, met]) => [what, seen, bar, met ? "met" : "MISSED"]),
      ])
    }\n`,
  );
  await remove(database);
  return rows.every(([, , , met]) => met);
});
