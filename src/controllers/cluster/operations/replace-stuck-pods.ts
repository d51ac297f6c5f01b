// Pods that do not start, and that were made before what they are made of was changed. Pure.
//
// Kubernetes leaves them alone for ever. The StatefulSet restarts nobody (OnDelete), and a container that crashes is
// started again with the files that were written when its Pod was made: a corrected my.cnf never reaches it. Such a Pod
// is evicted, and the StatefulSet makes it anew; its volume stays.
// Why this matters: a mysqld that has run may hold what nobody else has, where the data lives in its Pod, and may still
// count in the group. Only a Pod in which none ever ran may go unasked, and one at a time.

import type { Container, Pod } from "../../../api/kinds.ts";
import { AGENT_IMAGE_ANNOTATION, SERVER_IMAGE_ANNOTATION } from "../../../api/labels.ts";
import { firstDifference } from "../../write/difference.ts";
import { containerOf, podProblem, sidecarsOf } from "../../pod-problem.ts";
import { type ClusterSnapshot, ownStatefulSet } from "../model/snapshot.ts";

export type OutdatedPod = {
  readonly pod: Pod;
  /** Replaced: in this pass. Next: another one is first. Kept: a person has to decide. */
  readonly fate: "Replaced" | "Next" | "Kept";
  /** Which Pod, why, and what to do. */
  readonly message: string;
};

export function findOutdated(snapshot: ClusterSnapshot): OutdatedPod[] {
  const { pods } = snapshot;
  let first = pods.find(isLeaving);
  return pods.filter((pod) => !isLeaving(pod) && doesNotStart(pod))
    .toSorted((a, b) => a.metadata.name < b.metadata.name ? -1 : 1)
    .flatMap((pod): OutdatedPod[] => {
      const { name } = pod.metadata;
      const change = changeSince(pod, snapshot);
      if (change === undefined) return [];
      const what = `${name} does not start and was made before ${change}`;
      const doubt = whyKept(pod, snapshot);
      if (doubt !== undefined) {
        const message = `${what}. It is left alone, because ${doubt}. ${remedyFor(pod, snapshot)}`;
        return [{ pod, fate: "Kept", message }];
      }
      if (first !== undefined) {
        const message = `${what}: it is made anew after ${first.metadata.name}`;
        return [{ pod, fate: "Next", message }];
      }
      first = pod;
      return [{ pod, fate: "Replaced", message: `${what}: it is made anew` }];
    });
}

/** What has changed since the Pod was made; undefined if nothing has. */
function changeSince(pod: Pod, snapshot: ClusterSnapshot): string | undefined {
  if (hasOldTemplate(pod, snapshot)) return "the StatefulSet's template was changed";
  const made = pod.metadata.creationTimestamp ?? "";
  // Of the same second, a change may have been the later; a ConfigMap that is new may not: the Pod waited for it.
  const change = snapshot.configChanges.find(({ created, changed }) =>
    changed > made || changed === made && changed > created
  );
  return change && `ConfigMap ${change.name} was changed`;
}

/** Whether the StatefulSet would make the Pod otherwise today. */
export function hasOldTemplate({ metadata }: Pod, snapshot: ClusterSnapshot): boolean {
  const statefulSet = ownStatefulSet(snapshot);
  const { observedGeneration, updateRevision } = statefulSet?.status ?? {};
  const isKnown = updateRevision !== undefined &&
    observedGeneration === statefulSet?.metadata.generation;
  return isKnown && metadata.labels?.["controller-revision-hash"] !== updateRevision;
}

/**
 * Whether a running Pod differs from the template in a way that only a restart changes. Images and
 * resources are compared through the annotations, because admission may rewrite them in Pods alone.
 * Of a Pod from an earlier operator only the metadata is compared, which covers the user's changes.
 */
export function runsOtherwise(pod: Pod, snapshot: ClusterSnapshot): boolean {
  const template = ownStatefulSet(snapshot)?.spec.template;
  if (template === undefined || !hasOldTemplate(pod, snapshot)) return false;
  const { metadata: { annotations: all = {}, labels } = {}, spec } = template;
  const { [AGENT_IMAGE_ANNOTATION]: _agent, ...annotations } = all;
  if (pod.metadata.annotations?.[SERVER_IMAGE_ANNOTATION] === undefined) {
    delete annotations[SERVER_IMAGE_ANNOTATION];
    return firstDifference({ metadata: { annotations, labels } }, pod) !== undefined;
  }
  const lasting = {
    containers: spec.containers.map(comparablePart),
    initContainers: sidecarsOf(spec).map(comparablePart),
    securityContext: spec.securityContext,
    volumes: spec.volumes,
  };
  return firstDifference({ metadata: { annotations, labels }, spec: lasting }, pod) !== undefined;
}

function comparablePart(container: Container): Container {
  const { image: _image, imagePullPolicy: _pull, resources: _resources, ...rest } = container;
  return rest;
}

function whyKept(pod: Pod, { pods, reports }: ClusterSnapshot): string | undefined {
  const { name } = pod.metadata;
  if (reports.get(name)?.serverVersion) return "its mysqld has run since";
  // An agent that starts anew has forgotten what it saw.
  if (containerOf(pod, "agent")?.restartCount) {
    return "its agent was restarted, and nobody knows whether its mysqld has run since";
  }
  const witness = pods.find((other) =>
    reports.get(other.metadata.name)?.members.some(({ host, state }) =>
      host.split(".")[0] === name && (state === "ONLINE" || state === "RECOVERING")
    )
  );
  return witness && `${witness.metadata.name} sees it in the group`;
}

function remedyFor({ metadata: { namespace, name } }: Pod, { parsed }: ClusterSnapshot): string {
  const isOnVolume = parsed.ok && parsed.spec.volumeClaimTemplate !== undefined;
  return `kubectl -n ${namespace} delete pod ${name} makes it anew, ` +
    (isOnVolume ? "and its volume stays" : "and the data in it is lost");
}

/** Another container may fail while mysqld runs. */
function doesNotStart(pod: Pod): boolean {
  return podProblem(pod) !== undefined && !containerOf(pod, "mysql")?.started;
}

function isLeaving({ metadata }: Pod): boolean {
  return metadata.deletionTimestamp !== undefined;
}
