// Rolling restart: picks the next outdated member, or says why the restart is blocked.
//
// Secondaries restart first, by descending ordinal. The primary is last, and switches over before
// it stops. A member restarts only while all others are ONLINE, so a bad change stops after one
// member.
//
// An operator upgrade must not restart every database. So each Pod carries a hash of the spec it
// was created from (render/pod-spec-hash.ts), and only that hash is compared, not the rendered Pod.

import { type Pod, pods, type StatefulSet } from "../../../api/kinds.ts";
import type { InstanceReport } from "../../../api/agent/instance-report.ts";
import { isOnEmptyDir, MIN_MEMBERS_FOR_CLONE } from "../../../api/cluster/volume-move.ts";
import { POD_SPEC_HASH_ANNOTATION } from "../../../api/labels.ts";
import { hasDifferingSchemas } from "../../../api/agent/switchover.ts";
import { WARM_UP_MINUTES } from "../../../mysql/config/sizing.ts";
import type { KubeWrite } from "../../write/apply.ts";
import { isCopying } from "../model/catch-up.ts";
import { hasDeletedClaim } from "../model/claims.ts";
import { type Instance, restartSortKey } from "../model/instances.ts";
import { isRestartRequested, mayTakeSettingsLive } from "../model/live-settings.ts";
import { describePodProblem } from "../../pod-problem.ts";
import { classifyPodChange } from "./in-place/pod-change.ts";
import { isServerResizing } from "./in-place/resize-memory.ts";
import { checkNodeCapacity } from "./node-capacity.ts";
import {
  changePreventsRejoin,
  describeIgnoredMysqldSettings,
  isAppliedByRestart,
} from "../model/server-settings.ts";
import { type ClusterSnapshot, ownedStatefulSet, type PlatformRefusal } from "../model/snapshot.ts";

/** Why a rolling restart cannot restart its next member now. */
export type RestartBlocker = {
  /**
   * "refused": the user must correct something, and the Ready condition becomes False with the
   * reason ChangeRefused. "waiting": the restart is only delayed, and Ready is not affected.
   */
  readonly kind: "waiting" | "refused";
  /** One or more complete sentences for the user. */
  readonly message: string;
};

export type Rollout = {
  /** The members to restart, in restart order. */
  readonly members: readonly { readonly pod: Pod; readonly why: string }[];
  readonly blocker?: RestartBlocker;
  /** True if the members take the change in this order without a restart (apply-settings.ts). */
  readonly isLive?: boolean;
  /** Set if the members only rejoin their group: the request for the next one (rejoin.ts). */
  readonly rejoin?: string;
  /**
   * The name of the primary's Pod, if the primary is the next member to restart. Before that
   * restart, the primary's agent must check that a switchover is possible.
   */
  readonly checking?: string;
};

export function waitingRestartBlocker(message: string): RestartBlocker {
  return { kind: "waiting", message };
}

/** Evicts the Pod of the first member in the restart order, unless the restart is blocked. */
export function planNextMemberRestart(
  rollout: Rollout | undefined,
  refusedPreflight?: PlatformRefusal,
): KubeWrite[] {
  const next = rollout?.members[0];
  if (rollout?.blocker !== undefined || rollout?.isLive || rollout?.rejoin || next === undefined) {
    return [];
  }
  const caution = refusedPreflight === undefined
    ? ""
    : `. The change is untested, because Kubernetes refuses the preflight Pod: ${refusedPreflight.words}`;
  return [{
    type: "evict",
    resource: pods,
    object: next.pod,
    reason: `${next.pod.metadata.name} is restarted: ${next.why}${caution}`,
    event: "MemberRestarted",
    anyVersion: true,
    skipAfterFailure: true,
  }];
}

/** With `awaitsWindow`, it plans only what never waits: requests, repairs, and live settings. */
export function planRollingRestart(
  snapshot: ClusterSnapshot,
  instances: readonly Instance[],
  isMidUpgrade = false,
  awaitsWindow = false,
): Rollout | undefined {
  const statefulSet = ownedStatefulSet(snapshot);
  if (statefulSet === undefined) return undefined;
  const all = instances.flatMap((instance) => {
    const why = reasonToRestart(instance.pod, instance.report, statefulSet);
    return instance.pod === undefined || why === undefined
      ? []
      : [{ instance, pod: instance.pod, why }];
  }).toSorted((a, b) => restartPriority(a.instance) - restartPriority(b.instance));
  const { template } = statefulSet.spec;
  const urgent = all.filter(({ instance, pod }) =>
    isRestartRequested(pod, template) || instance.state !== "Online" && isFailing(instance)
  );
  const live = all.filter(({ instance }) => mayTakeSettingsLive(instance, template, awaitsWindow));
  let outdated = all;
  if (awaitsWindow) outdated = urgent.length > 0 ? urgent : live;
  if (outdated.length === 0) return undefined;
  const members = outdated.map(({ pod, why }) => ({ pod, why }));
  // The user changed spec.version in the middle of an upgrade, and the operator refused the change.
  // The Pod template still has that upgrade's image, so pause: each restart would upgrade one more
  // member.
  if (isMidUpgrade) {
    return {
      members,
      blocker: waitingRestartBlocker("The restart is paused until spec.version is corrected"),
    };
  }
  const { replicas = 0 } = statefulSet.spec;
  const isLive = outdated.every((one) => live.includes(one)) && urgent.length === 0;
  const refusal = findInvalidSetting(snapshot, instances) ??
    (isLive ? undefined : findRestartRefusal(snapshot, instances, outdated[0]?.pod));
  if (refusal !== undefined) return { members, blocker: { kind: "refused", message: refusal } };
  if (isLive) {
    const wait = findReasonToDelaySettings(instances, outdated.map(({ instance }) => instance));
    return { members, isLive, ...(wait && { blocker: waitingRestartBlocker(wait) }) };
  }
  const staying = instances.filter(({ ordinal }) => ordinal < replicas);
  const first = outdated[0]?.instance;
  const delay = findReasonToDelayRestart(snapshot, statefulSet, instances, first);
  if (delay !== undefined) return { members, blocker: waitingRestartBlocker(delay) };
  const switchesOver = first?.state === "Online" && first.report?.role === "primary" &&
    staying.length > 1 && !(snapshot.parsed.ok && snapshot.parsed.spec.multiPrimary);
  // Wait for the agent's switchover check only if the restart causes a switchover.
  if (!switchesOver) return { members };
  const checking = first.name;
  if (first.report.switchover === "clear") return { members, checking };
  const blocked = first.report.findings?.find(({ reason }) => reason === "SwitchoverBlocked");
  const message = blocked === undefined
    ? `Waiting for ${checking} to check that a switchover is possible`
    : `Waiting until the switchover from ${checking} is no longer blocked`;
  return { members, checking, blocker: waitingRestartBlocker(message) };
}

/** Returns a message if the group cannot spare the member `first` now. */
export function findReasonToDelayRestart(
  snapshot: ClusterSnapshot,
  statefulSet: StatefulSet,
  instances: readonly Instance[],
  first: Instance | undefined,
): string | undefined {
  const staying = instances.filter(({ ordinal }) => ordinal < (statefulSet.spec.replicas ?? 0));
  return findReasonToWait(statefulSet, staying, first) ??
    describeRestartRisk(snapshot, instances, first);
}

/**
 * Returns a message if an agent reports a problem that makes a restart unsafe: differing schemas or
 * damaged InnoDB Cluster metadata. The check is skipped if the member to restart (`first`) is not
 * ONLINE.
 */
function describeRestartRisk(
  { cluster }: ClusterSnapshot,
  instances: readonly Instance[],
  first: Instance | undefined,
): string | undefined {
  if (first?.state !== "Online") return undefined;
  const reasons = instances.flatMap(({ report }) => report?.findings ?? []).map(({ reason }) =>
    reason
  );
  if (reasons.includes("SchemasDiffer") || hasDifferingSchemas(cluster.status)) {
    return "Waiting until the members' schemas are equal, " +
      "because a restart could promote a member that lacks tables";
  }
  return reasons.includes("MetadataDamaged")
    ? "Waiting until the InnoDB Cluster metadata is repaired, " +
      "because a restarted member could not rejoin"
    : undefined;
}

/** Returns the reason why the Pod needs a restart, or undefined if it needs no restart. */
export function reasonToRestart(
  pod: Pod | undefined,
  report: InstanceReport | undefined,
  { spec }: StatefulSet,
): string | undefined {
  if (pod?.metadata.annotations?.[POD_SPEC_HASH_ANNOTATION] === undefined) return undefined;
  const refused = report?.liveSettings === "impossible"
    ? report.needRestart?.filter(isAppliedByRestart) ?? []
    : [];
  if (refused.length > 0) return `this change of ${refused.join(", ")} needs a restart`;
  const change = classifyPodChange(pod, spec.template);
  if (change === "settings" || change === "restart") return "its Pod spec was changed";
  if (isRestartRequested(pod, spec.template)) return "a restart was requested";
  const settings = report?.pending?.filter(isAppliedByRestart) ?? [];
  return settings.length === 0 ? undefined : `settings were changed: ${settings.join(", ")}`;
}

/** The sort key for the restart order, lowest first. Members that are not ONLINE come first. */
function restartPriority(instance: Instance): number {
  return instance.state === "Online" ? restartSortKey(instance) : -100;
}

/** Returns a message if the user must correct a setting before any member can take the change. */
function findInvalidSetting(
  snapshot: ClusterSnapshot,
  instances: readonly Instance[],
): string | undefined {
  const [variable] = instances.flatMap(({ report }) => report?.pending ?? []).filter(
    changePreventsRejoin,
  );
  if (variable !== undefined) {
    return "Rolling restart blocked: members would fail to start or rejoin " +
      `with the new ${variable}. Revert the change`;
  }
  const [invalid] = describeIgnoredMysqldSettings(snapshot, true);
  return invalid &&
    `Rolling restart blocked: mysqld would not start with this configuration. ${invalid}`;
}

/** Returns a message if a restart of the Pod `first` would lose data or leave the Pod pending. */
function findRestartRefusal(
  snapshot: ClusterSnapshot,
  instances: readonly Instance[],
  first: Pod | undefined,
): string | undefined {
  const losesData = isOnEmptyDir(first) || hasDeletedClaim(snapshot);
  if (losesData && instances.length < MIN_MEMBERS_FOR_CLONE) {
    return "Rolling restart blocked: without a volume, or with a deleted claim, a restarted " +
      "member loses its data. With fewer than 3 members, too few copies of the data would remain";
  }
  return first && checkNodeCapacity(first, snapshot);
}

function findReasonToWait(
  { metadata: { generation }, status }: StatefulSet,
  instances: readonly Instance[],
  first: Instance | undefined,
): string | undefined {
  if (status?.observedGeneration !== generation) {
    return "Waiting for Kubernetes to process the StatefulSet update";
  }
  const terminating = instances.find(({ pod }) => pod?.metadata.deletionTimestamp !== undefined);
  if (terminating !== undefined) return `Waiting for Pod ${terminating.name} to be replaced`;
  const copying = instances.find(({ report }) => isCopying(report));
  if (copying !== undefined) {
    const { name } = copying;
    const remedy = copying === first
      ? `. If it needs the change to finish, delete Pod ${name}, which restarts a running clone`
      : "";
    return `Waiting for ${name} to finish its clone or catch-up, and to be ONLINE${remedy}`;
  }
  const absent = instances.filter((instance) => instance !== first && instance.state !== "Online");
  if (absent.length > 0) {
    const names = absent.map(({ name }) => name).join(" and ");
    return `Waiting for ${names} to be ONLINE`;
  }
  const unaware = first && instances.find((other) => mayNeedEarlierRestart(other, first));
  if (unaware) return `Waiting for the changed ConfigMap to reach ${unaware.name}`;
  const cold = instances.find((other) => other !== first && other.report?.warmingUp);
  if (cold !== undefined && first?.state === "Online") {
    return `Waiting at most ${WARM_UP_MINUTES} minutes for ${cold.name} to reload its buffer pool`;
  }
  const isRejoining = first !== undefined && first.state !== "Online" && !isFailing(first);
  return isRejoining ? `Waiting for ${first.name} to be ONLINE` : undefined;
}

/**
 * Returns a message if the next member must not take changed variables yet. The members that have
 * them must be healthy, so that a harmful value stops at the first member.
 */
function findReasonToDelaySettings(
  instances: readonly Instance[],
  outdated: readonly Instance[],
): string | undefined {
  const others = instances.filter((instance) => !outdated.includes(instance));
  const absent = others.find(({ state }) => state !== "Online");
  if (absent !== undefined) return `Waiting for ${absent.name} to be ONLINE`;
  const resizing = others.find(isServerResizing);
  if (resizing !== undefined) return `Waiting for ${resizing.name} to resize its buffer pool`;
  const [first] = outdated;
  const unaware = first && instances.find((other) => mayNeedEarlierRestart(other, first));
  return unaware && `Waiting for the changed ConfigMap to reach ${unaware.name}`;
}

/**
 * True if the member `other` comes before `first` in the restart order, but has not received the
 * changed ConfigMap yet. Pods receive ConfigMap updates in any order, and an agent asks for a
 * restart only after its Pod has the update. The restart of `first` must then wait, or the members
 * would restart out of order.
 */
function mayNeedEarlierRestart(other: Instance, first: Instance): boolean {
  const seen = other.report?.pendingBy;
  const { pending = [], pendingBy = seen } = first.report ?? {};
  return restartPriority(other) < restartPriority(first) && pending.some(isAppliedByRestart) &&
    seen !== undefined && seen !== pendingBy;
}

/**
 * True if the member is failing rather than just rejoining. The rolling restart does not wait for
 * such a member to be ONLINE, because the pending change may be the fix.
 */
function isFailing({ pod, report }: Instance): boolean {
  const failureReasons = [
    "ActionFailed",
    "IncompatibleServer",
    "ServerDown",
    "ServerSlow",
    "TooManyConnections",
  ];
  // The member is in the group, but another container, such as the metrics exporter, is failing.
  if (report?.state === "Online" && pod && describePodProblem(pod) !== undefined) return true;
  return failureReasons.includes(report?.waiting?.reason ?? "");
}
