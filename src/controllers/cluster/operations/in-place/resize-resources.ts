// Resizes CPU and memory in place, without restarting mysqld.
//
// A Pod is resized only if nothing else in its spec has changed: one member at a time, the primary
// last. If Kubernetes cannot resize the Pod or the node lacks capacity, a rolling restart applies
// the change instead (rolling-restart.ts), unless a new Pod would be refused (platform-refusals.ts).

import {
  type Container,
  type Pod,
  pods,
  type PodSpec,
  type StatefulSet,
} from "../../../../api/kinds.ts";
import {
  HASH_WITHOUT_MYSQLD_ANNOTATION,
  HASH_WITHOUT_RESOURCES_ANNOTATION,
  MEMORY_TARGET_ANNOTATION,
  POD_SPEC_HASH_ANNOTATION,
} from "../../../../api/labels.ts";
import { quantityValue } from "../../../../api/quantity.ts";
import { parseTime } from "../../../../base/clock.ts";
import type { KubeWrite } from "../../../write/apply.ts";
import { type Instance, restartSortKey } from "../../model/instances.ts";
import { specHashesOf } from "../../model/live-settings.ts";
import { kindAndNameOf } from "../../model/owned-objects.ts";
import { sidecarsOf } from "../../../pod-problem.ts";
import type { ClusterSnapshot, PendingOperation } from "../../model/snapshot.ts";
import { decideShrinkStep, desiredMemoryBytes, isServerResizing } from "./resize-memory.ts";

type Template = StatefulSet["spec"]["template"];
type Resources = NonNullable<Container["resources"]>;
type ContainerResources = {
  readonly name: string;
  readonly current: Resources;
  readonly desired: Resources;
};

/**
 * If the kubelet defers or fails a resize for this long, the Pod is recreated instead. The scheduler
 * can then pick another node, and a new mysqld no longer holds the memory that the old one kept.
 */
const DEFERRED_RESIZE_TIMEOUT_MINUTES = 5;
/**
 * When the kubelet defers a resize, the operator recreates the Pod only if the group has at least
 * this many members. The new Pod may be unschedulable, and a smaller group cannot tolerate a
 * missing member.
 */
const MIN_MEMBERS_FOR_RESTART = 3;
/** A failed resize usually succeeds within this time, so no restart is suggested before it ends. */
const KUBELET_RETRY_MS = 120_000;

/**
 * The patch that abandons the in-place resize of a Pod, so that a rolling restart applies the new
 * resources instead. It removes the annotation that `canBeResizedInPlace` requires.
 */
const FALL_BACK_TO_RESTART_PATCH = {
  metadata: { annotations: { [HASH_WITHOUT_RESOURCES_ANNOTATION]: null } },
};

/** Such a Pod matches no spec, so it is resized again if the user reverts all changes. */
const NO_SPEC = "resized";
const RESIZED_AHEAD_PATCH = {
  metadata: {
    annotations: { [POD_SPEC_HASH_ANNOTATION]: NO_SPEC, [HASH_WITHOUT_MYSQLD_ANNOTATION]: NO_SPEC },
  },
};

/** True if an in-place resize is enough to make the Pod match the StatefulSet's template. */
export function canBeResizedInPlace(pod: Pod, template: Template): boolean {
  return pod.metadata.annotations?.[HASH_WITHOUT_RESOURCES_ANNOTATION] ===
      template.metadata?.annotations?.[HASH_WITHOUT_RESOURCES_ANNOTATION] &&
    canTakeResources(pod, template);
}

function canTakeResources(pod: Pod, template: Template): boolean {
  return pod.metadata.annotations?.[HASH_WITHOUT_RESOURCES_ANNOTATION] !== undefined &&
    (findPodResizeCondition(pod)?.reason !== "Infeasible" || resourcesDiffer(pod, template)) &&
    compareResources(pod, template).every(({ current, desired }) =>
      resourceKeys(current) === resourceKeys(desired)
    );
}

/**
 * Plans the next write of the resize, for one Pod at a time. With `awaitsWindow`, it also resizes the
 * Pods that will be restarted later.
 */
export function planNextPodResize(
  instances: readonly Instance[],
  template: Template,
  { now, overruled }: Pick<ClusterSnapshot, "now" | "overruled">,
  awaitsWindow = false,
): KubeWrite[] {
  const withdrawals = instances.flatMap(({ pod }) =>
    pod ? planTargetWithdrawal(pod, template) : []
  );
  if (withdrawals.length > 0) return withdrawals;
  const desiredHash = template.metadata?.annotations?.[POD_SPEC_HASH_ANNOTATION] ?? "";
  // Do not repeat a resize request that admission control has altered: the result would be the
  // same.
  const needsResizeRequest = (pod: Pod) =>
    resourcesDiffer(pod, template) && overruled?.get(kindAndNameOf(pod)) !== desiredHash;
  const [next] = instances.flatMap((instance) => {
    const { pod } = instance;
    if (pod === undefined) return [];
    const candidate = { instance, pod, order: restartSortKey(instance) };
    if (!canBeResizedInPlace(pod, template)) {
      const isDue = needsResizeRequest(pod) || findPodResizeCondition(pod) ||
        isServerResizing(instance);
      return awaitsWindow && canTakeResources(pod, template) && isDue ? [candidate] : [];
    }
    // True if the desired resources changed again before the kubelet finished an earlier resize.
    const hasUnfinishedResize = findPodResizeCondition(pod) !== undefined &&
      needsResizeRequest(pod);
    return hasOutdatedHash(pod, template) || hasUnfinishedResize ? [candidate] : [];
  }).toSorted((a, b) => a.order - b.order);
  if (next === undefined) return [];
  const { instance, pod } = next;
  const change = { type: "patch", resource: pods, object: pod } as const;
  const { name } = pod.metadata;
  if (needsResizeRequest(pod)) {
    if (findMemberWithoutPod(instances) && needsMoreRoom(pod, template)) return [];
    const isMarked = pod.metadata.annotations?.[POD_SPEC_HASH_ANNOTATION] === NO_SPEC;
    if (!canBeResizedInPlace(pod, template) && !isMarked) {
      return [{
        ...change,
        body: RESIZED_AHEAD_PATCH,
        reason: `${name} is resized before its restart`,
      }];
    }
    const step = decideShrinkStep(pod, instance, template);
    if (step === "wait") return [];
    if (step === "announce") {
      const annotations = { [MEMORY_TARGET_ANNOTATION]: String(desiredMemoryBytes(template)) };
      const reason = `mysqld in ${name} shrinks before its memory is lowered`;
      return [{ ...change, body: { metadata: { annotations } }, reason }];
    }
    if (step === "restart") {
      const reason = `the buffer pool of ${name} cannot shrink enough: the Pod will be restarted`;
      return [{ ...change, body: FALL_BACK_TO_RESTART_PATCH, reason }];
    }
    const reason = `${name} is resized in place, without restarting mysqld`;
    const body = resizePatch(pod, template);
    return [{
      ...change,
      subresource: "resize",
      body,
      intent: desiredHash,
      refused: FALL_BACK_TO_RESTART_PATCH,
      reason,
    }];
  }
  const condition = findPodResizeCondition(pod);
  if (condition !== undefined) {
    const since = parseTime(condition.lastTransitionTime) ?? now;
    const isOverdue = (condition.reason === "Deferred" || condition.reason === "Error") &&
      instances.length >= MIN_MEMBERS_FOR_RESTART &&
      now - since >= DEFERRED_RESIZE_TIMEOUT_MINUTES * 60_000;
    const cause = condition.reason === "Error"
      ? `the kubelet cannot resize ${name}`
      : `the node of ${name} lacks capacity for the resize`;
    const reason = `${cause}: the Pod will be restarted`;
    return isOverdue || condition.reason === "Infeasible"
      ? [{ ...change, body: FALL_BACK_TO_RESTART_PATCH, reason }]
      : [];
  }
  if (!hasKubeletSeenCurrentSpec(pod) || isServerResizing(instance)) return [];
  const body = { metadata: { annotations: specHashesOf(template) } };
  return [{ ...change, body, reason: `${name} has the desired resources` }];
}

/** No Pod may grow while there is such a member, because it could take that member's quota. */
function findMemberWithoutPod(instances: readonly Instance[]): Instance | undefined {
  return instances.find(({ pod }) => !pod || pod.metadata.deletionTimestamp !== undefined);
}

function needsMoreRoom(pod: Pod, template: Template): boolean {
  return compareResources(pod, template).some(({ current, desired }) =>
    exceeds(desired.requests, current.requests) || exceeds(desired.limits, current.limits)
  );
}

function exceeds(amounts: Resources["limits"], others: Resources["limits"]): boolean {
  return Object.entries(amounts ?? {}).some(([name, amount]) =>
    (quantityValue(amount) ?? 0) > (quantityValue(others?.[name] ?? 0) ?? 0)
  );
}

/** Removes the announcement of a lower memory once that resize is complete or no longer wanted. */
function planTargetWithdrawal(pod: Pod, template: Template): KubeWrite[] {
  const target = pod.metadata.annotations?.[MEMORY_TARGET_ANNOTATION];
  const isCurrent = target === String(desiredMemoryBytes(template)) &&
    (hasOutdatedHash(pod, template) || findPodResizeCondition(pod) !== undefined);
  if (target === undefined || isCurrent) return [];
  const body = { metadata: { annotations: { [MEMORY_TARGET_ANNOTATION]: null } } };
  const reason = `the memory of ${pod.metadata.name} is no longer being lowered`;
  return [{ type: "patch", resource: pods, object: pod, body, reason }];
}

/** The resizes that wait for a missing Pod, or that a kubelet has deferred or failed. */
export function pendingResizes(
  instances: readonly Instance[],
  template: Template,
  now: number,
): PendingOperation[] {
  const absent = findMemberWithoutPod(instances);
  return instances.flatMap(({ name, pod }): PendingOperation[] => {
    const mustGrow = pod !== undefined && hasOutdatedHash(pod, template) &&
      canBeResizedInPlace(pod, template) && needsMoreRoom(pod, template);
    if (mustGrow && absent !== undefined && absent.name !== name) {
      const message = `${name} is resized once ${absent.name} has a Pod, ` +
        "so that it cannot take that member's room in a quota";
      return [{ reason: "ResizePending", message }];
    }
    const { lastTransitionTime, message: cause, reason } = pod && findPodResizeCondition(pod) || {};
    if (pod === undefined || reason !== "Deferred" && reason !== "Error") return [];
    // The kubelet quotes the current memory use, and each changed message would emit an Event.
    const steadyCause = cause?.replace(/(?<=usage) \(\d+\)/g, "");
    const summary = `${name} is not resized yet: ${steadyCause ?? reason}`;
    if (reason === "Error" && now - (parseTime(lastTransitionTime) ?? 0) < KUBELET_RETRY_MS) {
      return [{ reason: "ResizePending", message: `${summary}. The kubelet will retry` }];
    }
    const restarts = instances.length >= MIN_MEMBERS_FOR_RESTART && hasOutdatedHash(pod, template);
    const { namespace } = pod.metadata;
    const otherwise = restarts
      ? `After ${DEFERRED_RESIZE_TIMEOUT_MINUTES} minutes the member is restarted instead`
      : `To restart the member instead: kubectl -n ${namespace} delete pod ${name}`;
    const remedy = reason === "Deferred"
      ? "Free up capacity on the node, or revert spec.resources"
      : "Unless a retry of the kubelet succeeds, revert spec.resources";
    return [{ reason: "ResizePending", message: `${summary}. ${remedy}. ${otherwise}` }];
  });
}

/** The Pod condition that the kubelet sets while a resize is pending or in progress. */
export function findPodResizeCondition({ status }: Pod) {
  return status?.conditions?.find(({ type, status }) =>
    status === "True" && (type === "PodResizePending" || type === "PodResizeInProgress")
  );
}

/**
 * True once the kubelet has seen the current Pod spec. Only then does the absence of a resize
 * condition mean that the resize is complete. Older kubelets report no `observedGeneration`, and
 * are assumed to have seen the current spec.
 */
function hasKubeletSeenCurrentSpec({ metadata: { generation = 0 }, status = {} }: Pod): boolean {
  const { observedGeneration = generation } = status as { observedGeneration?: number };
  return observedGeneration >= generation;
}

function hasOutdatedHash({ metadata }: Pod, template: Template): boolean {
  return metadata.annotations?.[POD_SPEC_HASH_ANNOTATION] !==
    template.metadata?.annotations?.[POD_SPEC_HASH_ANNOTATION];
}

/** True if the Pod's requests or limits differ from the template's. */
function resourcesDiffer(pod: Pod, template: Template): boolean {
  return compareResources(pod, template).some(({ current, desired }) =>
    normalizeAmounts(current) !== normalizeAmounts(desired)
  );
}

function resizePatch(pod: Pod, template: Template): { spec: object } {
  const wanted = new Map(
    compareResources(pod, template).map(({ name, desired }) => [name, desired]),
  );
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
 * Returns the current and the desired resources of each long-running container.
 *
 * Also includes a finished init container if its requests must be lowered. Kubernetes still counts
 * those requests when it reserves node capacity for the Pod. Before Kubernetes 1.36, an init
 * container cannot be resized, so the Pod is restarted instead.
 */
function compareResources(pod: Pod, { spec }: Template): ContainerResources[] {
  const all = ({ containers, initContainers = [] }: PodSpec) => [...containers, ...initContainers];
  const own = new Map(all(pod.spec).map(({ name, resources = {} }) => [name, resources]));
  const running = new Set([...spec.containers, ...sidecarsOf(spec)].map(({ name }) => name));
  return all(spec).map(({ name, resources = {} }) => ({
    name,
    desired: withDefaults(resources),
    current: withDefaults(own.get(name) ?? {}),
  })).filter((pair) => running.has(pair.name) || requestsMoreThanDesired(pair));
}

/**
 * Sets each missing resource request to the corresponding limit. Kubernetes adds this default to
 * Pods but not to Pod templates, so it must be added before a Pod is compared with a template.
 */
function withDefaults(resources: Resources): Resources {
  const { limits, requests } = resources;
  return limits === undefined ? resources : { ...resources, requests: { ...limits, ...requests } };
}

function requestsMoreThanDesired({ current, desired }: ContainerResources): boolean {
  return Object.entries(desired.requests ?? {}).some(([name, amount]) =>
    (quantityValue(current.requests?.[name] ?? 0) ?? 0) > (quantityValue(amount) ?? 0)
  );
}

/** Lists which requests and limits are set. An in-place resize cannot add or remove one. */
function resourceKeys({ limits = {}, requests = {} }: Resources): string {
  return [limits, requests].map((amounts) => Object.keys(amounts).sort().join()).join("/");
}

function normalizeAmounts({ limits = {}, requests = {} }: Resources): string {
  return [limits, requests].flatMap((amounts) =>
    Object.keys(amounts).sort().map((name) => `${name} ${quantityValue(amounts[name] ?? 0)}`)
  ).join();
}
