// Sidecars are the containers of a member's Pod other than mysqld and the agent: the metrics
// exporter, and any that a webhook injects. One unready sidecar makes the Pod unready, although
// mysqld still serves clients.
//
// To keep such a primary reachable, the Service NAME-primary is told to ignore readiness: it gets
// `publishNotReadyAddresses`, and the role label in its selector. This is called the readiness
// override. The agents and the operator both use this file to decide when the override ends.

import { parseTime } from "../../base/clock.ts";
import type { Pod, Service } from "../kinds.ts";
import { HEARTBEAT_ANNOTATION, ROLE_LABEL } from "../labels.ts";

const ESSENTIAL_CONTAINERS = ["mysql", "agent"];

/**
 * An agent counts as dead if the heartbeat annotation on its Pod is older than this. The heartbeat
 * reveals a node failure when Pod readiness cannot, because a sidecar has already made the Pod
 * unready. For comparison, Kubernetes takes 40 s or more to report a failed node.
 */
const HEARTBEAT_TIMEOUT_MS = 30_000;
/**
 * How long the primary's Pod must stay Ready before `publishNotReadyAddresses` is removed from the
 * primary Service. A crash-looping sidecar is briefly ready after each restart, and that must not
 * count as a recovery. So this time exceeds the kubelet's longest restart backoff.
 */
const MIN_READY_DURATION_MS = 600_000;

export function hasSidecars({ spec: { containers, initContainers = [] } }: Pod): boolean {
  const nativeSidecars = initContainers.filter(({ restartPolicy }) => restartPolicy === "Always");
  return [...containers, ...nativeSidecars].some(({ name }) =>
    !ESSENTIAL_CONTAINERS.includes(name)
  );
}

/** The sidecars that are not ready. Empty unless both mysqld and the agent are ready. */
export function unreadySidecars({ status }: Pod): string[] {
  // Init containers are included because a sidecar can be one. An ordinary init container counts as
  // ready once it has succeeded, so it does not affect the result.
  const all = [...status?.initContainerStatuses ?? [], ...status?.containerStatuses ?? []];
  const isServing = ESSENTIAL_CONTAINERS.every((name) =>
    all.some((one) => one.name === name && one.ready)
  );
  return isServing ? all.filter(({ ready }) => !ready).map(({ name }) => name) : [];
}

/** True if the Pod is Ready, or if only its sidecars are unready and its agent is still alive. */
export function isReadyIgnoringSidecars(pod: Pod, now: number): boolean {
  const { isReady, since } = readinessOf(pod);
  if (isReady) return true;
  const heartbeat = parseTime(pod.metadata.annotations?.[HEARTBEAT_ANNOTATION]) ?? 0;
  return unreadySidecars(pod).length > 0 && now - Math.max(heartbeat, since) < HEARTBEAT_TIMEOUT_MS;
}

/** The opposite, except that a Pod whose readiness was never reported is neither. */
export function isUnreadyIgnoringSidecars(pod: Pod, now: number): boolean {
  const isKnown = pod.status?.conditions?.some(({ type }) => type === "Ready") === true;
  return isKnown && !isReadyIgnoringSidecars(pod, now);
}

/** Whether a Service that selects the Pod sends new connections to it. */
export function isServingPod(pod: Pod): boolean {
  return pod.metadata.deletionTimestamp === undefined && readinessOf(pod).isReady;
}

export function publishesNotReadyAddresses({ spec }: Service): boolean {
  return spec.publishNotReadyAddresses === true && spec.selector?.[ROLE_LABEL] !== undefined;
}

/** The Pods that have the role label "primary" and match the primary Service's selector. */
export function primaryPodsBehindService(
  { spec: { selector } }: Service,
  pods: readonly Pod[],
): Pod[] {
  if (selector === undefined) return [];
  const wanted = Object.entries({ ...selector, [ROLE_LABEL]: "primary" });
  return pods.filter(({ metadata: { labels = {} } }) =>
    wanted.every(([key, value]) => labels[key] === value)
  );
}

/**
 * Returns why the primary Service must stop routing to unready Pods, or undefined if it may
 * continue. `selected` lists the Pods that the Service routes to.
 */
export function whyToExcludeUnreadyPods(
  selected: readonly Pod[],
  now: number,
): string | undefined {
  const failed = selected.find((pod) => !isReadyIgnoringSidecars(pod, now));
  if (failed !== undefined) return `${failed.metadata.name} does not serve`;
  const isSettled = selected.length > 0 &&
    selected.map(readinessOf).every(({ isReady, since }) =>
      isReady && now - since >= MIN_READY_DURATION_MS
    );
  return isSettled ? "all containers are ready again" : undefined;
}

/**
 * Returns a merge patch for the primary Service. If `isOn`, the patch sets
 * `publishNotReadyAddresses` and adds the role label to the selector. Otherwise it removes both. In
 * multi-primary mode the selector always has the role label and is left unchanged.
 */
export function buildPublishNotReadyAddressesPatch(
  isOn: boolean,
  multiPrimary: boolean,
): { publishNotReadyAddresses: true | null; selector?: Record<string, string | null> } {
  const selector = { [ROLE_LABEL]: isOn ? "primary" : null };
  return { publishNotReadyAddresses: isOn || null, ...(!multiPrimary && { selector }) };
}

function readinessOf({ status }: Pod): { readonly isReady: boolean; readonly since: number } {
  const ready = status?.conditions?.find(({ type }) => type === "Ready");
  return { isReady: ready?.status === "True", since: parseTime(ready?.lastTransitionTime) ?? 0 };
}
