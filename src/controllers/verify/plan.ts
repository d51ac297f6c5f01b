// Plans one reconcile of a Cluster's `status.verification`. Pure. The first case that applies decides:
//
//   chosen     the user names the member to keep, which is applied or refused
//   running    the Job's report is complete, or the Job has ended without one, or it still runs
//   requested  the annotation has a new value, so a Job starts or the request is refused
//   cloned     a differing server was cloned, so a Job starts once the Cluster is healthy
//   scheduled  a run of schedule.ts is due, so a Job starts once all members are ONLINE

import { lacksTrust, withKnownSource } from "../../api/agent/replica.ts";
import type { Cluster, ClusterSpec } from "../../api/cluster/cluster.ts";
import { parseSpecInEffect } from "../../api/cluster/last-valid-spec.ts";
import {
  coversAll,
  coversAllTables,
  DEFAULT_LOAD_PERCENT,
  describeVerdict,
  type DifferingServer,
  keptMemberOf,
  noticesOf,
  parseLoadPercent,
  type Scope,
  SOURCE_SERVER,
  type Verdict,
  type Verification,
  type VerificationNotices,
  verificationOf,
} from "../../api/cluster/verification.ts";
import type { Job } from "../../api/kinds.ts";
import {
  VERIFY_ANNOTATION,
  VERIFY_KEEP_ANNOTATION,
  VERIFY_LOAD_ANNOTATION,
} from "../../api/labels.ts";
import { verificationJobName } from "../../api/names.ts";
import { formatTime, parseTime } from "../../base/clock.ts";
import { shortHash } from "../../base/hash.ts";
import { checkClusterReadyForJob, type ObservedClusterAndJobs } from "../jobs/job-controller.ts";
import { describeJobProblems, jobOutcome } from "../jobs/storage-job.ts";
import type { EventContent } from "../write/recorder.ts";
import { renderVerificationJob, VERIFY_CONTAINER } from "./render-job.ts";
import { planSchedule, type Run, type ScheduleInput } from "./schedule.ts";
import {
  decideChoice,
  deriveOverlookedTie,
  deriveVerdict,
  isActive,
  listMembers,
} from "./verdict.ts";

/** `jobs` holds the running comparison's Job, if it exists. */
export type VerificationInput = ObservedClusterAndJobs & ScheduleInput;

export type VerificationPlan = {
  readonly next?: Verification | undefined;
  /** The notices to change. The value undefined removes one. */
  readonly notices?: VerificationNotices;
  /** Why the running Job makes no progress. */
  readonly obstacle?: string;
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
/** A timer cannot wait for a month, and the members' reports are not watched. */
const MAX_WAIT_MS = 3_600_000;
const SUBJECTS: Partial<Record<Scope, string>> = {
  generated: "The tables with unsafe generated columns are",
  cascades: "The tables with cascading keys are",
};

export function planVerification(input: VerificationInput, now: number): VerificationPlan {
  const { cluster } = input;
  const stored = verificationOf(cluster.status);
  const current = stored && { ...stored, differing: relevant(cluster, stored.differing) };
  if (current !== undefined && current.state !== "Running") {
    const tie = deriveOverlookedTie(cluster, current);
    if (tie !== undefined) return planVerdict(current, tie);
  }
  const choice = cluster.metadata.annotations?.[VERIFY_KEEP_ANNOTATION];
  if (choice !== undefined) return planChoice(cluster, current, { request: choice, now });
  const plan = withSchedule(input, planUnscheduled(input, current, now), now);
  // A refusal is about one comparison's result, so it ends when the next starts or completes.
  const isSameResult = plan.next?.completedAt === stored?.completedAt;
  if (isSameResult || noticesOf(cluster.status).keepRefusal === undefined) return plan;
  return { ...plan, notices: { ...plan.notices, keepRefusal: undefined } };
}

function planVerdict(current: Verification | undefined, verdict: Verdict): VerificationPlan {
  const message = describeVerdict(verdict);
  return {
    next: { ...current, ...verdict, state: "Different", message },
    event: { type: "Warning", reason: "DataDiffers", message },
  };
}

function planChoice(
  ...[cluster, current, choice]: Parameters<typeof decideChoice>
): VerificationPlan {
  const verdict = decideChoice(cluster, current, choice);
  if (typeof verdict !== "string") {
    return { ...planVerdict(current, verdict), notices: { keepRefusal: undefined } };
  }
  const message = `Cannot keep "${choice.request.split("@")[0]?.slice(0, 64)}": ${verdict}`;
  return {
    next: current,
    notices: { keepRefusal: message },
    event: { type: "Warning", reason: "ChangeRefused", message },
  };
}

function planUnscheduled(
  input: VerificationInput,
  current: Verification | undefined,
  now: number,
): VerificationPlan {
  if (current?.state === "Running") return planRunning(input, current, now);
  const request = input.cluster.metadata.annotations?.[VERIFY_ANNOTATION];
  if (request && request !== current?.request) {
    return planStart(input, { differing: [], ...current, request }, now);
  }
  return current === undefined ? {} : planRepeat(input, current, now);
}

/** Adds the due times and the schedule's warning, as far as they have changed. */
function withSchedule(
  input: VerificationInput,
  unscheduled: VerificationPlan,
  now: number,
): VerificationPlan {
  const { dues, run } = planSchedule(input, unscheduled.next, now);
  const { notices: added, ...plan } = planRun(input, { plan: unscheduled, run }, now);
  const stored = { ...noticesOf(input.cluster.status), ...scheduleNoticeOf(input.cluster) };
  const changed = Object.entries({ ...dues, ...added })
    .filter(([field, value]) => Reflect.get(stored, field) !== value);
  return changed.length === 0 ? plan : { ...plan, notices: Object.fromEntries(changed) };
}

/** Starts a due `run` if `plan` runs no comparison, and says why the schedule yields no result. */
function planRun(
  input: VerificationInput,
  { plan, run }: { readonly plan: VerificationPlan; readonly run: Run | string | undefined },
  now: number,
): VerificationPlan {
  const { cluster } = input;
  const { next, obstacle } = plan;
  const warn = (warning: string | undefined): VerificationPlan => (
    { ...plan, notices: buildScheduleNotice(warning, false) }
  );
  if (run === undefined || cluster.spec?.stopped) return warn(undefined);
  if (typeof run === "string") return warn(`Correct spec.verifySchedule: ${run}`);
  // This warning outlasts the next run, so that an alert sees it on a frequent schedule too.
  const shown = scheduleNoticeOf(cluster);
  let notices = shown.isWarningUndecided ? shown : NO_NOTICE;
  const isAutomatic = next?.scope !== undefined || !!cluster.spec?.verifySchedule;
  if (next?.state === "Running") {
    return obstacle && isAutomatic ? warn(obstacle) : { ...plan, notices };
  }
  const waitMs = run.startAt > now ? run.startAt - now : Infinity;
  const recheckAfterMs = Math.min(waitMs, MAX_WAIT_MS, plan.recheckAfterMs ?? Infinity);
  if (run.startAt > now) {
    if (next?.state !== "Undecided") notices = coversAllTables(next ?? {}) ? NO_NOTICE : notices;
    else if (isAutomatic) {
      const remedy = "Remove the cause, and run kubectl mysql verify";
      notices = buildScheduleNotice(`${next.message}. ${remedy}`, true);
    }
    return { ...plan, notices, recheckAfterMs };
  }
  const kept = next && keptMemberOf(next);
  const absent = cluster.status?.instances?.find(({ state }) => state !== "Online");
  const started = kept !== undefined
    ? `it would void the choice of ${kept}. Finish the repair, or run kubectl mysql verify`
    : absent !== undefined
    ? `${absent.name} is not ONLINE; see the Cluster's conditions`
    : planJob(input, { differing: [], ...next, scope: run.scope }, now);
  if (typeof started !== "string") return { ...started, notices: { ...notices, ...run.started } };
  if (now < run.lateAt) return { ...plan, notices, recheckAfterMs };
  return warn(`The scheduled comparison cannot start: ${started}`);
}

type ScheduleNotice = Pick<VerificationNotices, "isWarningUndecided" | "scheduleWarning">;
const NO_NOTICE: ScheduleNotice = { scheduleWarning: undefined, isWarningUndecided: undefined };

function buildScheduleNotice(
  scheduleWarning: string | undefined,
  isWarningUndecided: boolean,
): ScheduleNotice {
  return scheduleWarning === undefined ? NO_NOTICE : { scheduleWarning, isWarningUndecided };
}

function scheduleNoticeOf({ status }: Cluster): ScheduleNotice {
  const { isWarningUndecided, scheduleWarning } = noticesOf(status);
  // Stored data up to 0.5.0: only the warning's text shows its cause.
  const hasOldText = scheduleWarning?.startsWith("The comparison is undecided") === true;
  return buildScheduleNotice(scheduleWarning, isWarningUndecided ?? hasOldText);
}

/** An active Cluster has no source to differ from, and no comparison could remove the entry. */
function relevant(cluster: Cluster, all: readonly DifferingServer[]): DifferingServer[] {
  return all.filter(({ name }) => name !== SOURCE_SERVER || !isActive(cluster));
}

function planRunning(
  { cluster, jobs: [job], pods }: VerificationInput,
  current: Verification,
  now: number,
): VerificationPlan {
  const { report, startedAt = formatTime(now) } = current;
  const { differing, tie } = deriveVerdict(cluster, current, startedAt);
  const next = { ...current, differing: relevant(cluster, differing), tie };
  if (report?.isComplete) return finish(next, report.undecided[0], now);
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
    ...problems !== "" && { obstacle: message },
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
  const { differing, report, tie } = current;
  const completedAt = formatTime(now);
  const end = (state: Verification["state"], event: EventContent): VerificationPlan => {
    const equalAt = state === "Equal" && coversAll(current) ? completedAt : current.equalAt;
    return { next: { ...current, state, message: event.message, completedAt, equalAt }, event };
  };
  const found = differing.filter(({ name }) => report?.different.includes(name));
  const hasFoundTie = report?.different.some((name) => name !== SOURCE_SERVER) && tie !== undefined;
  if (found.length > 0 || hasFoundTie) {
    const message = describeVerdict({ differing: found, tie }) +
      (gap === undefined ? "" : `. The comparison is also incomplete: ${gap}`);
    return end("Different", { type: "Warning", reason: "DataDiffers", message });
  }
  if (gap === undefined && differing.length === 0 && !tie && report?.different.length === 0) {
    const subject = SUBJECTS[current.scope ?? "all"] ?? "The data is";
    const message = `${subject} equal on ${report.equal.toSorted().join(", ")}`;
    return end("Equal", { type: "Normal", reason: "DataEqual", message });
  }
  const message = `The comparison is undecided: ${gap ?? "the Cluster's role or size has changed"}`;
  return end("Undecided", { type: "Warning", reason: "VerificationUndecided", message });
}

function planRepeat(input: VerificationInput, next: Verification, now: number): VerificationPlan {
  const { spec, status } = input.cluster;
  const timeOf = (text: string | undefined): number => parseTime(text) ?? 0;
  const clonedAt = Math.max(timeOf(status?.recovery?.completedAt), timeOf(status?.bootstrap?.at));
  const { differing, tie } = next;
  const tied = tie?.sides.flat().map((name) => ({ name, since: tie.since })) ?? [];
  const cloned = [...differing, ...tied].filter(({ since }) => clonedAt > timeOf(since));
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

type Result = Omit<Verification, "state">;

function restart({ differing, equalAt, repeats, request, tie }: Result, now: number): Result {
  return { differing, tie, equalAt, repeats, request, startedAt: formatTime(now) };
}

function planStart(input: VerificationInput, before: Result, now: number): VerificationPlan {
  const plan = planJob(input, { ...before, scope: undefined }, now);
  return typeof plan === "string" ? finish(restart(before, now), plan, now) : plan;
}

/** Returns the reason instead if no Job can start. */
function planJob(input: VerificationInput, before: Result, now: number): VerificationPlan | string {
  const { metadata, status } = input.cluster;
  const { repeats, request, scope } = before;
  const parsed = parseSpecInEffect(input.cluster);
  if (!parsed.ok) return "the spec is invalid; see the Cluster's conditions";
  if (parsed.spec.paused) return "spec.paused is set";
  const ready = checkClusterReadyForJob(input, metadata.name);
  if (typeof ready === "string") return ready;
  const load = metadata.annotations?.[VERIFY_LOAD_ANNOTATION];
  const loadPercent = load === undefined ? DEFAULT_LOAD_PERCENT : parseLoadPercent(load);
  if (loadPercent === undefined) {
    return `the annotation ${VERIFY_LOAD_ANNOTATION} must be a number from 1 to 100`;
  }
  const members = listMembers(input.cluster).length;
  const advice = `is Diverged and outside the group. kubectl mysql status ${metadata.name} shows ` +
    "the cause and its repair";
  const absent = (status?.instances ?? []).filter(({ waiting }) => waiting === "Diverged")
    .map(({ name }) => [name, `${name} ${advice}`] as const);
  if (absent.length > 0 && members - absent.length < 2) {
    return absent.map(([, why]) => why).join(". ");
  }
  const needsSource = !isActive(input.cluster) && coversAll(before);
  const replica = needsSource ? sourceOf(parsed.spec, status) : undefined;
  if (replica && lacksTrust(replica.source)) {
    return "the source gets no password until spec.replica.source has a caBundle or " +
      "insecureSkipTLSVerify";
  }
  // A reconcile that is repeated before the status is written arrives at the same name.
  const id = shortHash(JSON.stringify([metadata.uid, before.startedAt, request, repeats, scope]));
  const job = verificationJobName(metadata, id.slice(0, 8));
  const create = renderVerificationJob(input.cluster, ready.statefulSet.spec.template, {
    job,
    members,
    scope,
    ...absent.length > 0 && { absent: Object.fromEntries(absent) },
    loadPercent,
    replica,
  });
  const message = `Job ${job} is comparing the data`;
  return {
    next: { ...restart(before, now), state: "Running", job, scope, message },
    create,
    event: { type: "Normal", reason: "Verifying", message },
    recheckAfterMs: RECHECK_INTERVAL_MS,
  };
}

function sourceOf({ replica }: ClusterSpec, status: Cluster["status"]) {
  if (replica === undefined) return undefined;
  const { enabled: _enabled, ...settings } = withKnownSource(replica, status);
  return settings;
}
