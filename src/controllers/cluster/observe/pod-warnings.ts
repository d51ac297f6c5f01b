// Reads the warning Events that explain why a Pod is missing or does not start.

import { type Event, events, type Pod, type StatefulSet } from "../../../api/kinds.ts";
import { parseTime } from "../../../base/clock.ts";
import { isForbidden } from "../../../kube/api-error.ts";
import type { KubeClient } from "../../../kube/client.ts";
import { hasMysqlContainerStarted } from "../../pod-problem.ts";
import { kindAndNameKey } from "../model/owned-objects.ts";
import { hasUnstartedPods, type PodWarnings } from "../model/pod-warnings.ts";

/** Events are read only after a Pod has been starting for this long. */
const EVENT_LOOKUP_DELAY_MS = 8_000;
const MAX_LISTED_EVENTS = 500;

export async function fetchPodWarningEvents(
  client: KubeClient,
  { pods, statefulSet, now }: {
    readonly pods: readonly Pod[];
    readonly statefulSet: StatefulSet | undefined;
    readonly now: number;
  },
  signal: AbortSignal,
): Promise<PodWarnings> {
  if (statefulSet === undefined || !hasUnstartedPods(pods, statefulSet)) return new Map();
  const isOverdue = [statefulSet, ...pods.filter((pod) => !hasMysqlContainerStarted(pod))]
    .some(({ metadata }) =>
      now - (parseTime(metadata.creationTimestamp) ?? now) > EVENT_LOOKUP_DELAY_MS
    );
  if (!isOverdue) return new Map();
  const { namespace } = statefulSet.metadata;
  const selection = { namespace, fieldSelector: "type=Warning", limit: MAX_LISTED_EVENTS };
  try {
    const { items } = await client.of(events).list(selection, signal);
    // A failure to create a Pod is over once the StatefulSet has all that it wants.
    const lacksPods = pods.length < (statefulSet.spec.replicas ?? 0);
    return latestWarningEventByObject(
      items.filter(({ involvedObject }) => lacksPods || involvedObject.kind !== "StatefulSet"),
    );
  } catch (error) {
    // Running Pods up to 0.1.0: that release's Role does not allow listing Events.
    if (isForbidden(error)) return new Map();
    throw error;
  }
}

/** Keeps the most recent warning for each object. */
export function latestWarningEventByObject(items: readonly Event[]): PodWarnings {
  const sorted = items.toSorted((a, b) => lastOccurrenceTime(a) < lastOccurrenceTime(b) ? -1 : 1);
  return new Map(sorted.flatMap(({ involvedObject: { kind = "", name = "" }, reason, message }) => {
    // Skip Events about failed probes, which do not name the cause. Also skip Events whose
    // information is already in the Pod's status.
    if (kind === "Pod" && /^(BackOff|Unhealthy|FailedScheduling)$/.test(reason ?? "")) return [];
    return [[kindAndNameKey(kind, name), `${reason}: ${message}`] as const];
  }));
}

function lastOccurrenceTime({ eventTime, lastTimestamp, series }: Event): string {
  return series?.lastObservedTime ?? lastTimestamp ?? eventTime ?? "";
}
