// Which member is restarted next, because somebody has changed what it is made from, and why none is now. Pure.
//
// Secondaries first, the highest ordinal first; the primary last, because its Pod hands over before it stops. One goes only
// while all others are ONLINE: a change that keeps a member from coming back stops at the first.
//
// What a newer operator would make otherwise restarts nobody: each Pod carries what was asked for when it was made, and only
// that is compared. Pods of earlier versions get it when they are first seen.
// Why this matters: an upgrade of the operator would else restart every database at once.

import { type Pod, pods, type StatefulSet } from "../../../api/kinds.ts";
import type { InstanceReport } from "../../../api/agent/instance-report.ts";
import { ASKED_ANNOTATION, BESIDES_RESOURCES_ANNOTATION } from "../../../api/labels.ts";
import { quantityValue } from "../../../api/quantity.ts";
import { hasDifferingSchemas } from "../../../api/agent/switchover.ts";
import type { Action } from "../../write/apply.ts";
import { type Instance, primaryLast } from "../model/instances.ts";
import { podProblem, sidecarsOf } from "../../pod-problem.ts";
import { canBeResized } from "./resize-resources.ts";
import { ignoredSettings, isAppliedByRestart, isHarmful } from "../model/server-settings.ts";
import { type ClusterSnapshot, ownStatefulSet } from "../model/snapshot.ts";

/** Of `kubectl rollout restart`. */
const RESTARTED_ANNOTATION = "kubectl.kubernetes.io/restartedAt";

export type Rollout = {
  /** Whose Pods are to be made anew, in this order. */
  readonly members: readonly { readonly pod: Pod; readonly why: string }[];
  /** Why none of them is now. */
  readonly hold?: string;
  /** That does not pass by itself: somebody has to put the change right. */
  readonly isRefused?: boolean;
  /** The primary, if it is next and its agent is to check what would block the switchover. */
  readonly checking?: string;
};

/** Pods that do not say what was asked for when they were made: that was before this version, so it is what is asked now. */
export function markPods(snapshot: ClusterSnapshot, wanted: StatefulSet): Action[] {
  const restartedAt = notesOf(ownStatefulSet(snapshot)?.spec.template)[RESTARTED_ANNOTATION];
  const now = notesOf(wanted.spec.template);
  const besides = { [BESIDES_RESOURCES_ANNOTATION]: now[BESIDES_RESOURCES_ANNOTATION] };
  const all = {
    [ASKED_ANNOTATION]: now[ASKED_ANNOTATION],
    ...besides,
    ...(restartedAt !== undefined && { [RESTARTED_ANNOTATION]: restartedAt }),
  };
  return snapshot.pods.flatMap((object) => {
    const own = notesOf(object);
    const isKnown = own[ASKED_ANNOTATION] !== undefined;
    // Of one that is to be made anew, nobody knows what else it was made from.
    const isLate = own[ASKED_ANNOTATION] !== now[ASKED_ANNOTATION];
    if (isKnown && (isLate || own[BESIDES_RESOURCES_ANNOTATION] !== undefined)) return [];
    const body = { metadata: { annotations: isKnown ? besides : all } };
    const reason = "made by an earlier version";
    return [{ type: "patch", resource: pods, object, body, reason }];
  });
}

export function findRollout(
  snapshot: ClusterSnapshot,
  instances: readonly Instance[],
  isBetweenVersions = false,
): Rollout | undefined {
  const statefulSet = ownStatefulSet(snapshot);
  if (statefulSet === undefined) return undefined;
  const late = instances.flatMap((instance) => {
    const why = reasonToRestart(instance.pod, instance.report, statefulSet);
    return instance.pod === undefined || why === undefined
      ? []
      : [{ instance, pod: instance.pod, why }];
  }).toSorted((a, b) => turnOf(a.instance) - turnOf(b.instance));
  if (late.length === 0) return undefined;
  const members = late.map(({ pod, why }) => ({ pod, why }));
  // Whoever puts the version back in the middle does not want the others to go on.
  if (isBetweenVersions) return { members, hold: "once spec.version is put right" };
  const { replicas = 0 } = statefulSet.spec;
  const refusal = whyNever(snapshot, instances, late[0]?.pod);
  if (refusal !== undefined) return { members, hold: refusal, isRefused: true };
  const staying = instances.filter(({ ordinal }) => ordinal < replicas);
  const first = late[0]?.instance;
  const hold = whyNotNow(statefulSet, staying, first) ?? whyUnsafe(snapshot, instances, first);
  if (hold !== undefined) return { members, hold };
  const switchesOver = first?.state === "Online" && first.report?.role === "primary" &&
    staying.length > 1 && !(snapshot.parsed.ok && snapshot.parsed.spec.multiPrimary);
  // An agent of an earlier version does not answer.
  if (!switchesOver || first.report.switchover === undefined) return { members };
  const checking = first.name;
  if (first.report.switchover === "clear") return { members, checking };
  const blocked = first.report.findings?.find(({ reason }) => reason === "SwitchoverBlocked");
  const when = blocked === undefined
    ? "has checked that nothing blocks"
    : "is no longer blocked from";
  return { members, checking, hold: `once ${checking} ${when} a switchover` };
}

/** A member that is already outside the group loses nothing by its restart. */
function whyUnsafe(
  { cluster }: ClusterSnapshot,
  instances: readonly Instance[],
  first: Instance | undefined,
): string | undefined {
  if (first?.state !== "Online") return undefined;
  const reasons = instances.flatMap(({ report }) => report?.findings ?? []).map(({ reason }) =>
    reason
  );
  if (reasons.includes("SchemasDiffer") || hasDifferingSchemas(cluster.status)) {
    return "once the members' schemas are equal, because another primary might lack tables";
  }
  return reasons.includes("MetadataDamaged")
    ? "once the metadata is repaired, because a restarted member could not rejoin"
    : undefined;
}

/** What has changed since the Pod was made; undefined if nothing has for which somebody asked. */
export function reasonToRestart(
  pod: Pod | undefined,
  report: InstanceReport | undefined,
  { spec }: StatefulSet,
): string | undefined {
  const [own, wanted] = [notesOf(pod), notesOf(spec.template)];
  const asked = own[ASKED_ANNOTATION];
  if (asked === undefined) return undefined;
  const isLate = wanted[ASKED_ANNOTATION] !== undefined && wanted[ASKED_ANNOTATION] !== asked;
  if (isLate && !(pod && canBeResized(pod, spec.template))) {
    return "the spec of its Pod was changed";
  }
  if (wanted[RESTARTED_ANNOTATION] !== own[RESTARTED_ANNOTATION]) return "a restart was asked for";
  const settings = report?.pending?.filter(isAppliedByRestart) ?? [];
  return settings.length === 0 ? undefined : `settings were changed: ${settings.join(", ")}`;
}

/** The lowest goes first: who is not ONLINE, then the others. */
function turnOf(instance: Instance): number {
  return instance.state === "Online" ? primaryLast(instance) : -100;
}

/** What has to be put right before a member may go. */
function whyNever(
  snapshot: ClusterSnapshot,
  instances: readonly Instance[],
  first: Pod | undefined,
): string | undefined {
  const changes = instances.flatMap(({ report }) => report?.pending ?? []).filter(isHarmful);
  const [refused] = [...changes, ...ignoredSettings(snapshot, true)];
  if (refused !== undefined) {
    return `once this is put right, with which none would come back: ${refused}`;
  }
  const { parsed } = snapshot;
  const isOnVolume = parsed.ok && parsed.spec.volumeClaimTemplate !== undefined;
  if (!isOnVolume && instances.length < 3) {
    return "never by itself: without spec.volumeClaimTemplate the data of a Pod is lost with it, and too few others have it";
  }
  return first && lacksRoom(first, snapshot);
}

function whyNotNow(
  { metadata: { generation }, status }: StatefulSet,
  instances: readonly Instance[],
  first: Instance | undefined,
): string | undefined {
  if (status?.observedGeneration !== generation) return "once Kubernetes has seen the change";
  const leaving = instances.find(({ pod }) => pod?.metadata.deletionTimestamp !== undefined);
  if (leaving !== undefined) return `after ${leaving.name}, which is being replaced`;
  const absent = instances.filter((instance) => instance !== first && instance.state !== "Online");
  if (absent.length > 0) {
    const names = absent.map(({ name }) => name).join(" and ");
    return `once ${names} ${absent.length > 1 ? "are" : "is"} ONLINE`;
  }
  const unaware = first && instances.find((other) => mayBeDueBefore(other, first));
  if (unaware) return `once Kubernetes has brought the changed settings to ${unaware.name} too`;
  const comesBack = first !== undefined && first.state !== "Online" && !isStuck(first);
  return comesBack ? `once ${first.name} is ONLINE` : undefined;
}

/** A ConfigMap reaches the Pods in any order: whose agent has not seen it yet cannot say that it needs a restart. */
function mayBeDueBefore(other: Instance, first: Instance): boolean {
  const seen = other.report?.pendingBy;
  const { pending = [], pendingBy = seen } = first.report ?? {};
  return turnOf(other) < turnOf(first) && pending.some(isAppliedByRestart) &&
    seen !== undefined && seen !== pendingBy;
}

/** A Pod that asks for more than its node has would not come back; its volume may hold it there. */
function lacksRoom(pod: Pod, snapshot: ClusterSnapshot): string | undefined {
  const node = snapshot.nodes.get(pod.spec.nodeName ?? "");
  const spec = ownStatefulSet(snapshot)?.spec.template.spec ?? { containers: [] };
  const running = [...spec.containers, ...sidecarsOf(spec)];
  for (const [what, has] of Object.entries(node?.status?.allocatable ?? {})) {
    const wanted = running.reduce(
      (sum, { resources }) => sum + (quantityValue(resources?.requests?.[what] ?? 0) ?? 0),
      0,
    );
    if (wanted > (quantityValue(has) ?? Infinity)) {
      return `once spec.resources asks for less ${what}: ${node?.metadata.name} has ${has} in all`;
    }
  }
  return undefined;
}

/** It may wait for just the change that its restart would bring. */
function isStuck({ pod, report }: Instance): boolean {
  const stuck = [
    "ActionFailed",
    "IncompatibleServer",
    "ServerDown",
    "ServerSlow",
    "TooManyConnections",
  ];
  // It is in its group, and what stands beside its server does not run: a metrics exporter.
  if (report?.state === "Online" && pod && podProblem(pod) !== undefined) return true;
  return stuck.includes(report?.waiting?.reason ?? "");
}

function notesOf(
  object:
    | { readonly metadata?: { readonly annotations?: Readonly<Record<string, string>> } }
    | undefined,
): Readonly<Record<string, string>> {
  return object?.metadata?.annotations ?? {};
}
