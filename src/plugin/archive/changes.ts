// `kubectl mysql changes`: runs a Job that searches the archive, and prints its log.

import { searchSummarySchema } from "../../api/backup/search-summary.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import { formatExactTime } from "../../base/clock.ts";
import { parseJson } from "../../base/json.ts";
import { parseTypedPeriod } from "../../base/typed-time.ts";
import type { PluginCommandResult } from "../cli/command.ts";
import { KubectlError } from "../kubectl.ts";
import { listArchiveWarnings, listUndoAdvice } from "./changes-advice.ts";
import {
  createJob,
  deleteJob,
  observeJob,
  optional,
  poll,
  readExecutedGtids,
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
  readonly from: number;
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
    from: period.from,
  };
}

/** @throws KubectlError */
export async function listChanges(
  io: UndoIo,
  cluster: Cluster,
  flags: SearchFlags,
): Promise<PluginCommandResult> {
  const { args, fallback, from, notice } = planSearch(flags, io.clock.now());
  io.progress(notice);
  const executed = flags.until ? undefined : optional(() => readExecutedGtids(io, cluster));
  let result = await runSearch(io, cluster, args);
  let summary = searchSummarySchema.safeParse(parseJson(result?.message ?? "")).data;
  if (result === undefined && fallback) {
    io.progress(`Warning: ${OLDER_IMAGE}, so the list has only single transactions.`);
    result = await runSearch(io, cluster, fallback);
    summary = { canApply: false, needsCopy: true, beginsLater: false };
  }
  if (result === undefined) {
    throw new KubectlError(
      `${OLDER_IMAGE}: upgrade the operator${fallback ? "" : ", or use only --since and --match"}`,
    );
  }
  const warnings = listArchiveWarnings(cluster, { executed, from, summary });
  if (flags.output) warnings.forEach((warning) => io.progress(warning));
  const footer = [...warnings, ...listUndoAdvice(cluster, summary)].map((line) => `${line}\n`);
  return { text: result.log + footer.join(""), data: flags.output && parseResult(result.log) };
}

/** A Pod's log also has the container's error output. */
function parseResult(log: string): unknown {
  const line = log.split("\n").find((one) => one.startsWith('{"since":'));
  if (line !== undefined) return JSON.parse(line);
  throw new KubectlError(
    "the Job's log lacks the result; narrow the search with --match or --since",
  );
}

/** Returns undefined if the Job's image does not know the flags. */
async function runSearch(
  io: UndoIo,
  cluster: Cluster,
  args: readonly string[],
): Promise<{ readonly log: string; readonly message: string | undefined } | undefined> {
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
  const { exitCode, failure, log, message, state } = await poll(io, () => {
    const seen = observeJob(io, job, -1);
    if (seen.obstacle) progress(`Job ${job.metadata.name} waits: ${seen.obstacle}`);
    const isBlocked = seen.obstacle && clock.monotonic() > deadline;
    return seen.state !== "running" || isBlocked ? seen : undefined;
  }).finally(cleanUp);
  if (state === "succeeded") return { log, message };
  if (exitCode === USAGE_EXIT_CODE) return undefined;
  throw new KubectlError(
    state === "failed"
      ? `the search has failed: ${failure}`
      : `Job ${job.metadata.name} is still blocked after five minutes`,
  );
}
