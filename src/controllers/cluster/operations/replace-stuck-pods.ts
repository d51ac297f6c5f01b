// Replaces Pods that fail to start and were created before the last configuration change.
//
// Kubernetes never replaces them: the StatefulSet uses OnDelete, and a crashed container restarts
// with the files written at Pod creation, so a corrected my.cnf never reaches it. The operator
// evicts such a Pod and the StatefulSet recreates it on the same volume.
//
// Only Pods in which mysqld has never run are replaced, one at a time. A mysqld that has run may
// still be a group member and, without a persistent volume, may hold the only copy of some data.
//
// A Pod whose container `initialize` was skipped after its node's reboot is replaced too.

import { isOnEmptyDir } from "../../../api/cluster/volume-move.ts";
import { type Container, type Pod, pods as podResource } from "../../../api/kinds.ts";
import { AGENT_IMAGE_ANNOTATION } from "../../../api/labels.ts";
import type { KubeWrite } from "../../write/apply.ts";
import { describeFirstDifference } from "../../write/difference.ts";
import { containerStatusOf, describePodProblem, sidecarsOf } from "../../pod-problem.ts";
import { type ClusterSnapshot, ownedStatefulSet } from "../model/snapshot.ts";
import { classifyPodChange } from "./in-place/pod-change.ts";

export type OutdatedPod = {
  readonly pod: Pod;
  /**
   * What happens to the Pod. "Replaced": it is evicted in this reconcile. "Next": it is evicted
   * after another Pod has been replaced. "Kept": it stays until the user deletes it.
   */
  readonly fate: "Replaced" | "Next" | "Kept";
  /** A message for the user with the Pod's name, the cause and the remedy. */
  readonly message: string;
};

export function findStuckOutdatedPods(snapshot: ClusterSnapshot): OutdatedPod[] {
  const { pods } = snapshot;
  let first = pods.find(isTerminating);
  return pods.filter((pod) => !isTerminating(pod) && doesNotStart(pod))
    .toSorted((a, b) => a.metadata.name < b.metadata.name ? -1 : 1)
    .flatMap((pod): OutdatedPod[] => {
      const { name } = pod.metadata;
      const isSkipped = hasSkippedInitialize(pod);
      const change = describeChangeSinceCreation(pod, snapshot);
      if (!isSkipped && change === undefined) return [];
      const what = isSkipped
        ? `${name} does not start, because the kubelet has skipped its container initialize`
        : `${name} does not start and was created before ${change}`;
      const keepReason = isSkipped && !isOnEmptyDir(pod) ? undefined : reasonToKeep(pod, snapshot);
      if (keepReason !== undefined) {
        const message = `${what}. It is not replaced automatically, because ${keepReason}. ${
          remedyFor(pod)
        }`;
        return [{ pod, fate: "Kept", message }];
      }
      if (first !== undefined) {
        const message = `${what}: it will be recreated after ${first.metadata.name}`;
        return [{ pod, fate: "Next", message }];
      }
      first = pod;
      return [{ pod, fate: "Replaced", message: `${what}: it is being recreated` }];
    });
}

export function planStuckPodEviction(outdated: readonly OutdatedPod[]): KubeWrite[] {
  return outdated.filter(({ fate }) => fate === "Replaced").map(({ pod, message }) => ({
    type: "evict",
    resource: podResource,
    object: pod,
    reason: message,
    skipAfterFailure: true,
    event: "PodReplaced",
  }));
}

/**
 * After a node's reboot, kubelets before 1.37 may run only the first init container. They then create
 * the missing hosts file as a directory (render/hosts.ts), which lasts as long as the Pod.
 */
function hasSkippedInitialize(pod: Pod): boolean {
  const lastRun = (name: string) => {
    const { lastState, state } = containerStatusOf(pod, name) ?? {};
    return state?.running ? undefined : state?.terminated ?? lastState?.terminated;
  };
  const isRunning = (name: string): boolean => !!containerStatusOf(pod, name)?.state?.running;
  const since = lastRun("config")?.startedAt;
  if (since === undefined || isRunning("initialize") || isRunning("mysql")) return false;
  const hasEndedSince = (name: string): boolean => (lastRun(name)?.finishedAt ?? "") >= since;
  return hasEndedSince("agent") && !hasEndedSince("initialize");
}

/** Describes the change made since the Pod was created; undefined if there is none. */
function describeChangeSinceCreation(pod: Pod, snapshot: ClusterSnapshot): string | undefined {
  if (isFromOldStatefulSetRevision(pod, snapshot)) return "the StatefulSet's template was changed";
  // The operator also writes records of its own to the ConfigMap, so the agent's comparison wins.
  const { pending = [], pendingBy } = snapshot.reports.get(pod.metadata.name) ?? {};
  const isCompared = pendingBy !== undefined && pendingBy === snapshot.configHash;
  if (isCompared && pending.length === 0) return undefined;
  const podCreatedAt = pod.metadata.creationTimestamp ?? "";
  // Find a ConfigMap that changed after the Pod was created. Timestamps are in whole seconds, so
  // the two times can be equal. An update in the same second counts as a change, to be safe. The
  // creation of the ConfigMap in the same second does not count, because a Pod cannot start before
  // its ConfigMaps exist.
  const change = snapshot.configChanges.find(({ created, changed }) =>
    changed > podCreatedAt || changed === podCreatedAt && changed > created
  );
  return change && `ConfigMap ${change.name} was changed`;
}

/** True if the Pod was created from an older revision of the StatefulSet's template. */
export function isFromOldStatefulSetRevision(
  { metadata }: Pod,
  snapshot: ClusterSnapshot,
): boolean {
  const statefulSet = ownedStatefulSet(snapshot);
  const { observedGeneration, updateRevision } = statefulSet?.status ?? {};
  const isKnown = updateRevision !== undefined &&
    observedGeneration === statefulSet?.metadata.generation;
  return isKnown && metadata.labels?.["controller-revision-hash"] !== updateRevision;
}

/**
 * True if a running Pod differs from the StatefulSet's template in a way that needs a restart.
 *
 * Admission control may rewrite a Pod's images and resources. For those fields, this function
 * compares the annotations that record the original values.
 */
export function differsFromPodTemplate(pod: Pod, snapshot: ClusterSnapshot): boolean {
  const template = ownedStatefulSet(snapshot)?.spec.template;
  if (template === undefined || !isFromOldStatefulSetRevision(pod, snapshot)) return false;
  // The move to volumes replaces such a Pod.
  if (isOnEmptyDir(pod) && !isOnEmptyDir(template)) {
    return classifyPodChange(pod, template) !== "none";
  }
  const { metadata: { annotations: all = {}, labels } = {}, spec } = template;
  const { [AGENT_IMAGE_ANNOTATION]: _agent, ...annotations } = all;
  const comparableSpec = {
    containers: spec.containers.map(comparablePart),
    initContainers: sidecarsOf(spec).map(comparablePart),
    securityContext: spec.securityContext,
    volumes: spec.volumes,
  };
  const wanted = { metadata: { annotations, labels }, spec: comparableSpec };
  return describeFirstDifference(wanted, pod) !== undefined;
}

function comparablePart(container: Container): Container {
  const { image: _image, imagePullPolicy: _pull, resources: _resources, ...rest } = container;
  // A new release may change these probes, which is no reason to restart a running member.
  const { startupProbe: _startup, livenessProbe: _liveness, ...same } = rest;
  return same;
}

function reasonToKeep(pod: Pod, { pods, reports }: ClusterSnapshot): string | undefined {
  const { name } = pod.metadata;
  if (reports.get(name)?.serverVersion) return "mysqld has already run in the Pod";
  // A restarted agent does not know whether mysqld ran before the restart.
  if (containerStatusOf(pod, "agent")?.restartCount) {
    return "the Pod's agent was restarted, so it is unknown whether mysqld has run in the Pod";
  }
  const reportingPeer = pods.find((other) =>
    reports.get(other.metadata.name)?.members.some(({ host, state }) =>
      host.split(".")[0] === name && (state === "ONLINE" || state === "RECOVERING")
    )
  );
  return reportingPeer && `${reportingPeer.metadata.name} sees this Pod's member in the group`;
}

function remedyFor(pod: Pod): string {
  const { name, namespace } = pod.metadata;
  return `To recreate it: kubectl -n ${namespace} delete pod ${name}. ` +
    (isOnEmptyDir(pod) ? "The Pod's data will be lost" : "The Pod's volume is kept");
}

/**
 * True if the Pod's status shows an error and its mysql container has not started. An error alone
 * is not enough, because another container may fail while mysqld runs.
 */
function doesNotStart(pod: Pod): boolean {
  return describePodProblem(pod) !== undefined && !containerStatusOf(pod, "mysql")?.started;
}

function isTerminating({ metadata }: Pod): boolean {
  return metadata.deletionTimestamp !== undefined;
}
