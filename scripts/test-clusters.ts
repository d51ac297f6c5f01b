// The end-to-end tests, on a local three-node cluster that is made for them.

import process from "node:process";
import { add, command, type Count, failed, run, runFiles } from "./test-files.ts";

/** They make their own Clusters. */
const OWN = [
  "certificates",
  "shapes",
  "corrected",
  "foreign",
  "secrets",
  "volumes",
  "reasons",
];
/** Also; and they wait for much of their time. */
const MOSTLY_WAIT = ["backup", "history", "disk", "creation"];
/** The rights, once everything was done for which they are, and before an older version has them. */
const LAST = ["rights", "upgrade"];
/**
 * The others, one at a time: with two of them at once, even on clusters of their own, members come back several times slower,
 * for want of processors.
 */
const ALONE = [`!(${[...OWN, ...MOSTLY_WAIT, ...LAST].join("|")})`, ...LAST];

/** One of its own: a demo that runs beside the tests is another cluster. */
const CLUSTER = { PREFIX: process.env["PREFIX"] ?? "e2e" };
const FILES = { runtime: { name: "node", argv: ["node"] }, jobs: 1, env: CLUSTER };

export async function endToEnd(whenLast: () => void): Promise<Count> {
  const { E2E, HISTORY_SEEDS = "1" } = process.env;
  const files = { ...FILES, limitSeconds: Math.max(1800, 600 * Number(HISTORY_SEEDS)) };
  return await inCluster(async () => {
    if (E2E) return await runFiles({ ...files, patterns: [E2E] });
    const total = await runFiles({ ...files, patterns: OWN.map(file), jobs: 3 });
    add(total, await runFiles({ ...files, patterns: MOSTLY_WAIT.map(file), jobs: 3 }));
    whenLast();
    add(total, await runFiles({ ...files, patterns: ALONE.map(file) }));
    return total;
  });
}

/** The same faults for longer, unless the environment says otherwise, then all kinds of them. */
export async function longFaults(): Promise<Count> {
  const longer = {
    CHANGES_SEEDS: "2",
    CREATION_SEEDS: "10",
    HISTORY_SEEDS: "3",
    DISK_FROZEN_SECONDS: "300",
    API_DOWN_SECONDS: "600",
  };
  const env = { ...longer, ...process.env as Record<string, string>, ...CLUSTER };
  const files = { ...FILES, limitSeconds: 3600, env };
  const onThreeNodes = await inCluster(async () => {
    const mostlyWait = ["history", "creation", "disk"].map(file);
    const total = await runFiles({ ...files, patterns: mostlyWait, jobs: 3 });
    const others = [
      "api-down",
      "changes",
      "long/members",
      "long/sidecars",
      "long/refusals",
      "long/pairs",
      "long/alerts",
      "long/churn",
      "long/churn-archive",
    ];
    add(total, await runFiles({ ...files, patterns: others.map(file) }));
    add(total, await command("20 minutes of chaos", ["scripts/chaos.sh", "1", "20m"], CLUSTER));
    // Last: it removes the operator.
    add(total, await runFiles({ ...files, patterns: [file("long/manual")] }));
    return total;
  });
  // It starts a cluster of its own.
  add(onThreeNodes, await runFiles({ ...files, patterns: [file("long/kind")] }));
  return onThreeNodes;
}

function file(name: string): string {
  return `test/e2e/${name}.test.ts`;
}

/** The cluster is there before the work, and gone after it. */
async function inCluster(work: () => Promise<Count>): Promise<Count> {
  const options = { env: CLUSTER };
  const images = ["operator-deno", "exporter"];
  const up = await run(["fixtures/kubernetes/prepare.sh", "3", ...images], options);
  if (up.code !== 0) return failed([], "the local cluster for the end-to-end tests did not start");
  try {
    return await work();
  } finally {
    if (process.env["KEEP_CLUSTER"] !== "1") await run(["scripts/cluster.sh", "down"], options);
  }
}
