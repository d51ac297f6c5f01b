// What `kubectl mysql changes` and `undo` share: their inputs and outputs, and polling.

import process from "node:process";
import { z } from "zod";
import type { Backup } from "../../api/backup/backup.ts";
import type { RecoveryTargetSpec } from "../../api/backup/recovery-target.ts";
import type { VolumeSnapshot } from "../../api/backup/volume-snapshot.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import type { Job, Pod, StatefulSet } from "../../api/kinds.ts";
import { type Clock, systemClock } from "../../base/clock.ts";
import { parseJson } from "../../base/json.ts";
import { GtidSet } from "../../mysql/replication/gtid.ts";
import { terminalConfirm } from "../cli/terminal.ts";
import { wrap } from "../cli/wrap.ts";
import { isTransient, type Kubectl, KubectlError } from "../kubectl.ts";
import { prepareMysqlClient } from "../mysql-client.ts";

/** The operator's code for Jobs, which the plugin's entry point supplies. */
export type UndoJobs = {
  readonly renderSearchJob: (
    cluster: Cluster,
    statefulSet: StatefulSet,
    flags: readonly string[],
  ) => Job | undefined;
  readonly renderTargetCheckJob: (
    cluster: Cluster,
    statefulSet: StatefulSet,
    request: { readonly until: RecoveryTargetSpec; readonly snapshot?: Backup },
  ) => Job | undefined;
  readonly renderUndoJob: (
    cluster: Cluster,
    statefulSet: StatefulSet,
    request: {
      readonly until: RecoveryTargetSpec;
      readonly gtids: string;
      readonly primary: Pod;
      readonly snapshot?: Backup;
      readonly switches: readonly string[];
    },
  ) => Job | undefined;
  readonly listUndoSnapshots: (
    backups: readonly Backup[],
    request: {
      readonly cluster: Cluster;
      readonly until: RecoveryTargetSpec;
      readonly gtids?: string;
      readonly primary?: Pod;
    },
  ) => Backup[];
  readonly findReadySnapshot: (
    candidates: readonly Backup[],
    fetch: (name: string) => Promise<VolumeSnapshot | undefined>,
  ) => Promise<Backup | undefined>;
  readonly snapshotOfJob: (job: Job) => string | undefined;
  readonly deriveJobState: (job: Job, pods: readonly Pod[]) => JobState;
};

export type JobState = {
  readonly state: "running" | "succeeded" | "failed";
  readonly failure?: string | undefined;
  /** The termination message of a success. */
  readonly message?: string | undefined;
  readonly obstacle?: string | undefined;
  /** The Pod, and the last of its containers that has started to run the operator's program. */
  readonly pod?: string | undefined;
  readonly container?: string | undefined;
  readonly exitCode?: number | undefined;
};

export type UndoIo = {
  readonly kubectl: Kubectl;
  readonly clock: Clock;
  readonly jobs: UndoJobs;
  readonly print: (text: string) => void;
  /** Writes a line to the standard error, unless it repeats the last one. */
  readonly progress: (line: string) => void;
  /** Undefined without a terminal. */
  readonly confirm: ((question: string) => Promise<boolean>) | undefined;
  /** Sets what the process does before it exits on a signal. */
  readonly onInterrupt: (cleanUp: () => void) => void;
};

/** A Job's exit code if its image does not know a flag. */
export const USAGE_EXIT_CODE = 2;
const POLL_INTERVAL_MS = 1_000;
const OUTAGE_TIMEOUT_MS = 120_000;
const UPLOAD_MARGIN_SECONDS = 5;
const NEVER = new AbortController().signal;
const SIGNAL_EXIT_CODES = { SIGHUP: 129, SIGINT: 130, SIGTERM: 143 };

/** `flags` includes the entry point's wiring. */
export async function createIo(kubectl: Kubectl, flags: object): Promise<UndoIo> {
  const jobs = await (flags as { loadUndoJobs: () => Promise<UndoJobs> }).loadUndoJobs();
  let shown = "";
  let cleanUp = (): void => {};
  for (const [signal, code] of Object.entries(SIGNAL_EXIT_CODES)) {
    process.once(signal, () => {
      cleanUp();
      process.exit(code);
    });
  }
  return {
    kubectl,
    jobs,
    clock: systemClock,
    confirm: terminalConfirm(),
    print: (text) => process.stdout.write(text),
    progress(line) {
      if (line !== shown) process.stderr.write(`${wrap(line)}\n`);
      shown = line;
    },
    onInterrupt: (next) => cleanUp = next,
  };
}

/** Repeats `read` until it returns a value, also through a short outage of the API server. */
export async function poll<T>({ clock, progress }: UndoIo, read: () => T | undefined): Promise<T> {
  for (let answeredAt = clock.monotonic();; await clock.sleep(POLL_INTERVAL_MS, NEVER)) {
    try {
      const result = read();
      if (result !== undefined) return result;
      answeredAt = clock.monotonic();
    } catch (error) {
      if (!isTransient(error) || clock.monotonic() - answeredAt > OUTAGE_TIMEOUT_MS) throw error;
      progress(`Retrying: ${error.message}`);
    }
  }
}

/** Returns undefined if kubectl fails, for example because the user lacks a permission. */
export function optional<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof KubectlError) return undefined;
    throw error;
  }
}

export function createJob({ kubectl }: UndoIo, job: Job): Job {
  return JSON.parse(kubectl.run(["create", "--filename=-", "--output=json"], JSON.stringify(job)));
}

/** Undefined if the Job is deleted, even if another one has its name now. */
export function findJob({ kubectl }: UndoIo, { metadata: { name, uid } }: Job): Job | undefined {
  const text = kubectl.run(["get", "job", name, "--ignore-not-found", "--output=json"]);
  const job: Job | undefined = text.trim() === "" ? undefined : JSON.parse(text);
  return uid === undefined || job?.metadata.uid === uid ? job : undefined;
}

export function deleteJob(io: UndoIo, job: Job): void {
  if (!findJob(io, job)) return;
  io.kubectl.run(["delete", "job", job.metadata.name, "--wait=false", "--ignore-not-found"]);
}

/** `log` has the last `tail` lines of the working container's log, or all for -1. */
export function observeJob(
  io: UndoIo,
  created: Job,
  tail = 100,
): JobState & { readonly log: string } {
  const { jobs, kubectl } = io;
  const { name, uid } = created.metadata;
  const job = findJob(io, created);
  if (job === undefined) return { state: "failed", failure: `Job ${name} was deleted`, log: "" };
  const selector = `--selector=batch.kubernetes.io/controller-uid=${uid}`;
  const state = jobs.deriveJobState(job, kubectl.get<{ items: Pod[] }>("pods", selector).items);
  const { container } = state;
  // Naming the Pod would need the further permission to get Pods.
  const read = (): string =>
    container
      ? kubectl.run(["logs", `job/${name}`, `--container=${container}`, `--tail=${tail}`])
      : "";
  // An evicted Pod has no log.
  return { ...state, log: state.state === "failed" ? optional(read) ?? "" : read() };
}

/** Runs a query with one column on the primary. @throws KubectlError */
export function queryPrimary({ kubectl }: UndoIo, cluster: Cluster, sql: string): string[] {
  const args = prepareMysqlClient(kubectl, cluster, {});
  if (args === undefined) throw new KubectlError(`no member of ${cluster.metadata.name} is ONLINE`);
  return kubectl.run([...args, "--skip-column-names", "--connect-timeout=10"], sql).split("\n")
    .filter(Boolean);
}

export function readExecutedGtids(io: UndoIo, cluster: Cluster): GtidSet {
  const [text = ""] = queryPrimary(io, cluster, "SELECT @@GLOBAL.gtid_executed");
  return new GtidSet(text.replaceAll("\\n", ""));
}

const refusalLineSchema = z.object({ isBeyondArchive: z.boolean() });

/** True if a Job's refusal may only mean that the target is newer than the last upload. */
export function isBeyondArchive(log: string): boolean {
  const refusal = log.split("\n").map((line) => refusalLineSchema.safeParse(parseJson(line)).data)
    .findLast(Boolean);
  return refusal?.isBeyondArchive === true;
}

export async function waitForNextUpload(
  { clock, progress }: UndoIo,
  { spec }: Cluster,
): Promise<void> {
  const seconds = (spec?.archive?.intervalSeconds ?? 0) + UPLOAD_MARGIN_SECONDS;
  progress(
    `The archive lacks the target. In case it is very recent, waiting ${seconds} s for the next upload`,
  );
  await clock.sleep(seconds * 1000, NEVER);
}
