// Pure: the status asks for no remedy that the user has already begun.

import { listUnprovenMembers, type RecoveryPlan } from "../api/agent/recovery-plan.ts";
import type { Cluster } from "../api/cluster/cluster.ts";
import { type ConditionReason, findCondition } from "../api/conditions.ts";
import { APPROVE_PLAN_ANNOTATION, MOVING_VOLUMES_ANNOTATION } from "../api/labels.ts";
import type { Level } from "../api/reason.ts";
import { parseTime } from "../base/clock.ts";

type Problem = { readonly reason: string; readonly level: Level; readonly message: string };

/** `move-volumes` renews its annotation every minute. */
const MOVE_SILENCE_MS = 180_000;
const NEW_VOLUME_MS = 300_000;
const PLAN_DURATION_MS = 6 * 3_600_000;

/** The warnings whose remedy is to approve a plan with that action. */
const REPAIRED_BY: Readonly<Record<string, readonly string[]>> = {
  Reclone: ["DataDiffers", "ErrantTransactions"],
  RebuildMetadata: ["MetadataDamaged"],
  RestartMembers: ["AccountsDamaged"],
} satisfies Partial<Record<RecoveryPlan["action"], ConditionReason[]>>;

/** A plan does not count while a missing member may still return: it lacks a proof, or restarts. */
export function awaitsApproval({ metadata, status }: Cluster): boolean {
  const restarting = (status?.instances ?? [])
    .filter(({ waiting }) => waiting === "ServerDown" || waiting === "ServerStarting")
    .map(({ name }) => name);
  return (status?.plans ?? []).some((plan) =>
    plan.hash !== metadata.annotations?.[APPROVE_PLAN_ANNOTATION] &&
    listUnprovenMembers(plan).length === 0 &&
    !plan.members.some(({ fate, name }) => fate === "Absent" && restarting.includes(name))
  );
}

export function withRunningRepairs<T extends Problem>(
  problems: readonly T[],
  cluster: Cluster,
  now: number,
): T[] {
  const repaired = listReasonsUnderPlan(cluster, now);
  const moved = listReasonsUnderMove(cluster, now);
  return problems.map((problem) => {
    if (moved.includes(problem.reason)) return { ...problem, level: "wait" };
    if (!repaired.includes(problem.reason)) return problem;
    return { ...problem, level: "wait", message: "The approved plan repairs this" };
  });
}

/** An agent stops offering a plan when it begins, and records it in `status.recovery`. */
function listReasonsUnderPlan(cluster: Cluster, now: number): readonly string[] {
  const approved = cluster.metadata.annotations?.[APPROVE_PLAN_ANNOTATION];
  const { plans = [], recovery } = cluster.status ?? {};
  if (approved === undefined || awaitsApproval(cluster)) return [];
  if (recovery?.plan !== approved) {
    return REPAIRED_BY[plans.find(({ hash }) => hash === approved)?.action ?? ""] ?? [];
  }
  const isRunning = !recovery.completedAt && now - (parseTime(recovery.at) ?? 0) < PLAN_DURATION_MS;
  return isRunning ? REPAIRED_BY[recovery.action ?? ""] ?? [] : [];
}

function listReasonsUnderMove({ metadata, status }: Cluster, now: number): readonly string[] {
  const age = (time: string | undefined): number => now - (parseTime(time) ?? 0);
  if (age(metadata.annotations?.[MOVING_VOLUMES_ANNOTATION]) > MOVE_SILENCE_MS) return [];
  const unreadyMs = age(findCondition(status?.conditions, "Ready")?.lastTransitionTime);
  const reasons = ["VolumeMovePending", "EphemeralStorage"];
  return unreadyMs < NEW_VOLUME_MS ? [...reasons, "PodPending"] : reasons;
}
