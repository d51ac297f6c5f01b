// What Kubernetes' own controllers say of a Pod that does not come up: a quota, an admission rule, a missing class or
// Secret stand in no status, only in Events of the StatefulSet, the Pod or its claim.

import {
  type Event,
  events,
  type Pod,
  type StatefulSet,
  statefulSets,
} from "../../../api/kinds.ts";
import { parseTime } from "../../../base/clock.ts";
import { isForbidden } from "../../../kube/api-error.ts";
import type { KubeClient } from "../../../kube/client.ts";
import { idOf } from "./owned-objects.ts";
import { hasStarted } from "../../pod-problem.ts";

/** The last warning about each object, by its objectId. */
export type Warnings = ReadonlyMap<string, string>;

/** So long a Pod may take without anybody asking why. */
const PATIENCE_MS = 8_000;
const MOST = 500;

/** Whether a Pod that is wanted does not exist, or has not started. */
export function isAwaited(pods: readonly Pod[], statefulSet: StatefulSet | undefined): boolean {
  const { replicas = 0 } = statefulSet?.spec ?? {};
  return pods.length < replicas || !pods.every(hasStarted);
}

export async function observeWarnings(
  client: KubeClient,
  { pods, statefulSet, now }: {
    readonly pods: readonly Pod[];
    readonly statefulSet: StatefulSet | undefined;
    readonly now: number;
  },
  signal: AbortSignal,
): Promise<Warnings> {
  if (statefulSet === undefined || !isAwaited(pods, statefulSet)) return new Map();
  const late = [statefulSet, ...pods.filter((pod) => !hasStarted(pod))]
    .some(({ metadata }) => now - (parseTime(metadata.creationTimestamp) ?? now) > PATIENCE_MS);
  if (!late) return new Map();
  const { namespace } = statefulSet.metadata;
  const selection = { namespace, fieldSelector: "type=Warning", limit: MOST };
  try {
    return lastOfEach((await client.of(events).list(selection, signal)).items);
  } catch (error) {
    if (isForbidden(error)) return new Map(); // rights of an earlier version: then nothing is quoted
    throw error;
  }
}

/** Sorted by the time at which each was last seen. */
export function lastOfEach(items: readonly Event[]): Warnings {
  const sorted = items.toSorted((a, b) => seenAt(a) < seenAt(b) ? -1 : 1);
  return new Map(sorted.flatMap(({ involvedObject: { kind = "", name = "" }, reason, message }) => {
    // What the Pod's own status says better, and probes, which are no cause.
    if (kind === "Pod" && /^(BackOff|Unhealthy|FailedScheduling)$/.test(reason ?? "")) return [];
    return [[idOf(kind, name), `${reason}: ${message}`] as const];
  }));
}

function seenAt({ eventTime, lastTimestamp, series }: Event): string {
  return series?.lastObservedTime ?? lastTimestamp ?? eventTime ?? "";
}

/** Why a Pod does not exist, or has not started. */
export function warningFor(
  { name, pod }: { readonly name: string; readonly pod: Pod | undefined },
  clusterName: string,
  warnings: Warnings,
): string | undefined {
  if (pod === undefined) return warnings.get(idOf(statefulSets.kind, clusterName));
  if (hasStarted(pod)) return undefined;
  const claims =
    pod.spec.volumes?.flatMap((volume) => volume.persistentVolumeClaim?.claimName ?? []) ?? [];
  const found = [idOf("Pod", name), ...claims.map((claim) => idOf("PersistentVolumeClaim", claim))]
    .flatMap((id) => warnings.get(id) ?? []);
  return found.length === 0 ? undefined : found.join("; ");
}
