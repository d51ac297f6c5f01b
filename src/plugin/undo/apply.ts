// `kubectl mysql undo --apply`: runs the Job that reverts transactions in the live Cluster.
//
// The Job prints its plan and waits for an answer, even with --yes. Its restore can take hours, so
// the Cluster is checked again before the answer. A confirmed Job finishes without this process.

import { POD_PATHS } from "../../api/agent/pod-paths.ts";
import type { Database } from "../../api/application/database.ts";
import { parseUndoReport, type UndoReport } from "../../api/backup/undo-report.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import type { Job, Pod } from "../../api/kinds.ts";
import { UNDO_CONFIRMED_ANNOTATION, UNDO_REQUEST_ANNOTATION } from "../../api/labels.ts";
import { parseProgress } from "../../base/progress.ts";
import { describeGtidSet } from "../../mysql/replication/gtid.ts";
import type { PluginCommandResult } from "../cli/command.ts";
import { findLackOfConsent } from "../cli/terminal.ts";
import { getCluster } from "../cluster-commands.ts";
import { KubectlError } from "../kubectl.ts";
import {
  createJob,
  deleteJob,
  findJob,
  isBeyondArchive,
  observeJob,
  optional,
  poll,
  readExecutedGtids,
  type UndoIo,
  USAGE_EXIT_CODE,
  waitForNextUpload,
} from "../archive/io.ts";
import { renderUndoPlan, renderUndoResult } from "./report-text.ts";
import { describeApplyRefusal, type GtidTarget, hasKnownStart, type UndoFlags } from "./request.ts";
import { assertCanCreate, confirmFetch, execIn, fetchReport, saveSkippedRows } from "./rows.ts";
import { findSnapshot } from "./snapshot.ts";

type Request = {
  readonly cluster: Cluster;
  readonly target: GtidTarget;
  readonly flags: UndoFlags;
  readonly avoidsSnapshots?: boolean;
};

const EXIT_CODES = {
  Planned: 0,
  Applied: 0,
  Refused: 1,
  Conflicts: 3,
  Stopped: 4,
  AppliedInPart: 5,
} as const;
/** Linux limits an argument to 128 KiB. */
const MAX_SET_LENGTH = 130_000;
const START_TIMEOUT_MS = 600_000;
/** The scheduler often reports the Pod's new claim as missing for a moment. */
const OBSTACLE_DELAY_MS = 15_000;
const SWITCHES = ["skip-conflicts", "accept-repaired", "save-skipped"] as const;
/** The kubelet counts each 16 KiB of a report as a line. */
const LOG_LINES = 1_000;
const REPEAT = "Repeat the command to finish; rows that are already undone are skipped.";

/** @throws KubectlError, but only while nothing is written */
export async function applyUndo(io: UndoIo, request: Request): Promise<PluginCommandResult> {
  const file = request.flags["save-skipped"];
  if (file !== undefined) assertCanCreate(file);
  for (let hasWaited = false;;) {
    const ending: Ending = {};
    const result = await runJob(io, request, ending);
    if (result.code !== EXIT_CODES.Refused) return result;
    if (ending.isBeyondArchive) {
      if (hasWaited) return result;
      await waitForNextUpload(io, request.cluster);
      hasWaited = true;
    } else if (ending.failedSnapshot !== undefined && !request.avoidsSnapshots) {
      io.progress(
        `${result.text}Starting again from an uploaded backup, in place of VolumeSnapshot ${ending.failedSnapshot}`,
      );
      request = { ...request, avoidsSnapshots: true };
    } else return result;
  }
}

/** Is set when the Job ends before it has a plan. */
type Ending = { isBeyondArchive?: boolean; failedSnapshot?: string };

async function runJob(io: UndoIo, request: Request, ending: Ending): Promise<PluginCommandResult> {
  const job = await startJob(io, request);
  const { name, namespace } = job.metadata;
  let mayHaveWritten = isConfirmed(job);
  /** Deletes the Job unless any run of the command has confirmed it. */
  const leave = (cause: string): PluginCommandResult => {
    optional(() => {
      mayHaveWritten ||= isConfirmed(findJob(io, job));
      if (!mayHaveWritten) deleteJob(io, job);
    });
    if (!mayHaveWritten) {
      return { text: `${cause}\nNothing was written.\n`, code: EXIT_CODES.Refused };
    }
    const text = `${cause}\nJob ${name} may still be writing. Repeat the command to follow it.\n` +
      `To stop it partway: kubectl delete -n ${namespace} job ${name}\n`;
    return { text, code: EXIT_CODES.Stopped };
  };
  io.onInterrupt(() => io.progress(leave("Interrupted.").text.trimEnd()));
  try {
    let { pod = "", report } = await collectReport(io, request, job, { acceptsPlan: true, ending });
    let plan: UndoReport | undefined;
    if (report.outcome === "Planned") {
      // With --yes, the user does not read the plan first, so the result lists all skipped rows.
      const isUnread = request.flags.yes && !request.flags["dry-run"];
      plan = isUnread ? { ...report, skipped: undefined } : report;
      io.print(renderUndoPlan(plan));
      if (request.flags["dry-run"]) {
        if (plan.skipped === undefined) {
          return { text: leave("Dry run: there is no conflict.").text };
        }
        const { text } = leave("Dry run: the listed rows would be skipped.");
        return { text, code: EXIT_CODES.AppliedInPart, isResult: true };
      }
      const question = `Apply this to Cluster ${namespace}/${request.cluster.metadata.name}?`;
      const lack = await findLackOfConsent(
        mayHaveWritten || request.flags.yes,
        io.confirm,
        question,
      );
      if (lack !== undefined) {
        const result = leave("Not confirmed here.");
        return mayHaveWritten ? result : { ...result, text: `${lack}\n` };
      }
      checkCluster(io, request);
      io.kubectl.run([
        "annotate",
        "--overwrite",
        "job",
        name,
        `${UNDO_CONFIRMED_ANNOTATION}=${job.metadata.uid}`,
      ]);
      mayHaveWritten = true;
      await sendAnswer(io, job, pod);
      ({ report } = await collectReport(io, request, job, { acceptsPlan: false }));
    }
    // The Pod's volume holds a copy of all data.
    optional(() => deleteJob(io, job));
    const { outcome } = report;
    return {
      text: renderUndoResult(report, plan) + renderNextStep(io, request, report),
      code: EXIT_CODES[outcome],
      isResult: outcome !== "Refused",
    };
  } catch (error) {
    if (!(error instanceof KubectlError)) throw error;
    const result = leave(error.message);
    if (!(error instanceof JobFailure) || !mayHaveWritten) return result;
    optional(() => deleteJob(io, job));
    return { ...result, text: `${error.message}\nSome rows may be written. ${REPEAT}\n` };
  }
}

/** The Job has ended without a result. */
class JobFailure extends KubectlError {}

const isConfirmed = (job: Job | undefined): boolean =>
  job !== undefined && job.metadata.annotations?.[UNDO_CONFIRMED_ANNOTATION] === job.metadata.uid;

function renderNextStep(io: UndoIo, request: Request, { objects, outcome }: UndoReport): string {
  if (outcome === "Stopped") return `${REPEAT}\n`;
  const drops = objects.length > 0 && outcome.startsWith("Applied")
    ? listOpenDrops(io, request)
    : "";
  return outcome === "Applied" ? drops : `${drops}${offerCopy(request)}\n`;
}

/** A Database reports the drop until the user acknowledges it, even if its data is back. */
function listOpenDrops({ kubectl }: UndoIo, { cluster }: Request): string {
  const databases = optional(() => kubectl.get<{ items: Database[] }>("mysqldatabases").items) ??
    [];
  return databases.filter(({ spec }) => spec?.cluster.name === cluster.metadata.name)
    .flatMap(({ metadata, status }) => {
      const drop = status?.conditions?.find(({ reason }) => reason === "DatabaseDropped");
      return drop
        ? `Database ${metadata.name} still reports DatabaseDropped: ${drop.message}\n`
        : [];
    }).join("");
}

function offerCopy({ cluster, target }: Request): string {
  const { name, namespace } = cluster.metadata;
  const first = hasKnownStart(cluster, target) ? target.until.gtid : "FIRST_GTID";
  return `For a copy of the data from before the mistake, run:\n  kubectl mysql -n ${namespace} undo ${name} ${first} --follow`;
}

/** Reads the Cluster again. @throws KubectlError if it must not be written to */
function checkCluster(io: UndoIo, request: Request): Cluster {
  const { name } = request.cluster.metadata;
  const cluster = getCluster(io.kubectl, name);
  const refusal = describeApplyRefusal(cluster);
  if (refusal !== undefined) throw new KubectlError(`${refusal}.\n${offerCopy(request)}`);
  const unknown = request.target.gtids.minus(readExecutedGtids(io, cluster));
  if (unknown.size === 0) return cluster;
  throw new KubectlError(
    `Cluster ${name} has not executed ${
      describeGtidSet(String(unknown))
    }; copy the GTIDs from kubectl mysql changes`,
  );
}

/** The Job's fixed name admits one run for each Cluster. The same request joins a running Job. */
async function startJob(io: UndoIo, request: Request): Promise<Job> {
  const { jobs, kubectl, progress } = io;
  const gtids = String(request.target.gtids);
  if (gtids.length > MAX_SET_LENGTH) {
    throw new KubectlError(
      `the GTID set has over ${MAX_SET_LENGTH} characters: split it, and undo the newest part first`,
    );
  }
  const cluster = checkCluster(io, request);
  const primary = kubectl.get<Pod>("pod", cluster.status?.primary ?? "");
  const wanted = { cluster, gtids, primary, until: request.target.until };
  const job = jobs.renderUndoJob(cluster, kubectl.get("statefulset", cluster.metadata.name), {
    ...wanted,
    switches: SWITCHES.filter((name) => request.flags[name]),
    snapshot: request.avoidsSnapshots ? undefined : await findSnapshot(io, wanted),
  });
  if (job === undefined) {
    throw new KubectlError("the Cluster's spec is invalid; see its conditions");
  }
  const { annotations, name, namespace } = job.metadata;
  const existing = findJob(io, job);
  if (existing !== undefined) {
    const other = existing.metadata.annotations?.[UNDO_REQUEST_ANNOTATION];
    if (other === undefined) {
      throw new KubectlError(`an unrelated Job has the name ${name}, which undo needs`);
    }
    if (jobs.deriveJobState(existing, []).state !== "running") deleteJob(io, existing);
    else if (other === annotations?.[UNDO_REQUEST_ANNOTATION] && !request.flags["dry-run"]) {
      progress(`Following Job ${name}, which is already running`);
      return existing;
    } else {
      throw new KubectlError(
        `another undo is running. Wait for it, or stop it: kubectl delete -n ${namespace} job ${name}`,
      );
    }
  }
  const created = createJob(io, job);
  const snapshot = jobs.snapshotOfJob(job);
  const source = snapshot ? `VolumeSnapshot ${snapshot}` : "an uploaded backup";
  progress(`Job ${name} is restoring ${source} to a temporary server`);
  return created;
}

async function sendAnswer(io: UndoIo, job: Job, pod: string): Promise<void> {
  const command = execIn(pod, `echo yes >${POD_PATHS.run}/answer`);
  await poll(io, () => observeJob(io, job).state === "running" ? io.kubectl.run(command) : "");
}

type Wait = {
  readonly acceptsPlan: boolean;
  readonly ending?: Ending;
  /** Set once the plugin has the result's keys. */
  readonly hasFetched?: boolean;
};
/** `pod` is set while the Job runs. */
type Received = { readonly report: UndoReport; readonly pod?: string | undefined };

/** Returns the next report, with its keys if the Job still runs. @throws JobFailure, KubectlError */
async function collectReport(
  io: UndoIo,
  { flags }: Request,
  job: Job,
  wait: Wait,
): Promise<Received> {
  const received = await waitForReport(io, job, wait);
  const { pod } = received;
  if (!received.report.withholdsKeys || pod === undefined) return received;
  const report = await poll(io, () => fetchReport(io, pod));
  const { outcome, skipped } = report;
  const file = flags["save-skipped"];
  const isComplete = outcome === "AppliedInPart" || outcome === "Planned" && flags["dry-run"];
  if (file !== undefined && skipped && isComplete) {
    await saveSkippedRows(io, { count: skipped.length, file, pod });
  }
  if (outcome === "Planned") return { report, pod };
  // The Pod may end before kubectl has its answer. The Job does not wait for ever.
  optional(() => confirmFetch(io, pod));
  await waitForReport(io, job, { acceptsPlan: false, hasFetched: true });
  return { report };
}

/** Shows the progress meanwhile. @throws JobFailure, KubectlError */
async function waitForReport(
  io: UndoIo,
  job: Job,
  { acceptsPlan, ending, hasFetched }: Wait,
): Promise<Received> {
  const { clock, progress } = io;
  const { name } = job.metadata;
  const deadline = clock.monotonic() + START_TIMEOUT_MS;
  let unblockedAt = clock.monotonic();
  const result = await poll(io, () => {
    const { container, exitCode, failure, log, obstacle, pod, state } = observeJob(
      io,
      job,
      LOG_LINES,
    );
    const report = log.split("\n").map(parseUndoReport).findLast(Boolean);
    if (ending && state === "failed") ending.isBeyondArchive = isBeyondArchive(log);
    const isLate = state === "running" && container === undefined && clock.monotonic() > deadline;
    // An image without --snapshot exits, and the copy of a lost snapshot is never bound.
    if (ending && !report && (exitCode || isLate)) {
      ending.failedSnapshot = io.jobs.snapshotOfJob(job);
    }
    const isFinal = report?.outcome !== "Planned";
    // The Job still removes its hold on the backup after it has printed its result.
    if (report && isFinal && state !== "running") return { report };
    const waitsForPlugin = isFinal ? report?.withholdsKeys && !hasFetched : acceptsPlan;
    if (report && waitsForPlugin && state === "running") return { report, pod };
    if (exitCode === USAGE_EXIT_CODE) {
      return `The operator's image does not support these flags: upgrade the operator. Its error: ${failure}`;
    }
    if (state !== "running") {
      return `Job ${name} has failed: ${failure ?? "it got no answer in time"}`;
    }
    if (isLate) {
      return `Job ${name} has not started in ten minutes: ${obstacle ?? "see its Events"}`;
    }
    if (obstacle === undefined) unblockedAt = clock.monotonic();
    const isBlocked = clock.monotonic() - unblockedAt >= OBSTACLE_DELAY_MS;
    const line = isBlocked ? `Job ${name} waits: ${obstacle}` : parseProgress(log)?.text;
    if (line !== undefined) progress(line);
    return undefined;
  });
  if (typeof result === "string") throw new JobFailure(result);
  return result;
}
