// Runs the end-to-end tests on a local three-node cluster that is created for them.

import process from "node:process";
import { add, command, type Count, failed, NODE, run, runFiles } from "./test-files.ts";

/** These files create their own Clusters, so they can run in parallel. */
const INDEPENDENT = [
  "certificates",
  "applications",
  "topologies",
  "corrected-config",
  "volumes",
  "startup-failures",
  "name-collisions",
  "image",
  "secrets",
];
/**
 * These also have a Cluster each. They run after the files above, because `disk` cordons nodes and
 * `backup` kills the operator.
 */
const DISRUPTIVE = ["backup", "history", "disk", "memory"];
/** This file allows only a second of stale reads, so it runs before the later levels start. */
const ALONE = "expelled-primary";
/** These run together: `creation` kills the operator, which `import` does not need. */
const PAIRED = ["creation", "import"];
/**
 * The RBAC test runs after every permission has been used, and before the upgrade test installs an
 * older release.
 */
const LAST = ["rbac", "upgrade"];
/**
 * The remaining files run one at a time. With two at once, even on separate clusters, members
 * recover several times more slowly for lack of CPU.
 */
const SERIAL = `!(${[...INDEPENDENT, ...DISRUPTIVE, ALONE, ...PAIRED, ...LAST].join("|")})`;

/** A separate cluster name, so that a demo can run at the same time. */
const CLUSTER = { PREFIX: process.env["PREFIX"] ?? "e2e" };
/** Long waits poll less often, because polling takes CPU from the servers that they wait for. */
const TEST_ENV = { ...CLUSTER, E2E_MAX_POLL_INTERVAL_MS: "1000" };
const FILES = { runtime: NODE, jobs: 1, env: TEST_ENV };

export async function endToEnd(whenLast: () => void): Promise<Count> {
  const { E2E, HISTORY_SEEDS = "1" } = process.env;
  const files = { ...FILES, limitSeconds: Math.max(1800, 600 * Number(HISTORY_SEEDS)) };
  return await inCluster(async () => {
    if (E2E) return await runFiles({ ...files, patterns: [E2E] });
    // Most files share the CPU, with two other files or with the levels that follow, so the waits
    // get twice the usual timeout. Bounds on measured durations, such as write pauses, stay.
    const serial = { ...files, env: { ...TEST_ENV, E2E_TIMEOUT_FACTOR: "2" } };
    const parallel = { ...serial, jobs: 3 };
    const total = await runFiles({ ...parallel, patterns: INDEPENDENT.map(file) });
    add(total, await runFiles({ ...parallel, patterns: DISRUPTIVE.map(file) }));
    add(total, await runFiles({ ...serial, patterns: [file(ALONE)] }));
    whenLast();
    add(total, await runFiles({ ...serial, patterns: [file(SERIAL)] }));
    add(total, await runFiles({ ...parallel, patterns: PAIRED.map(file) }));
    add(total, await runFiles({ ...serial, patterns: LAST.map(file) }));
    return total;
  });
}

/**
 * Runs the fault tests with more seeds and longer faults, unless the environment overrides that,
 * and then the long tests and a chaos run.
 */
export async function longFaults(): Promise<Count> {
  const longer = {
    CHANGES_SEEDS: "2",
    CREATION_SEEDS: "10",
    HISTORY_SEEDS: "3",
    DISK_FROZEN_SECONDS: "300",
    API_DOWN_SECONDS: "600",
    MEMORY_LIMITS: "1 2 4",
    MEMORY_SECONDS: "600",
  };
  const env = { ...longer, ...process.env as Record<string, string>, ...TEST_ENV };
  const files = { ...FILES, limitSeconds: 5400, env };
  const onThreeNodes = await inCluster(async () => {
    const mostlyWait = ["history", "creation", "disk"].map(file);
    const total = await runFiles({ ...files, patterns: mostlyWait, jobs: 3 });
    const others = [
      "api-down",
      "changes",
      "long/scaling",
      "long/sidecars",
      "long/extensions",
      "long/refused-changes",
      "long/refused-settings",
      "long/stale-config",
      "long/concurrent-changes",
      "long/alerts",
      "long/churn",
      "long/churn-archive",
      "long/tuning",
      "long/applications",
      "long/wordpress",
      "long/router",
      "long/import",
      "long/migration",
      "long/manual-migration",
      "long/sites",
      "memory",
    ];
    add(total, await runFiles({ ...files, patterns: others.map(file) }));
    add(total, await command("20 minutes of chaos", ["scripts/chaos.sh", "1", "20m"], CLUSTER));
    // This runs last, because it removes the operator.
    add(total, await runFiles({ ...files, patterns: [file("long/manual")] }));
    return total;
  });
  // This test starts a separate cluster.
  add(
    onThreeNodes,
    await runFiles({ ...files, patterns: ["long/kind", "long/manual-tasks"].map(file) }),
  );
  return onThreeNodes;
}

function file(name: string): string {
  return `test/e2e/${name}.test.ts`;
}

/** Starts the cluster, runs `work`, and removes the cluster. */
async function inCluster(work: () => Promise<Count>): Promise<Count> {
  // With few cores, Go programs waste CPU on waking their other threads.
  const options = { env: { ...CLUSTER, GOMAXPROCS: "1" } };
  const images = ["operator-deno", "exporter"];
  const up = await run(["fixtures/kubernetes/prepare.sh", "3", ...images], options);
  if (up.code !== 0) return failed([], "the local cluster for the end-to-end tests did not start");
  try {
    return await work();
  } finally {
    if (process.env["KEEP_CLUSTER"] !== "1") await run(["scripts/cluster.sh", "down"], options);
  }
}
