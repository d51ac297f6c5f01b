// Stops the members in order, for `spec.stopped` or an in-place restore.
//
// The first member (ordinal 0) stops last, so it has every acknowledged transaction. When all
// members are back, it can reboot the group without a clone or the user's approval. If all members
// stopped at once, it could be unknown which one has the latest data.

import type { ClusterSpec } from "../../../api/cluster/cluster.ts";
import type { Reason } from "../../../api/conditions.ts";
import { podName } from "../../../api/names.ts";
import { activeRestore } from "./restore/in-place.ts";
import type { ClusterSnapshot } from "../model/snapshot.ts";

export type Stop = {
  /** The number of Pods that keep running at this step. */
  readonly replicas: number;
  readonly reason: Extract<Reason, "Stopped" | "Restoring">;
  readonly message: string;
};
/** Either the next step of stopping the members, or a refusal if stopping would lose the data. */
export type Shutdown = { readonly refusal: string } | Stop;

/** Plans the next step of stopping; undefined if the Cluster should be running. */
export function planShutdown(
  snapshot: Pick<ClusterSnapshot, "cluster" | "pods" | "reports" | "restoring">,
  spec: ClusterSpec,
  running: number,
): Shutdown | undefined {
  const { cluster: { metadata, status }, pods, reports } = snapshot;
  const restore = activeRestore(snapshot);
  if (!spec.stopped && restore === undefined) return undefined;
  if (spec.volumeClaimTemplate === undefined && status?.bootstrap !== undefined) {
    const why = "without spec.volumeClaimTemplate the data would be lost with the Pods";
    return { refusal: `spec.stopped: the members keep running, because ${why}; unset it` };
  }
  const keptObjects = "volumes, Services and Secrets are kept";
  const stop = (replicas: number, what: string): Stop => {
    if (restore === undefined) {
      return { replicas, reason: "Stopped", message: `spec.stopped is set: ${what}` };
    }
    const message = `All members are stopped for Restore ${restore}. See its status for progress`;
    return { replicas, reason: "Restoring", message };
  };
  if (pods.length === 0) return stop(0, `no member is running; ${keptObjects}`);
  const lastToStop = podName(metadata.name, 0);
  const isAlone = pods.every(({ metadata: { name } }) => name === lastToStop);
  const hasGroup = status?.bootstrap?.at !== undefined;
  if (!hasGroup || isAlone) return stop(0, `stopping ${lastToStop}; ${keptObjects}`);
  // Wait for member 0 to be ONLINE, but only while the StatefulSet still has several replicas. Once
  // the other members have begun to stop, that cannot be undone.
  if (running > 1 && reports.get(lastToStop)?.state !== "Online") {
    // For a Restore, stop all members at once, because a restore must work even without a healthy
    // member. Each member keeps its data.
    if (restore !== undefined) return stop(0, `stopping all members; ${keptObjects}`);
    return stop(running, `waiting for ${lastToStop} to be ONLINE, because it must stop last`);
  }
  return stop(1, `stopping the other members first, then ${lastToStop}; ${keptObjects}`);
}
