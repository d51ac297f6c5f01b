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
} from "./io.ts";

export type SearchFlags = {
  readonly since?: string | undefined;
  readonly until?: string | undefined;
  readonly all?: boolean | undefined;
  readonly each?: boolean | undefined;
  readonly output?: string | undefined;
  readonly match?: string | undefined;
};

const START_TIMEOUT_MS = 300_000;

/** Returns the Job's flags, and the period in UTC. @throws KubectlError */
export function planSearch(
  { all = false, each = false, match = "", output, since = "24h", until }: SearchFlags,
  now: number,
): { readonly args: readonly string[]; readonly notice: string; readonly from: number } {
  const period = parseTypedPeriod(since, until, now);
  if ("problem" in period) throw new KubectlError(period.problem);
  const [from, to] = [formatExactTime(period.from), until ? formatExactTime(period.to) : ""];
  return {
    args: [
      `--since=${from}`,
      `--match=${match}`,
      // Running Pods up to 0.6.0: without this flag, those Jobs list only single transactions.
      "--runs",
      `--until=${to}`,
      `--all=${all}`,
      `--each=${each}`,
      `--json=${output !== undefined}`,
    ],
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
  const { args, from, notice } = planSearch(flags, io.clock.now());
  io.progress(notice);
  const executed = flags.until ? undefined : optional(() => readExecutedGtids(io, cluster));
  const result = await runSearch(io, cluster, args);
  const summary = searchSummarySchema.safeParse(parseJson(result.message ?? "")).data;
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

async function runSearch(
  io: UndoIo,
  cluster: Cluster,
  args: readonly string[],
): Promise<{ readonly log: string; readonly message: string | undefined }> {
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
  const { failure, log, message, state } = await poll(io, () => {
    const seen = observeJob(io, job, -1);
    if (seen.obstacle) progress(`Job ${job.metadata.name} waits: ${seen.obstacle}`);
    const isBlocked = seen.obstacle && clock.monotonic() > deadline;
    return seen.state !== "running" || isBlocked ? seen : undefined;
  }).finally(cleanUp);
  if (state === "succeeded") return { log, message };
  throw new KubectlError(
    state === "failed"
      ? `the search has failed: ${failure}`
      : `Job ${job.metadata.name} is still blocked after five minutes`,
  );
}
