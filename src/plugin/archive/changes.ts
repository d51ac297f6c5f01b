// `kubectl mysql changes`: runs a Job that searches the archive, and prints its log.

import process from "node:process";
import type { Cluster } from "../../api/cluster/cluster.ts";
import type { Job, Pod, StatefulSet } from "../../api/kinds.ts";
import { systemClock } from "../../base/clock.ts";
import { type Kubectl, KubectlError } from "../kubectl.ts";

/** The operator's code for Jobs, which the plugin's entry point supplies. */
export type SearchJobs = {
  readonly render: (
    cluster: Cluster,
    statefulSet: StatefulSet,
    flags: readonly string[],
  ) => Job | undefined;
  readonly outcomeOf: (
    job: Job,
    pods: readonly Pod[],
  ) => {
    readonly state: string;
    readonly failure?: string | undefined;
    readonly obstacle?: string | undefined;
  };
};

export type SearchFlags = {
  readonly since?: string | undefined;
  readonly match?: string | undefined;
  readonly loadJobs?: () => Promise<SearchJobs>;
};

const POLL_INTERVAL_MS = 1_000;
const START_TIMEOUT_MS = 300_000;

/** @throws KubectlError */
export async function listChanges(
  kubectl: Kubectl,
  cluster: Cluster,
  { loadJobs, match = "", since = "24h" }: SearchFlags,
): Promise<string> {
  const { name } = cluster.metadata;
  const jobs = await loadJobs?.();
  const rendered = jobs?.render(cluster, kubectl.get("statefulset", name), [
    `--since=${since}`,
    `--match=${match}`,
  ]);
  if (!jobs || !rendered) {
    throw new KubectlError(`Cluster ${name} has no spec.archive, so its changes are not recorded`);
  }
  const job: string =
    JSON.parse(kubectl.run(["create", "--filename=-", "--output=json"], JSON.stringify(rendered)))
      .metadata.name;
  try {
    await waitForJob(kubectl, job, jobs);
    return `${
      kubectl.run(["logs", `job/${job}`, "--container=search"])
    }To get the data from just before a change: kubectl mysql undo ${name} GTID\n`;
  } finally {
    kubectl.run(["delete", "job", job, "--wait=false"]);
  }
}

/** Once its Pod has started, the Job's own deadline limits the wait. */
async function waitForJob(
  kubectl: Kubectl,
  name: string,
  { outcomeOf }: SearchJobs,
): Promise<void> {
  const deadline = systemClock.monotonic() + START_TIMEOUT_MS;
  let shown: string | undefined;
  for (;;) {
    const job = kubectl.get<Job>("job", name);
    const { items } = kubectl.get<{ items: Pod[] }>(
      "pods",
      `--selector=batch.kubernetes.io/job-name=${name}`,
    );
    const { failure, obstacle, state } = outcomeOf(job, items);
    if (state === "succeeded") return;
    if (state === "failed") throw new KubectlError(`the search has failed: ${failure}`);
    if (obstacle && obstacle !== shown) {
      process.stderr.write(`Job ${name} waits: ${shown = obstacle}\n`);
    }
    if (obstacle && systemClock.monotonic() > deadline) {
      throw new KubectlError(`Job ${name} is still blocked after five minutes`);
    }
    await systemClock.sleep(POLL_INTERVAL_MS, new AbortController().signal);
  }
}
