// Runs one batch of test-plan.ts: provides the servers or the cluster that it needs, and runs its
// steps in order.

import { globSync } from "node:fs";
import process from "node:process";
import {
  add,
  command,
  type Count,
  type Environment,
  failed,
  NODE,
  run,
  runFiles,
  runTogether,
} from "./test-files.ts";
import { LOCAL_CLUSTER_ONLY } from "./test-local-only.ts";
import { kubernetesFor } from "./test-plan.ts";
import type { Batch, FileStep, Step } from "./test-steps.ts";
import { filesOf, pathOf } from "./test-selection.ts";

const { E2E, E2E_KUBECONFIG, HISTORY_SEEDS = "1", KEEP_CLUSTER, PREFIX = "e2e" } = process.env;
const DEFAULT_LIMIT_SECONDS = 900;
const SECONDS_PER_HISTORY_SEED = 600;
/**
 * The cluster has its own name, so that it does not replace a demo's. Long waits poll less often,
 * because polling takes CPU from the servers that they wait for.
 */
const CLUSTER_ENV = { PREFIX, E2E_MAX_POLL_INTERVAL_MS: "1000" };

/** If E2E names files, one batch with these files replaces the batches of the level `e2e`. */
export function withOverrides(batches: readonly Batch[]): readonly Batch[] {
  const replaced = batches.filter(({ level }) => level === "e2e");
  if (!E2E || replaced.length === 0) return batches;
  const files = globSync(E2E).sort().map((path) => path.replace(/^(.*\/)?test\/|\.test\.ts$/g, ""));
  const named: Batch = {
    ...{ level: "e2e", part: E2E, suite: "full", needs: "cluster" },
    images: [...new Set(replaced.flatMap(({ images = [] }) => images))],
    steps: [{ files, limitSeconds: 1800 }],
  };
  return [...batches.filter((batch) => !replaced.includes(batch)), named];
}

export async function runBatch(batch: Batch): Promise<Count> {
  const { images = [], needs, steps, suite } = batch;
  if (needs === undefined) return await runSteps(steps, {});
  const from = process.env["KUBERNETES_FROM"] || batch.kubernetes || kubernetesFor(suite);
  const kubernetes = { KUBERNETES_FROM: from };
  if (needs === "servers") {
    for (const script of ["fixtures/kubernetes/root.sh", "scripts/get-kubernetes.sh"]) {
      const { code } = await run(["sh", "-c", `${script} >/dev/null`], { env: kubernetes });
      if (code !== 0) return failed([], `${script}: exit code ${code}`);
    }
    return await runSteps(steps, kubernetes);
  }
  if (E2E_KUBECONFIG) return await runSteps(steps.flatMap(forExternalCluster), CLUSTER_ENV);
  // With few cores, Go programs waste CPU on waking their other threads.
  const options = { env: { ...kubernetes, PREFIX, GOMAXPROCS: "1" } };
  try {
    const up = await run(["fixtures/kubernetes/prepare.sh", "3", ...images], options);
    if (up.code === 0) return await runSteps(steps, { ...kubernetes, ...CLUSTER_ENV });
    return failed([], "the local cluster for the end-to-end tests did not start");
  } finally {
    if (KEEP_CLUSTER !== "1") await run(["scripts/cluster.sh", "down"], options);
  }
}

/** Leaves out the files that need the local cluster, and prints each with its reason. */
function forExternalCluster(step: Step): Step[] {
  if ("command" in step) return [step];
  const all = filesOf(step);
  for (const [need, files] of Object.entries(LOCAL_CLUSTER_ONLY)) {
    for (const file of filesOf({ files }).filter((one) => all.includes(one))) {
      process.stdout.write(`skipped with E2E_KUBECONFIG: ${file} needs ${need}\n`);
    }
  }
  const except = [...step.except ?? [], ...Object.values(LOCAL_CLUSTER_ONLY).flat()];
  const rest = { ...step, except };
  return all.length > 0 && filesOf(rest).length === 0 ? [] : [rest];
}

async function runSteps(steps: readonly Step[], env: Environment): Promise<Count> {
  const total: Count = { passed: 0, failed: 0 };
  for (const step of steps) {
    if ("command" in step) add(total, await command(step.command.join(" "), step.command, env));
    else add(total, await runFileStep(step, env));
  }
  return total;
}

function runFileStep(step: FileStep, batchEnv: Environment): Promise<Count> {
  const { jobs = 1, limitSeconds = DEFAULT_LIMIT_SECONDS, runtime = NODE } = step;
  const files = filesOf(step);
  const histories = files.some((file) => file.includes("e2e/history")) ? Number(HISTORY_SEEDS) : 0;
  const options = {
    files,
    runtime,
    limitSeconds: Math.max(limitSeconds, SECONDS_PER_HISTORY_SEED * histories),
    env: { ...step.env, ...batchEnv, ...process.env as Environment },
  };
  if (options.files.length === 0) {
    return Promise.resolve(failed([], `no test file matches ${step.files.join(" ") || E2E}`));
  }
  if (jobs !== "one process") return runFiles({ ...options, jobs });
  return runTogether({ ...options, files: step.files.map(pathOf) });
}
