// `kubectl mysql changes`: runs a Job that searches the archive, and prints its log.

import type { Cluster } from "../../api/cluster/cluster.ts";
import { describeDisabledFeature } from "../../api/disabled-features.ts";
import { formatExactTime } from "../../base/clock.ts";
import { parseTypedPeriod } from "../../base/typed-time.ts";
import type { PluginCommandResult } from "../cli/command.ts";
import { KubectlError } from "../kubectl.ts";
import {
  createJob,
  deleteJob,
  observeJob,
  optional,
  poll,
  type UndoIo,
  USAGE_EXIT_CODE,
} from "./io.ts";

export type SearchFlags = {
  readonly since?: string | undefined;
  readonly until?: string | undefined;
  readonly all?: boolean | undefined;
  readonly each?: boolean | undefined;
  readonly output?: string | undefined;
  readonly match?: string | undefined;
};

const OLDER_IMAGE = "the Cluster's agent image is older than this plugin";
const START_TIMEOUT_MS = 300_000;

/**
 * Returns the Job's flags, and the period in UTC. Running Pods up to 0.4.0: `fallback` has the
 * flags for their image, if that can run the search.
 * @throws KubectlError
 */
export function planSearch(
  { all = false, each = false, match = "", output, since = "24h", until }: SearchFlags,
  now: number,
): {
  readonly args: readonly string[];
  readonly fallback?: readonly string[];
  readonly notice: string;
} {
  const period = parseTypedPeriod(since, until, now);
  if ("problem" in period) throw new KubectlError(period.problem);
  const [from, to] = [formatExactTime(period.from), until ? formatExactTime(period.to) : ""];
  const plain = [`--since=${from}`, `--match=${match}`];
  return {
    args: [
      ...plain,
      "--runs",
      `--until=${to}`,
      `--all=${all}`,
      `--each=${each}`,
      `--json=${output !== undefined}`,
    ],
    ...!(until || all || each || output) && { fallback: plain },
    notice: `Searching from ${from} to ${to || "the end of the archive"}.`,
  };
}

/** @throws KubectlError */
export async function listChanges(
  io: UndoIo,
  cluster: Cluster,
  flags: SearchFlags,
): Promise<PluginCommandResult> {
  const { args, fallback, notice } = planSearch(flags, io.clock.now());
  const undo = `kubectl mysql undo ${cluster.metadata.name}`;
  io.progress(notice);
  let log = await runSearch(io, cluster, args);
  let advice = `To revert a line: ${undo} GTIDS --apply`;
  if (log === undefined && fallback) {
    io.progress(`Warning: ${OLDER_IMAGE}, so the list has only single transactions.`);
    log = await runSearch(io, cluster, fallback);
    advice = `To get the data from just before a change: ${undo} GTID`;
  }
  if (log === undefined) {
    throw new KubectlError(
      `${OLDER_IMAGE}: upgrade the operator${fallback ? "" : ", or use only --since and --match"}`,
    );
  }
  const obstacle = describeDisabledFeature("archive", cluster.status?.disabledFeatures);
  if (obstacle !== undefined) advice = `undo is not available. ${obstacle}`;
  return { text: `${log}${advice}\n`, data: flags.output && parseResult(log) };
}

/** A Pod's log also has the container's error output. */
function parseResult(log: string): unknown {
  const line = log.split("\n").find((one) => one.startsWith('{"since":'));
  if (line !== undefined) return JSON.parse(line);
  throw new KubectlError(
    "the Job's log lacks the result; narrow the search with --match or --since",
  );
}

/** Returns the Job's log, or undefined if its image does not know the flags. */
async function runSearch(
  io: UndoIo,
  cluster: Cluster,
  args: readonly string[],
): Promise<string | undefined> {
  const { clock, jobs, kubectl, progress } = io;
  const { name } = cluster.metadata;
  const rendered = jobs.renderSearchJob(cluster, kubectl.get("statefulset", name), args);
  if (rendered === undefined) {
    throw new KubectlError(`Cluster ${name} has no spec.archive, so its changes are not recorded`);
  }
  const job = createJob(io, rendered);
  const cleanUp = (): void => optional(() => deleteJob(io, job));
  io.onInterrupt(cleanUp);
  // Once its Pod has started, the Job's own deadline limits the wait.
  const deadline = clock.monotonic() + START_TIMEOUT_MS;
  const { exitCode, failure, log, state } = await poll(io, () => {
    const seen = observeJob(io, job, -1);
    if (seen.obstacle) progress(`Job ${job.metadata.name} waits: ${seen.obstacle}`);
    const isBlocked = seen.obstacle && clock.monotonic() > deadline;
    return seen.state !== "running" || isBlocked ? seen : undefined;
  }).finally(cleanUp);
  if (state === "succeeded") return log;
  if (exitCode === USAGE_EXIT_CODE) return undefined;
  throw new KubectlError(
    state === "failed"
      ? `the search has failed: ${failure}`
      : `Job ${job.metadata.name} is still blocked after five minutes`,
  );
}
