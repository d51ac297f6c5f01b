// The agents of running Pods become those of this operator's version, and mysqld goes on: Kubernetes restarts a sidecar alone
// when its image changes. Pure.
//
// One at a time, while all members are ONLINE. A Pod whose agent starts is not ready, and its Services leave it out: the
// primary hands over first. A single member has nobody to hand over to, and keeps its agent until its Pod is made anew.

import { clusters } from "../../../api/group.ts";
import { type Container, type Pod, pods, type PodSpec } from "../../../api/kinds.ts";
import {
  AGENT_IMAGE_ANNOTATION,
  EXCHANGED_ANNOTATION,
  EXCHANGED_FROM_ANNOTATION,
  SET_PRIMARY_ANNOTATION,
  TAKE_OVER_ANNOTATION,
} from "../../../api/labels.ts";
import type { Action } from "../../write/apply.ts";
import { type Instance, primaryLast } from "../model/instances.ts";
import { containerOf, sidecarsOf } from "../../pod-problem.ts";
import { type ClusterSnapshot, ownStatefulSet } from "../model/snapshot.ts";

const AGENT = "agent";

type Member = Instance & { readonly pod: Pod };

/** `named` is the operator's name for the image, and `image` is what admission makes of that. */
type Target = { readonly named: string; readonly image: string };

/** The next write on the way there; none if all are, or one is on its way. */
export function exchangeAgents(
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
  // Its image cannot be pulled, or it ends again and again: there is nothing to wait for.
  const broken = old.find(({ pod }) => containerOf(pod, AGENT)?.state?.waiting !== undefined);
  if (broken !== undefined) return [exchange(broken.pod, target)];
  const areWell = members.length === instances.length &&
    members.every(({ pod, state }) => state === "Online" && !isOnItsWay(pod));
  if (!areWell) return [];
  const primaries = members.filter(({ report }) => report?.role === "primary");
  const isMulti = parsed.ok && parsed.spec.multiPrimary;
  if (!isMulti && primaries.length !== 1) return [];
  const [next] = old.filter((one) => isMulti || !primaries.includes(one))
    .toSorted((a, b) => primaryLast(a) - primaryLast(b));
  if (next !== undefined) return [exchange(next.pod, target)];
  const heir = members.find((one) => !primaries.includes(one));
  return heir === undefined ? [] : askFor(heir.name, snapshot);
}

/** The annotation decides. An earlier operator neither writes it nor updates it in an exchange. */
function isOutdated(pod: Pod, { named, image }: Target): boolean {
  const agent = agentOf(pod.spec);
  if (agent === undefined) return false;
  const { annotations = {} } = pod.metadata;
  const isKnown = annotations[AGENT_IMAGE_ANNOTATION] !== undefined &&
    annotations[EXCHANGED_ANNOTATION] === annotations[EXCHANGED_FROM_ANNOTATION]?.split(" ")[0];
  return isKnown ? annotations[AGENT_IMAGE_ANNOTATION] !== named : agent.image !== image;
}

/** For a Pod that has the image already: the kubelet restarts nothing. */
function annotate(pod: Pod, { named }: Target): Action {
  const annotations = {
    [AGENT_IMAGE_ANNOTATION]: named,
    [EXCHANGED_ANNOTATION]: containerOf(pod, AGENT)?.containerID ?? "",
    [EXCHANGED_FROM_ANNOTATION]: identityOf(pod),
  };
  const reason = `${pod.metadata.name}'s agent already runs ${named}`;
  const body = { metadata: { annotations } };
  return { type: "patch", resource: pods, object: pod, body, reason };
}

function exchange(pod: Pod, target: Target): Action {
  const { image } = target;
  const initContainers = pod.spec.initContainers?.map((container) =>
    container.name === AGENT ? { ...container, image } : container
  );
  const patch = annotate(pod, target);
  const body = { ...patch.body, spec: { initContainers } };
  const reason = `${pod.metadata.name}'s agent becomes ${image}, its mysqld goes on`;
  return { ...patch, body, reason, event: "AgentReplaced" };
}

function identityOf(pod: Pod): string {
  return `${containerOf(pod, AGENT)?.containerID ?? ""} ${agentOf(pod.spec)?.image}`;
}

/** Its own agent does it: the primary's may be of a version that knows no such wish. */
function askFor(name: string, { cluster }: ClusterSnapshot): Action[] {
  const { annotations = {} } = cluster.metadata;
  if (annotations[SET_PRIMARY_ANNOTATION] ?? annotations[TAKE_OVER_ANNOTATION]) return [];
  const body = { metadata: { annotations: { [TAKE_OVER_ANNOTATION]: name } } };
  const reason = `the primary's agent is replaced next: ${name} takes over`;
  return [{ type: "patch", resource: clusters, object: cluster, body, reason }];
}

/** Whether the kubelet has not ended the container that was there, or the next one is not ready. */
function isOnItsWay(pod: Pod): boolean {
  const agent = containerOf(pod, AGENT);
  if (agent?.ready !== true) return true;
  const { annotations = {} } = pod.metadata;
  // If admission has turned the new image into the old one, the kubelet has nothing to do.
  const isUnchanged = annotations[EXCHANGED_FROM_ANNOTATION] === identityOf(pod);
  return agent.containerID === annotations[EXCHANGED_ANNOTATION] && !isUnchanged;
}

/** Only a sidecar can be exchanged. */
function agentOf(spec: PodSpec): Container | undefined {
  return sidecarsOf(spec).find(({ name }) => name === AGENT);
}
