// In-place agent upgrade. When a sidecar's image changes, Kubernetes restarts only that container,
// so mysqld keeps running.
//
// Agents are upgraded one at a time, while all members are ONLINE. A Pod is unready while its agent
// restarts, so the primary switches over first. A single member cannot switch over, and keeps its
// agent until its Pod is recreated.

import { clusters } from "../../../api/group.ts";
import { type Container, type Pod, pods, type PodSpec } from "../../../api/kinds.ts";
import {
  AGENT_IMAGE_ANNOTATION,
  SET_PRIMARY_ANNOTATION,
  UPGRADE_SWITCHOVER_ANNOTATION,
  UPGRADED_AGENT_ANNOTATION,
  UPGRADED_FROM_ANNOTATION,
} from "../../../api/labels.ts";
import type { Action } from "../../write/apply.ts";
import { type Instance, restartOrder } from "../model/instances.ts";
import { containerOf, sidecarsOf } from "../../pod-problem.ts";
import { type ClusterSnapshot, ownStatefulSet } from "../model/snapshot.ts";

const AGENT = "agent";

type Member = Instance & { readonly pod: Pod };

/**
 * `named` is the image as the operator is configured; `image` is the same after admission control.
 */
type Target = { readonly named: string; readonly image: string };

/** Plans the next write; none if all agents are current or one is still restarting. */
export function upgradeAgents(
  snapshot: ClusterSnapshot,
  instances: readonly Instance[],
): Action[] {
  const { parsed } = snapshot;
  const template = ownStatefulSet(snapshot)?.spec.template;
  const image = template && agentOf(template.spec)?.image;
  if (image === undefined || instances.length < 2) return [];
  const named = template?.metadata?.annotations?.[AGENT_IMAGE_ANNOTATION] ?? image;
  const target = { named, image: snapshot.admittedAgentImage ?? image };
  const members = instances.filter((one): one is Member => one.pod !== undefined);
  const old = members.filter(({ pod }) => isOutdated(pod, { named, image }));
  if (old.length === 0) return [];
  const unchanged = old.filter(({ pod }) => agentOf(pod.spec)?.image === target.image);
  if (unchanged.length > 0) return unchanged.map(({ pod }) => annotate(pod, target));
  // An agent whose image cannot be pulled, or that is in a crash loop, is replaced at once.
  const broken = old.find(({ pod }) => containerOf(pod, AGENT)?.state?.waiting !== undefined);
  if (broken !== undefined) return [upgradeAgent(broken.pod, target)];
  const areAllHealthy = members.length === instances.length &&
    members.every(({ pod, state }) => state === "Online" && !isAgentRestarting(pod));
  if (!areAllHealthy) return [];
  const primaries = members.filter(({ report }) => report?.role === "primary");
  const isMulti = parsed.ok && parsed.spec.multiPrimary;
  if (!isMulti && primaries.length !== 1) return [];
  const [next] = old.filter((one) => isMulti || !primaries.includes(one))
    .toSorted((a, b) => restartOrder(a) - restartOrder(b));
  if (next !== undefined) return [upgradeAgent(next.pod, target)];
  const candidate = members.find((one) => !primaries.includes(one));
  return candidate === undefined ? [] : requestSwitchover(candidate.name, snapshot);
}

/**
 * Compares the agent image annotation if it is reliable, otherwise the container's image. An older
 * operator neither writes the annotation nor updates it when it upgrades an agent.
 */
function isOutdated(pod: Pod, { named, image }: Target): boolean {
  const agent = agentOf(pod.spec);
  if (agent === undefined) return false;
  const { annotations = {} } = pod.metadata;
  const isKnown = annotations[AGENT_IMAGE_ANNOTATION] !== undefined &&
    annotations[UPGRADED_AGENT_ANNOTATION] === annotations[UPGRADED_FROM_ANNOTATION]?.split(" ")[0];
  return isKnown ? annotations[AGENT_IMAGE_ANNOTATION] !== named : agent.image !== image;
}

/** Records the agent image in the Pod's annotations. This alone restarts nothing. */
function annotate(pod: Pod, { named }: Target): Action {
  const annotations = {
    [AGENT_IMAGE_ANNOTATION]: named,
    [UPGRADED_AGENT_ANNOTATION]: containerOf(pod, AGENT)?.containerID ?? "",
    [UPGRADED_FROM_ANNOTATION]: agentIdentity(pod),
  };
  const reason = `${pod.metadata.name}'s agent already runs ${named}`;
  const body = { metadata: { annotations } };
  return { type: "patch", resource: pods, object: pod, body, reason };
}

function upgradeAgent(pod: Pod, target: Target): Action {
  const { image } = target;
  const initContainers = pod.spec.initContainers?.map((container) =>
    container.name === AGENT ? { ...container, image } : container
  );
  const patch = annotate(pod, target);
  const body = { ...patch.body, spec: { initContainers } };
  const reason = `${pod.metadata.name}'s agent is upgraded to ${image} without restarting mysqld`;
  return { ...patch, body, reason, event: "AgentReplaced" };
}

function agentIdentity(pod: Pod): string {
  return `${containerOf(pod, AGENT)?.containerID ?? ""} ${agentOf(pod.spec)?.image}`;
}

/** Requests a switchover that the candidate's agent performs, as the primary's may be too old. */
function requestSwitchover(name: string, { cluster }: ClusterSnapshot): Action[] {
  const { annotations = {} } = cluster.metadata;
  if (annotations[SET_PRIMARY_ANNOTATION] ?? annotations[UPGRADE_SWITCHOVER_ANNOTATION]) return [];
  const body = { metadata: { annotations: { [UPGRADE_SWITCHOVER_ANNOTATION]: name } } };
  const reason = `the primary's agent is upgraded next: switching over to ${name}`;
  return [{ type: "patch", resource: clusters, object: cluster, body, reason }];
}

/** True while the old agent container is still running or the new one is not ready. */
function isAgentRestarting(pod: Pod): boolean {
  const agent = containerOf(pod, AGENT);
  if (agent?.ready !== true) return true;
  const { annotations = {} } = pod.metadata;
  // If admission control rewrote the new image to the old one, the kubelet restarts nothing.
  const isUnchanged = annotations[UPGRADED_FROM_ANNOTATION] === agentIdentity(pod);
  return agent.containerID === annotations[UPGRADED_AGENT_ANNOTATION] && !isUnchanged;
}

/** Finds the agent among the native sidecars. Only those can be upgraded in place. */
function agentOf(spec: PodSpec): Container | undefined {
  return sidecarsOf(spec).find(({ name }) => name === AGENT);
}
