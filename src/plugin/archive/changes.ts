// `kubectl mysql changes`: runs a Job that searches the archive, and prints its log.

import process from "node:process";
import type { Cluster } from "../../api/cluster/cluster.ts";
import { describeDisabledFeature } from "../../api/disabled-features.ts";
import type { Job, Pod, StatefulSet } from "../../api/kinds.ts";
import { formatExactTime, systemClock } from "../../base/clock.ts";
import { parseTypedPeriod } from "../../base/typed-time.ts";
import type { PluginCommandResult } from "../cli/command.ts";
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
  readonly until?: string | undefined;
  readonly all?: boolean | undefined;
  readonly each?: boolean | undefined;
  readonly output?: string | undefined;
  readonly match?: string | undefined;
  readonly loadJobs?: () => Promise<SearchJobs>;
};

const POLL_INTERVAL_MS = 1_000;
const START_TIMEOUT_MS = 300_000;

/** Returns the Job's flags, and the period in UTC. @throws KubectlError */
export function planSearch(
  { all = false, each = false, match = "", output, since = "24h", until }: SearchFlags,
  now: number,
): { readonly args: readonly string[]; readonly notice: string } {
  const period = parseTypedPeriod(since, until, now);
  if ("problem" in period) throw new KubectlError(period.problem);
  const [from, to] = [formatExactTime(period.from), until ? formatExactTime(period.to) : ""];
  // The image of release 0.4.0 can run a plain search. It refuses these flags together, whereas it
  // would ignore --until alone.
  const further = until || all || each || output
    ? [`--until=${to}`, `--all=${all}`, `--each=${each}`, `--json=${output !== undefined}`]
    : [];
  return {
    args: [`--since=${from}`, `--match=${match}`, ...further],
    notice: `Searching from ${from} to ${to || "the end of the archive"}.\n`,
  };
}

/** @throws KubectlError */
export async function listChanges(
  kubectl: Kubectl,
  cluster: Cluster,
  flags: SearchFlags,
): Promise<PluginCommandResult> {
  const { args, notice } = planSearch(flags, systemClock.now());
  const { name } = cluster.metadata;
  const jobs = await flags.loadJobs?.();
  const rendered = jobs?.render(cluster, kubectl.get("statefulset", name), args);
  if (!jobs || !rendered) {
    throw new KubectlError(`Cluster ${name} has no spec.archive, so its changes are not recorded`);
  }
  process.stderr.write(notice);
  const job: string =
    JSON.parse(kubectl.run(["create", "--filename=-", "--output=json"], JSON.stringify(rendered)))
      .metadata.name;
  try {
    await waitForJob(kubectl, job, jobs);
    const log = kubectl.run(["logs", `job/${job}`, "--container=search"]);
    const obstacle = describeDisabledFeature("archive", cluster.status?.disabledFeatures);
    const advice = obstacle === undefined
      ? `To revert a line: kubectl mysql undo ${name} GTIDS --apply`
      : `undo is not available. ${obstacle}`;
    return {
      text: `${log}${advice}\n`,
      data: flags.output && parseResult(log),
    };
  } finally {
    kubectl.run(["delete", "job", job, "--wait=false"]);
  }
}

/** A Pod's log also has the container's error output. */
function parseResult(log: string): unknown {
  const line = log.split("\n").find((one) => one.startsWith('{"since":'));
  if (line !== undefined) return JSON.parse(line);
  throw new KubectlError(
    "the Job's log lacks the result; narrow the search with --match or --since",
  );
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
