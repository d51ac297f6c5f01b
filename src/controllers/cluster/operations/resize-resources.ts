// In-place changes of CPU and memory, which do not restart mysqld. Pure.
//
// A Pod is resized only if nothing else in its spec has changed: one member at a time, the primary
// last. What Kubernetes refuses, or the node cannot hold, is left to a rolling restart (rolling-restart.ts).

import {
  type Container,
  type Pod,
  pods,
  type PodSpec,
  type StatefulSet,
} from "../../../api/kinds.ts";
import { ASKED_ANNOTATION, BESIDES_RESOURCES_ANNOTATION } from "../../../api/labels.ts";
import { quantityValue } from "../../../api/quantity.ts";
import { parseTime } from "../../../base/clock.ts";
import type { Action } from "../../write/apply.ts";
import { type Instance, primaryLast } from "../model/instances.ts";
import { objectId } from "../model/owned-objects.ts";
import { sidecarsOf } from "../../pod-problem.ts";
import type { ClusterSnapshot, Wait } from "../model/snapshot.ts";

type Template = StatefulSet["spec"]["template"];
type Resources = NonNullable<Container["resources"]>;
type Pair = { readonly name: string; readonly has: Resources; readonly wants: Resources };

/** After this time a deferred resize becomes a restart, which lets the scheduler find another node. */
const DEFERRED_MINUTES = 5;
/** A restarted Pod may find no node at all, which a smaller group does not survive. */
const MEMBERS_FOR_RESTART = 3;

/** Without this annotation the Pod cannot be resized, and the rolling restart takes it. */
const GIVE_UP = { metadata: { annotations: { [BESIDES_RESOURCES_ANNOTATION]: null } } };

/** Whether the Pod can have what is asked for now without a restart. */
export function canBeResized(pod: Pod, template: Template): boolean {
  const besides = pod.metadata.annotations?.[BESIDES_RESOURCES_ANNOTATION];
  return besides !== undefined &&
    besides === template.metadata?.annotations?.[BESIDES_RESOURCES_ANNOTATION] &&
    (resizeCondition(pod)?.reason !== "Infeasible" || hasOthers(pod, template)) &&
    pairs(pod, template).every(({ has, wants }) => kindsOf(has) === kindsOf(wants));
}

/** The next write on the way there. */
export function resizeNext(
  instances: readonly Instance[],
  template: Template,
  { now, overruled }: Pick<ClusterSnapshot, "now" | "overruled">,
): Action[] {
  const asked = template.metadata?.annotations?.[ASKED_ANNOTATION] ?? "";
  // Admission may have changed the amounts of the last resize. They are then as close as they get.
  const isUnsent = (pod: Pod) =>
    hasOthers(pod, template) && overruled?.get(objectId(pod)) !== asked;
  const [next] = instances.flatMap((instance) => {
    const { pod } = instance;
    if (pod === undefined || !canBeResized(pod, template)) return [];
    // Its kubelet has not carried out what was asked for before.
    const isStuck = resizeCondition(pod) !== undefined && isUnsent(pod);
    return isLate(pod, template) || isStuck ? [{ pod, turn: primaryLast(instance) }] : [];
  }).toSorted((a, b) => a.turn - b.turn);
  if (next === undefined) return [];
  const { pod } = next;
  const change = { type: "patch", resource: pods, object: pod } as const;
  const { name } = pod.metadata;
  if (isUnsent(pod)) {
    const reason = `${name} gets other resources, its mysqld goes on`;
    const body = resized(pod, template);
    return [{ ...change, subresource: "resize", body, intent: asked, refused: GIVE_UP, reason }];
  }
  const condition = resizeCondition(pod);
  if (condition !== undefined) {
    const since = parseTime(condition.lastTransitionTime) ?? now;
    const isOverdue = condition.reason === "Deferred" && instances.length >= MEMBERS_FOR_RESTART &&
      now - since >= DEFERRED_MINUTES * 60_000;
    const reason = `the node of ${name} has no room for its new resources: it is restarted`;
    return isOverdue || condition.reason === "Infeasible"
      ? [{ ...change, body: GIVE_UP, reason }]
      : [];
  }
  if (!hasKubeletSeen(pod)) return [];
  const body = { metadata: { annotations: { [ASKED_ANNOTATION]: asked } } };
  return [{ ...change, body, reason: `${name} has the resources that are asked for` }];
}

/** The resizes that a kubelet has deferred or has failed to carry out. */
export function resizeWaits(instances: readonly Instance[], template: Template): Wait[] {
  return instances.flatMap(({ name, pod }): Wait[] => {
    const { message: cause, reason } = pod && resizeCondition(pod) || {};
    if (pod === undefined || reason !== "Deferred" && reason !== "Error") return [];
    const restarts = reason === "Deferred" && instances.length >= MEMBERS_FOR_RESTART &&
      isLate(pod, template);
    const { namespace } = pod.metadata;
    const otherwise = restarts
      ? `After ${DEFERRED_MINUTES} minutes the member is restarted instead`
      : `To restart the member instead: kubectl -n ${namespace} delete pod ${name}`;
    const remedy = reason === "Deferred"
      ? "Make room on the node, or revert spec.resources"
      : "The kubelet tries again; or revert spec.resources";
    const message = `${name} is not resized yet: ${cause ?? reason}. ${remedy}. ${otherwise}`;
    return [{ reason: "ResizePending", message }];
  });
}

/** What the kubelet says of a change that it has not carried out. */
export function resizeCondition({ status }: Pod) {
  return status?.conditions?.find(({ type, status }) =>
    status === "True" && (type === "PodResizePending" || type === "PodResizeInProgress")
  );
}

/** Until then a missing resize condition means nothing. Older kubelets do not report this. */
function hasKubeletSeen({ metadata: { generation = 0 }, status = {} }: Pod): boolean {
  const { observedGeneration = generation } = status as { observedGeneration?: number };
  return observedGeneration >= generation;
}

function isLate({ metadata }: Pod, template: Template): boolean {
  return metadata.annotations?.[ASKED_ANNOTATION] !==
    template.metadata?.annotations?.[ASKED_ANNOTATION];
}

/** Whether the Pod's spec has other amounts. */
function hasOthers(pod: Pod, template: Template): boolean {
  return pairs(pod, template).some(({ has, wants }) => textOf(has) !== textOf(wants));
}

function resized(pod: Pod, template: Template): { spec: object } {
  const wanted = new Map(pairs(pod, template).map(({ name, wants }) => [name, wants]));
  const change = (containers: readonly Container[] = []) =>
    containers.map((container) =>
      wanted.has(container.name)
        ? { ...container, resources: wanted.get(container.name) }
        : container
    );
  const { containers, initContainers } = pod.spec;
  return { spec: { containers: change(containers), initContainers: change(initContainers) } };
}

/**
 * Every running container, and each finished init container that requests more than is wanted: a Pod
 * occupies the larger of the two. Kubernetes before 1.36 refuses to resize those, so it restarts the Pod.
 */
function pairs(pod: Pod, { spec }: Template): Pair[] {
  const all = ({ containers, initContainers = [] }: PodSpec) => [...containers, ...initContainers];
  const own = new Map(all(pod.spec).map(({ name, resources = {} }) => [name, resources]));
  const running = new Set([...spec.containers, ...sidecarsOf(spec)].map(({ name }) => name));
  return all(spec).map(({ name, resources = {} }) => ({
    name,
    wants: withDefaults(resources),
    has: withDefaults(own.get(name) ?? {}),
  })).filter((pair) => running.has(pair.name) || requestsMore(pair));
}

/** Kubernetes takes a limit as the missing request, in Pods but not in templates. */
function withDefaults(resources: Resources): Resources {
  const { limits, requests } = resources;
  return limits === undefined ? resources : { ...resources, requests: { ...limits, ...requests } };
}

function requestsMore({ has, wants }: Pair): boolean {
  return Object.entries(wants.requests ?? {}).some(([name, amount]) =>
    (quantityValue(has.requests?.[name] ?? 0) ?? 0) > (quantityValue(amount) ?? 0)
  );
}

/** Which amounts there are: none can be added or taken away in place. */
function kindsOf({ limits = {}, requests = {} }: Resources): string {
  return [limits, requests].map((amounts) => Object.keys(amounts).sort().join()).join("/");
}

function textOf({ limits = {}, requests = {} }: Resources): string {
  return [limits, requests].flatMap((amounts) =>
    Object.keys(amounts).sort().map((name) => `${name} ${quantityValue(amounts[name] ?? 0)}`)
  ).join();
}
