// Stops the members in order, for `spec.stopped`, an in-place restore or a standby's reclone.
//
// The first member (ordinal 0) stops last, so it has every acknowledged transaction. When all
// members are back, it can reboot the group without a clone or the user's approval. If all members
// stopped at once, it could be unknown which one has the latest data.

import type { ClusterSpec } from "../../../api/cluster/cluster.ts";
import { runningRecloneOf } from "../../../api/cluster/reclone.ts";
import type { ConditionReason } from "../../../api/conditions.ts";
import type { Feature } from "../../../api/features.ts";
import { podName } from "../../../api/names.ts";
import { activeRestoreName } from "./restore-hold.ts";
import type { ClusterSnapshot } from "../model/snapshot.ts";

export type ShutdownStep = {
  /** The number of Pods that keep running at this step. */
  readonly replicas: number;
  readonly reason: Extract<ConditionReason, "Stopped" | "Restoring">;
  readonly message: string;
};
/**
 * Either the next step in stopping the members, or a refusal with its explanation. The operator
 * refuses to stop members that would lose their data.
 */
export type ShutdownPlan = { readonly refusal: string } | ShutdownStep;

/** Plans the next step of stopping; undefined if the Cluster should be running. */
export function planShutdown(
  snapshot: Pick<ClusterSnapshot, "cluster" | "features" | "pods" | "reports" | "hasRestoreEnded">,
  spec: ClusterSpec,
  running: number,
  hasEphemeralData = false,
): ShutdownPlan | undefined {
  const { cluster: { metadata, status }, features, pods, reports } = snapshot;
  // Without its feature, a Restore or reclone cannot proceed, so no member is stopped for it. Its Job
  // starts only at zero replicas, and from then on the members must stay stopped.
  const holds = (feature: Feature): boolean => running === 0 || features.has(feature);
  const restoreName = holds("backups") ? activeRestoreName(snapshot) : undefined;
  const reclone = holds("standby") ? runningRecloneOf(status) : undefined;
  const restore = restoreName === undefined
    ? reclone && "the standby's reclone"
    : `Restore ${restoreName}. See its status for progress`;
  if (!spec.stopped && restore === undefined) return undefined;
  if (hasEphemeralData && status?.bootstrap !== undefined) {
    const why = "without volumes the data would be lost with the Pods";
    const remedy = "Remove spec.stopped";
    return { refusal: `spec.stopped: the members keep running, because ${why}. ${remedy}` };
  }
  const keptObjects = "volumes, Services and Secrets are kept";
  const stop = (replicas: number, what: string): ShutdownStep => {
    if (restore === undefined) {
      return { replicas, reason: "Stopped", message: `spec.stopped is set: ${what}` };
    }
    return { replicas, reason: "Restoring", message: `All members are stopped for ${restore}` };
  };
  if (pods.length === 0) return stop(0, `no member is running; ${keptObjects}`);
  const lastToStop = podName(metadata.name, 0);
  const isAlone = pods.every(({ metadata: { name } }) => name === lastToStop);
  const hasGroup = status?.bootstrap?.at !== undefined;
  if (!hasGroup || isAlone) return stop(0, `stopping ${lastToStop}; ${keptObjects}`);
  // Member 0 stops last, so wait until it is ONLINE before stopping the other members. Do not wait
  // if the StatefulSet is already scaled down to one replica, because the other members are then
  // already stopping.
  if (running > 1 && reports.get(lastToStop)?.state !== "Online") {
    // A Restore does not wait for member 0 to be ONLINE, because restoring must work even if no
    // member is healthy. Stop all members at once. Each member keeps its data.
    if (restore !== undefined) return stop(0, `stopping all members; ${keptObjects}`);
    return stop(
      running,
      `waiting for ${lastToStop} to be ONLINE, because it must stop last. Until then the members keep running`,
    );
  }
  return stop(1, `stopping the other members first, then ${lastToStop}; ${keptObjects}`);
}
