// Reads the warning Events that explain why a Pod is missing or does not start.
//
// Events outlive their objects, and a recreated object has the same name, so they are matched by UID.

import { type Event, events, type Pod, type StatefulSet } from "../../../api/kinds.ts";
import { parseTime } from "../../../base/clock.ts";
import type { KubeClient } from "../../../kube/client.ts";
import { hasMysqlContainerStarted } from "../../pod-problem.ts";
import { kindAndNameKey } from "../model/owned-objects.ts";
import { claimNamesOf } from "../../pod-problem.ts";
import { hasUnstartedPods, type PodWarnings } from "../model/pod-warnings.ts";
import { fetchNamedClaims } from "./claims.ts";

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
  const unstarted = pods.filter((pod) => !hasMysqlContainerStarted(pod));
  const isOverdue = [statefulSet, ...unstarted]
    .some(({ metadata }) =>
      now - (parseTime(metadata.creationTimestamp) ?? now) > EVENT_LOOKUP_DELAY_MS
    );
  if (!isOverdue) return new Map();
  const { namespace } = statefulSet.metadata;
  const selection = { namespace, fieldSelector: "type=Warning", limit: MAX_LISTED_EVENTS };
  const { items } = await client.of(events).list(selection, signal);
  const names = unstarted.flatMap(claimNamesOf)
    .filter((name) => items.some(({ involvedObject }) => involvedObject.name === name));
  const claims = await fetchNamedClaims(client, { namespace, names }, signal);
  // A failure to provision a volume is over once the claim is bound.
  const unbound = claims.filter(({ status }) => status?.phase !== "Bound");
  // A failure to create a Pod is over once the StatefulSet has all that it wants.
  const lacksPods = pods.length < (statefulSet.spec.replicas ?? 0);
  const current = [...unstarted, ...unbound, ...lacksPods ? [statefulSet] : []];
  const uids = new Set(current.map(({ metadata }) => metadata.uid));
  return latestWarningEventByObject(
    items.filter(({ involvedObject }) => uids.has(involvedObject.uid)),
  );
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
