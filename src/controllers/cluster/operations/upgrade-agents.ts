// In-place agent upgrade. When a sidecar's image changes, Kubernetes restarts only that container,
// so mysqld keeps running.
//
// Agents are upgraded one at a time, while all members are ONLINE. A Pod is unready while its agent
// restarts, so the primary switches over first. A single member cannot switch over, and keeps its
// agent until its Pod is recreated.

import { findUnfitness } from "../../../api/agent/fitness.ts";
import { reportsLag } from "../../../api/agent/lag.ts";
import type { InstanceReport } from "../../../api/agent/instance-report.ts";
import { type Container, type Pod, pods, type PodSpec } from "../../../api/kinds.ts";
import {
  AGENT_BEFORE_UPGRADE_ANNOTATION,
  AGENT_IMAGE_ANNOTATION,
  AGENT_REPLACED_AT_ANNOTATION,
  REPLACED_AGENT_ID_ANNOTATION,
  SET_PRIMARY_ANNOTATION,
  UPGRADE_SWITCHOVER_ANNOTATION,
} from "../../../api/labels.ts";
import { formatTime, parseTime } from "../../../base/clock.ts";
import type { KubeWrite } from "../../write/apply.ts";
import { isCopying } from "../model/catch-up.ts";
import { type Instance, restartSortKey } from "../model/instances.ts";
import { containerStatusOf, sidecarsOf } from "../../pod-problem.ts";
import { type ClusterSnapshot, ownedStatefulSet } from "../model/snapshot.ts";
import { annotationPatch } from "./switchover.ts";

const AGENT_CONTAINER_NAME = "agent";
export const MAX_AGENT_RESTART_MINUTES = 5;

export type AgentUpgradeState = "outdated" | "changing" | "current";

type Member = Instance & { readonly pod: Pod };

/**
 * The agent image to upgrade to. `named` is the image name in the operator's configuration. `image`
 * is that name after admission control has rewritten it, for example to a mirror.
 */
type TargetImage = { readonly named: string; readonly image: string };

/**
 * Plans the next write of the agent upgrade. Returns no write if all agents are up to date, or if
 * an agent is still restarting.
 */
export function planAgentUpgrade(
  snapshot: ClusterSnapshot,
  instances: readonly Instance[],
  awaitsWindow = false,
): KubeWrite[] {
  const { parsed } = snapshot;
  const wanted = findTargetImage(snapshot, instances);
  if (wanted === undefined) return [];
  const { image, named } = wanted;
  const target = { named, image: snapshot.admittedAgentImage ?? image };
  const members = instances.filter((one): one is Member => one.pod !== undefined);
  const old = members.filter(({ pod }) => isOutdated(pod, named));
  if (old.length === 0) return [];
  const unchanged = old.filter(({ pod }) => agentOf(pod.spec)?.image === target.image);
  if (unchanged.length > 0) return unchanged.map(({ pod }) => recordAgentImage(pod, target));
  // An agent that is not running is replaced at once. If its new image cannot be pulled, the kubelet
  // may keep reporting the previous container as terminated.
  const broken = old.find(({ pod }) => {
    const { waiting, terminated } = containerStatusOf(pod, AGENT_CONTAINER_NAME)?.state ?? {};
    return (waiting ?? terminated) !== undefined;
  });
  if (broken !== undefined) return [upgradeAgent(broken.pod, target, snapshot.now)];
  const areAllHealthy = members.length === instances.length &&
    members.every(({ pod, report, state }) =>
      state === "Online" && !isCopying(report) && !isAgentRestarting(pod)
    );
  if (!areAllHealthy || awaitsWindow) return [];
  const primaries = members.filter(({ report }) => report?.role === "primary");
  const isMulti = parsed.ok && parsed.spec.multiPrimary;
  if (!isMulti && primaries.length !== 1) return [];
  const [next] = old.filter((one) => isMulti || !primaries.includes(one))
    .toSorted((a, b) => restartSortKey(a) - restartSortKey(b));
  if (next !== undefined) return [upgradeAgent(next.pod, target, snapshot.now)];
  // If no secondary is fit, the requested member's agent refuses the switchover and reports why.
  const secondaries = members.filter((one) => !primaries.includes(one))
    .toSorted((a, b) => Number(reportsLag(a.report)) - Number(reportsLag(b.report)));
  const candidate =
    secondaries.find(({ name, report }) => !findUnfitness(name, report, snapshot.cluster.status)) ??
      secondaries[0];
  return candidate === undefined ? [] : requestSwitchover(candidate.name, snapshot);
}

function findTargetImage(
  snapshot: ClusterSnapshot,
  instances: readonly Instance[],
): TargetImage | undefined {
  const template = ownedStatefulSet(snapshot)?.spec.template;
  const image = template && agentOf(template.spec)?.image;
  if (image === undefined || instances.length < 2) return undefined;
  return { image, named: template?.metadata?.annotations?.[AGENT_IMAGE_ANNOTATION] ?? image };
}

export function hasOutdatedAgents(
  snapshot: ClusterSnapshot,
  instances: readonly Instance[],
): boolean {
  const target = findTargetImage(snapshot, instances);
  return target !== undefined && instances.some(({ pod }) => pod && isOutdated(pod, target.named));
}

/**
 * How far a Pod's agent is from running the image `named`:
 *   outdated    the Pod specifies another image
 *   changing    the Pod specifies this image, but its report may come from an earlier container
 *   current     the report comes from a container of this image
 */
export function classifyAgent(pod: Pod, report: InstanceReport, named: string): AgentUpgradeState {
  if (isOutdated(pod, named)) return "outdated";
  const startedAt = containerStatusOf(pod, AGENT_CONTAINER_NAME)?.state?.running?.startedAt;
  const hasReported = (parseTime(report.observedAt) ?? 0) >= (parseTime(startedAt) ?? Infinity);
  return hasReported && !isAgentRestarting(pod) ? "current" : "changing";
}

/** The annotation holds the name of the agent's image before admission control rewrote it. */
function isOutdated(pod: Pod, named: string): boolean {
  return pod.metadata.annotations?.[AGENT_IMAGE_ANNOTATION] !== named;
}

/** Records the agent image in the Pod's annotations. Changing annotations restarts no container. */
function recordAgentImage(pod: Pod, { named }: TargetImage, replacedAt?: number): KubeWrite {
  const annotations = {
    ...replacedAt !== undefined && { [AGENT_REPLACED_AT_ANNOTATION]: formatTime(replacedAt) },
    [AGENT_IMAGE_ANNOTATION]: named,
    [REPLACED_AGENT_ID_ANNOTATION]: containerStatusOf(pod, AGENT_CONTAINER_NAME)?.containerID ?? "",
    [AGENT_BEFORE_UPGRADE_ANNOTATION]: agentContainerIdAndImage(pod),
  };
  const reason = `${pod.metadata.name}'s agent already runs ${named}`;
  const body = { metadata: { annotations } };
  return { type: "patch", resource: pods, object: pod, body, reason };
}

function upgradeAgent(pod: Pod, target: TargetImage, now: number): KubeWrite {
  const { image } = target;
  const initContainers = pod.spec.initContainers?.map((container) =>
    container.name === AGENT_CONTAINER_NAME ? { ...container, image } : container
  );
  const patch = recordAgentImage(pod, target, now);
  const body = { ...patch.body, spec: { initContainers } };
  const reason = `${pod.metadata.name}'s agent is upgraded to ${image} without restarting mysqld`;
  return { ...patch, body, reason, event: "AgentReplaced" };
}

function agentContainerIdAndImage(pod: Pod): string {
  return `${containerStatusOf(pod, AGENT_CONTAINER_NAME)?.containerID ?? ""} ${
    agentOf(pod.spec)?.image
  }`;
}

/** Requests a switchover to the member `name`, whose agent performs it. */
function requestSwitchover(name: string, { cluster }: ClusterSnapshot): KubeWrite[] {
  const { annotations = {} } = cluster.metadata;
  if (annotations[SET_PRIMARY_ANNOTATION] ?? annotations[UPGRADE_SWITCHOVER_ANNOTATION]) return [];
  const reason = `the primary's agent is upgraded next: switching over to ${name}`;
  return [annotationPatch(cluster, { [UPGRADE_SWITCHOVER_ANNOTATION]: name }, reason)];
}

/** True if the kubelet has ignored the new image for too long. */
export function isAgentRestartOverdue(pod: Pod, now: number): boolean {
  const replacedAt = parseTime(pod.metadata.annotations?.[AGENT_REPLACED_AT_ANNOTATION]) ?? 0;
  const isRunning = containerStatusOf(pod, AGENT_CONTAINER_NAME)?.state?.running !== undefined;
  return isRunning && hasReplacedAgent(pod) &&
    now - replacedAt >= MAX_AGENT_RESTART_MINUTES * 60_000;
}

/** True while the old agent container is still running or the new one is not ready. */
function isAgentRestarting(pod: Pod): boolean {
  return containerStatusOf(pod, AGENT_CONTAINER_NAME)?.ready !== true || hasReplacedAgent(pod);
}

/** True while the Pod's status shows the container whose image was changed. */
function hasReplacedAgent(pod: Pod): boolean {
  const id = containerStatusOf(pod, AGENT_CONTAINER_NAME)?.containerID;
  const { annotations = {} } = pod.metadata;
  // An upgrade does not always restart the agent. Admission control may rewrite the new image name
  // back to the container's current one. The kubelet then sees no change, so there is no restart to
  // wait for.
  const isUnchanged =
    annotations[AGENT_BEFORE_UPGRADE_ANNOTATION] === agentContainerIdAndImage(pod);
  return id !== undefined && id === annotations[REPLACED_AGENT_ID_ANNOTATION] && !isUnchanged;
}

function agentOf(spec: PodSpec): Container | undefined {
  return sidecarsOf(spec).find(({ name }) => name === AGENT_CONTAINER_NAME);
}
