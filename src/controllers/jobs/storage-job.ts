// Jobs that speak to a storage for backups, and what has become of one. The storage's keys are mounted by the kubelet:
// the operator never has them, and everything in a storage is done with the rights of the user's own namespace.

import {
  type Container,
  type Job,
  type Pod,
  pods,
  type PodSpec,
  type PodTemplateSpec,
  type Volume,
} from "../../api/kinds.ts";
import { CLIENT_LABEL, CLUSTER_LABEL } from "../../api/labels.ts";
import { controllerRef } from "../../api/owner.ts";
import type { KubeClient } from "../../kube/client.ts";
import type { KubeObject, ObjectMeta } from "../../kube/object.ts";
import { containerOf, type Resources } from "./job-pod.ts";
import { placeOf, sharedMetadata } from "../placement.ts";
import { causeOf, podProblem } from "../pod-problem.ts";
import { type Mount, type Storage, storageVolumes } from "./storage-volumes.ts";

/** Tries after the first one: they take five minutes together, if each ends at once. */
const RETRIES = 4;
/** One that hangs is ended, so that it holds up nothing for longer. */
const LONGEST_SECONDS = 172_800;
const KEPT_SECONDS = 86_400;

/** Of a program that works beside the members. */
export const PROGRAM_RESOURCES: Resources = { requests: { cpu: "100m", memory: "256Mi" } };

/** Its container of the operator's image, with everything of the storage; `volumes` belong to its Pod. */
export function storageContainer(
  template: PodTemplateSpec,
  { name, args, mounts }: {
    readonly name: string;
    readonly args: readonly string[];
    readonly mounts: readonly Mount[];
  },
  storage: Storage,
): { container: Container; volumes: Volume[] } {
  const { mounts: more, volumes } = storageVolumes(storage);
  const { command: _other, ...same } = containerOf(template, "config");
  const container = {
    ...{ ...same, name, resources: PROGRAM_RESOURCES, volumeMounts: [...mounts, ...more] },
    // Kubernetes would put a variable in place of $(NAME).
    args: [...args, "--storage", JSON.stringify(storage.storageProvider)]
      .map((text) => text.replaceAll("$(", () => "$$(")),
  };
  return { container, volumes };
}

/** Of a Job that `owner` makes for a Cluster. */
export function jobMetadata(name: string, owner: KubeObject, clusterName: string): ObjectMeta {
  const { namespace } = owner.metadata;
  return {
    ...{ name, ...(namespace !== undefined && { namespace }) },
    labels: { [CLUSTER_LABEL]: clusterName },
    ownerReferences: [controllerRef(owner)],
  };
}

export function renderJob(
  metadata: ObjectMeta,
  template: PodTemplateSpec,
  { storageProvider: { s3 } }: Storage,
  pod: Partial<PodSpec>,
): Job {
  const account = s3?.serviceAccountName;
  const { annotations, labels } = sharedMetadata(template);
  return {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata,
    spec: {
      backoffLimit: RETRIES,
      activeDeadlineSeconds: LONGEST_SECONDS,
      ttlSecondsAfterFinished: KEPT_SECONDS,
      template: {
        metadata: {
          labels: { ...labels, [CLIENT_LABEL]: metadata.labels?.[CLUSTER_LABEL] ?? "" },
          ...(Object.keys(annotations).length > 0 && { annotations }),
        },
        spec: {
          ...placeOf(template),
          // Nothing in it has to be stopped in order.
          terminationGracePeriodSeconds: 5,
          ...(account !== undefined && { serviceAccountName: account }),
          ...pod,
          // The members' template may have volumes for their archive: here the names are this storage's.
          volumes: [...new Map(pod.volumes?.map((volume) => [volume.name, volume])).values()],
        },
      },
    },
  };
}

/** Kubernetes' own, on the Pods of a Job. */
const JOB_LABEL = "batch.kubernetes.io/job-name";

export type JobOutcome =
  | {
    readonly state: "running";
    /** Why its last try has failed. */
    readonly failure?: string | undefined;
    /** What its Pod waits for. */
    readonly obstacle?: string | undefined;
  }
  /** With what its program said at its end; undefined if its Pod is gone. */
  | { readonly state: "succeeded"; readonly message: string | undefined }
  | { readonly state: "failed"; readonly failure: string };

/** What has not ended well; only its Pods say more than the Job. */
export function isOpen({ status }: Job): boolean {
  return !status?.conditions?.some(({ type, status }) => type === "Complete" && status === "True");
}

/** The Pods of some Jobs, which are not watched. */
export async function podsOf(
  client: KubeClient,
  jobs: readonly Job[],
  signal: AbortSignal,
): Promise<Pod[]> {
  const found = await Promise.all(jobs.map(async ({ metadata: { name, namespace } }) => {
    const labelSelector = `${JOB_LABEL}=${name}`;
    return (await client.of(pods).list({ namespace, labelSelector }, signal)).items;
  }));
  return found.flat();
}

/** `container` is the one whose end is the Pod's. */
export function jobOutcome(job: Job, pods: readonly Pod[], container: string): JobOutcome {
  const is = (type: string) =>
    job.status?.conditions?.find((one) => one.type === type && one.status === "True");
  const own = pods.filter(({ metadata: { labels = {} } }) =>
    (labels[JOB_LABEL] ?? job.metadata.name) === job.metadata.name
  );
  const tries = own.toSorted(byAge).map((pod) => ({
    pod,
    end: pod.status?.containerStatuses?.find(({ name }) => name === container)?.state?.terminated,
  }));
  if (is("Complete")) {
    const message = tries.findLast(({ end }) => end?.exitCode === 0)?.end?.message;
    return { state: "succeeded", message };
  }
  const failed = tries.findLast(({ end, pod }) => end?.exitCode || pod.status?.phase === "Failed");
  const said = failed?.end && causeOf(failed.end.message ?? "");
  const failure = failed && (said || podProblem(failed.pod) || "its Pod has failed");
  const end = is("Failed");
  if (end !== undefined) {
    return { state: "failed", failure: failure ?? end.message ?? end.reason ?? "it has failed" };
  }
  // Kubernetes is about to fail the Job, so no retry is announced.
  if (failed !== undefined && isFinalTry(job, failed.pod)) return { state: "running" };
  const last = tries.at(-1)?.pod;
  const problem = last === failed?.pod ? undefined : last && podProblem(last);
  // Kubernetes says so of each for a moment.
  const obstacle = problem?.includes("waiting for ephemeral volume controller")
    ? undefined
    : problem ?? (last && describeLingering(last, container));
  return { state: "running", failure, obstacle };
}

/** A Job's Pod has one regular container. An injected one that never exits keeps the Job running. */
function describeLingering({ status }: Pod, container: string): string | undefined {
  const statuses = status?.containerStatuses ?? [];
  const other = statuses.find(({ name, state }) => name !== container && state?.running);
  const hasEnded = statuses.some(({ name, state }) => name === container && state?.terminated);
  if (other === undefined || !hasEnded) return undefined;
  return `the injected container ${other.name} keeps its Pod from ending: ` +
    "turn the injection off in the Cluster's spec.podMetadata, or inject a native sidecar";
}

function isFinalTry({ spec }: Job, { status }: Pod): boolean {
  const codes = spec.podFailurePolicy?.rules.flatMap((rule) => rule.onExitCodes?.values ?? []);
  return [...status?.initContainerStatuses ?? [], ...status?.containerStatuses ?? []]
    .some(({ state }) => codes?.includes(state?.terminated?.exitCode ?? 0));
}

/** For a sentence about the Job: how it goes on, if not as it should. */
export function describeDelay({ failure, obstacle }: JobOutcome & { state: "running" }): string {
  return [
    failure === undefined ? "" : `, and tries again: ${failure}`,
    obstacle === undefined ? "" : `, and waits: ${obstacle}`,
  ].join("");
}

function byAge(a: Pod, b: Pod): number {
  const [from = "", to = ""] = [a, b].map(({ metadata }) => metadata.creationTimestamp);
  return from === to ? 0 : from < to ? -1 : 1;
}
