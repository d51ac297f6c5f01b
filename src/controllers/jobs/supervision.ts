// What the operator does for every Job, whichever object owns it. Pure.
//
// It notes the Job's progress and obstacle in annotations, from which the owner's status takes them.
// It moves the deadline while there is progress, and frees the volumes of failed attempts.

import { type Event, type Job, jobs, type Pod, pods as podResource } from "../../api/kinds.ts";
import {
  JOB_OBSTACLE_ANNOTATION,
  JOB_PROGRESS_ANNOTATION,
  JOB_RESULT_ANNOTATION,
} from "../../api/labels.ts";
import { isRestoreTestJobName } from "../../api/names.ts";
import { parseTime } from "../../base/clock.ts";
import { parseProgress } from "../../base/progress.ts";
import { latestWarningEventByObject } from "../cluster/observe/pod-warnings.ts";
import { containersOf, containerStatusOf } from "../pod-problem.ts";
import type { KubeWrite } from "../write/apply.ts";
import { isGated } from "./gate.ts";
import {
  byAge,
  isRunningOrFailed,
  JOB_DEADLINE_SECONDS,
  JOB_TTL_SECONDS,
  jobOutcome,
  progressOf,
  savedResultOf,
} from "./storage-job.ts";

export type JobObservation = {
  readonly job: Job;
  readonly pods: readonly Pod[];
  /** The end of the working container's log. */
  readonly log: string;
  /** The warnings about the current Pod, or about the Job if it has none. */
  readonly events: readonly Event[];
  readonly now: number;
};

/** An injected container may end by itself. */
const INJECTED_GRACE_MS = 30_000;
const MAX_GATED_MS = 15_000;
const GATED_OBSTACLE = "the operator has not removed its Pod's scheduling gate: check that " +
  "admission webhooks let the operator update Pods";
const HOUR_SECONDS = 3_600;
const NO_POD_REMEDY =
  "Change the namespace's limits, or set spec.jobResources in the Cluster and start the operation again";

export function findCurrentPod(pods: readonly Pod[]): Pod | undefined {
  return pods.toSorted(byAge).findLast(({ status }) => status?.phase !== "Failed");
}

/** The running container that logs progress. */
export function findWorkingContainer(pod: Pod): string | undefined {
  const { containers, initContainers = [] } = pod.spec;
  return [...initContainers, ...containers].find(({ args, name }) =>
    args?.[0] === "backup" && containerStatusOf(pod, name)?.state?.running
  )?.name;
}

export function planSupervision(observed: JobObservation): KubeWrite[] {
  const { job, pods } = observed;
  const body = jobOutcome(job, [], "").state === "running"
    ? planEndOfInjected(observed) ?? planNotes(observed)
    : planRetention(job);
  const patch = {
    type: "patch",
    resource: jobs,
    object: job,
    reason: "the Job's state has changed",
  } as const;
  // The last failed Pod stays, because it has the cause.
  const outdated = pods.toSorted(byAge).filter(({ status }) => status?.phase === "Failed").slice(
    0,
    -1,
  )
    .filter(({ metadata, spec }) =>
      !metadata.deletionTimestamp && spec.volumes?.some((one) => one.ephemeral)
    );
  const eviction = {
    type: "evict",
    resource: podResource,
    anyVersion: true,
    reason: "a failed attempt holds a volume",
  } as const;
  return [
    ...body ? [{ ...patch, body }] : [],
    ...outdated.map((object) => ({ ...eviction, object })),
  ];
}

/** The deadline makes Kubernetes delete the Pod, so the same write saves its result. */
function planEndOfInjected({ job, now, pods }: JobObservation): KubeWrite["body"] {
  const pod = findCurrentPod(pods);
  const own = job.spec.template.spec?.containers[0]?.name ?? "";
  const end = pod && containerStatusOf(pod, own)?.state?.terminated;
  const isHeld = pod?.status?.containerStatuses?.some(({ state }) => !state?.terminated) &&
    !pod.metadata.deletionTimestamp;
  if (!end || !isHeld || now - (parseTime(end.finishedAt) ?? now) < INJECTED_GRACE_MS) {
    return undefined;
  }
  const { exitCode, finishedAt, message } = end;
  const annotations = {
    [JOB_RESULT_ANNOTATION]: JSON.stringify({ exitCode, finishedAt, message }),
  };
  return savedResultOf(job)
    ? undefined
    : { metadata: { annotations }, spec: { activeDeadlineSeconds: 1 } };
}

function planRetention(job: Job): KubeWrite["body"] {
  const isShort = (job.spec.ttlSecondsAfterFinished ?? Infinity) < JOB_TTL_SECONDS;
  // The expiry of these Jobs starts their next attempt.
  const [, verb = ""] = job.spec.template.spec?.containers[0]?.args ?? [];
  const isRetried = ["mark", "inspect"].includes(verb);
  // A restore test that no one asked for must not hold the volume that the next backup needs.
  return isShort && !isRetried && !isRestoreTestJobName(job.metadata.name) && isRunningOrFailed(job)
    ? { spec: { ttlSecondsAfterFinished: JOB_TTL_SECONDS } }
    : undefined;
}

function planNotes(observed: JobObservation): KubeWrite["body"] {
  const { job: { metadata, spec, status }, log, pods } = observed;
  const progress = parseProgress(log);
  const notes = {
    [JOB_PROGRESS_ANNOTATION]: findCurrentPod(pods) && (progress?.text ?? progressOf(observed.job)),
    [JOB_OBSTACLE_ANNOTATION]: describeObstacle(observed),
  };
  const changed = Object.entries(notes).filter(([key, text]) =>
    metadata.annotations?.[key] !== text
  );
  const workedSeconds = ((progress?.at ?? 0) - (parseTime(status?.startTime) ?? Infinity)) / 1000;
  const activeDeadlineSeconds = JOB_DEADLINE_SECONDS +
    Math.floor(workedSeconds / HOUR_SECONDS) * HOUR_SECONDS;
  // A shorter deadline was set in order to end the Job.
  const deadline = spec.activeDeadlineSeconds ?? 0;
  const isExtended = deadline >= JOB_DEADLINE_SECONDS && deadline < activeDeadlineSeconds;
  if (changed.length === 0 && !isExtended) return undefined;
  const annotations = Object.fromEntries(changed.map(([key, text]) => [key, text ?? null]));
  return { metadata: { annotations }, ...(isExtended && { spec: { activeDeadlineSeconds } }) };
}

/** Only what a Pod's status does not show. */
function describeObstacle({ events, now, pods }: JobObservation): string | undefined {
  const pod = findCurrentPod(pods);
  if (pod && isGated(pod.spec)) {
    const isOverdue = now - (parseTime(pod.metadata.creationTimestamp) ?? now) > MAX_GATED_MS;
    return isOverdue ? GATED_OBSTACLE : undefined;
  }
  const hasStarted = pod && containersOf(pod).some(({ state }) => !state?.waiting);
  const reasons = pod === undefined
    ? ["FailedCreate"]
    : pod.spec.nodeName
    ? ["FailedMount", "FailedAttachVolume"]
    : ["FailedBinding"];
  const [warning] = latestWarningEventByObject(
    events.filter(({ reason = "" }) => reasons.includes(reason)),
  ).values();
  if (warning === undefined || hasStarted) return undefined;
  // Each attempt has another Pod name, which would cause a new Event.
  return pod
    ? `its Pod cannot start: ${warning}`
    : `its Pod cannot be created: ${warning.replace(/^.*? "[^"]*" is /, "")}. ${NO_POD_REMEDY}`;
}
