// Containers of a member's Pod other than mysqld and the agent: the metrics exporter, and whatever
// admission injects. Kubernetes calls the Pod unready if any of them is, although the member serves.

import type { ContainerStatus, Pod } from "./kinds.ts";

const ESSENTIAL = ["mysql", "agent"];

export function hasSidecars({ spec: { containers, initContainers = [] } }: Pod): boolean {
  const lasting = initContainers.filter(({ restartPolicy }) => restartPolicy === "Always");
  return [...containers, ...lasting].some(({ name }) => !ESSENTIAL.includes(name));
}

/** The sidecars that are not ready. Empty unless the kubelet calls mysqld and the agent ready. */
export function unreadySidecars({ status }: Pod): string[] {
  // An init container that has succeeded is reported as ready.
  const all: ContainerStatus[] = [
    ...status?.initContainerStatuses ?? [],
    ...status?.containerStatuses ?? [],
  ];
  const isServing = ESSENTIAL.every((name) => all.some((one) => one.name === name && one.ready));
  return isServing ? all.filter(({ ready }) => !ready).map(({ name }) => name) : [];
}
