// A change is tried before a member is restarted for it: a Pod of its own, with the very image and files and on no member's
// volume, runs `mysqld --validate-config`. It finds an image that cannot be pulled, an option that this version does not
// know, a value that it refuses. Pure.
// Why this matters: a restart is the end of a member that does not come back from it.

import type { Trial } from "../../../api/cluster/status.ts";
import { configMaps, type Pod, pods, type StatefulSet } from "../../../api/kinds.ts";
import { TRIED_ANNOTATION } from "../../../api/labels.ts";
import { configMapName, trialPodName } from "../../../api/names.ts";
import { controllerRef } from "../../../api/owner.ts";
import { PLACES } from "../../../api/agent/pod-paths.ts";
import type { Action } from "../../write/apply.ts";
import { emptyClaimVolumes, filesContainer, serverContainer } from "../../jobs/job-pod.ts";
import { fingerprint } from "../../write/fingerprint.ts";
import { idOf } from "../model/owned-objects.ts";
import { placeOf, sharedMetadata } from "../../placement.ts";
import { containerOf, podProblem } from "../../pod-problem.ts";
import type { Rollout } from "./rolling-restart.ts";
import { type ClusterSnapshot, ownStatefulSet } from "../model/snapshot.ts";

export type TrialPlan = {
  readonly trial?: Trial;
  readonly actions: readonly Action[];
  /** Why no member is restarted yet. */
  readonly hold?: string;
};

/** The next step of a trial; none is needed while nobody could be restarted anyway. */
export function planTrial(snapshot: ClusterSnapshot, rollout: Rollout | undefined): TrialPlan {
  const { cluster: { status }, trialPod } = snapshot;
  const known = status?.trial;
  const statefulSet = ownStatefulSet(snapshot);
  if (rollout === undefined || statefulSet === undefined) return { actions: remove(trialPod) };
  if (rollout.hold !== undefined) return { actions: [], ...(known && { trial: known }) };
  const of = keyOf(snapshot, statefulSet);
  if (known?.of === of && known.state !== "Running") {
    const failed = known.state === "Failed" &&
      `once this is put right, which a trial has found: ${known.message}`;
    return { trial: known, actions: remove(trialPod), ...(failed && { hold: failed }) };
  }
  const hold = `once that has been tried in Pod ${trialPodName(cluster(snapshot))}`;
  const running = { of, state: "Running" } as const;
  if (trialPod === undefined) {
    const object = renderTrial(snapshot, statefulSet, of);
    const reason = "a change is tried before members are restarted";
    return { trial: running, actions: [{ type: "create", resource: pods, object, reason }], hold };
  }
  if (trialPod.metadata.annotations?.[TRIED_ANNOTATION] !== of) {
    return { trial: running, actions: remove(trialPod), hold };
  }
  const problem = podProblem(trialPod);
  // An injected container may keep the Pod running, or fail by itself.
  const exitCode = containerOf(trialPod, "mysql")?.state?.terminated?.exitCode;
  if (exitCode === 0 || trialPod.status?.phase === "Succeeded") {
    return { trial: { of, state: "Passed" }, actions: remove(trialPod), hold };
  }
  if (exitCode !== undefined || trialPod.status?.phase === "Failed") {
    // Killed, or its node went away: that says nothing of the change.
    if (!hasEndedByItself(trialPod)) return { trial: running, actions: remove(trialPod), hold };
    const message = problem ?? "the Pod has failed";
    return { trial: { of, state: "Failed", message }, actions: remove(trialPod), hold };
  }
  const why = problem === undefined ? "" : `, and ${problem}`;
  return {
    trial: { ...running, ...(problem !== undefined && { message: problem }) },
    actions: [],
    hold: `${hold}${why}`,
  };
}

/** From 128 on an exit code is a signal. */
function hasEndedByItself({ status }: Pod): boolean {
  const { containerStatuses = [], initContainerStatuses = [] } = status ?? {};
  return [...initContainerStatuses, ...containerStatuses].some(({ state }) => {
    const code = state?.terminated?.exitCode ?? 0;
    return code > 0 && code < 128;
  });
}

const cluster = ({ cluster: { metadata } }: ClusterSnapshot): string => metadata.name;

/** Whatever the next server is made from; another wish for a restart is another trial. */
function keyOf(snapshot: ClusterSnapshot, { spec }: StatefulSet): string {
  const config = snapshot.live.get(idOf(configMaps.kind, configMapName(cluster(snapshot))));
  const data = (config as { data?: object } | undefined)?.data ?? {};
  return fingerprint({ pod: spec.template, data, text: snapshot.userText });
}

function remove(pod: Pod | undefined): Action[] {
  if (pod === undefined || pod.metadata.deletionTimestamp !== undefined) return [];
  return [{ type: "evict", resource: pods, object: pod, reason: "the trial is over" }];
}

/** Small, so that it finds a place beside the members. */
const RESOURCES = {
  requests: { cpu: "20m", memory: "128Mi" },
  limits: { cpu: "1", memory: "512Mi" },
};
const VALIDATE = `exec mysqld --defaults-file=${PLACES.run}/my.cnf --validate-config`;

function renderTrial(snapshot: ClusterSnapshot, statefulSet: StatefulSet, of: string): Pod {
  const { spec } = statefulSet;
  const { metadata: { name, namespace } } = snapshot.cluster;
  const { annotations, labels } = sharedMetadata(spec.template);
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: {
      name: trialPodName(name),
      ...(namespace !== undefined && { namespace }),
      ...(Object.keys(labels).length > 0 && { labels }),
      annotations: { ...annotations, [TRIED_ANNOTATION]: of },
      ownerReferences: [controllerRef(snapshot.cluster)],
    },
    spec: {
      ...placeOf(spec.template),
      initContainers: [filesContainer(spec.template, name, RESOURCES)],
      containers: [serverContainer(spec.template, VALIDATE, RESOURCES)],
      volumes: [...spec.template.spec.volumes ?? [], ...emptyClaimVolumes(statefulSet)],
    },
  };
}
