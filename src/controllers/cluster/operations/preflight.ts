// The preflight check tests a change before a rolling restart takes any member down. It runs
// `mysqld --validate-config` in a separate Pod, which has the new image and configuration but no
// member's volume. This catches an image that cannot be pulled, an unknown option or an invalid
// value. The Pod also starts the user's sidecars. The result is stored in `status.trial`.

import { ACCEPTED_SETTINGS_KEY } from "../../../api/agent/accepted-settings.ts";
import type { PreflightStatus } from "../../../api/cluster/status.ts";
import {
  type Container,
  type ContainerStatus,
  type Pod,
  pods,
  type StatefulSet,
  type Volume,
} from "../../../api/kinds.ts";
import { PREFLIGHT_HASH_ANNOTATION } from "../../../api/labels.ts";
import { dataClaimName, preflightPodName } from "../../../api/names.ts";
import { controllerRef } from "../../../api/owner.ts";
import { POD_PATHS, STALE_CONFIG_EXIT_CODE } from "../../../api/agent/pod-paths.ts";
import {
  emptyDirsForClaimTemplates,
  mysqldConfigInitContainer,
  mysqlImageScriptContainer,
} from "../../member-template.ts";
import type { KubeWrite } from "../../write/apply.ts";
import { fingerprint } from "../../write/fingerprint.ts";
import { inheritedPodMetadata, memberPodBaseSpec } from "../../placement.ts";
import {
  claimNamesOf,
  containersOf,
  containerStatusOf,
  describePodProblem,
} from "../../pod-problem.ts";
import { type RestartBlocker, type Rollout, waitingRestartBlocker } from "./rolling-restart.ts";
import { type ClusterSnapshot, configMapDataOf, ownedStatefulSet } from "../model/snapshot.ts";

export type RestartPreflightPlan = {
  readonly trial?: PreflightStatus;
  readonly actions: readonly KubeWrite[];
  /** Why the rolling restart must wait. Set until the preflight check has passed. */
  readonly blocker?: RestartBlocker;
};

/**
 * Plans the next step of the preflight check, which validates the new image and configuration in a
 * separate Pod. The check does not advance while the rolling restart is blocked for another reason.
 */
export function planRestartPreflightCheck(
  snapshot: ClusterSnapshot,
  rollout: Rollout | undefined,
): RestartPreflightPlan {
  const { cluster: { metadata, status }, preflightPod } = snapshot;
  const known = status?.trial;
  const statefulSet = ownedStatefulSet(snapshot);
  if (rollout === undefined || statefulSet === undefined) {
    return { actions: evictPreflightPod(preflightPod) };
  }
  if (rollout.blocker !== undefined) {
    // A member without a Pod may need the preflight Pod's room in a quota.
    const lacksPod = snapshot.pods.length < (statefulSet.spec.replicas ?? 0);
    const actions = lacksPod ? evictPreflightPod(preflightPod) : [];
    return { actions, ...(known && { trial: known }) };
  }
  const of = preflightHash(snapshot, statefulSet);
  if (known?.of === of && known.state !== "Running") {
    const message = `The restart is paused because the preflight check failed: ${known.message}`;
    const blocker = known.state === "Failed" ? waitingRestartBlocker(message) : undefined;
    return { trial: known, actions: evictPreflightPod(preflightPod), blocker };
  }
  const message = `Waiting for the preflight check in Pod ${preflightPodName(metadata.name)}`;
  const blocker = waitingRestartBlocker(message);
  const running = { of, state: "Running" } as const;
  if (preflightPod === undefined) {
    const object = renderPreflightPod(snapshot, statefulSet, of);
    const reason = "preflight check before a rolling restart";
    return {
      trial: running,
      actions: [{ type: "create", resource: pods, object, reason }],
      blocker,
    };
  }
  if (preflightPod.metadata.annotations?.[PREFLIGHT_HASH_ANNOTATION] !== of) {
    return { trial: running, actions: evictPreflightPod(preflightPod), blocker };
  }
  const { isOver, ...result } = classifyPreflightPod(
    preflightPod,
    userSidecarsOf(snapshot, statefulSet),
  );
  const trial = { of, ...result };
  if (isOver) return { trial, actions: evictPreflightPod(preflightPod), blocker };
  const cause = result.message ?? describeConfigWait(preflightPod);
  const detail = cause === undefined ? "" : `: ${cause}`;
  return { trial, actions: [], blocker: waitingRestartBlocker(message + detail) };
}

function describeConfigWait(pod: Pod): string | undefined {
  if (containerStatusOf(pod, "config")?.state?.running === undefined) return undefined;
  return `it needs the current ConfigMaps on node ${pod.spec.nodeName}. ` +
    "If this lasts, check that node's connection to the API server, " +
    "or give a recreated immutable ConfigMap a new name";
}

type PreflightResult = Omit<PreflightStatus, "of"> & { readonly isOver: boolean };

/** The reasons for which a container ends without having run its command. */
const START_FAILURES = ["StartError", "ContainerCannotRun"];

/** A sidecar only has to start. It may exit afterwards, because this Pod has no running mysqld. */
function classifyPreflightPod(whole: Pod, sidecars: readonly Container[]): PreflightResult {
  if (containerStatusOf(whole, "config")?.state?.terminated?.exitCode === STALE_CONFIG_EXIT_CODE) {
    return { state: "Running", isOver: true }; // nothing was validated, so run the check again
  }
  const states = sidecars.map(({ name }) => containerStatusOf(whole, name)?.state ?? {});
  const hasRun = ({ name, state }: ContainerStatus): boolean =>
    sidecars.some((sidecar) => sidecar.name === name) && state?.terminated !== undefined &&
    !START_FAILURES.includes(state.terminated.reason ?? "");
  const containerStatuses = whole.status?.containerStatuses?.filter((one) => !hasRun(one)) ?? [];
  const pod = { ...whole, status: { ...whole.status, containerStatuses } };
  const problem = describePodProblem(pod);
  const failed = { state: "Failed", message: problem ?? "the preflight Pod has failed" } as const;
  if (states.some(({ terminated }) => START_FAILURES.includes(terminated?.reason ?? ""))) {
    return { ...failed, isOver: true };
  }
  // Use the mysql container's exit code, not only the Pod's phase. A sidecar may keep the Pod
  // running, or may fail for unrelated reasons.
  const exitCode = containerStatusOf(pod, "mysql")?.state?.terminated?.exitCode;
  const haveStarted = states.every(({ running, terminated }) => running ?? terminated);
  if (exitCode === 0 && haveStarted || pod.status.phase === "Succeeded") {
    return { state: "Passed", isOver: true };
  }
  if ((exitCode ?? 0) !== 0 || pod.status.phase === "Failed") {
    // If the preflight Pod was killed or lost its node, its failure does not show that the change
    // is invalid. Run the check again.
    return { ...hasFailedByItself(pod) ? failed : { state: "Running" }, isOver: true };
  }
  return { state: "Running", ...(problem !== undefined && { message: problem }), isOver: false };
}

/** The containers of spec.sidecars, without the probes and hooks that need a running mysqld. */
function userSidecarsOf({ parsed }: ClusterSnapshot, { spec }: StatefulSet): Container[] {
  const names = parsed.ok ? parsed.spec.sidecars?.map(({ name }) => name) ?? [] : [];
  return spec.template.spec.containers.filter(({ name }) => names.includes(name)).map((sidecar) => {
    const { lifecycle: _lifecycle, livenessProbe: _live, ports: _ports, ...rest } = sidecar;
    const { readinessProbe: _ready, startupProbe: _startup, ...same } = rest;
    return same;
  });
}

/**
 * True if a container exited with an error, as opposed to being killed by a signal (exit code 128
 * or above).
 */
function hasFailedByItself(pod: Pod): boolean {
  return containersOf(pod).some(({ state }) => {
    const code = state?.terminated?.exitCode ?? 0;
    return code > 0 && code < 128;
  });
}

/**
 * Returns a hash of the Pod template and the configuration, which identifies the change that a
 * preflight check validates. `kubectl rollout restart` changes the template, so it also changes
 * this hash.
 */
export function preflightHash(snapshot: ClusterSnapshot, { spec }: StatefulSet): string {
  const { [ACCEPTED_SETTINGS_KEY]: _, ...data } = configMapDataOf(snapshot);
  return fingerprint({ pod: spec.template, data, text: snapshot.userText });
}

function evictPreflightPod(pod: Pod | undefined): KubeWrite[] {
  if (pod === undefined || pod.metadata.deletionTimestamp !== undefined) return [];
  return [{
    type: "evict",
    resource: pods,
    object: pod,
    reason: "the preflight Pod is no longer needed",
  }];
}

/** Small requests, so that the preflight Pod can be scheduled next to the members. */
const PREFLIGHT_POD_RESOURCES = {
  requests: { cpu: "20m", memory: "128Mi" },
  limits: { cpu: "1", memory: "512Mi" },
};
const VALIDATE_COMMAND = `exec mysqld --defaults-file=${POD_PATHS.run}/my.cnf --validate-config`;

function renderPreflightPod(snapshot: ClusterSnapshot, statefulSet: StatefulSet, of: string): Pod {
  const { spec } = statefulSet;
  const { metadata: { name, namespace } } = snapshot.cluster;
  const { annotations, labels } = inheritedPodMetadata(spec.template);
  const config = mysqldConfigInitContainer(spec.template, name, PREFLIGHT_POD_RESOURCES);
  // Without the hash, a node with a stale cache would validate the previous configuration.
  const env = [...config.env ?? [], {
    name: "MYSQL_CONFIG_HASH",
    value: snapshot.configHash ?? "",
  }];
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: {
      name: preflightPodName(name),
      ...(namespace !== undefined && { namespace }),
      ...(Object.keys(labels).length > 0 && { labels }),
      annotations: { ...annotations, [PREFLIGHT_HASH_ANNOTATION]: of },
      ownerReferences: [controllerRef(snapshot.cluster)],
    },
    spec: {
      ...memberPodBaseSpec(spec.template),
      initContainers: [{ ...config, env }],
      containers: [
        mysqlImageScriptContainer(spec.template, VALIDATE_COMMAND, PREFLIGHT_POD_RESOURCES),
        ...userSidecarsOf(snapshot, statefulSet),
      ],
      // A sidecar that ignores SIGTERM must not hold up the next check.
      terminationGracePeriodSeconds: 2,
      volumes: [
        ...spec.template.spec.volumes ?? [],
        ...emptyDirsForClaimTemplates(statefulSet),
        ...listClaimsBesideNewArchive(snapshot),
      ],
    },
  };
}

/**
 * A single member may get an archive claim that only one node can mount. The scheduler also
 * considers a volume that no container mounts, so the check shows whether a node can have both.
 */
function listClaimsBesideNewArchive({ parsed, pods: [pod, ...others] }: ClusterSnapshot): Volume[] {
  if (!parsed.ok || pod === undefined || others.length > 0) return [];
  const { archive, volumeClaimTemplate: { metadata, spec } } = parsed.spec;
  const wanted = archive?.storageProvider.persistentVolumeClaim?.claimName;
  const [mounted, claimName] = [claimNamesOf(pod), dataClaimName(metadata.name, pod.metadata.name)];
  if (wanted === undefined || mounted.includes(wanted) || !mounted.includes(claimName)) return [];
  const isExclusive = spec.accessModes?.includes("ReadWriteOncePod");
  return isExclusive ? [] : [{ name: "member-data", persistentVolumeClaim: { claimName } }];
}
