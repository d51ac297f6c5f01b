// Renders the Jobs that use a backup storage, and derives their outcome. Each Job accesses the
// storage with credentials from the user's namespace. The kubelet mounts those credentials, so the
// operator never sees them.

import { z } from "zod";
import { type JobFacts, parseJobResult } from "../../api/backup/job-result.ts";
import { cloudStorageOf } from "../../api/backup/storage-provider.ts";
import {
  type Container,
  type Job,
  type Pod,
  pods,
  type PodSpec,
  type PodTemplateSpec,
  type Volume,
} from "../../api/kinds.ts";
import {
  ALLOWED_CLIENT_LABEL,
  AUTOSCALER_PROTECTION,
  CLUSTER_LABEL,
  JOB_OBSTACLE_ANNOTATION,
  JOB_PROGRESS_ANNOTATION,
  JOB_RESULT_ANNOTATION,
} from "../../api/labels.ts";
import { controllerRef } from "../../api/owner.ts";
import { parseJson } from "../../base/json.ts";
import type { KubeClient } from "../../kube/client.ts";
import type { KubeObject, ObjectMeta } from "../../kube/object.ts";
import { containerInTemplate, type Resources } from "../member-template.ts";
import { inheritedPodMetadata, memberPodBaseSpec } from "../placement.ts";
import { containersOf, describePodProblem, failureCauseFromLog } from "../pod-problem.ts";
import {
  type BackupStorageSettings,
  backupStorageVolumes,
  type Mount,
} from "../storage-volumes.ts";
import { isGated, withGate } from "./gate.ts";
import { snapshotNameOf } from "./snapshot-source.ts";

/**
 * How many times a Job retries after its first Pod fails. With Kubernetes' backoff, the retries
 * take about five minutes or more.
 */
const MAX_JOB_RETRIES = 4;
/** Kubernetes stops a hung Job after 48 hours. Progress moves that deadline (supervision.ts). */
export const JOB_DEADLINE_SECONDS = 172_800;
export const JOB_TTL_SECONDS = 86_400;

/** Kubernetes gives a Pod this condition when it evicts or preempts it, or loses its node. */
const DISRUPTED = { type: "DisruptionTarget", status: "True" };

/** Resource requests of the Job containers that run the operator's image. */
export const JOB_RESOURCES: Resources = { requests: { cpu: "100m", memory: "256Mi" } };

/**
 * Renders a container that runs the operator's image and can access the backup storage. Also
 * returns the volumes that the container mounts.
 */
export function containerWithBackupStorage(
  template: PodTemplateSpec,
  { name, args, mounts }: {
    readonly name: string;
    readonly args: readonly string[];
    readonly mounts: readonly Mount[];
  },
  storage: BackupStorageSettings,
): { container: Container; volumes: Volume[] } {
  const { mounts: more, volumes } = backupStorageVolumes(storage);
  const { command: _other, ...same } = containerInTemplate(template, "config");
  const container = {
    ...same,
    name,
    resources: JOB_RESOURCES,
    volumeMounts: [...mounts, ...more],
    args: [...args, "--storage", JSON.stringify(storage.storageProvider)]
      .map(escapeVariableReferences),
  };
  return { container, volumes };
}

/** Escapes $(NAME) in a container's argument, which Kubernetes would expand as a variable. */
export const escapeVariableReferences = (text: string): string =>
  text.replaceAll("$(", () => "$$(");

/** Metadata of a Job that `owner` controls, labelled with the Cluster's name. */
export function jobMetadata(name: string, owner: KubeObject, clusterName: string): ObjectMeta {
  const { namespace } = owner.metadata;
  return {
    name,
    ...(namespace !== undefined && { namespace }),
    labels: { [CLUSTER_LABEL]: clusterName },
    ownerReferences: [controllerRef(owner)],
  };
}

type JobAccess = Partial<BackupStorageSettings> & {
  /** The Cluster whose ipAllowlist admits the Job's Pod. By default it is the Job's own. */
  readonly clientOf?: string;
};

export function renderJob(
  metadata: ObjectMeta,
  template: PodTemplateSpec,
  { clientOf = metadata.labels?.[CLUSTER_LABEL] ?? "", storageProvider }: JobAccess,
  pod: Partial<PodSpec>,
): Job {
  const account = cloudStorageOf(storageProvider)?.serviceAccountName;
  const identity = storageProvider?.azure && !storageProvider.azure.credentialsSecret &&
    { "azure.workload.identity/use": "true" };
  const { annotations, labels } = inheritedPodMetadata(template);
  return {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata,
    spec: {
      backoffLimit: MAX_JOB_RETRIES,
      // A disruption uses up no attempt. The deadline still ends a Job that is always disrupted.
      podFailurePolicy: { rules: [{ action: "Ignore", onPodConditions: [DISRUPTED] }] },
      activeDeadlineSeconds: JOB_DEADLINE_SECONDS,
      ttlSecondsAfterFinished: JOB_TTL_SECONDS,
      template: {
        metadata: {
          labels: { ...labels, ...identity, [ALLOWED_CLIENT_LABEL]: clientOf },
          annotations: { ...AUTOSCALER_PROTECTION, ...annotations },
        },
        spec: withGate({
          ...memberPodBaseSpec(template),
          // No container needs a graceful shutdown.
          terminationGracePeriodSeconds: 5,
          ...(account !== undefined && { serviceAccountName: account }),
          ...pod,
          // Remove volumes with duplicate names, keeping the last one. With a binary log archive,
          // the members' Pod template already has storage volumes with the same names as this
          // Job's.
          volumes: [...new Map(pod.volumes?.map((volume) => [volume.name, volume])).values()],
        }),
      },
    },
  };
}

/** For work that must not be repeated: the Job never starts a second Pod, even after an eviction. */
export function withSingleAttempt(job: Job): Job {
  const { podFailurePolicy: _policy, ...spec } = job.spec;
  return { ...job, spec: { ...spec, backoffLimit: 0 } };
}

/** The labels that Kubernetes puts on the Pods of a Job. */
const JOB_LABEL = "batch.kubernetes.io/job-name";
const JOB_UID_LABEL = "batch.kubernetes.io/controller-uid";

export type JobOutcome =
  | {
    readonly state: "running";
    /** Why the last attempt failed. */
    readonly failure?: string | undefined;
    /** Why the Job's current Pod cannot start or finish. */
    readonly obstacle?: string | undefined;
  }
  /** `message` is the main container's termination message, or undefined if the Pod is gone. */
  | { readonly state: "succeeded"; readonly message: string | undefined }
  /** `failure` has no final full stop, so that a message can continue after it. */
  | { readonly state: "failed"; readonly failure: string; readonly data?: JobFacts["data"] };

/**
 * True if the Job is running or has failed. Only such a Job's Pods can have a problem to report.
 */
export function isRunningOrFailed({ status }: Job): boolean {
  return !status?.conditions?.some(({ type, status }) => type === "Complete" && status === "True");
}

/** Lists the Pods of the given Jobs from the API server, because they are not watched. */
export async function listPodsOfJobs(
  client: KubeClient,
  jobs: readonly Job[],
  signal: AbortSignal,
): Promise<Pod[]> {
  const found = await Promise.all(jobs.map(async ({ metadata: { name, namespace, uid } }) => {
    const labelSelector = `${JOB_LABEL}=${name}`;
    const { items } = await client.of(pods).list({ namespace, labelSelector }, signal);
    // Without a UID, the caller also asks for the Pods of a deleted Job.
    if (uid === undefined) return items;
    // A recreated Pod has the labels of an earlier Job of this name.
    return items.filter(({ metadata }) => (metadata.labels?.[JOB_UID_LABEL] ?? uid) === uid);
  }));
  return found.flat();
}

/** Derives a Job's state from the Job and its Pods. `container` is the Pod's main container. */
export function jobOutcome(job: Job, pods: readonly Pod[], container: string): JobOutcome {
  const is = (type: string) =>
    job.status?.conditions?.find((one) => one.type === type && one.status === "True");
  const own = pods.filter(({ metadata: { labels = {} } }) =>
    (labels[JOB_LABEL] ?? job.metadata.name) === job.metadata.name
  );
  const attempts = own.toSorted(byAge).map((pod) => ({
    pod,
    end: pod.status?.containerStatuses?.find(({ name }) => name === container)?.state?.terminated,
  }));
  if (is("Complete")) {
    const message = attempts.findLast(({ end }) => end?.exitCode === 0)?.end?.message;
    return { state: "succeeded", message };
  }
  const saved = is("Failed") && savedResultOf(job);
  if (saved?.exitCode === 0) return { state: "succeeded", message: saved.message };
  const failed = attempts.findLast(({ end, pod }) =>
    end?.exitCode || pod.status?.phase === "Failed"
  );
  const { message = "" } = saved ?? failed?.end ?? {};
  const failure = failureCauseFromLog(message) ||
    failed && (describePodProblem(failed.pod) || "its Pod has failed");
  const noted = job.metadata.annotations?.[JOB_OBSTACLE_ANNOTATION];
  const end = is("Failed");
  if (end !== undefined) {
    const fallback = noted ?? end.message ?? end.reason ?? "no cause was reported";
    const { data } = parseJobResult(message);
    return { state: "failed", failure: (failure ?? fallback).replace(/\.$/, ""), data };
  }
  // Kubernetes is about to mark the Job as failed, so do not report that it is retrying.
  if (failed !== undefined && isPermanentFailure(job, failed.pod)) return { state: "running" };
  const last = attempts.at(-1)?.pod;
  const isStarting = last !== undefined && last !== failed?.pod && !isGated(last.spec);
  const problem = isStarting ? describePodProblem(last) : undefined;
  // Ignore this scheduler message: it appears briefly for every Pod with an ephemeral volume.
  const obstacle = problem?.includes("waiting for ephemeral volume controller")
    ? undefined
    : last && (describeLostNode(last) ?? problem ?? describeBlockingSidecar(last, container));
  const cause = noted ?? obstacle;
  return {
    state: "running",
    failure,
    obstacle: cause && cause + (last ? describeRemedy(last) : ""),
  };
}

/** A Job's Pod template is immutable, so a corrected spec does not reach it. */
function describeRemedy(pod: Pod): string {
  if (isWaitingForImage(pod)) {
    return ". A Job keeps its images: push the image, or correct its name and start the operation again";
  }
  const claim = pod.spec.volumes?.find((one) => one.ephemeral)?.ephemeral?.volumeClaimTemplate
    ?.spec;
  if (claim === undefined || pod.spec.nodeName || isGated(pod.spec)) return "";
  const snapshot = snapshotNameOf(claim);
  if (snapshot !== undefined) {
    return `. Its temporary volume is a copy of VolumeSnapshot ${snapshot}: see its claim's Events`;
  }
  return `. Its temporary volume asks for StorageClass ${claim.storageClassName ?? "(default)"}. ` +
    "To use another volume, change the Cluster's spec.jobVolume, and then delete the Job";
}

const IMAGE_WAITING_REASONS = [
  "ErrImagePull",
  "ErrImageNeverPull",
  "ImagePullBackOff",
  "InvalidImageName",
];

function isWaitingForImage(pod: Pod): boolean {
  return containersOf(pod)
    .some(({ state }) => IMAGE_WAITING_REASONS.includes(state?.waiting?.reason ?? ""));
}

/**
 * Returns a message if the Job cannot finish because an injected container, such as a service mesh
 * proxy, is still running after the main container has exited.
 */
function describeBlockingSidecar({ status }: Pod, container: string): string | undefined {
  const statuses = status?.containerStatuses ?? [];
  const other = statuses.find(({ name, state }) => name !== container && state?.running);
  const hasEnded = statuses.some(({ name, state }) => name === container && state?.terminated);
  if (other === undefined || !hasEnded) return undefined;
  return `the injected container ${other.name} keeps its Pod from ending, and is stopped after 30 s: ` +
    "turn the injection off in the Cluster's spec.podMetadata, or inject a native sidecar";
}

function findDisruption({ status }: Pod): { readonly reason?: string } | undefined {
  return status?.conditions?.find((one) =>
    one.type === DISRUPTED.type && one.status === DISRUPTED.status
  );
}

/** Kubernetes replaces a Job's Pod only after it has ended, which a lost node never confirms. */
function describeLostNode(pod: Pod): string | undefined {
  const isLost = findDisruption(pod)?.reason === "DeletionByTaintManager" &&
    pod.status?.phase !== "Failed";
  if (!isLost) return undefined;
  return `its Pod has not stopped on node ${pod.spec.nodeName}. If that node is powered off, ` +
    "give it the taint node.kubernetes.io/out-of-service";
}

function isPermanentFailure({ spec }: Job, pod: Pod): boolean {
  if (findDisruption(pod) !== undefined) return false;
  const codes = spec.podFailurePolicy?.rules.flatMap((rule) => rule.onExitCodes?.values ?? []);
  return containersOf(pod)
    .some(({ state }) => codes?.includes(state?.terminated?.exitCode ?? 0));
}

/**
 * Returns a suffix for the status message of a running Job. The suffix gives the error of the last
 * failed attempt, and why the current Pod is blocked. It is empty if there is no problem.
 */
export function describeJobProblems(
  { failure, obstacle }: JobOutcome & { state: "running" },
): string {
  return [
    failure === undefined ? "" : `; retrying after the error: ${failure}`,
    obstacle === undefined ? "" : `; blocked: ${obstacle}`,
  ].join("");
}

export function byAge(a: KubeObject, b: KubeObject): number {
  const from = a.metadata.creationTimestamp ?? "";
  const to = b.metadata.creationTimestamp ?? "";
  return from === to ? 0 : from < to ? -1 : 1;
}

export const progressOf = (job: Job | undefined): string | undefined =>
  job?.metadata.annotations?.[JOB_PROGRESS_ANNOTATION];

const savedResultSchema = z.object({
  exitCode: z.int(),
  finishedAt: z.string(),
  message: z.string().optional(),
});

export function savedResultOf(job: Job | undefined): z.infer<typeof savedResultSchema> | undefined {
  return savedResultSchema.safeParse(
    parseJson(job?.metadata.annotations?.[JOB_RESULT_ANNOTATION] ?? ""),
  ).data;
}

export const completionTimeOf = (job: Job | undefined): string | undefined =>
  job?.status?.completionTime ?? savedResultOf(job)?.finishedAt;
