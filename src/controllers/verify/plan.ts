// Plans one reconcile of a Cluster's `status.verification`. Pure. The first case that applies decides:
//
//   running    the Job's report is complete, or the Job has ended without one, or it still runs
//   requested  the annotation has a new value, so a Job starts or the request is refused
//   cloned     a differing server was cloned, so a Job starts once the Cluster is healthy

import { type Cluster, type ClusterSpec, parseClusterSpec } from "../../api/cluster/cluster.ts";
import {
  DEFAULT_LOAD_PERCENT,
  describeDifferingServers,
  type DifferingServer,
  parseLoadPercent,
  SOURCE_SERVER,
  type Verification,
  verificationOf,
} from "../../api/cluster/verification.ts";
import type { Job } from "../../api/kinds.ts";
import { VERIFY_ANNOTATION, VERIFY_LOAD_ANNOTATION } from "../../api/labels.ts";
import { ordinalOf, verificationJobName } from "../../api/names.ts";
import { formatTime, parseTime } from "../../base/clock.ts";
import { shortHash } from "../../base/hash.ts";
import { checkClusterReadyForJob, type ObservedClusterAndJobs } from "../jobs/job-controller.ts";
import { describeJobProblems, jobOutcome } from "../jobs/storage-job.ts";
import type { EventContent } from "../write/recorder.ts";
import { renderVerificationJob, VERIFY_CONTAINER } from "./render-job.ts";

/** `jobs` holds the running comparison's Job, if it exists. */
export type VerificationInput = ObservedClusterAndJobs & { readonly cluster: Cluster };

export type VerificationPlan = {
  readonly next?: Verification | undefined;
  readonly create?: Job;
  readonly event?: EventContent;
  readonly recheckAfterMs?: number;
};

/** A Job's Pods are not watched. */
const RECHECK_INTERVAL_MS = 10_000;
/** A comparison after a clone that stays undecided is repeated, but not forever. */
const MAX_REPEATS = 3;
const REPEAT_DELAY_MS = 300_000;
/** Lets a plan go on to its next member. A new result for that member would void the approval. */
const CLONE_DELAY_MS = 15_000;

export function planVerification(input: VerificationInput, now: number): VerificationPlan {
  const { metadata, status } = input.cluster;
  const stored = verificationOf(status);
  const current = stored && { ...stored, differing: relevant(input.cluster, stored.differing) };
  if (current?.state === "Running") return planRunning(input, current, now);
  const request = metadata.annotations?.[VERIFY_ANNOTATION];
  if (request && request !== current?.request) {
    return planStart(input, { differing: [], ...current, request }, now);
  }
  return current === undefined ? {} : planRepeat(input, current, now);
}

/** An active Cluster has no source to differ from, and no comparison could remove the entry. */
function relevant({ spec, status }: Cluster, all: readonly DifferingServer[]): DifferingServer[] {
  const isActive = (status?.replica?.role ?? (spec?.replica ? "Standby" : "Active")) === "Active";
  return all.filter(({ name }) => name !== SOURCE_SERVER || !isActive);
}

function planRunning(
  { cluster, jobs: [job], pods }: VerificationInput,
  current: Verification,
  now: number,
): VerificationPlan {
  const { report, startedAt = formatTime(now) } = current;
  const { different = [], equal = [], isComplete = false } = report ?? {};
  const members = cluster.status?.members ?? Infinity;
  // A primary that no other member agrees with counts as right, but that proves nothing.
  const isMember = (name: string): boolean => name !== SOURCE_SERVER;
  const isAlone = equal.filter(isMember).length === 1 && different.some(isMember);
  const isCleared = (name: string): boolean =>
    isComplete &&
    (equal.includes(name) && !(isAlone && isMember(name)) || (ordinalOf(name) ?? -1) >= members);
  const differing = [
    ...current.differing.filter(({ name }) => !different.includes(name) && !isCleared(name)),
    ...relevant(cluster, different.map((name) => ({ name, since: startedAt }))),
  ].toSorted((a, b) => a.name < b.name ? -1 : 1);
  const next = { ...current, differing };
  if (isComplete) return finish(next, report?.undecided[0], now);
  if (job === undefined) return finish(next, `Job ${current.job} was deleted`, now);
  const outcome = jobOutcome(job, pods, VERIFY_CONTAINER);
  if (outcome.state !== "running") {
    const cause = outcome.state === "failed" ? outcome.failure : "it has reported no result";
    return finish(next, `Job ${current.job} has failed: ${cause}`, now);
  }
  const problems = describeJobProblems({ ...outcome, failure: undefined });
  const message = `Job ${current.job} is comparing the data${problems}`;
  const isNewProblem = problems !== "" && message !== current.message;
  return {
    next: { ...next, message },
    ...isNewProblem && { event: { type: "Warning", reason: "Verifying", message } },
    recheckAfterMs: RECHECK_INTERVAL_MS,
  };
}

/** Ends a comparison. `gap` says why it does not cover everything. */
export function finish(
  current: Omit<Verification, "state">,
  gap: string | undefined,
  now: number,
): VerificationPlan {
  const { differing, report } = current;
  const completedAt = formatTime(now);
  const end = (state: Verification["state"], event: EventContent): VerificationPlan => {
    const equalAt = state === "Equal" ? completedAt : current.equalAt;
    return { next: { ...current, state, message: event.message, completedAt, equalAt }, event };
  };
  const found = differing.filter(({ name }) => report?.different.includes(name));
  if (found.length > 0) {
    const message = describeDifferingServers(found) +
      (gap === undefined ? "" : `. The comparison is also incomplete: ${gap}`);
    return end("Different", { type: "Warning", reason: "DataDiffers", message });
  }
  if (gap === undefined && differing.length === 0 && report?.different.length === 0) {
    const message = `The data is equal on ${report.equal.toSorted().join(", ")}`;
    return end("Equal", { type: "Normal", reason: "DataEqual", message });
  }
  const message = `The comparison is undecided: ${gap ?? "the Cluster's role or size has changed"}`;
  return end("Undecided", { type: "Warning", reason: "VerificationUndecided", message });
}

function planRepeat(input: VerificationInput, next: Verification, now: number): VerificationPlan {
  const { spec, status } = input.cluster;
  const timeOf = (text: string | undefined): number => parseTime(text) ?? 0;
  const clonedAt = Math.max(timeOf(status?.recovery?.completedAt), timeOf(status?.bootstrap?.at));
  const cloned = next.differing.filter(({ since }) => clonedAt > timeOf(since));
  const repeats = clonedAt > timeOf(next.startedAt) ? 0 : next.repeats ?? 0;
  const needsSource = cloned.some(({ name }) => name === SOURCE_SERVER);
  const isHealthy = status?.onlineMembers === status?.members && !spec?.paused &&
    (!needsSource || status?.replica?.state === "Following");
  if (cloned.length === 0 || repeats >= MAX_REPEATS || !isHealthy) return { next };
  const dueAt = repeats === 0
    ? clonedAt + CLONE_DELAY_MS
    : timeOf(next.completedAt) + REPEAT_DELAY_MS;
  if (dueAt > now) return { next, recheckAfterMs: dueAt - now };
  return planStart(input, { ...next, repeats: repeats + 1 }, now);
}

function planStart(
  input: VerificationInput,
  before: Omit<Verification, "state">,
  now: number,
): VerificationPlan {
  const { metadata, spec, status } = input.cluster;
  const { differing, equalAt, repeats, request } = before;
  const started = { differing, equalAt, repeats, request, startedAt: formatTime(now) };
  const refuse = (why: string): VerificationPlan => finish(started, why, now);
  const parsed = parseClusterSpec(spec);
  if (!parsed.ok) return refuse("the spec is invalid; see the Cluster's conditions");
  if (parsed.spec.paused) return refuse("spec.paused is set");
  const ready = checkClusterReadyForJob(input, metadata.name);
  if (typeof ready === "string") return refuse(ready);
  const load = metadata.annotations?.[VERIFY_LOAD_ANNOTATION];
  const loadPercent = load === undefined ? DEFAULT_LOAD_PERCENT : parseLoadPercent(load);
  if (loadPercent === undefined) {
    return refuse(`the annotation ${VERIFY_LOAD_ANNOTATION} must be a number from 1 to 100`);
  }
  // A reconcile that is repeated before the status is written arrives at the same name.
  const id = shortHash(JSON.stringify([metadata.uid, before.startedAt, request, repeats]));
  const job = verificationJobName(metadata, id.slice(0, 8));
  const create = renderVerificationJob(input.cluster, ready.statefulSet.spec.template, {
    job,
    members: parsed.spec.members,
    loadPercent,
    replica: status?.replica?.role === "Active" ? undefined : sourceOf(parsed.spec),
  });
  const message = `Job ${job} is comparing the data`;
  return {
    next: { ...started, state: "Running", job, message },
    create,
    event: { type: "Normal", reason: "Verifying", message },
    recheckAfterMs: RECHECK_INTERVAL_MS,
  };
}

function sourceOf({ replica }: ClusterSpec) {
  if (replica === undefined) return undefined;
  const { enabled: _enabled, ...settings } = replica;
  return settings;
}
