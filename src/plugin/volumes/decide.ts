// Pure: chooses the next step of a volume move. No step depends on an earlier one of the same run,
// so the command may end at any point, and a repeated run continues from what it finds.

import { findRefusal, trustEvidenceOf } from "../../api/agent/fitness.ts";
import type { InstanceReport } from "../../api/agent/instance-report.ts";
import { type Cluster, parseClusterSpec } from "../../api/cluster/cluster.ts";
import { explainCondition } from "../../api/cluster/explain.ts";
import type { VolumeClaimTemplate } from "../../api/cluster/volume-claim.ts";
import {
  findVolumeMove,
  isOnEmptyDir,
  MIN_MEMBERS_FOR_CLONE,
  type VolumeMove,
} from "../../api/cluster/volume-move.ts";
import { type ConditionReason, findCondition } from "../../api/conditions.ts";
import type { PersistentVolumeClaim, Pod, StatefulSet } from "../../api/kinds.ts";
import {
  MEMBERS_BEFORE_MOVE_ANNOTATION,
  SET_PRIMARY_ANNOTATION,
  UPGRADE_SWITCHOVER_ANNOTATION,
} from "../../api/labels.ts";
import { parseTime } from "../../base/clock.ts";
import { listContradictedMembers } from "../status-freshness.ts";
import type { Progress } from "../wait.ts";

export type Member = {
  readonly name: string;
  readonly pod: Pod | undefined;
  /** Undefined also if the Pod runs without it. */
  readonly claim: PersistentVolumeClaim | undefined;
  readonly report: InstanceReport | undefined;
  /** Why its Pod awaits a restart, if it does. */
  readonly restartReason: string | undefined;
};

export type MoveFacts = {
  readonly cluster: Cluster;
  readonly statefulSet: StatefulSet | undefined;
  readonly members: readonly Member[];
  readonly isOperatorDown: boolean;
  readonly now: number;
};

export type MoveStep = {
  readonly state: "ready";
  readonly action: "recreateStatefulSet" | "scaleUp" | "switchOver" | "replace" | "scaleDown";
  readonly statefulSet: StatefulSet;
  readonly wanted: VolumeClaimTemplate;
  /** The members whose volumes must be replaced, in that order. */
  readonly remaining: readonly Member[];
  /** True if the next member's claim never got a volume. It then holds nothing that could be lost. */
  readonly isUnbound: boolean;
  readonly hasSeveralPrimaries: boolean;
  /** The number of members before and after the move, if the move needs more. */
  readonly scalesFrom: number | undefined;
  /** What the step still waits for. Such a step may only be shown. */
  readonly delay?: string;
};

/** With these warnings, a clone or the join after it could fail or never end. */
const BLOCKING_WARNINGS: readonly string[] = [
  "RestartObstacle",
  "MixedArchitectures",
  "MetadataVersionDiffers",
  "MemberLagging",
  "ApplierStopped",
  "WritesLimited",
  "ArchiveLate",
] satisfies ConditionReason[];

const refuse = (message: string): Progress => ({ state: "failed", message });
const wait = (message: string): Progress => ({ state: "waiting", message });

/** `blocked` is the step that follows the wait, if it is known. */
export function decideMoveStep(
  facts: MoveFacts,
): MoveStep | Progress & { readonly blocked?: MoveStep } {
  const { cluster, isOperatorDown, members, statefulSet } = facts;
  const { metadata, status } = cluster;
  const parsed = parseClusterSpec(cluster.spec);
  if (!parsed.ok) return refuse("the spec is invalid; see the condition Ready");
  const { multiPrimary: hasSeveralPrimaries, paused, stopped, volumeClaimTemplate: wanted } =
    parsed.spec;
  const pods = members.flatMap(({ pod }) => pod ?? []);
  const isEphemeral = pods.some(isOnEmptyDir);
  if (isEphemeral && !cluster.spec?.volumeClaimTemplate) {
    const patch = { spec: { volumeClaimTemplate: { spec: { resources: wanted.spec.resources } } } };
    return refuse(
      `add spec.volumeClaimTemplate first: kubectl patch mysqlcluster ${metadata.name} -n ` +
        `${metadata.namespace} --type merge -p '${JSON.stringify(patch)}'`,
    );
  }
  if (paused || stopped) return refuse(`spec.${paused ? "paused" : "stopped"} is set. Remove it`);
  if (isOperatorDown) return wait("Waiting for the operator, which has not renewed its Lease");
  if (status === undefined || status.observedGeneration !== metadata.generation) {
    return wait("Waiting for the operator to see the spec");
  }
  if (statefulSet === undefined || statefulSet.metadata.deletionTimestamp !== undefined) {
    return wait("Waiting for the operator to create the StatefulSet");
  }
  const move = findVolumeMove(
    wanted,
    statefulSet,
    members.flatMap(({ claim }) => claim ?? []),
    pods,
  );
  const isTooSmall = parsed.spec.members < MIN_MEMBERS_FOR_CLONE;
  const recorded = Number(metadata.annotations?.[MEMBERS_BEFORE_MOVE_ANNOTATION]) || undefined;
  const scalesFrom = isEphemeral && isTooSmall ? parsed.spec.members : recorded;
  const step = { state: "ready", statefulSet, wanted, hasSeveralPrimaries, scalesFrom } as const;
  if (move === undefined) {
    const end = deriveEnd(facts);
    if (end.state !== "done" || scalesFrom === undefined) return end;
    return { ...step, action: "scaleDown", remaining: [], isUnbound: false };
  }
  const remaining = orderMembers(members, move);
  const [next] = remaining;
  const isUnbound = next !== undefined && hasNoVolume(next);
  if (next !== undefined && !isUnbound && isTooSmall && !isEphemeral) {
    return refuse(
      `a move needs ${MIN_MEMBERS_FOR_CLONE} members, so that two keep the data while one is cloned. Scale ` +
        `up for the move: kubectl scale mysqlcluster ${metadata.name} -n ${metadata.namespace} ` +
        `--replicas=${MIN_MEMBERS_FOR_CLONE}`,
    );
  }
  const full = members.find((member) =>
    !remaining.includes(member) &&
    member.report?.findings?.some(({ reason }) => reason === "VolumeSpaceLow")
  );
  if (full !== undefined && next !== undefined && !isUnbound) {
    return refuse(`the new volume of ${full.name} is low on space. Raise its size in the spec`);
  }
  const obstacle = findSpecObstacle(facts) ??
    (isUnbound ? undefined : findHealthObstacle(facts) ?? findCloneObstacle(facts));
  const isPrimary = !isUnbound && !hasSeveralPrimaries && next?.report?.role === "primary";
  let action: MoveStep["action"] = isPrimary ? "switchOver" : "replace";
  if (isTooSmall && !isUnbound) action = "scaleUp";
  if (move.isTemplateOutdated) action = "recreateStatefulSet";
  const archiveDelay = action === "replace" && !isUnbound ? findArchiveDelay(facts) : undefined;
  const chosen = { ...step, action, remaining, isUnbound };
  const delay = obstacle ?? archiveDelay;
  return delay === undefined ? chosen : { ...wait(delay), blocked: { ...chosen, delay } };
}

const hasNoVolume = ({ claim }: Member): boolean =>
  claim?.status?.phase === "Pending" && !claim.spec.volumeName;

/** A member without a volume is down. A deleted claim is lost at the next restart. */
function orderMembers(members: readonly Member[], move: VolumeMove): Member[] {
  const rank = (member: Member): number => {
    if (hasNoVolume(member)) return 0;
    const offset = Number(member.report?.role === "primary");
    return (member.claim?.metadata.deletionTimestamp ? 1 : 3) + offset;
  };
  return members.filter(({ claim, pod }) => claim ? move.claims.includes(claim) : isOnEmptyDir(pod))
    .toReversed().toSorted((a, b) => rank(a) - rank(b));
}

function deriveEnd(facts: MoveFacts): Progress {
  const obstacle = findScaling(facts.cluster) ?? findHealthObstacle(facts);
  if (obstacle !== undefined) return wait(obstacle);
  if (facts.cluster.status?.warnings?.some(({ reason }) => reason === "VolumeMovePending")) {
    return wait("Waiting for the operator to see the new volumes");
  }
  return { state: "done", message: "all volumes match the spec, and all members are ONLINE" };
}

/**
 * Applied gives its most urgent reason. If that is the move, the operator knows of it, can create
 * the StatefulSet again, and has no refused change or manual setting that a new member would lack.
 */
function findSpecObstacle({ cluster }: MoveFacts): string | undefined {
  const { message, reason } = findCondition(cluster.status?.conditions, "Applied") ?? {};
  if (reason === "AsExpected") {
    return "Waiting for the operator to report the move";
  }
  if (reason === "VolumeMovePending") return findScaling(cluster);
  const warning = cluster.status?.warnings?.find((one) => one.reason === reason);
  return `Waiting for the end of ${reason}: ${warning?.message ?? message}`;
}

function findScaling({ spec, status }: Cluster): string | undefined {
  return status?.members === spec?.members ? undefined : "Waiting for the scaling to finish";
}

function findHealthObstacle({ cluster, members, now }: MoveFacts): string | undefined {
  const { conditions, instances = [] } = cluster.status ?? {};
  const ready = findCondition(conditions, "Ready");
  if (ready?.status !== "True") {
    return `Waiting until the Cluster is Ready. ${explainCondition(cluster.status, "Ready")}`;
  }
  const contradicted = listContradictedMembers(
    cluster,
    members.flatMap(({ pod }) => pod ?? []),
    now,
  );
  const absent = members.find(({ claim, name, pod }) =>
    !claim && !isOnEmptyDir(pod) || pod?.metadata.deletionTimestamp ||
    contradicted.includes(name) ||
    !instances.some((one) => one.name === name && one.state === "Online")
  );
  return absent && `Waiting for ${absent.name} to be ONLINE`;
}

function findCloneObstacle(
  { cluster: { metadata, status }, members }: MoveFacts,
): string | undefined {
  const degraded = findCondition(status?.conditions, "Degraded");
  const problem = degraded?.status === "True"
    ? { ...degraded, message: explainCondition(status, "Degraded") }
    : status?.warnings?.find(({ reason }) => BLOCKING_WARNINGS.includes(reason));
  if (problem) return `Waiting for the end of ${problem.reason}: ${problem.message}`;
  const evidence = trustEvidenceOf(status);
  for (const { name, report, restartReason } of members) {
    const distrust = findRefusal("clone", name, evidence, report) ??
      findRefusal("promote", name, evidence, report);
    if (distrust) return `Waiting until all members are fit: ${distrust.message}`;
    if (restartReason === undefined) continue;
    const remedy = status?.maintenance?.waiting
      ? `. The maintenance window holds back ${
        status.maintenance.waiting.join(", and ")
      }. Move after that, or revert the change that needs the restart`
      : "";
    return `Waiting for the restart of ${name}, because ${restartReason}${remedy}`;
  }
  const { [SET_PRIMARY_ANNOTATION]: requested, [UPGRADE_SWITCHOVER_ANNOTATION]: takeOver } =
    metadata.annotations ?? {};
  const successor = requested ?? takeOver;
  return successor && `Waiting for the switchover to ${successor}`;
}

/** A clone has no binary logs from before it joined, so the archive must have those first. */
function findArchiveDelay({ cluster: { spec, status }, members }: MoveFacts): string | undefined {
  if (spec?.archive === undefined) return undefined;
  const joinTimes = members.map(({ pod }) => {
    const ready = pod?.status?.conditions?.find(({ type }) => type === "Ready");
    return parseTime(ready?.lastTransitionTime) ?? Infinity;
  });
  const archivedUntil = parseTime(status?.recoveryWindow?.latest) ?? 0;
  if (archivedUntil > Math.max(...joinTimes)) return undefined;
  return "Waiting until the archive has the binary logs up to the last member's join. " +
    "If this persists, see the condition Archiving";
}
