// Sidecars are the containers of a member's Pod other than mysqld and the agent: the metrics
// exporter, and any that a webhook injects. One unready sidecar makes the Pod unready, although the
// member still serves.
//
// The Service NAME-primary then gets the readiness override: `publishNotReadyAddresses`, plus the
// role label in its selector. Agents and operator share the rules here for when the override ends.

import { parseTime } from "../../base/clock.ts";
import type { Pod, Service } from "../kinds.ts";
import { HEARTBEAT_ANNOTATION, ROLE_LABEL } from "../labels.ts";

const ESSENTIAL_CONTAINERS = ["mysql", "agent"];

/**
 * An unready Pod's status does not show the loss of its node for 40 s or more, so the agent's
 * heartbeat is used instead.
 */
const HEARTBEAT_TIMEOUT_MS = 30_000;
/** Exceeds the kubelet's longest backoff, because a crash-looping sidecar is briefly ready. */
const SETTLED_MS = 600_000;

export function hasSidecars({ spec: { containers, initContainers = [] } }: Pod): boolean {
  const nativeSidecars = initContainers.filter(({ restartPolicy }) => restartPolicy === "Always");
  return [...containers, ...nativeSidecars].some(({ name }) =>
    !ESSENTIAL_CONTAINERS.includes(name)
  );
}

/** The sidecars that are not ready. Empty unless both mysqld and the agent are ready. */
export function unreadySidecars({ status }: Pod): string[] {
  // An init container that has succeeded is reported as ready.
  const all = [...status?.initContainerStatuses ?? [], ...status?.containerStatuses ?? []];
  const isServing = ESSENTIAL_CONTAINERS.every((name) =>
    all.some((one) => one.name === name && one.ready)
  );
  return isServing ? all.filter(({ ready }) => !ready).map(({ name }) => name) : [];
}

/** True if the Pod is Ready, or only sidecars are not and its agent is known to be alive. */
export function isServing(pod: Pod, now: number): boolean {
  const { isReady, since } = readinessOf(pod);
  if (isReady) return true;
  const heartbeat = parseTime(pod.metadata.annotations?.[HEARTBEAT_ANNOTATION]) ?? 0;
  return unreadySidecars(pod).length > 0 && now - Math.max(heartbeat, since) < HEARTBEAT_TIMEOUT_MS;
}

export function hasOverride({ spec }: Service): boolean {
  return spec.publishNotReadyAddresses === true && spec.selector?.[ROLE_LABEL] !== undefined;
}

/** The Pods that the Service routes to while it has the override. */
export function selectedPrimaries({ spec: { selector } }: Service, pods: readonly Pod[]): Pod[] {
  if (selector === undefined) return [];
  const wanted = Object.entries({ ...selector, [ROLE_LABEL]: "primary" });
  return pods.filter(({ metadata: { labels = {} } }) =>
    wanted.every(([key, value]) => labels[key] === value)
  );
}

/** Why the override must end, given the selected Pods; undefined if it may stay. */
export function whyOverrideEnds(selected: readonly Pod[], now: number): string | undefined {
  const failed = selected.find((pod) => !isServing(pod, now));
  if (failed !== undefined) return `${failed.metadata.name} does not serve`;
  const isSettled = selected.length > 0 &&
    selected.map(readinessOf).every(({ isReady, since }) => isReady && now - since >= SETTLED_MS);
  return isSettled ? "all containers are ready again" : undefined;
}

/** The merge patch of the Service's spec. A multi-primary Service always selects by role. */
export function overridePatch(isOn: boolean, multiPrimary: boolean): object {
  const selector = { [ROLE_LABEL]: isOn ? "primary" : null };
  return { publishNotReadyAddresses: isOn || null, ...(!multiPrimary && { selector }) };
}

function readinessOf({ status }: Pod): { readonly isReady: boolean; readonly since: number } {
  const ready = status?.conditions?.find(({ type }) => type === "Ready");
  return { isReady: ready?.status === "True", since: parseTime(ready?.lastTransitionTime) ?? 0 };
}
